import DMDFiles
import DMDRuns
import DMDTensors
import DMDTrainingTestSupport
import Foundation
import Testing

@testable import DMDTraining

struct BatchFilesTests {
    private let temporary = TemporaryRun()
    private static let autoencoder = String(repeating: "a1", count: 32)

    private func files(seed: Int = 1) -> BatchFiles {
        BatchFiles(
            folder: temporary.layout.latents, origin: ["autoencoder.sha256": Self.autoencoder, "seed": "\(seed)"],
            batch: 3, count: 7)
    }

    private func images(_ file: Int) -> Tensor {
        let range = files().range(file)
        return Tensor(range.flatMap { [Float($0), -Float($0)] }, Shape(range.count, 1, 2, 1))
    }

    /// Returns the numbers of missing files, and the descriptions of damaged ones.
    private func look(_ files: BatchFiles) throws -> (missing: [Int], damaged: [String]) {
        var damaged: [String] = []
        return (try files.missing { damaged.append($0) }, damaged)
    }

    private func writeAll() throws {
        for file in 0..<files().fileCount { try files().write(file, .init(images(file))) }
    }

    @Test("Images are read back in order, also if the last file is shorter")
    func roundTrip() throws {
        #expect(files().fileCount == 3 && files().range(2) == 6..<7)
        #expect(try look(files()).missing == [0, 1, 2])
        try files().write(1, .init(images(1)))
        #expect(try look(files()).missing == [0, 2])
        try writeAll()
        let found = try look(files())
        #expect(found.missing.isEmpty && found.damaged.isEmpty)
        #expect(try files().values(Array(0..<7), elementCount: 2) == (0..<7).flatMap { [Float($0), -Float($0)] })
    }

    @Test("A changed byte, or a file cut short, counts as damage and not as the file of another run")
    func damage() throws {
        try writeAll()
        let path = files().path(1)
        let whole = try Data(contentsOf: URL(filePath: path))
        let stated = try #require(whole.range(of: Data(Self.autoencoder.utf8)))
        var inImages = whole
        inImages[whole.count - 1] ^= 1
        var inMetadata = whole
        inMetadata[stated.lowerBound] = UInt8(ascii: "b")
        for bytes in [inImages, inMetadata, whole.prefix(whole.count - 1), whole.prefix(5)] {
            try bytes.write(to: URL(filePath: path))
            let found = try look(files())
            #expect(found.missing == [1])
            #expect(found.damaged.count == 1 && found.damaged[0].contains(path), "\(found.damaged)")
            #expect(!files().isIntact(1))
        }
    }

    @Test("An unfinished file, which a killed run leaves, counts as missing")
    func unfinished() throws {
        try writeAll()
        try FileManager.default.moveItem(
            atPath: files().path(2), toPath: temporary.layout.latents + "/.batch-00002.safetensors.77")
        #expect(try look(files()).missing == [2])
    }

    @Test("Changed captions are said to be that, and not files to be moved away")
    func otherCaptions() throws {
        func files(_ captions: String) -> BatchFiles {
            BatchFiles(folder: temporary.layout.latents, origin: ["captions.sha256": captions], batch: 3, count: 3)
        }
        try files("a").write(0, .init(images(0)))
        let error = #expect(throws: BatchFilesError.self) { try look(files("b")) }
        #expect(
            error?.description
                == "the captions of the pictures have changed since the run began; begin again with --fresh, or "
                + "use the old ones")
    }

    @Test("Outdated files are found by their metadata and removed")
    func outdated() throws {
        let old = BatchFiles(
            folder: temporary.layout.latents, origin: ["sigma": "2.5", "seed": "1"], batch: 3, count: 7)
        try old.write(0, .init(images(0)))
        try files().write(1, .init(images(1)))
        #expect(try files().removeFiles { $0["sigma"] != nil } == 1)
        #expect(try look(files()).missing == [0, 2])
    }

    @Test("Files of another origin are refused")
    func otherOrigin() throws {
        try writeAll()
        let error = try #require(throws: BatchFilesError.self) { try look(files(seed: 2)) }
        #expect("\(error)".contains("was made with seed 1, but this run has 2"), "\(error)")
    }
}
