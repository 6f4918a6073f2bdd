package import DMDConfiguration
import DMDDatasets
import DMDDiffusion
import DMDFiles
package import DMDRuns
import Foundation

/// The files of a run's data as they were when it began. So a run knows its data again wherever they are now, and notices
/// if they were replaced.
struct DataFiles: Codable, Equatable {
    /// Files by the key that names them, and then by their path below the value of the key. The path is empty if the value
    /// is the file itself. If the value names several files, as `jobs/*/out.h5` does, their paths begin at its first wildcard.
    private(set) var files: [String: [String: FileFingerprint]]

    /// Of a folder with more files, only so many are read, spread over the whole list.
    private static let mostFiles = 1000
    /// Texts may change: the prepared data have their own hashes of captions and classes. LMDB writes to its lock even if it
    /// only reads.
    private static let unrecorded = [".txt", ".json", ".jsonl", ".csv", ".md", "lock.mdb"]

    /// Reads the files at `paths`, which are named by key.
    init(at paths: [String: String]) throws(CheckpointError) {
        files = [:]
        for (key, path) in paths {
            var found: [String: FileFingerprint] = [:]
            for name in Self.names(at: path) { found[name] = try .sample(of: Self.join(path, name)) }
            if !found.isEmpty { files[key] = found }
        }
    }

    /// Reads what a run has recorded; nil if it has not.
    init?(recordedAt path: String) {
        guard let json = FileManager.default.contents(atPath: path),
            let recorded = try? JSONDecoder().decode(Self.self, from: json)
        else { return nil }
        self = recorded
    }

    func write(to path: String) throws {
        try AtomicFile.write(JSONEncoder.sorted([.prettyPrinted, .withoutEscapingSlashes]).text(of: self), to: path)
    }

    /// Compares the files of a key with those at `path`. Returns the path of the first one that has changed, and whether any of
    /// them is there. A missing one does not count as changed, because the run has prepared its content.
    func comparison(_ key: String, at path: String) -> (changed: String?, areFound: Bool) {
        var areFound = false
        for (name, recorded) in (files[key] ?? [:]).sorted(by: { $0.key < $1.key }) {
            let place = Self.join(path, name)
            guard let present = try? FileFingerprint.sample(of: place) else { continue }
            if present != recorded { return (place, true) }
            areFound = true
        }
        return (nil, areFound)
    }

    private static func join(_ path: String, _ name: String) -> String {
        if name.isEmpty { return path }
        let folder = ArrayFile.isPattern(path) ? path.folderOfPattern : path
        return folder.isEmpty ? name : (folder as NSString).appendingPathComponent(name)
    }

    private static func names(at path: String) -> [String] {
        guard DataFile.isFolder(path), !ArrayFile.isAt(path) else {
            let (files, folder) = (
                (try? ArrayFile.files(at: path)) ?? [path], DataFile.isFolder(path) ? path : path.folderOfPattern
            )
            return (DataFile.isFolder(path) ? files.spread(atMost: mostFiles) : files).map {
                $0 == path ? "" : String($0.dropFirst(folder.count).drop { $0 == "/" })
            }
        }
        // The folder may be a link to another one.
        let folder = URL(filePath: path).resolvingSymlinksInPath().path
        let all = (try? FileManager.default.subpathsOfDirectory(atPath: folder)) ?? []
        let names = all.filter { name in
            !name.split(separator: "/").contains { $0.hasPrefix(".") }
                && !unrecorded.contains { name.lowercased().hasSuffix($0) }
        }.sorted()
        return names.spread(atMost: mostFiles).filter { !DataFile.isFolder("\(folder)/\($0)") }
    }
}

extension RunConfiguration {
    private static let conditions = "data.conditions."

    /// The paths of data, by the keys that name them. Each file of conditions has a number behind its key.
    private var dataPaths: [String: String] {
        var paths = ["data.labels": data.labels, "distil.prompts": distil.prompts]
        if case .file(let path) = data.source { paths["data.source"] = path }
        for (number, path) in data.conditions.enumerated() where ArrayFile.isNPY(path) {
            paths["\(Self.conditions)\(number)"] = path
        }
        return paths.filter { !$0.value.isEmpty }
    }

    /// Writes down the files of the data, unless the run has done this before.
    func recordDataFiles() throws {
        let record = RunFolderLayout(run.folder).dataFiles
        guard !dataPaths.isEmpty, !FileManager.default.fileExists(atPath: record) else { return }
        try DataFiles(at: dataPaths).write(to: record)
    }

    /// The keys whose data are those that the run began with. Throws if a file has changed.
    package func unchangedData(since earlier: Self) throws(RunFolderError) -> Set<String> {
        let layout = RunFolderLayout(run.folder)
        let recorded = DataFiles(recordedAt: layout.dataFiles)
        var unchanged = Set<String>()
        for (key, path) in dataPaths where earlier.dataPaths[key] != nil {
            if let recorded, recorded.files[key] != nil {
                let (changed, areFound) = recorded.comparison(key, at: path)
                if let changed { throw .changedFile(folder: run.folder, path: changed) }
                if areFound { unchanged.insert(key) }
            } else if key == "data.source" || key.hasPrefix(Self.conditions),
                FileManager.default.fileExists(atPath: layout.latents)
            {
                // The run has no record of them. Its prepared data have hashes of the captions and
                // classes, or of the transform of the arrays, which the stage `prepare` compares.
                unchanged.insert(key)
            }
        }
        let conditions = dataPaths.keys.filter { $0.hasPrefix(Self.conditions) }
        let count = data.conditions.count
        if count == earlier.data.conditions.count, conditions.count == count, unchanged.isSuperset(of: conditions) {
            unchanged.insert("data.conditions")
        }
        return unchanged
    }
}
