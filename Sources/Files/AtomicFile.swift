import Foundation
package import Glibc

/// Writes files so that a reader finds either the whole old content or the whole new one, even after a crash.
package enum AtomicFile {
    /// Replaces the file at `path`, or creates it. The content is on the disk when this returns.
    package static func write(_ bytes: [UInt8], to path: String) throws(CheckpointError) {
        try replace(path) { temporary throws(CheckpointError) in try writeDurably(bytes, to: temporary) }
    }

    /// Throws if nothing can be written at `path`. Call this before long work whose result goes there. Writes nothing.
    package static func checkPlace(_ path: String) throws(CheckpointError) {
        guard access(path.parentFolder, W_OK | X_OK) == 0 else { throw .lastSystemError("create", path) }
    }

    /// Lets `write` make a file or a folder under a hidden name that no other process uses, and then renames it to
    /// `path`.
    ///
    /// If that fails, nothing is left. A folder can replace only an empty folder.
    package static func replace<Result>(
        _ path: String, write: (_ temporary: String) throws(CheckpointError) -> Result
    ) throws(CheckpointError) -> Result {
        let temporary = temporary(for: path)
        do throws(CheckpointError) {
            let result = try write(temporary)
            try DurableFolder.rename(temporary, to: path)
            return result
        } catch {
            // The first error says what is wrong.
            try? DurableFolder.remove(temporary)
            guard case .system(let operation, let place, let reason) = error, place.hasPrefix(temporary) else {
                throw error
            }
            throw .system(operation: operation, path: path, reason: reason)
        }
    }

    /// The same for content that is computed while it is written, which can fail in any way.
    package static func stream(to path: String, write: (_ temporary: String) throws -> Void) throws {
        var failure: (any Error)?
        do {
            try replace(path) { temporary throws(CheckpointError) in
                do { try write(temporary) } catch let error as CheckpointError { throw error } catch {
                    failure = error
                    throw .incomplete(path: path, reason: "\(error)")
                }
            }
        } catch { throw failure ?? error }
    }

    /// Removes what this process has written for `path` so far: the temporary file, and those whose names go on after a dot.
    package static func abandon(_ path: String) throws(CheckpointError) {
        let own = (temporary(for: path) as NSString).lastPathComponent
        for name in try DurableFolder.names(in: path.parentFolder) where (name + ".").hasPrefix(own + ".") {
            try DurableFolder.remove(path.parentFolder + "/" + name)
        }
    }

    private static func temporary(for path: String) -> String {
        (path.parentFolder as NSString).appendingPathComponent(".\((path as NSString).lastPathComponent).\(getpid())")
    }

    /// Copies a file, or all files in a folder. Links are followed, so the copy shares nothing with its source.
    package static func copy(_ source: String, to path: String) throws(CheckpointError) {
        guard DurableFolder.isFolder(source) else {
            return try replace(path) { temporary throws(CheckpointError) in
                try InputFile(path: source).copy(to: temporary)
            }
        }
        try DurableFolder.create(path)
        for name in try DurableFolder.names(in: source) { try copy("\(source)/\(name)", to: "\(path)/\(name)") }
    }

    /// Does nothing if there is no such file.
    package static func remove(_ path: String) throws(CheckpointError) { try DurableFolder.remove(path) }

    /// Replaces the file at `path` by `text` in UTF-8, or creates it.
    package static func write(_ text: String, to path: String) throws(CheckpointError) {
        try write(Array(text.utf8), to: path)
    }
}

/// Creates a file and forces its bytes to the disk. Its name is on the disk only after its folder is flushed.
func writeDurably(_ bytes: [UInt8], to path: String) throws(CheckpointError) {
    var file = try OutputFile(path: path)
    try file.write(bytes)
    try file.finish()
}

/// Changes to folders. `create` and `rename` force them to the disk, so that a power failure cannot undo them.
package enum DurableFolder {
    /// Creates the folder `path` with these permissions, and the missing folders above it.
    package static func create(_ path: String, mode: mode_t = 0o777) throws(CheckpointError) {
        guard !isFolder(path) else { return }
        let parent = path.parentFolder
        if !exists(parent) { try create(parent) }
        guard mkdir(path, mode) != 0 else { return try flushIfReadable(parent) }
        let error = CheckpointError.lastSystemError("create", path)
        // Another process may just have made it.
        if !isFolder(path) { throw error }
    }

    /// A folder that this user may write but not read cannot be opened, so it cannot be flushed.
    private static func flushIfReadable(_ path: String) throws(CheckpointError) {
        if access(path, R_OK) == 0 { try flush(path) }
    }

    package static func isFolder(_ path: String) -> Bool {
        var isFolder: ObjCBool = false
        return FileManager.default.fileExists(atPath: path, isDirectory: &isFolder) && isFolder.boolValue
    }

    /// True for everything but folders.
    package static func isFile(_ path: String) -> Bool { exists(path) && !isFolder(path) }

    /// Removes `path` and everything below it. Files that are missing are not an error: the coordinator and the next
    /// launch may remove the same save at once.
    static func remove(_ path: String) throws(CheckpointError) {
        guard unlink(path) != 0, errno != ENOENT else { return }
        guard errno == EISDIR else { throw .lastSystemError("remove", path) }
        for attempt in 1...removalAttempts {
            for name in try names(in: path) { try remove("\(path)/\(name)") }
            guard rmdir(path) != 0, errno != ENOENT else { return }
            // A rank may have added its file, because it does not know yet that the save was given up.
            guard errno == ENOTEMPTY, attempt < removalAttempts else { throw .lastSystemError("remove", path) }
        }
    }

    private static let removalAttempts = 3

    /// The names in `path`; none if it does not exist.
    static func names(in path: String) throws(CheckpointError) -> [String] {
        do {
            return try FileManager.default.contentsOfDirectory(atPath: path)
        } catch {
            // Another process may have created the folder since the error.
            if (error as? CocoaError)?.code == .fileReadNoSuchFile || isAbsent(path) { return [] }
            throw .system(operation: "list", path: path, reason: error.localizedDescription)
        }
    }

    static func exists(_ path: String) -> Bool { FileManager.default.fileExists(atPath: path) }

    /// True if there is nothing at `path`. False if the system cannot tell, for example if a file server does not
    /// answer.
    static func isAbsent(_ path: String) -> Bool {
        var found = stat()
        return stat(path, &found) != 0 && (errno == ENOENT || errno == ENOTDIR)
    }

    /// Moves within one folder; a power failure may undo it until the folder is flushed.
    static func move(_ source: String, to destination: String) throws(CheckpointError) {
        guard Glibc.rename(source, destination) == 0 else { throw .lastSystemError("rename", source) }
    }

    /// Moves within one folder and forces the folder to the disk.
    static func rename(_ source: String, to destination: String) throws(CheckpointError) {
        try move(source, to: destination)
        try flush(destination.parentFolder)
    }

    /// Forces the list of names in `path` to the disk.
    static func flush(_ path: String) throws(CheckpointError) {
        let descriptor = try FileDescriptor(path: path, flags: O_RDONLY | O_DIRECTORY, operation: "open")
        guard fsync(descriptor.number) == 0 else { throw .lastSystemError("flush", path) }
    }
}

/// The path itself if it exists, or else the nearest existing folder above it. A new folder would be made there.
package struct NearestFolder: Sendable {
    package let path: String

    package init(to path: String) {
        var url = URL(fileURLWithPath: path)
        while !FileManager.default.fileExists(atPath: url.path), url.path != "/" { url.deleteLastPathComponent() }
        self.path = url.path
    }

    /// The reason why this user cannot make anything in it, or nil if that is possible.
    package var problem: String? {
        guard DurableFolder.isFolder(path) else { return "\(path) is not a folder" }
        return access(path, W_OK | X_OK) == 0 ? nil : "\(path): \(systemErrorText())"
    }
}

/// The free space on the file system of a folder.
package enum FreeSpace {
    /// Bytes that a checkpoint must leave free, because the journal and the logs are on the same disk.
    package static let reserveByteCount = 16 << 20

    /// The bytes that are free to this user on the file system of `path`.
    package static func byteCount(at path: String) throws(CheckpointError) -> Int {
        var status = statvfs()
        guard statvfs(path, &status) == 0 else { throw .lastSystemError("inspect the file system of", path) }
        return Int(clamping: UInt64(status.f_bavail) * UInt64(status.f_frsize))
    }

    /// Throws `noSpace` unless `byteCount` bytes and the reserve are free at `path`.
    static func check(for byteCount: Int, at path: String) throws(CheckpointError) {
        let free = try Self.byteCount(at: path)
        guard free >= byteCount + reserveByteCount else {
            throw .noSpace(path: path, neededByteCount: byteCount + reserveByteCount, freeByteCount: free)
        }
    }
}

extension String {
    /// The folder that holds the file or folder at this path. For a plain name, this is `.`.
    ///
    /// Use it instead of `NSString.deletingLastPathComponent`, which traps on Linux if the path is a single letter.
    package var parentFolder: String {
        let name = split(separator: "/").last ?? self[...]
        let above = self[..<name.startIndex]
        guard let end = above.lastIndex(where: { $0 != "/" }) else { return hasPrefix("/") ? "/" : "." }
        return String(above[...end])
    }
}
