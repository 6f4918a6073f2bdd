import CDMDZeroMQ
import Glibc

/// A ZeroMQ socket. Replaces those defaults that lose messages or wait forever.
/// Threading: confined to the thread that made it.
struct Socket: ~Copyable {
    private let handle: UnsafeMutableRawPointer
    private let context: Context

    private init(_ context: Context, type: Int32) throws(MessagingError) {
        guard let handle = zmq_socket(context.handle, type) else { throw .lastFailure(of: "creating a socket") }
        self.handle = handle
        self.context = context
    }

    /// A socket of a ZeroMQ type, not yet bound or connected.
    static func configured(_ context: Context, type: Int32) throws(MessagingError) -> Socket {
        let socket = try Socket(context, type: type)
        try socket.set(ZMQ_LINGER, to: 500)  // default: exit waits for ever for a peer that is gone
        try socket.set(ZMQ_SNDHWM, to: 1000)
        try socket.set(ZMQ_RCVHWM, to: 1000)
        try socket.set(ZMQ_RECONNECT_IVL, to: 100)
        try socket.set(ZMQ_RECONNECT_IVL_MAX, to: 2000)  // default: no back-off
        try socket.set(ZMQ_HANDSHAKE_IVL, to: 5000)  // default: a silent stranger holds a slot for 30 s
        try socket.set(ZMQ_HEARTBEAT_IVL, to: 1000)  // default: a dead connection is never noticed
        try socket.set(ZMQ_HEARTBEAT_TIMEOUT, to: 3000)
        try socket.set(ZMQ_TCP_KEEPALIVE, to: 1)
        // Default: one message may fill the memory. The library drops a peer that sends a larger one.
        guard shim_zmq_set_long(socket.handle, ZMQ_MAXMSGSIZE, Int64(WireFormat.maximumBytes)) == 0 else {
            throw .lastFailure(of: "limiting the message size")
        }
        return socket
    }

    deinit { zmq_close(handle) }

    func set(_ option: Int32, to value: Int32) throws(MessagingError) {
        guard shim_zmq_set_integer(handle, option, value) == 0 else {
            throw .lastFailure(of: "setting option \(option)")
        }
    }

    func set(_ option: Int32, to text: String) throws(MessagingError) {
        guard zmq_setsockopt(handle, option, text, text.utf8.count) == 0 else {
            throw .lastFailure(of: "setting option \(option)")
        }
    }

    func set(_ option: Int32, to key: CurveKey) throws(MessagingError) {
        guard zmq_setsockopt(handle, option, key.bytes, key.bytes.count) == 0 else {
            // This also happens if the library was built without cryptography.
            throw .lastFailure(of: "setting a CURVE key")
        }
    }

    /// Binds and returns the endpoint with the port that was taken.
    func bind(_ endpoint: Endpoint) throws(MessagingError) -> Endpoint {
        guard zmq_bind(handle, endpoint.description) == 0 else {
            throw zmq_errno() == EADDRINUSE
                ? .portInUse(endpoint.description) : .lastFailure(of: "binding to \(endpoint)")
        }
        var text = [UInt8](repeating: 0, count: 256)
        var count = text.count
        guard zmq_getsockopt(handle, ZMQ_LAST_ENDPOINT, &text, &count) == 0 else {
            throw .lastFailure(of: "asking for the bound endpoint")
        }
        return try Endpoint(String(decoding: text.prefix(while: { $0 != 0 }), as: UTF8.self))
    }

    /// Starts connecting; the connection itself is made, and made again when lost, in the background.
    func connect(_ endpoint: Endpoint) throws(MessagingError) {
        guard zmq_connect(handle, endpoint.description) == 0 else {
            throw .lastFailure(of: "connecting to \(endpoint)")
        }
    }

    /// Waits until the socket can be read (or written). False when time is up, a signal arrived or the wakeup rang.
    func wait(
        until event: Event, orUntil wakeup: WakeupEvent? = nil, timeoutMilliseconds: Int
    ) throws(MessagingError) -> Bool {
        let ready = shim_zmq_wait(handle, event.rawValue, wakeup?.descriptor ?? -1, timeoutMilliseconds)
        if ready < 0, zmq_errno() != EINTR { throw .lastFailure(of: "polling") }
        if ready >= 2 { wakeup?.reset() }
        return ready == 1 || ready == 3
    }

    enum Event: Int16 {
        case readable = 1  // ZMQ_POLLIN
        case writable = 2  // ZMQ_POLLOUT
    }

    /// Sends all frames as one message without waiting. False if no peer can take it.
    func send(_ frames: [[UInt8]]) throws(MessagingError) -> Bool {
        for (index, frame) in frames.enumerated() {
            let isLast = index == frames.count - 1
            let flags = ZMQ_DONTWAIT | (isLast ? 0 : ZMQ_SNDMORE)
            var sent = zmq_send(handle, frame, frame.count, flags)
            while sent < 0, zmq_errno() == EINTR { sent = zmq_send(handle, frame, frame.count, flags) }
            if sent < 0 {
                guard index == 0, zmq_errno() == EAGAIN || zmq_errno() == EHOSTUNREACH else {
                    throw .lastFailure(of: "sending")
                }
                return false
            }
        }
        return true
    }

    /// One whole message, and the role that `KeyAuthenticator` gave to its connection; nil without keys.
    struct Received {
        var frames: [[UInt8]]
        var user: String?
    }

    /// A message has at most three frames: a peer's identity, a version and JSON. Of any further ones only the first is
    /// kept, which shows that there were too many.
    private static let maximumFrames = 3

    /// Takes one whole message without waiting; nil if nothing has come.
    func receive() throws(MessagingError) -> Received? {
        var frames: [[UInt8]] = []
        var user: String?
        var more = true
        while more {
            var frame = zmq_msg_t()
            // zmq_recv would report the size before truncation; a zmq_msg_t is always whole.
            let size = shim_zmq_receive_frame(handle, &frame, ZMQ_DONTWAIT)
            guard size >= 0 else {
                if zmq_errno() == EINTR { continue }
                guard zmq_errno() == EAGAIN, frames.isEmpty else { throw .lastFailure(of: "receiving") }
                return nil
            }
            if frames.count <= Self.maximumFrames {
                frames.append([UInt8](UnsafeRawBufferPointer(start: zmq_msg_data(&frame), count: Int(size))))
            }
            more = zmq_msg_more(&frame) != 0
            if !more { user = zmq_msg_gets(&frame, "User-Id").map { String(cString: $0) } }
            zmq_msg_close(&frame)
        }
        return Received(frames: frames, user: user)
    }
}

/// ZeroMQ's I/O thread. Sockets keep it alive, and it ends with the last of them.
package final class Context: @unchecked Sendable {  // libzmq documents contexts as thread-safe
    let handle: UnsafeMutableRawPointer

    package init() throws(MessagingError) {
        guard let handle = zmq_ctx_new() else { throw .lastFailure(of: "creating a context") }
        self.handle = handle
    }

    // Ends a `KeyAuthenticator`, which waits inside the library. Then blocks for at most the sockets' linger time.
    deinit {
        zmq_ctx_shutdown(handle)
        zmq_ctx_term(handle)
    }
}

extension MessagingError {
    /// The failure ZeroMQ has just reported on this thread.
    static func lastFailure(of operation: String) -> MessagingError {
        let code = zmq_errno()
        return .libraryFailure(operation: operation, code: code, text: String(cString: zmq_strerror(code)))
    }
}

/// Ends another thread's wait for a socket, from any thread. Several signals before a wait count as one.
package final class WakeupEvent: Sendable {
    /// Readable once the event has been signalled: an `eventfd`, which a poll can wait for beside a socket.
    let descriptor: Int32

    /// An event that has not been signalled. Throws if the process has no file descriptor left.
    package init() throws(MessagingError) {
        descriptor = eventfd(0, Int32(EFD_NONBLOCK | EFD_CLOEXEC))
        guard descriptor >= 0 else { throw .lastFailure(of: "making an event") }
    }

    deinit { close(descriptor) }

    /// Wakes the thread that waits, or the next one that does.
    package func signal() { _ = eventfd_write(descriptor, 1) }

    /// Forgets the signals so far.
    func reset() {
        var signals: eventfd_t = 0
        _ = eventfd_read(descriptor, &signals)
    }
}
