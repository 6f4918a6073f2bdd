import Glibc

/// The place, the size and the time of a file, which tell if it has changed.
struct FileState: Equatable, Sendable {
    private let numbers: [Int]

    /// Nil if there is no such file.
    init?(_ path: String) {
        var status = stat()
        guard stat(path, &status) == 0 else { return nil }
        numbers = [
            Int(truncatingIfNeeded: status.st_ino), status.st_size, status.st_mtim.tv_sec, status.st_mtim.tv_nsec,
        ]
    }
}
