import DMDPages
import DMDRuns

/// Answers requests to `dmd2 serve`. It has no socket, and draws nothing itself.
struct PromptPages: Sendable {
    /// Says which words of a prompt the network leaves out; nil if it reads all.
    let notice: @Sendable (_ prompt: String) -> String?
    /// Takes an order, and answers when the picture is drawn.
    let order: @Sendable (PictureOrder, HTTPExchange) -> Void

    /// Everything but a picture is answered at once.
    func serve(_ request: HTTPRequest, _ exchange: HTTPExchange) {
        do throws(HTTPAnswer) {
            if let answer = try answer(to: request) {
                exchange.answer(answer)
            } else {
                order(try PictureOrder(request), exchange)
            }
        } catch {
            exchange.answer(error)
        }
    }

    /// Nil if a picture must be drawn.
    private func answer(to request: HTTPRequest) throws(HTTPAnswer) -> HTTPAnswer? {
        func page(_ type: String, _ text: String) -> HTTPAnswer {
            HTTPAnswer(
                200, headers: [("Content-Type", "\(type); charset=utf-8"), ("Cache-Control", "no-cache")],
                body: Array(text.utf8))
        }
        switch request.path {
        case []: return request.refusal(allowing: ["GET"]) ?? page("text/html", promptPage)
        case ["notice"]:
            if let refusal = request.refusal(allowing: ["GET", "POST"]) { return refusal }
            return page("text/plain", notice(try PictureOrder(request).prompt) ?? "")
        case ["picture"]:
            if let refusal = request.refusal(allowing: ["GET", "POST"]) { return refusal }
            let order = try PictureOrder(request)
            return request.method == "POST" ? nil : request.conditionalAnswer(tag: order.tag, headers: order.headers)
        default: throw .text(404, "there are only /, /picture and /notice; a proxy must take its own path away")
        }
    }
}

extension PictureOrder {
    /// Different in each process, because another one may draw with another network.
    private static let process = UInt64.random(in: 0...UInt64.max)

    /// Names the picture as long as the server runs.
    var tag: String {
        var hasher = Hasher()
        hasher.combine(Self.process)
        hasher.combine(self)
        return "\"\(String(UInt(bitPattern: hasher.finalize()), radix: 16))\""
    }

    /// Clients may keep the picture, but must ask whether the server still draws the same.
    var headers: [(String, String)] { [("Cache-Control", "no-cache"), ("Seed", "\(seed)")] }

    /// The answer with the picture, a PNG file.
    func answer(_ picture: [UInt8]) -> HTTPAnswer {
        HTTPAnswer(200, headers: [("Content-Type", "image/png"), ("ETag", tag)] + headers, body: picture)
    }
}
