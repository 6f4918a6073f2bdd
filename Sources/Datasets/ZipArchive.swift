import CDMDZip
import DMDFiles
import Glibc
import Synchronization

/// A zip file, read by libzip. It stays open as long as one of its members is in use.
final class ZipArchive: @unchecked Sendable {
    fileprivate let file: OpenFile
    /// The library reads all members through this one stream, so each of its calls holds the lock.
    fileprivate let stream: UnsafeMutablePointer<FILE>, archive: OpaquePointer
    fileprivate let lock = Mutex(())
    /// The member that was last unpacked.
    fileprivate let unpacked = Mutex<(index: UInt64, file: OpenFile)?>(nil)

    /// The files in a zip file, in the order of its list. Reads only the list. Throws: if it is no complete zip file.
    static func members(at path: String) throws(DatasetError) -> [ZipMember] {
        let zip = try ZipArchive(path: path)
        return (0..<UInt64(zip_get_num_entries(zip.archive, 0))).compactMap { index in
            var entry = zip_stat_t()
            guard zip_stat_index(zip.archive, index, 0, &entry) == 0,
                let name = entry.name.map({ String(cString: $0) }),
                !name.hasSuffix("/")
            else { return nil }
            return ZipMember(
                name: name, byteCount: Int(clamping: entry.size), isCompressed: entry.comp_method != ZIP_CM_STORE,
                zip: zip, index: index)
        }
    }

    private init(path: String) throws(DatasetError) {
        let file = try OpenFile(path: path)
        guard let stream = fopen(path, "rbe") else { throw .unreadable(path: path, reason: systemErrorText()) }
        let source = zip_source_filep_create(stream, 0, -1, nil)
        guard let archive = source.flatMap({ zip_open_from_source($0, ZIP_RDONLY, nil) }) else {
            zip_source_free(source)
            throw .unusable(source: path, problem: "it is not a complete zip file; copy it again from its origin")
        }
        (self.file, self.stream, self.archive) = (file, stream, archive)
    }

    deinit { zip_discard(archive) }
}

/// A file in a zip file.
struct ZipMember: Sendable, Equatable {
    let name: String
    /// The length of its content.
    let byteCount: Int
    let isCompressed: Bool
    fileprivate let zip: ZipArchive, index: UInt64

    static func == (first: Self, second: Self) -> Bool { first.index == second.index && first.name == second.name }

    fileprivate var source: String { "\(zip.file.path), \(name.onOneLine)" }

    /// Reads the whole content, and passes it on in pieces. Throws: `corruptFile` if it contradicts its checksum.
    func read(_ take: ([UInt8]) throws(DatasetError) -> Void = { _ in }) throws(DatasetError) {
        try ZipReader(self).read(byteCount, take)
    }

    /// Where any part of the content can be read, unchecked: in the zip file, or if it is compressed, in a temporary file.
    func place() throws(DatasetError) -> (file: OpenFile, range: Range<Int>) {
        guard isCompressed else { return (zip.file, try ZipReader(self).storedPlace()) }
        return try zip.unpacked.withLock { (last) throws(DatasetError) in
            if let last, last.index == index { return (last.file, 0..<byteCount) }
            let full = DatasetError.unwritable(path: "the temporary copy of \(source)")
            guard let copy = tmpfile() else { throw full }
            defer { fclose(copy) }
            try read { (piece) throws(DatasetError) in
                guard fwrite(piece, 1, piece.count, copy) == piece.count, fflush(copy) == 0 else { throw full }
            }
            let file = try OpenFile(path: "/proc/self/fd/\(fileno(copy))")
            last = (index, file)
            return (file, 0..<byteCount)
        }
    }
}

/// Reads a member from its beginning on. It is for one thread at a time.
final class ZipReader: @unchecked Sendable {
    private(set) var position = 0
    private let member: ZipMember, handle: OpaquePointer

    init(_ member: ZipMember) throws(DatasetError) {
        var (opened, reason) = (nil as OpaquePointer?, "")
        member.zip.lock.withLock { _ in
            opened = zip_fopen_index(member.zip.archive, member.index, 0)
            if opened == nil { reason = String(cString: zip_strerror(member.zip.archive)) }
        }
        guard let opened else {
            throw .unusable(source: member.source, problem: "\(reason); unpack the zip file, and name what it holds")
        }
        (self.member, handle) = (member, opened)
    }

    deinit { member.zip.lock.withLock { _ in _ = zip_fclose(handle) } }

    /// Passes on the next bytes in pieces. The library compares the checksum when it is asked for more than the last.
    func read(_ count: Int, _ take: ([UInt8]) throws(DatasetError) -> Void = { _ in }) throws(DatasetError) {
        let end = position + count
        repeat {
            var piece = [UInt8](repeating: 0, count: min(1 << 18, end - position))
            position += piece.count
            let isWhole = member.zip.lock.withLock { _ in
                var beyond: UInt8 = 0
                return zip_fread(handle, &piece, UInt64(piece.count)) == piece.count
                    && (position < member.byteCount || zip_fread(handle, &beyond, 1) == 0)
            }
            guard isWhole else { throw .corruptFile(source: member.source) }
            try take(piece)
            FileProgress.note()
        } while position < end
    }

    /// The place of a member that is not compressed. The library does not tell it, but its stream does after the first byte.
    fileprivate func storedPlace() throws(DatasetError) -> Range<Int> {
        let (file, count) = (member.zip.file, member.byteCount)
        let start = member.zip.lock.withLock { _ in
            var first: UInt8 = 0
            return zip_fread(handle, &first, 1) == 1 ? ftello(member.zip.stream) - 1 : count == 0 ? 0 : -1
        }
        guard start >= 0, count <= file.byteCount - start else { throw .corruptFile(source: member.source) }
        return start..<start + count
    }
}
