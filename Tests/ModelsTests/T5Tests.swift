import Foundation
import Testing

@testable import DMDModels
@testable import DMDPipelines
@testable import DMDPublished

/// The states of T5 are compared in `LatentTransformerTests`.
@Suite struct T5Tests {
    @Test("With the whole vocabulary, prompts get the ids of transformers")
    func ids() throws {
        struct Case: Decodable { let prompt: String, ids: [Int] }
        let folder = try FixtureFolder("transformers/tokenizer-t5")
        let tokenizer = try folder.load(T5Tokenizer.init)
        let cases = try JSONDecoder().decode(
            [Case].self, from: Data(contentsOf: URL(filePath: folder.path + "/expected.json")))
        #expect(cases.count == 53 && tokenizer.idCount == 32_100)
        for example in cases {
            #expect(tokenizer.ids(example.prompt) == example.ids, "\(example.prompt.debugDescription)")
        }
    }

    @Test("Either file of a tokenizer gives the same ids", arguments: ["spiece.model", "tokenizer.json"])
    func files(removed: String) throws {
        let fixture = try PipelineFixture("transformers/tiny-sd3")
        let folder = try FixtureFolder("transformers/tiny-sd3/tokenizer_3")
        try FileManager.default.removeItem(atPath: "\(folder.path)/\(removed)")
        let tokenizer = try folder.load(T5Tokenizer.init)
        let ids = fixture.description.prompts.flatMap { tokenizer.ids($0, length: 256, isPadded: true) }
        #expect(try ids == fixture.integers("text.tokens_3"))
    }

    @Test("A file that is cut off is refused", arguments: [0, 5, 3000, 200_000])
    func damaged(length: Int) throws {
        let folder = try FixtureFolder("transformers/tiny-pixart/tokenizer")
        let file = URL(filePath: folder.path + "/spiece.model")
        try Data(contentsOf: file).prefix(length).write(to: file)
        #expect(throws: ModelFolderError.damaged(path: file.path, reason: "it is not the tokenizer of a T5")) {
            try folder.load(T5Tokenizer.init)
        }
    }

    @Test("PixArt's prompts are in lower case as Python has it")
    func lowercased() { #expect(PixArtTextEncoder.lowercased("ΟΔΟΣ ΣΑΣ. Σ İ") == "οδος σας. σ i\u{307}") }
}
