import CDMDZeroMQ
import DMDCoordination
import Foundation

/// A client's socket, with one connection to a coordinator. A lost connection comes back by itself. Then the
/// coordinator may be another process, so say hello again. Threading: confined to the thread that made it.
package struct DealerSocket: ~Copyable {
    private let socket: Socket

    /// Starts connecting to the endpoint. Without keys, it must be on this machine. With keys, this socket speaks only
    /// to a coordinator with the right key, and a coordinator answers only if it knows ours.
    ///
    /// With `keepsMessages`, messages wait for a connection, and those that have arrived outlast it. Otherwise ZeroMQ drops both.
    package init(
        _ context: Context, connectingTo endpoint: Endpoint, keys: ClientKeys? = nil, keepsMessages: Bool = false
    ) throws(MessagingError) {
        guard keys != nil || endpoint.isLoopback else { throw .notLoopback(endpoint.description) }
        let socket = try Socket.configured(context, type: ZMQ_DEALER)
        if let keys {
            try socket.set(ZMQ_CURVE_SERVERKEY, to: keys.coordinator)
            try socket.set(ZMQ_CURVE_PUBLICKEY, to: keys.publicHalf)
            try socket.set(ZMQ_CURVE_SECRETKEY, to: keys.secretHalf)
        }
        if keepsMessages {
            try socket.set(ZMQ_LINGER, to: 0)  // a request that was given up must not arrive later
        } else {
            try socket.set(ZMQ_IMMEDIATE, to: 1)
        }
        try socket.connect(endpoint)
        self.socket = socket
    }

    /// Sends, waiting at most this long for a connection. False if there was none.
    @discardableResult
    package func send(_ message: some Encodable, timeoutMilliseconds: Int = 0) throws(MessagingError) -> Bool {
        let frames = try WireFormat.frames(of: message)
        if timeoutMilliseconds > 0, try !isConnected(timeoutMilliseconds: timeoutMilliseconds) { return false }
        return try socket.send(frames)
    }

    /// Waits at most this long for a connection over which a message can be sent; true if there is one.
    package func isConnected(timeoutMilliseconds: Int) throws(MessagingError) -> Bool {
        try socket.wait(until: .writable, timeoutMilliseconds: timeoutMilliseconds)
    }

    /// Returns the next message, or nil if none comes in time. `wakeup` also ends the wait. Throws `unreadable` for
    /// bytes that are not a message. The socket stays usable.
    package func receive<Message: Decodable>(
        _ type: Message.Type, orUntil wakeup: WakeupEvent? = nil, timeoutMilliseconds: Int
    ) throws(MessagingError) -> Message? {
        guard try socket.wait(until: .readable, orUntil: wakeup, timeoutMilliseconds: timeoutMilliseconds),
            let received = try socket.receive()
        else { return nil }
        return try WireFormat.value(type, of: received.frames[...])
    }
}

/// A command's connection to a coordinator: one question, one answer.
package struct ControlClient: ~Copyable {
    private let endpoint: Endpoint
    private let dealer: DealerSocket

    /// Starts connecting to a coordinator's endpoint, as its `coordinator.json` states it; with keys, if it has any.
    package init(connectingTo endpoint: String, keys: ClientKeys? = nil) throws(MessagingError) {
        let endpoint = try Endpoint(endpoint)
        // A coordinator may end right after its answer.
        dealer = try DealerSocket(Context(), connectingTo: endpoint, keys: keys, keepsMessages: true)
        self.endpoint = endpoint
    }

    /// Sends a message and waits for the answer. Throws `noAnswer` when time is up.
    package func request<Reply: Decodable>(
        _ message: some Encodable, expecting reply: Reply.Type, timeoutMilliseconds: Int = 2000
    ) throws(MessagingError) -> Reply {
        let noAnswer = MessagingError.noAnswer(endpoint: endpoint.description, timeoutMilliseconds: timeoutMilliseconds)
        let clock = ContinuousClock()
        let deadline = clock.now + .milliseconds(timeoutMilliseconds)
        guard try dealer.send(message, timeoutMilliseconds: timeoutMilliseconds) else { throw noAnswer }
        // A signal may end a wait early, so waiting continues until time is really up.
        repeat {
            let remaining = max(1, Int((deadline - clock.now) / .milliseconds(1)))
            if let answer = try dealer.receive(reply, timeoutMilliseconds: remaining) { return answer }
        } while clock.now < deadline
        throw noAnswer
    }
}

/// The environment variables with which a coordinator tells its workers how to reach it.
package enum ControlEnvironment {
    /// Variable with the coordinator's endpoint.
    package static let endpoint = "DMD2_COORDINATOR"
    /// Variable with the key folder for commands such as `dmd2 set`. Without it they use the folder that the
    /// coordinator names.
    package static let keys = "DMD2_KEYS"
    /// Variable with the number of the launch.
    package static let launchNumber = "DMD2_LAUNCH_NUMBER"
    /// Variable with the machines of the launch and their ranks, `node1:2,node2:2`; empty: this machine.
    package static let hosts = "DMD2_HOSTS"
    /// Variable with the launch's ``RankPlacement/crowding``.
    package static let crowding = "DMD2_CROWDING"
    /// Variable that tells the processes of one launch from all others on a machine.
    package static let launch = "DMD2_LAUNCH"

    /// Variable that is 1 if an earlier launch of the same coordinator has trained.
    package static let restart = "DMD2_RESTART"

    package static var isRestart: Bool { ProcessInfo.processInfo.environment[restart] == "1" }

    /// True if a coordinator launched this process.
    package static var hasCoordinator: Bool { ProcessInfo.processInfo.environment[endpoint] != nil }

    /// The name of a rank's machine in the coordinator's list. Without such a list, the name that this machine has
    /// itself.
    package static func nodeName(ofRank rank: Int) -> String {
        let list = (ProcessInfo.processInfo.environment[hosts] ?? "").replacingOccurrences(of: ",", with: "\n")
        let placement = (try? HostListParser.hosts(list)).map { RankPlacement(hosts: $0) }
        return placement?.host(ofRank: rank) ?? ProcessInfo.processInfo.hostName
    }
}
