import DMDCoordination
import DMDFiles
import DMDRuns
import Foundation

/// Where a command is asked to put its result.
package struct OutputPath {
    private let path: String
    private let isFolder: Bool

    package init(_ path: String, isFolder: Bool = false) { (self.path, self.isFolder) = (path, isFolder) }

    /// The same text for all paths of a file, which need not exist yet.
    package static func place(_ path: String) -> String {
        let url = URL(filePath: path)
        return FileManager.default.fileExists(atPath: path)
            ? url.resolvingSymlinksInPath().path
            : url.deletingLastPathComponent().resolvingSymlinksInPath().appending(path: url.lastPathComponent).path
    }

    /// Throws before any work is done if the result cannot be written there, or would replace an input or a file of any run.
    package func check(inputs: [(name: String, path: String?)]) throws {
        try AtomicFile.checkPlace(path)
        let plain = "/" + Self.place(path).split(separator: "/").joined(separator: "/")
        if isFolder ? DurableFolder.isFile(plain) : DurableFolder.isFolder(plain) {
            throw CommandFailure(
                .runFolderUnusable, "\(path) is a \(isFolder ? "file" : "folder"); choose another name")
        }
        try checkReplacesNone(of: inputs)
        for slash in plain.indices where plain[slash] == "/" {
            let run = RunFolderLayout(String(plain[..<slash]))
            guard DurableFolder.isFile(run.configuration), RunFolderLayout.owns(String(plain[slash...])) else {
                continue
            }
            throw CommandFailure(.usage, "\(path) belongs to the run in \(run.path); choose another name")
        }
    }

    /// An input may be a folder. Then all its files count, unless it is that of a run, where people keep results too.
    func checkReplacesNone(of inputs: [(name: String, path: String?)]) throws {
        guard DurableFolder.isFile(path) else { return }
        let own = Self.place(path)
        for case (let name, let input?) in inputs where !input.isEmpty {
            let (place, isRun) = (Self.place(input), DurableFolder.isFile(RunFolderLayout(input).configuration))
            guard place == own || !isRun && own.hasPrefix(place + "/") else { continue }
            throw CommandFailure(.usage, "\(path) would replace \(name); choose another name")
        }
    }
}
