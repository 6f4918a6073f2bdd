import DMDConfiguration
import DMDDatasets
import DMDFiles
import DMDJobs
import DMDMigrations
import DMDModels
import DMDRuns
import DMDTraining
import DMDTrainingTestSupport
import Foundation
import Testing

/// Networks know classes by their numbers. The names of the folders must keep theirs as long as a run goes on.
struct ClassOrderTests {
    private let run = TemporaryRun()
    private let data = TemporaryRun()

    /// Writes pictures of one brightness for each class.
    private func write(_ classes: [String: UInt8]) throws {
        try FileManager.default.createDirectory(atPath: run.folder, withIntermediateDirectories: true)
        for (name, brightness) in classes {
            let folder = data.folder + "/" + name
            try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true)
            let picture = Raster(
                width: 8, height: 8, channels: 3, samples: [UInt8](repeating: brightness, count: 8 * 8 * 3))
            for n in 0..<2 { try Data(PNGFile.encode(picture)).write(to: URL(filePath: "\(folder)/\(n).png")) }
        }
    }

    private var configuration: RunConfiguration {
        var configuration = TinyRun(folder: run.folder).configuration
        configuration.data.source = .file(path: data.folder)
        (configuration.network.imageChannels, configuration.network.classes) = (3, 2)
        return configuration
    }

    /// Prepares the data, and returns the brightness of each class in the order of their numbers.
    private func learnt(version: String = "\(FormatVersion.current)") throws -> [Float] {
        var configuration = configuration
        configuration.run.defaults = try #require(FormatVersion(version))
        _ = try runAllStages(configuration, upTo: .prepare)
        let examples = try configuration.kind.openPreparedData()
        return try (0..<2).map { label in
            try examples.examples([examples.labels.firstIndex(of: label) ?? 0]).pixels[0]
        }
    }

    private var record: String { run.folder + "/classes.json" }

    @Test("A run goes on with the order that it recorded, and refuses other classes")
    func recorded() throws {
        try write(["dog": 0, "dog house": 255])
        #expect(try learnt() == [-1, 1])
        #expect(
            try JSONDecoder().decode([String].self, from: Data(contentsOf: URL(filePath: record))) == [
                "dog", "dog house",
            ])

        // Another version of the program may sort names in another way.
        try FileManager.default.removeItem(atPath: run.layout.latents)
        try Data(#"["dog house", "dog"]"#.utf8).write(to: URL(filePath: record))
        #expect(try learnt() == [1, -1])

        try FileManager.default.moveItem(atPath: data.folder + "/dog", toPath: data.folder + "/cat")
        let error = try #require(throws: DataMismatch.self) { try learnt() }
        #expect(error.description.contains("cat") && error.description.contains("--fresh"), "\(error)")
    }

    @Test("A run without a record keeps the order of the version that began it")
    func unrecorded() throws {
        try write(["dog": 0, "dog house": 255])
        _ = try learnt()
        for (version, order) in [("2", ["dog", "dog house"]), ("3", ["dog house", "dog"])] {
            try FileManager.default.removeItem(atPath: run.layout.latents)
            try Data(JSONEncoder().encode(order)).write(to: URL(filePath: record))
            let begun = try learnt(version: version)
            try FileManager.default.removeItem(atPath: record)
            #expect(try learnt(version: version) == begun)
            #expect(try JSONDecoder().decode([String].self, from: Data(contentsOf: URL(filePath: record))) == order)
        }
    }
}
