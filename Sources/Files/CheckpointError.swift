import Glibc

/// Why a checkpoint, or another file of a run, could not be written, read or used.
package enum CheckpointError: Error, Sendable, Equatable, CustomStringConvertible {
    case system(operation: String, path: String, reason: String)
    /// A file's content contradicts itself or what was recorded about it.
    case damaged(path: String, reason: String)
    /// A file of weights has a NaN or an infinity. `place` says which number it is.
    case notFinite(path: String, place: String)
    /// A clone was made without git-lfs, so only a small text is there in place of a file.
    case notDownloaded(path: String)
    /// An intact file holds other tensors than the caller asked for.
    case mismatch(path: String, reason: String)
    case incomplete(path: String, reason: String)
    case noSpace(path: String, neededByteCount: Int, freeByteCount: Int)
    /// A later launch of the run has begun to save: this process is a leftover of an earlier one.
    case superseded(path: String, launchNumber: Int)
    /// The folder has no checkpoint of `step`. `present` lists the steps that have one, ascending.
    case unknownStep(folder: String, step: Int, present: [Int])
    case noAverage(path: String, network: String)
    case locked(path: String, owner: String)
    /// The file system cannot lock files, so nothing keeps two runs out of one folder.
    case noLocks(path: String, reason: String)
    /// A later version of the program wrote a checkpoint. This one cannot read it, and must not replace it.
    case newer(path: String)

    /// One line: what failed, where, and what to do next.
    package var description: String {
        switch self {
        case .system(let operation, let path, let reason):
            "cannot \(operation) \(path): \(reason); check the path, its permissions and the free space"
        case .damaged(let path, let reason):
            "\(path) is damaged: \(reason); restore it from a backup, or remove it to resume from an older one"
        case .notFinite(let path, let place):
            "\(path) has weights that are not finite: \(place); take an earlier checkpoint of its training, or one in float32"
        case .notDownloaded(let path):
            "\(path) is only a Git LFS pointer; run `git lfs pull` in its folder, or download the file again from its page"
        case .mismatch(let path, let reason):
            "\(path) does not fit: \(reason); load it with the configuration it was written with"
        case .incomplete(let path, let reason):
            "checkpoint \(path) is not published: \(reason); the one before it stays valid"
        case .noSpace(let path, let needed, let free):
            "no room for a checkpoint in \(path): \(needed >> 20) MiB are needed, and \(free >> 20) MiB are free; free some "
                + "space, and the next save tries again"
        case .superseded(let path, let launchNumber):
            "\(path) belongs to launch \(launchNumber), which is newer than this process; end this process"
        case .unknownStep(let folder, let step, let present) where present.isEmpty:
            "\(folder) has no checkpoint of step \(step) or of any other step"
        case .unknownStep(let folder, let step, let present):
            "\(folder) has no checkpoint of step \(step); choose one of \(present.map(String.init).joined(separator: ", "))"
        case .noAverage(let path, let network):
            "\(path) has only the trained weights of the \(network), not their moving average; use --raw"
        case .locked(let path, let owner):
            "run folder in use: \(path) is locked by \(owner); choose another run.folder, or stop that run with dmd2 stop \(path.parentFolder.pathForShell)"
        case .noLocks(let path, let reason):
            "cannot lock \(path), because its file system has no locks (\(reason)): set run.folder to a folder on another disk, "
                + "or have this one mounted with locks (Lustre: option flock; NFS: lockd must run)"
        case .newer(let path):
            "another version of dmd2 wrote \(path), and this one cannot read it: use that version, or begin again with --fresh"
        }
    }

    /// The error of the system call that has just failed, from `errno`.
    static func lastSystemError(_ operation: String, _ path: String) -> CheckpointError {
        .system(operation: operation, path: path, reason: systemErrorText())
    }
}

/// The system's words for an error number.
package func systemErrorText(_ number: Int32 = errno) -> String { String(cString: strerror(number)) }
