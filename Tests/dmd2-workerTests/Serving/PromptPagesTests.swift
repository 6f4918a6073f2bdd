import Testing

@testable import DMDPages
@testable import dmd2_worker

struct PromptPagesTests {
    /// The answer; nil if a picture must be drawn first.
    private func answer(
        _ method: String, _ path: String, query: String? = nil, headers: [String: String] = [:]
    ) -> HTTPAnswer? {
        let pages = PromptPages(notice: { $0.count > 9 ? "too long: \($0)" : nil }, order: { _, _ in })
        let exchange = HTTPExchange { _ in }
        pages.serve(HTTPRequest(method, path, query: query, headers: headers), exchange)
        return exchange.answer
    }

    @Test("The page asks for addresses relative to its own, so it works under any path")
    func relativeAddresses() {
        #expect(promptPage.contains("\"picture?") && promptPage.contains("\"notice?"))
        #expect(promptPage.matches(of: #/["'](\/[a-z]+|https?:)/#).isEmpty)
    }

    @Test("Pages, notices and mistakes are answered without drawing; pictures are not")
    func atOnce() {
        for path in ["/", "", "//"] { #expect(answer("GET", path)?["Content-Type"] == "text/html; charset=utf-8") }
        #expect(answer("GET", "/notice", query: "prompt=fox")?.body == [])
        #expect(answer("GET", "/notice", query: "prompt=1234567890")?.body == Array("too long: 1234567890".utf8))
        #expect(answer("GET", "/picture")?.code == 400 && answer("POST", "/notice")?.code == 400)
        for path in ["/picture", "//picture", "/picture/"] { #expect(answer("GET", path, query: "prompt=fox") == nil) }
        for path in ["/pictures", "/x/picture"] { #expect(answer("GET", path, query: "prompt=fox")?.code == 404) }
    }

    @Test("Each page says which methods it has")
    func methods() {
        #expect(answer("POST", "/")?["Allow"] == "GET, HEAD, OPTIONS")
        #expect(answer("DELETE", "/picture")?.code == 405 && answer("OPTIONS", "/picture")?.code == 204)
        #expect(answer("BREW", "/notice")?.code == 501)
    }

    @Test("A client that has a picture already is not waited for, unless it wants a new one")
    func stored() {
        let order = PictureOrder(prompt: "fox", seed: 3)
        let headers = ["if-none-match": order.tag]
        #expect(answer("GET", "/picture", query: "prompt=fox&seed=3", headers: headers)?.code == 304)
        #expect(answer("GET", "/picture", query: "prompt=fox&seed=4", headers: headers) == nil)
        #expect(answer("GET", "/picture", query: "prompt=fox&seed=-1", headers: headers) == nil)
    }
}
