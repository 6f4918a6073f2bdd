import DMDConfiguration
import DMDRuns
import DMDTestSupport
import DMDTrainingTestSupport
import Foundation
import Testing

@testable import DMDTraining

/// A run goes on with the data that it began with, wherever they are.
struct DataFilesTests {
    private let run = TemporaryRun()
    private let place = TemporaryRun()
    private var pictures: String { place.folder + "/pictures" }

    private func configuration(_ source: String) -> RunConfiguration {
        var configuration = run.configuration()
        configuration.data.source = .file(path: source)
        return configuration
    }

    /// Begins a run with four pictures.
    private func begin() throws {
        try writeCaptionedPictures(count: 4, to: pictures)
        _ = try OwnedRunFolder(configuration: configuration(pictures), fresh: false)
        try configuration(pictures).recordDataFiles()
    }

    private func check(_ source: String) throws {
        try OwnedRunFolder.checkAvailability(configuration: configuration(source), fresh: false)
    }

    @Test("The folder may be written in another way, or may have moved")
    func moved() throws {
        try begin()
        for way in [pictures + "/", place.folder + "/./pictures", place.folder + "//pictures"] { try check(way) }
        let moved = place.folder + "/elsewhere"
        try FileManager.default.moveItem(atPath: pictures, toPath: moved)
        try check(moved)
        let error = #expect(throws: RunFolderError.self) { try check(place.folder + "/nothing") }
        #expect(error?.description.contains("data.source: ") == true)
    }

    @Test("A picture that was replaced is noticed, even by one of the same length, and named")
    func replaced() throws {
        try begin()
        let path = pictures + "/2.png"
        var bytes = try Data(contentsOf: URL(filePath: path))
        bytes[bytes.count - 20] ^= 1
        try bytes.write(to: URL(filePath: path))
        let error = #expect(throws: RunFolderError.self) { try check(pictures) }
        #expect(
            error?.description
                == "\(path) has changed since the run in \(run.folder) began; restore the original file, or "
                + "start over with --fresh")
    }

    @Test(
        "A run of an earlier version has no record of its pictures, and continues from another place if it has prepared them"
    )
    func noRecord() throws {
        try begin()
        try FileManager.default.removeItem(atPath: run.layout.dataFiles)
        try check(pictures + "/")
        let moved = place.folder + "/elsewhere"
        try FileManager.default.moveItem(atPath: pictures, toPath: moved)
        #expect(throws: RunFolderError.self) { try check(moved) }
        try FileManager.default.createDirectory(atPath: run.layout.latents, withIntermediateDirectories: true)
        try check(moved)
    }

    @Test("A long file is known by pieces from its beginning to its end")
    func longFile() throws {
        let path = place.folder + "/events.npy"
        try FileManager.default.createDirectory(atPath: place.folder, withIntermediateDirectories: true)
        var bytes = Data((0..<300_000).map { UInt8(truncatingIfNeeded: $0 * 7) })
        try bytes.write(to: URL(filePath: path))
        let files = try DataFiles(at: ["data.source": path])
        #expect(files.comparison("data.source", at: path) == (nil, true))
        bytes[bytes.count - 1] ^= 1
        try bytes.write(to: URL(filePath: path))
        #expect(files.comparison("data.source", at: path) == (path, true))
    }
}
