package import DMDConfiguration
package import DMDDatasets
import DMDFiles
import DMDMigrations
import DMDRuns
import DMDTraining
import Foundation
import Synchronization

/// Which values are black and white in the pictures of a run. Pictures with more than 8 bits have no levels of their own, so the
/// run looks for them before it prepares the data, and writes them down. Everything in the run then uses them.
package final class PictureScale: Sendable {
    /// Black and white, if the configuration sets them.
    private let given: [Double]
    private let run: RunIdentity
    private let pictures: [StoredFile]
    private let found = Mutex<(levels: PictureLevels?, values: PictureValues?)>((nil, nil))

    /// The scale of the run with this configuration. If it has none yet, `pictures` decide.
    package init(_ configuration: RunConfiguration, _ pictures: [StoredFile]) {
        (given, self.pictures) = (configuration.data.levels, pictures)
        run = configuration.run
    }

    private static let name = "latents/levels.json"
    private var path: String { RunFolderLayout(run.folder).copy(Self.name) }

    package func levels() throws(DatasetError) -> PictureLevels {
        if let levels = found.withLock({ $0.levels }) { return levels }
        let levels = try recorded() ?? values.levels
        found.withLock { $0.levels = levels }
        return levels
    }

    /// The levels that the configuration sets, or that the run has written down. Nil if there are none yet.
    private func recorded() throws(DatasetError) -> PictureLevels? {
        if given.count == 2 { return PictureLevels(.init(black: given[0], white: given[1])) }
        guard let json = run.defaults.contents(of: Self.name, inRun: run.folder) else { return nil }
        guard let levels = try? JSONDecoder().decode(PictureLevels.self, from: json) else {
            throw .unusable(source: path, problem: "it is damaged; begin the run again with --fresh")
        }
        return levels
    }

    /// The values of the pictures, or of some of them if there are many.
    private var values: PictureValues {
        if let values = found.withLock({ $0.values }) { return values }
        let values = PictureValues(of: pictures)
        found.withLock { $0.values = values }
        return values
    }

    /// See ``PictureValues/notes(_:channels:)``.
    func notes(channels: Int?) throws(DatasetError) -> [String] { values.notes(try levels(), channels: channels) }

    /// Writes the levels down for everything that reads pictures later, on any machine.
    func record() throws {
        let json = try JSONEncoder().encode(try levels())
        try FileManager.default.createDirectory(atPath: path.parentFolder, withIntermediateDirectories: true)
        try AtomicFile.write([UInt8](json), to: path)
    }
}
