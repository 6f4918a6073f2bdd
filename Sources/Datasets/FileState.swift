import Glibc
import Synchronization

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

/// What was read of the last few files, while they are unchanged.
final class FileCache<Value: Sendable>: Sendable {
    private let kept = Mutex<[String: (state: FileState?, value: Value)]>([:])

    func value<Failure>(_ path: String, read: (String) throws(Failure) -> Value) throws(Failure) -> Value {
        let state = FileState(path)
        if let found = kept.withLock({ $0[path] }), found.state == state { return found.value }
        let value = try read(path)
        kept.withLock { kept in
            if kept.count >= 32 { kept = [:] }
            kept[path] = (state, value)
        }
        return value
    }
}
