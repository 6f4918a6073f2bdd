import DMDDatasets
import DMDFiles
import Foundation
import Testing

struct PromptListTests {
    private func withFile(_ text: String, _ encoding: String.Encoding = .utf8, _ body: (String) throws -> Void) throws {
        let file = FileManager.default.temporaryDirectory.appending(path: "prompts-\(UUID()).txt")
        try text.write(to: file, atomically: false, encoding: encoding)
        defer { try? FileManager.default.removeItem(at: file) }
        try body(file.path)
    }

    @Test("Each line that is not empty is a caption of an image of zeros", arguments: ["\n", "\r\n"])
    func lines(lineBreak: String) throws {
        let text = ["red apple", "", "  ", " fox, \"café\" ", "fox"].joined(separator: lineBreak)
        for text in [text, text + lineBreak] {
            try withFile(text) { path in
                let prompts = try PromptList(path: path, shape: .init(pictureSide: 4, channels: 3))
                #expect(prompts.captions == ["red apple", "fox, \"café\"", "fox"] && !prompts.hasImages)
                let examples = prompts.examples([2, 0])
                #expect(examples.captions == ["fox", "red apple"])
                #expect(examples.pixels == [Float](repeating: 0, count: 2 * 4 * 4 * 3))
            }
        }
    }

    @Test("A file from Windows has the same captions, and another encoding is refused")
    func encodings() throws {
        for (text, encoding) in [("\u{FEFF}café\nfox", String.Encoding.utf8), ("café\nfox", .utf16)] {
            try withFile(text, encoding) { path in
                let captions = try PromptList.captions(path: path)
                #expect(captions == ["café", "fox"])
            }
        }
        try withFile("café\nfox", .isoLatin1) { path in
            #expect(throws: DatasetError.notText(source: path, line: 1)) { try PromptList.captions(path: path) }
        }
    }

    @Test("A file without a prompt is refused by name")
    func empty() throws {
        try withFile("\n \n") { path in
            #expect(throws: DatasetError.noPrompts(path: path)) {
                try PromptList(path: path, shape: .init(pictureSide: 4, channels: 3))
            }
        }
    }
}
