import Glibc
import Synchronization

/// An open file that is read at any position.
struct InputFile: ~Copyable {
    let path: String
    let byteCount: Int
    private let descriptor: FileDescriptor

    init(path: String) throws(CheckpointError) {
        let opened = try FileDescriptor(path: path, flags: O_RDONLY, operation: "open")
        var status = stat()
        guard fstat(opened.number, &status) == 0 else { throw .lastSystemError("inspect", path) }
        guard status.st_mode & S_IFMT == S_IFREG else {
            throw .system(operation: "read", path: path, reason: "it is not a regular file")
        }
        self.path = path
        byteCount = Int(status.st_size)
        descriptor = opened
    }

    /// Fills `bytes` from the given position. Throws if the file ends too early.
    func read(into bytes: UnsafeMutableRawBufferPointer, at offset: Int) throws(CheckpointError) {
        var done = 0
        while done < bytes.count {
            let count = pread(
                descriptor.number, bytes.baseAddress.map { $0 + done }, bytes.count - done, off_t(offset + done))
            if count < 0 && errno == EINTR { continue }
            guard count >= 0 else { throw .lastSystemError("read", path) }
            guard count > 0 else {
                throw .damaged(path: path, reason: "it ends at byte \(offset + done), before what its header announces")
            }
            done += count
            FileProgress.note()
        }
    }

    /// Returns `count` bytes from the given position.
    func bytes(at offset: Int, count: Int) throws(CheckpointError) -> [UInt8] {
        try [UInt8](count: count) { bytes throws(CheckpointError) in
            try read(into: UnsafeMutableRawBufferPointer(bytes), at: offset)
        }
    }

    /// Forces the content to the disk, whichever process wrote it.
    func flush() throws(CheckpointError) {
        guard fsync(descriptor.number) == 0 else { throw .lastSystemError("flush", path) }
    }

    /// Writes a new file with the same content. Changes to one never show in the other. If the file system can, both use the
    /// same blocks until then.
    func copy(to path: String) throws(CheckpointError) {
        var output = try OutputFile(path: path)
        let ficlone: UInt = 0x4004_9409
        if ioctl(output.descriptor.number, ficlone, descriptor.number) != 0 {
            try output.write(byteCount, of: self, at: 0)
        }
        try output.finish()
    }

    /// Returns the SHA-256 of the whole file.
    func hash() throws(CheckpointError) -> String {
        var hasher = SHA256Hasher()
        let piece = UnsafeMutableRawBufferPointer.allocate(byteCount: min(1 << 20, max(byteCount, 1)), alignment: 64)
        defer { piece.deallocate() }
        var offset = 0
        while offset < byteCount {
            let part = UnsafeMutableRawBufferPointer(rebasing: piece.prefix(byteCount - offset))
            try read(into: part, at: offset)
            hasher.update(UnsafeRawBufferPointer(part))
            offset += part.count
        }
        return hasher.finish()
    }
}

/// The seconds that writing a file took.
package struct WritingSeconds: Codable, Sendable, Equatable {
    /// The whole time, with the flush to the disk.
    package var total = 0.0
    /// Processor time of the thread that hashes meanwhile.
    package var hashing = 0.0
    /// The part of `total` in which all bytes were on the disk and only the hash was missing.
    package var waitingForHash = 0.0

    package init(total: Double = 0, hashing: Double = 0, waitingForHash: Double = 0) {
        (self.total, self.hashing, self.waitingForHash) = (total, hashing, waitingForHash)
    }

    /// Adds the seconds of two files that were written one after the other.
    package static func + (first: WritingSeconds, second: WritingSeconds) -> WritingSeconds {
        WritingSeconds(
            total: first.total + second.total, hashing: first.hashing + second.hashing,
            waitingForHash: first.waitingForHash + second.waitingForHash)
    }
}

/// A new file that is on the disk when `finish` returns.
struct OutputFile: ~Copyable {
    private let path: String
    fileprivate let descriptor: FileDescriptor
    private(set) var byteCount = 0

    /// Creates the file, or empties an existing one.
    init(path: String) throws(CheckpointError) {
        descriptor = try FileDescriptor(path: path, flags: O_WRONLY | O_CREAT | O_TRUNC, operation: "create")
        self.path = path
    }

    mutating func write(_ bytes: [UInt8]) throws(CheckpointError) {
        try bytes.span.withUnsafeBytes { buffer throws(CheckpointError) in try write(buffer) }
    }

    mutating func write(_ bytes: UnsafeRawBufferPointer) throws(CheckpointError) {
        var written = 0
        while written < bytes.count {
            let count = Glibc.write(descriptor.number, bytes.baseAddress.map { $0 + written }, bytes.count - written)
            if count < 0 && errno == EINTR { continue }
            guard count > 0 else { throw .lastSystemError("write", path) }
            written += count
            FileProgress.note()
        }
        byteCount += bytes.count
    }

    /// Writes `count` bytes of another file.
    mutating func write(_ count: Int, of source: borrowing InputFile, at offset: Int) throws(CheckpointError) {
        let piece = 1 << 22
        for done in stride(from: 0, to: count, by: piece) {
            try write(source.bytes(at: offset + done, count: min(piece, count - done)))
        }
    }

    /// Forces the content to the disk.
    consuming func finish() throws(CheckpointError) {
        guard fsync(descriptor.number) == 0 else { throw .lastSystemError("flush", path) }
    }
}

/// The owner of one open file descriptor.
struct FileDescriptor: ~Copyable {
    let number: Int32

    /// Opens `path` with the given flags of open(2); a file that is created can be read by everybody.
    init(path: String, flags: Int32, operation: String) throws(CheckpointError) {
        number = open(path, flags | O_CLOEXEC, 0o644)
        guard number >= 0 else { throw .lastSystemError(operation, path) }
    }

    deinit { if number >= 0 { close(number) } }
}

/// Counts the pieces of files that this process has read or written, and seconds of other work that shows no progress. Any thread may read it: while it grows, the
/// process works.
package enum FileProgress {
    private static let pieces = Atomic<Int>(0)

    package static var count: Int { pieces.load(ordering: .relaxed) }

    package static func note() { pieces.add(1, ordering: .relaxed) }
}

/// The small text file that stands for a large one in a clone that was made without git-lfs.
package enum LFSPointer {
    static let signature = "version https://git-lfs"

    /// True if these are the first bytes of a pointer.
    package static func begins(_ bytes: some Sequence<UInt8>) -> Bool { bytes.starts(with: signature.utf8) }

    package static func isAt(_ path: String) -> Bool {
        guard let file = try? InputFile(path: path) else { return false }
        return isIn(file)
    }

    static func isIn(_ file: borrowing InputFile) -> Bool {
        guard let start = try? file.bytes(at: 0, count: min(file.byteCount, signature.utf8.count)) else { return false }
        return begins(start)
    }
}
