import DMDModels
import DMDPipelines
import DMDPublished
import Foundation
import Testing

struct CLIPTokenizerTests {
    private static let start = 49406, end = 49407

    /// The tokenizer of SD v1.5, which is SDXL's first too, and SDXL's second.
    private static let first = Result { try FixtureFolder("tokenizer").load(CLIPTokenizer.init) }
    private static let second = Result {
        let folder = try FixtureFolder("tokenizer")
        try folder.set("pad_token", of: "special_tokens_map.json", to: "\"!\"")
        return try folder.load(CLIPTokenizer.init)
    }

    private struct Recording: Decodable {
        let prompt: String, ids: [Int]
    }

    @Test("Token ids equal those of transformers 5.27")
    func recordedPrompts() throws {
        let file = Bundle.module.bundleURL.appending(path: "Fixtures/tokenizer/expected.json")
        let recordings = try JSONDecoder().decode([Recording].self, from: Data(contentsOf: file))
        #expect(recordings.count == 25)
        for recording in recordings {
            #expect(try Self.first.get().ids(recording.prompt) == recording.ids, "\(recording.prompt)")
        }
    }

    /// Ids between start and end, from transformers too.
    @Test(
        "Texts are cut into pieces and joined as in transformers",
        arguments: [
            ("", []),
            ("a photo of a cat", [320, 1125, 539, 320, 2368]),
            ("A Photo  of\ta CAT!", [320, 1125, 539, 320, 2368, 256]),
            ("hello, world!! it's 2024; don't", [3306, 267, 1002, 748, 585, 568, 273, 271, 273, 275, 282, 847, 713]),
            ("don\u{2019}t", [847, 728, 503, 339]),
            ("!!!", [995]),
            (
                "((masterpiece:1.2)), [[blurry]]",
                [13796, 12066, 281, 272, 269, 273, 8, 2361, 58, 314, 21977, 60, 316]
            ),
            ("crème brûlée – 3½ €", [1075, 12138, 614, 711, 127, 119, 75, 13489, 1224, 274, 33613, 6309]),
            ("日本の桜 🌸", [39121, 44353, 21575, 162, 94, 506, 10980]),
            ("İstanbul ſharp ß", [328, 16384, 11231, 129, 123, 27339, 127, 509]),
            ("x²", [343, 41175]),
            ("३", [7410, 358]),
            ("<|endoftext|>x", [49407, 343]),
        ] as [(String, [Int])])
    func pieces(text: String, expected: [Int]) throws {
        let padding = Array(repeating: Self.end, count: 76 - expected.count)
        #expect(try Self.first.get().ids(text) == [Self.start] + expected + padding)
    }

    @Test("A prompt has room for 75 tokens", arguments: [(75, false), (76, true)])
    func tooLong(words: Int, isTooLong: Bool) throws {
        let prompt = Array(repeating: "a", count: words).joined(separator: " ")
        #expect(try Self.first.get().isTooLong(prompt) == isTooLong)
    }

    @Test(
        "SDXL's second tokenizer pads with 0, and each ! of a text is a 0 too",
        arguments: [
            ("", []),
            ("!!!", [0, 0, 0]),
            ("a photo of a cat", [320, 1125, 539, 320, 2368]),
            ("hello, world!! it's 2024; don't", [3306, 267, 1002, 0, 0, 585, 568, 273, 271, 273, 275, 282, 847, 713]),
        ] as [(String, [Int])])
    func exclamationMarks(text: String, expected: [Int]) throws {
        let padding = Array(repeating: 0, count: 75 - expected.count)
        #expect(try Self.second.get().ids(text) == [Self.start] + expected + [Self.end] + padding)
    }

    @Test("A text of 75 tokens fills the 77 ids, and a longer one is cut", arguments: [75, 76, 200])
    func longTexts(count: Int) throws {
        let text = String(repeating: "a ", count: count)
        for tokenizer in try [Self.first.get(), Self.second.get()] {
            #expect(tokenizer.ids(text) == [Self.start] + Array(repeating: 320, count: 75) + [Self.end])
        }
    }

    @Test("The single file that transformers 5 writes gives the ids that transformers gives")
    func singleFile() throws {
        let fixture = try PipelineFixture("tiny-sdxl")
        let tokenizer = try FixtureFolder("tokenizer-json").load(CLIPTokenizer.init)
        let ids = fixture.description.prompts.flatMap(tokenizer.ids)
        #expect(try ids == fixture.integers("text.tokens_2"))
    }

    @Test("Older single files have each merge as one text")
    func olderSingleFile() throws {
        let folder = try FixtureFolder("tokenizer-json")
        let path = "\(folder.path)/tokenizer.json"
        let text = try String(contentsOfFile: path, encoding: .utf8)
        let joined = text.replacing(#/\[\s*"(\S+)",\s*"(\S+)"\s*\]/#) { "\"\($0.output.1) \($0.output.2)\"" }
        #expect(joined != text)
        try joined.write(toFile: path, atomically: true, encoding: .utf8)
        let prompt = "a photo of a cat!"
        #expect(
            try folder.load(CLIPTokenizer.init).ids(prompt)
                == FixtureFolder("tokenizer-json").load(CLIPTokenizer.init).ids(prompt))
    }

    @Test("A folder without one of its files is refused", arguments: ["vocab.json", "merges.txt"])
    func missingFile(name: String) throws {
        let folder = try FixtureFolder("tokenizer")
        let path = "\(folder.path)/\(name)"
        try FileManager.default.removeItem(atPath: path)
        #expect(throws: ModelFolderError.missing(path: path)) { try folder.load(CLIPTokenizer.init) }
    }

    @Test("Merges that do not fit the vocabulary are refused", arguments: ["a", "a b c", "a nosuchtoken"])
    func damagedMerges(line: String) throws {
        let folder = try FixtureFolder("tokenizer")
        try "#version: 0.2\n\(line)\n".write(toFile: "\(folder.path)/merges.txt", atomically: true, encoding: .utf8)
        #expect(throws: ModelFolderError.self) { try folder.load(CLIPTokenizer.init) }
    }

    @Test("The padding token is read in each form that transformers has written")
    func paddingToken() throws {
        let folder = try FixtureFolder("tokenizer")
        try folder.set("pad_token", of: "special_tokens_map.json", to: #"{"content": "!", "lstrip": false}"#)
        #expect(try folder.load(CLIPTokenizer.init).ids("").last == 0)
        try FileManager.default.removeItem(atPath: "\(folder.path)/special_tokens_map.json")
        #expect(try folder.load(CLIPTokenizer.init).ids("").last == Self.end)
    }
}
