import Foundation
import NIOCore
import NIOHTTP1
import NIOPosix

/// Answers requests over HTTP/1.1 until the program ends. One thread does all that goes over the network.
package struct HTTPServer: Sendable {
    /// Makes an answer, at once or later from another thread. It must not wait, because all clients wait with it.
    package typealias Handler = @Sendable (HTTPRequest, HTTPExchange) -> Void

    /// The port that was taken.
    package let port: UInt16
    private let listener: any Channel

    /// Listens at an IPv4 address of this machine. Port 0 stands for any free one.
    package init(host: String, port: UInt16, _ handler: @escaping Handler) throws(ListeningError) {
        let bootstrap = ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton.any())
            .serverChannelOption(.backlog, value: 256)
            .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
            .childChannelInitializer { client in
                client.eventLoop.makeCompletedFuture {
                    let pipeline = client.pipeline.syncOperations
                    try pipeline.configureHTTPServerPipeline()
                    try pipeline.addHandlers(
                        IdleStateHandler(allTimeout: .seconds(HTTPClientHandler.idleSeconds)),
                        HTTPClientHandler(handler))
                }
            }
        do {
            listener = try bootstrap.bind(host: host, port: Int(port)).wait()
        } catch {
            throw ListeningError(
                description: (error as? IOError).map { String(cString: strerror($0.errnoCode)) } ?? "\(error)")
        }
        self.port = UInt16(listener.localAddress?.port ?? 0)
    }

    /// Waits until the program ends.
    package func wait() throws { try listener.closeFuture.wait() }
}

/// Why a server cannot have an address, as the system says it.
package struct ListeningError: Error, CustomStringConvertible {
    package let description: String
}

/// Collects the requests of a connection, and sends an answer to each.
private final class HTTPClientHandler: ChannelInboundHandler {
    typealias InboundIn = HTTPServerRequestPart
    typealias OutboundOut = HTTPServerResponsePart

    /// A connection on which nothing happens ends after these seconds, unless its client waits for an answer.
    static let idleSeconds: Int64 = 75
    /// The longest content of a request, bytes.
    private static let contentLimit = 64 << 10

    private let handler: HTTPServer.Handler
    private var head = HTTPRequestHead(version: .http1_1, method: .GET, uri: "/")
    private var content: [UInt8] = []
    /// True if the client has its answer, although it still sends.
    private var isRefused = false
    /// The request that waits for its answer.
    private var exchange: HTTPExchange?

    init(_ handler: @escaping HTTPServer.Handler) { self.handler = handler }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        switch Self.unwrapInboundIn(data) {
        case .head(let head):
            (self.head, content, isRefused) = (head, [], false)
            if let length = head.headers.first(name: "content-length").flatMap({ Int($0) }), length > Self.contentLimit
            {
                refuse(context)
            } else if head.headers.first(name: "expect")?.lowercased() == "100-continue" {
                context.writeAndFlush(
                    Self.wrapOutboundOut(.head(HTTPResponseHead(version: head.version, status: .continue))),
                    promise: nil)
            }
        case .body(let part) where !isRefused:
            if content.count + part.readableBytes > Self.contentLimit {
                refuse(context)
            } else {
                content += part.readableBytesView
            }
        case .body: break
        case .end where isRefused: context.close(promise: nil)
        case .end:
            let (client, head) = (context.channel, head)
            let exchange = HTTPExchange { answer in
                client.eventLoop.execute { Self.send(answer, to: head, on: client) }
            }
            self.exchange = exchange
            handler(HTTPRequest(head, content), exchange)
        }
    }

    /// Answers a client that sends too much. The connection ends when it has sent all, or else it would lose the answer.
    private func refuse(_ context: ChannelHandlerContext) {
        isRefused = true
        head.headers.replaceOrAdd(name: "connection", value: "close")
        Self.send(
            .text(413, "the content is longer than \(Self.contentLimit) bytes"), to: head, on: context.channel,
            closes: false)
    }

    private static func send(
        _ answer: HTTPAnswer, to request: HTTPRequestHead, on client: any Channel, closes: Bool = true
    ) {
        let head = HTTPResponseHead(
            version: .http1_1, status: HTTPResponseStatus(statusCode: answer.code),
            headers: answer.headers(at: time(nil), isLast: !request.isKeepAlive))
        client.write(HTTPServerResponsePart.head(head), promise: nil)
        if request.method != .HEAD, !answer.body.isEmpty {
            client.write(HTTPServerResponsePart.body(.byteBuffer(ByteBuffer(bytes: answer.body))), promise: nil)
        }
        let isSent = client.writeAndFlush(HTTPServerResponsePart.end(nil))
        if closes && !request.isKeepAlive { isSent.whenComplete { _ in client.close(promise: nil) } }
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        if event is IdleStateHandler.IdleStateEvent, exchange?.isWaiting != true {
            context.close(promise: nil)
        } else {
            context.fireUserInboundEventTriggered(event)
        }
    }

    func channelInactive(context: ChannelHandlerContext) {
        exchange?.leave()
        context.fireChannelInactive()
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) { context.close(promise: nil) }
}

extension HTTPRequest {
    /// A whole request, as the parser gives it.
    fileprivate init(_ head: HTTPRequestHead, _ content: [UInt8]) {
        // Some proxies send the whole address.
        let local = head.uri.replacing(#/^https?:\/\/[^\/?]*/#.ignoresCase(), with: "")
        let parts = local.split(separator: "?", maxSplits: 1, omittingEmptySubsequences: false).map(String.init)
        self.init(
            head.method.rawValue, parts[0], query: parts.count > 1 ? parts[1] : nil,
            headers: Dictionary(head.headers.map { ($0.name.lowercased(), $0.value) }) { "\($0), \($1)" },
            content: content)
    }
}

extension HTTPAnswer {
    /// All headers at a time in seconds since 1970.
    fileprivate func headers(at date: Int, isLast: Bool) -> HTTPHeaders {
        var all = HTTPHeaders([("Date", Self.text(of: date))] + headers.map { ($0.name, $0.value) })
        all.add(name: "X-Content-Type-Options", value: "nosniff")
        if code != 204 && code != 304 { all.add(name: "Content-Length", value: "\(body.count)") }
        if isLast { all.add(name: "Connection", value: "close") }
        return all
    }
}
