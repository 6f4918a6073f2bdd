import DMDPages
import DMDRuns
import Testing

@testable import dmd2_worker

struct PictureOrderTests {
    private func order(_ query: String?) throws(HTTPAnswer) -> PictureOrder {
        try PictureOrder(HTTPRequest("GET", "/picture", query: query))
    }

    @Test("An order is a prompt and a seed; without a seed it is 0")
    func orders() throws {
        #expect(try order("prompt=fox") == PictureOrder(prompt: "fox", seed: 0))
        #expect(try order("seed=18446744073709551615&prompt=red+apple").seed == .max)
    }

    @Test("Seed -1 asks for a new picture each time")
    func newPicture() throws {
        let seeds = try (0..<20).map { _ in try order("prompt=fox&seed=-1").seed }
        #expect(Set(seeds).count > 10)
    }

    @Test(
        "A mistake gets a 400 with the sentence of the command line, or with the name that is wrong",
        arguments: [
            (nil, "--prompt is empty; say what the picture shows"), ("prompt=+%20", "--prompt is empty"),
            ("prompt=fox&seed=abc", "The value 'abc' is invalid for '--seed <seed>'"),
            ("prompt=fox&seed=1.5", "The value '1.5' is"), ("prompt=fox&seed=-2", "The value '-2' is"),
            ("prompt=fox&seed=", "The value '' is"), ("prompt=fox&seed=18446744073709551616", "The value '184467"),
            ("promt=fox", "there is no 'promt'; did you mean prompt?"), ("text=fox", "there is no 'text'"),
            ("prompt=fox&Seed=1", "there is no 'Seed'"), ("prompt=fox&prompt=fox", "'prompt' is there twice"),
            ("prompt=fox&a%0Ab=1", "there is no 'a b'"),
        ] as [(String?, String)])
    func mistakes(query: String?, sentence: String) {
        let mistake = #expect(throws: HTTPAnswer.self) { try order(query) }
        #expect(mistake?.code == 400 && mistake?["Content-Type"] == "text/plain; charset=utf-8")
        let text = String(decoding: mistake?.body ?? [], as: UTF8.self)
        #expect(text.hasPrefix(sentence) && text.split(separator: "\n").count == 1, "\(text)")
    }
}
