package import DMDConfiguration
import DMDDatasets
import DMDFiles
import DMDRuns
import Foundation

/// Small results that take a pass over much data. A run keeps them for its next launches, and makes missing or damaged ones again.
package struct RunCache {
    private let folder: String

    package init(_ configuration: RunConfiguration) { folder = RunFolderLayout(configuration.run.folder).cache }

    /// Results that are kept in another folder, if it is there.
    package init(folder: String) { self.folder = folder }

    /// Nothing is kept before this, so a command that only looks at a run leaves no files.
    func create() { try? DurableFolder.create(folder) }

    /// `key` names all that the bytes depend on.
    package subscript(key: String) -> [UInt8]? {
        get {
            guard let file = FileManager.default.contents(atPath: path(key)) else { return nil }
            let bytes = [UInt8](file.dropFirst(4))
            return file.starts(with: bytes.withUnsafeBytes(checksum)) ? bytes : nil
        }
        nonmutating set {
            try? AtomicFile.remove(path(key))
            if let newValue { try? AtomicFile.write(newValue.withUnsafeBytes(checksum) + newValue, to: path(key)) }
        }
    }

    package func bytes(_ key: String, make: () throws -> [UInt8]) rethrows -> [UInt8] {
        if let kept = self[key] { return kept }
        let made = try make()
        self[key] = made
        return made
    }

    /// The hash of `what`, which is read from the file at `path` or from those below it. It holds until one of them changes.
    package func sha256(of what: String, at path: String, hash: () throws -> String) rethrows -> String {
        let place = URL(filePath: path).resolvingSymlinksInPath().path
        let files =
            [place] + ((try? FileManager.default.subpathsOfDirectory(atPath: place)) ?? []).map { "\(place)/\($0)" }
        let key = "\(what) \(place) \(FileStamp.of(files.sorted()))"
        return String(decoding: try bytes(key) { Array(try hash().utf8) }, as: UTF8.self)
    }

    private func path(_ key: String) -> String { folder + "/" + Array(key.utf8).withUnsafeBytes(SHA256Hasher.hash) }
}
