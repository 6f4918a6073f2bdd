import DMDConfiguration
import DMDDatasets
import DMDFiles
import DMDJobs
import DMDRuns
import DMDTraining
import DMDTrainingTestSupport
import Foundation
import Testing

/// DiT learns from pictures with classes.
struct ClassCaptionTests {
    private static let tests = URL(filePath: #filePath).deletingLastPathComponent().deletingLastPathComponent().path
    private let temporary = TemporaryRun()

    /// The captions that DiT gets of data.
    private func captions(ofDataAt path: String) throws -> [String] {
        let model = temporary.folder + "/model"
        try AtomicFile.copy(Self.tests + "/ModelsTests/Fixtures/transformers/tiny-dit", to: model)
        let labels = #""id2label": {"2": "great white shark", "134": "crane", "517": "crane"}, "vae""#
        let index = try String(contentsOfFile: model + "/model_index.json", encoding: .utf8)
        try AtomicFile.write(index.replacing("\"vae\"", with: labels), to: model + "/model_index.json")
        let configuration = try RunConfiguration.load(
            path: Self.tests + "/../configs/dit.yaml",
            overrides: [
                "run.folder=\(temporary.folder)/run", "teacher.weights=\(model)", "data.source=\(path)",
                "data.resolution=8", "distil.ganWeight=1e-3", "distil.headGroups=4",
            ])
        let source = try configuration.kind.open()
        #expect(source.classCount == 1 && source.hasImages)
        return source.captions
    }

    /// The same of a folder with pictures and text files.
    private func captions(_ pictures: [String], _ texts: [String: String] = [:]) throws -> [String] {
        let folder = "\(temporary.folder)/\(UUID())"
        let picture = try PNGFile.encode(Raster(width: 1, height: 1, channels: 3, samples: [1, 2, 3]))
        for (name, bytes) in pictures.map({ ($0, picture) }) + texts.map({ ($0, Array($1.utf8)) }) {
            try DurableFolder.create("\(folder)/\(name)".parentFolder)
            try Data(bytes).write(to: URL(filePath: "\(folder)/\(name)"))
        }
        return try captions(ofDataAt: folder)
    }

    @Test("Numbers and names of the data are the model's classes, whatever their places")
    func classes() throws {
        #expect(try captions(["0217/a.png", "9/a.png", "Great_White_Shark/a.png"]) == ["217", "9", "2"])
        #expect(try captions(["train/482/a.png", "val/482/a.png"]) == ["482"])
        let list = #"{"labels": [["a.png", 482], ["b.png", 0]]}"#
        #expect(try captions(["a.png", "b.png"], ["dataset.json": list]) == ["482", "0"])
        #expect(try captions(["a.png", "b.png"], ["a.cls": "7", "b.cls": "3"]) == ["7", "3"])
        #expect(try captions(ofDataAt: Self.tests + "/DatasetsTests/Fixtures/pictures.lmdb") == ["1", "0", "2"])
    }

    @Test("Captions come first if they name classes")
    func both() throws {
        #expect(try captions(["1/a.png", "2/a.png"], ["1/a.txt": "8", "2/a.txt": "9"]) == ["8", "9"])
        #expect(try captions(["1/a.png", "2/a.png"], ["1/a.txt": "a fish", "2/a.txt": "a shark"]) == ["1", "2"])
    }

    @Test("WordNet's ids have their places only if all are there")
    func wordNet() throws {
        let pictures = (0..<1000).map { "n0\(1_440_764 + $0)/a.png" }
        #expect(try captions(pictures) == (0..<1000).map(String.init))
        #expect { try captions(Array(pictures.prefix(3))) } throws: { "\($0)".contains("only if all 1000 are there") }
    }

    @Test(
        "Pictures without a class of the model are refused with a cure",
        arguments: [
            (["0/a.png", "1000/a.png"], "\"1000\" does not name one; write a number from 0 to 999"),
            (["0/a.png", "crane/a.png"], "[134, 517]"), (["a.png"], "into folders with the number of their class"),
        ])
    func refusals(pictures: [String], words: String) {
        #expect { try captions(pictures) } throws: { $0 is DataMismatch && "\($0)".contains(words) }
    }
}
