import DMDCoordination

/// An address at which a coordinator listens, or at which others reach it. Without keys, sockets refuse an address that
/// other machines can reach.
package struct Endpoint: Sendable, Equatable, CustomStringConvertible {
    private static let scheme = "tcp://"

    /// An IPv4 address, a name, or `*` for every interface.
    package let host: String
    /// A number, or `*` for any free one.
    package let port: String

    /// The address as ZeroMQ reads it.
    package var description: String { "\(Self.scheme)\(host):\(port)" }

    private init(host: String, port: String) { (self.host, self.port) = (host, port) }

    /// Checks an address such as `tcp://127.0.0.1:5555`, `tcp://node1:5555`, `tcp://0.0.0.0:5555`, or, to bind to any
    /// free port, `tcp://127.0.0.1:*`.
    package init(_ text: String) throws(MessagingError) {
        guard text.hasPrefix(Self.scheme), let colon = text.lastIndex(of: ":") else { throw .malformedEndpoint(text) }
        let host = String(text[..<colon].dropFirst(Self.scheme.count))
        let port = String(text[colon...].dropFirst())
        guard Self.isHost(host) || host == "*", port == "*" || UInt16(port) != nil else {
            throw .malformedEndpoint(text)
        }
        // ZeroMQ binds to interface names and addresses; it would look for an interface called "localhost".
        self.init(host: host == "localhost" ? "127.0.0.1" : host, port: port)
    }

    /// True if only this machine reaches it.
    package var isLoopback: Bool { Self.isLoopback(host) }

    /// True if it stands for all of the machine's addresses, so that nobody can connect to it as it is written.
    package var isEveryInterface: Bool { host == "*" || host == "0.0.0.0" }

    /// The same port at a host by which others reach it.
    package func reached(at host: String) -> Endpoint { Endpoint(host: host, port: port) }

    /// True for an IPv4 address or a name.
    package static func isHost(_ text: String) -> Bool { text.isPlainWord() }

    /// True for 127.0.0.0/8 and `localhost`.
    package static func isLoopback(_ host: String) -> Bool {
        let parts = host.split(separator: ".", omittingEmptySubsequences: false)
        return host == "localhost"
            || parts.count == 4 && parts[0] == "127" && parts.allSatisfy { UInt8($0) != nil }
    }
}

/// The address of the HTTP pages: `HOST:PORT`.
package struct HTTPEndpoint: Sendable, Equatable, CustomStringConvertible {
    /// An IPv4 address of this machine; 0.0.0.0 for all of them.
    package let host: String
    /// 0: any free one.
    package let port: UInt16

    /// Reads `127.0.0.1:9464`, or `127.0.0.1:*` for any free port. Nil for any other text.
    package init?(_ text: String) {
        guard let colon = text.lastIndex(of: ":") else { return nil }
        let host = text[..<colon] == "localhost" ? "127.0.0.1" : String(text[..<colon])
        let digits = text[colon...].dropFirst()
        let parts = host.split(separator: ".", omittingEmptySubsequences: false)
        guard parts.count == 4, parts.allSatisfy({ UInt8($0) != nil }),
            let port = digits == "*" ? 0 : UInt16(digits), port > 0 || digits == "*"
        else { return nil }
        self.host = host
        self.port = port
    }

    /// True if only this machine reaches it.
    package var isLoopback: Bool { Endpoint.isLoopback(host) }

    /// As it was written.
    package var description: String { "\(host):\(port == 0 ? "*" : "\(port)")" }
}
