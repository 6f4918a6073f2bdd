import DMDTestSupport
import Foundation
import Synchronization
import Testing

@testable import DMDPages

struct HTTPServerTests {
    /// A client without a library between the test and the bytes.
    private final class Client {
        private let descriptor: Int32

        init(_ server: HTTPServer) throws { descriptor = try LoopbackSocket.connected(to: server.port) }

        deinit { close(descriptor) }

        func say(_ text: String) {
            let bytes = Array(text.replacing("\n", with: "\r\n").utf8)
            #expect(send(descriptor, bytes, bytes.count, Int32(MSG_NOSIGNAL)) == bytes.count)
        }

        /// All that comes until the server closes the connection.
        func rest() -> String {
            var (all, buffer): ([UInt8], [UInt8]) = ([], .init(repeating: 0, count: 4096))
            while true {
                let count = recv(descriptor, &buffer, buffer.count, 0)
                guard count > 0 else { return String(decoding: all, as: UTF8.self).replacing("\r\n", with: "\n") }
                all += buffer.prefix(count)
            }
        }
    }

    private func server(_ handler: @escaping @Sendable (HTTPRequest, HTTPExchange) -> Void) throws -> HTTPServer {
        try HTTPServer(host: "127.0.0.1", port: 0, handler)
    }

    private static func echo(_ request: HTTPRequest, _ exchange: HTTPExchange) {
        exchange.answer(.text(200, request.rawPath))
    }

    @Test("Requests on one connection get their answers in order, and HEAD one without a body")
    func order() throws {
        let client = try Client(server(Self.echo))
        client.say("GET /a HTTP/1.1\nHost: x\n\nHEAD /bcd HTTP/1.1\nHost: x\n\nGET /e HTTP/1.0\n\n")
        let answers = client.rest().split(separator: "HTTP/1.1 200 OK\nDate: ")
        #expect(answers.count == 3 && answers.allSatisfy { $0.contains(" GMT\n") })
        #expect(answers[0].hasSuffix("Content-Length: 3\n\n/a\n"))
        #expect(answers[1].hasSuffix("Content-Length: 5\n\n"))
        #expect(answers[2].hasSuffix("Content-Length: 3\nConnection: close\n\n/e\n"))
    }

    @Test("A client reads why its content is too large, even while it still sends")
    func tooLarge() throws {
        let client = try Client(server(Self.echo))
        client.say("POST / HTTP/1.1\nHost: x\nContent-Length: 3000000\n\n")
        for _ in 0..<30 { client.say(String(repeating: "a", count: 100_000)) }
        #expect(client.rest().hasPrefix("HTTP/1.1 413 "))
    }

    @Test("What is not HTTP gets a 400, and the connection ends")
    func nonsense() throws {
        for text in ["GET\n\n", "GET /a b HTTP/1.1\nHost: x\n\n", "\u{16}\u{3}\u{1}\n"] {
            let client = try Client(server(Self.echo))
            client.say(text)
            #expect(client.rest().hasPrefix("HTTP/1.1 400 "), "\(text)")
        }
    }

    @Test("While an answer is made, others get theirs, and it is known if the client leaves", .timeLimit(.minutes(1)))
    func leaving() async throws {
        let holder = SlowExchange()
        let server = try server { request, exchange in
            if request.rawPath == "/slow" { holder.put(exchange) } else { Self.echo(request, exchange) }
        }
        var client: Client? = try Client(server)
        client?.say("GET /slow HTTP/1.1\nHost: x\n\n")
        while holder.exchange == nil { try await Task.sleep(for: .milliseconds(1)) }
        let other = try Client(server)
        other.say("GET /quick HTTP/1.0\n\n")
        #expect(other.rest().hasSuffix("\n\n/quick\n"))
        #expect(holder.exchange?.clientHasLeft == false)
        client = nil
        while holder.exchange?.clientHasLeft == false { try await Task.sleep(for: .milliseconds(1)) }
    }

    private final class SlowExchange: Sendable {
        private let stored = Mutex<HTTPExchange?>(nil)
        var exchange: HTTPExchange? { stored.withLock { $0 } }
        func put(_ exchange: HTTPExchange) { stored.withLock { $0 = exchange } }
    }

    @Test("A page that the client has already is not sent again")
    func conditions() {
        func code(_ headers: [String: String]) -> Int? {
            HTTPRequest("GET", "/", headers: headers).conditionalAnswer(tag: "\"a\"", headers: [])?.code
        }
        for tags in ["*", "\"a\"", "\"b\", W/\"a\""] { #expect(code(["if-none-match": tags]) == 304) }
        for headers in [[:], ["if-none-match": "\"b\""], ["if-match": "\"a\""]] { #expect(code(headers) == nil) }
        #expect(code(["if-match": "\"b\""]) == 412)
    }

    @Test("Dates have the form that HTTP asks for")
    func date() {
        #expect(HTTPAnswer.text(of: 784_111_777) == "Sun, 06 Nov 1994 08:49:37 GMT")
    }
}
