import DMDFiles
import Foundation

/// A run as its folder records it. The folder may have moved since, or be a copy: it is the run, wherever it lies.
struct RecordedRun {
    /// Where it lies now.
    let folder: String

    /// The run that a path names: its folder, or `run.yaml` in it. Nil for anything else, such as a copy of `run.yaml` in
    /// another place.
    init?(at path: String) {
        if RunFolderLayout(path).holdsRun {
            folder = path
            return
        }
        let parent = (path as NSString).deletingLastPathComponent
        let place = RunFolderLayout(parent.isEmpty ? "." : parent)
        guard path == place.configuration || path == RunFolderLayout.configurationName, place.holdsFilesOfRun else {
            return nil
        }
        folder = place.path
    }

    /// The run in a folder, which need not exist.
    init(folder: String) { self.folder = folder }

    /// Finds a file that `run.yaml` names by a relative path. `recorded` is the `run.folder` in `run.yaml`.
    ///
    /// Relative paths begin in the working directory of the person who started the run. It is found from the end that both
    /// places of the folder share: a run recorded as `runs/digits` that lies in `/home/ada/runs/digits` was started in
    /// `/home/ada`. A file that is not there keeps its relative path.
    func place(of path: String, recorded: String) -> String {
        start(recorded: recorded).map { Self.place(of: path, from: $0) } ?? path
    }

    /// The absolute path of a file that is there. Any other path stays as it is.
    static func place(of path: String, from start: String) -> String {
        guard !path.isEmpty, !path.hasPrefix("/") else { return path }
        let place = "\(start)/\(path)"
        // A pattern such as events_*.h5 is no file, but its folder is there.
        let witness = path.contains(where: "*?[".contains) ? place.folderOfPattern : place
        return FileManager.default.fileExists(atPath: witness) ? place : path
    }

    /// The working directory of the start; nil if it is the present one, or unknown.
    private func start(recorded: String) -> String? {
        guard !recorded.hasPrefix("/") else { return nil }
        let tail = "/" + (recorded as NSString).standardizingPath
        let present = FileManager.default.currentDirectoryPath
        let place = URL(fileURLWithPath: folder).standardizedFileURL
        for path in [place.path, place.resolvingSymlinksInPath().path] where path.hasSuffix(tail) {
            let start = String(path.dropLast(tail.count))
            return start == present ? nil : start
        }
        return nil
    }
}
