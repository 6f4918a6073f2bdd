import CDMDZlib
import Synchronization

/// Bytes that are read on demand.
protocol ByteSource: Sendable {
    var byteCount: Int { get }
    /// False if only sequential reading is fast.
    var isRandomAccess: Bool { get }
    func bytes(_ range: Range<Int>) throws(DatasetError) -> [UInt8]
}

extension OpenFile: ByteSource {
    var isRandomAccess: Bool { true }
}

/// Several arrays of NumPy in a zip file, as `numpy.savez` and `numpy.savez_compressed` write them.
struct NPZFile {
    private let file: OpenFile
    private let members: [ZipMember]
    /// The names of the arrays. They are those that `numpy.load` shows.
    private let names: [String]

    /// True if a file begins with a member that is an npy file.
    static func isNPZ(_ start: [UInt8]) -> Bool {
        guard start.starts(with: Array("PK\u{3}\u{4}".utf8)), start.count > 30 else { return false }
        let nameLength = Int(start[26]) | Int(start[27]) << 8
        return start.dropFirst(30).prefix(nameLength).suffix(4).elementsEqual(".npy".utf8)
    }

    /// Each array is opened by itself. So that thousands of columns share one descriptor, the last file is kept while it is unchanged.
    private static let last = Mutex<(state: FileState?, npz: NPZFile)?>(nil)

    static func open(_ path: String) throws(DatasetError) -> Self {
        let state = FileState(path)
        if let kept = last.withLock({ $0 }), kept.npz.file.path == path, kept.state == state { return kept.npz }
        let npz = try Self(path: path)
        last.withLock { $0 = (state, npz) }
        return npz
    }

    private init(path: String) throws(DatasetError) {
        file = try OpenFile(path: path)
        members = try ZipMember.all(in: file, allowsCompressed: true).filter { $0.name.hasSuffix(".npy") }
        names = members.map { String($0.name.dropLast(4)) }
    }

    /// The arrays, and the columns of those that are tables, as `table/column`.
    var contents: ArrayContents {
        zip(members, names).reduce(into: ArrayContents()) { contents, member in
            let columns = (try? open(member.0, name: member.1))?.columns ?? []
            contents.add(member.1, columns: columns)
        }
    }

    func array(_ name: String) throws(DatasetError) -> any NumberArray {
        guard let place = names.firstIndex(of: name) ?? names.firstIndex(where: { name.hasPrefix($0 + "/") }) else {
            throw .noArray(path: file.path, wanted: name, found: names.joined(separator: ", "))
        }
        return try open(members[place], name: names[place]).array(String(name.dropFirst(names[place].count + 1)))
    }

    private func open(_ member: ZipMember, name: String) throws(DatasetError) -> NPYFile {
        let content = StoredMember(file: file, place: try member.place(in: file))
        let arrayName = "\(file.path), \(name)"
        guard member.isCompressed else { return try NPYFile(content, name: arrayName) }
        return try NPYFile(
            InflatedMember(content, byteCount: member.contentByteCount, name: arrayName), name: arrayName)
    }
}

/// A part of a file.
private struct StoredMember: ByteSource {
    let file: OpenFile
    let place: Range<Int>

    var byteCount: Int { place.count }
    var isRandomAccess: Bool { true }

    func bytes(_ range: Range<Int>) throws(DatasetError) -> [UInt8] {
        try file.bytes(place.lowerBound + range.lowerBound..<place.lowerBound + range.upperBound)
    }
}

/// The content of a compressed part of a file, as a stream. Read it sequentially: each step back decompresses it from
/// the beginning.
private final class InflatedMember: ByteSource {
    let byteCount: Int
    let isRandomAccess = false
    private let compressed: StoredMember
    private let name: String
    private let decoder: Mutex<Decoder>

    private static let pieceSize = 1 << 18

    /// zlib's state contains its own address, so it must stay where it is.
    private struct Decoder: ~Copyable, @unchecked Sendable {
        let stream: UnsafeMutablePointer<z_stream>
        /// Compressed bytes that were read, and those of them that zlib has not taken yet.
        var readCount = 0
        var pending: [UInt8] = []
        /// Decompressed bytes so far.
        var position = 0

        init() {
            stream = .allocate(capacity: 1)
            stream.initialize(to: z_stream())
            let code = shim_inflate_init_raw(stream)
            precondition(code == Z_OK, "npz: zlib cannot start, code \(code)")
        }

        deinit {
            inflateEnd(stream)
            stream.deallocate()
        }
    }

    init(_ compressed: StoredMember, byteCount: Int, name: String) {
        (self.compressed, self.byteCount, self.name) = (compressed, byteCount, name)
        decoder = Mutex(Decoder())
    }

    func bytes(_ range: Range<Int>) throws(DatasetError) -> [UInt8] {
        try decoder.withLock { decoder throws(DatasetError) in
            if range.lowerBound < decoder.position { decoder = Decoder() }
            while decoder.position < range.lowerBound {
                _ = try next(min(Self.pieceSize, range.lowerBound - decoder.position), &decoder)
            }
            return try next(range.count, &decoder)
        }
    }

    /// Decompresses the next bytes.
    private func next(_ count: Int, _ decoder: inout Decoder) throws(DatasetError) -> [UInt8] {
        var result = [UInt8](repeating: 0, count: count)
        var done = 0
        while done < count {
            if decoder.pending.isEmpty {
                let end = min(compressed.byteCount, decoder.readCount + Self.pieceSize)
                decoder.pending = try compressed.bytes(decoder.readCount..<end)
                decoder.readCount = end
            }
            let (offered, wanted) = (decoder.pending.count, min(count - done, Int(UInt32.max)))
            let stream = decoder.stream
            let code = decoder.pending.withUnsafeMutableBufferPointer { input in
                result.withUnsafeMutableBufferPointer { output in
                    (stream.pointee.next_in, stream.pointee.avail_in) = (input.baseAddress, UInt32(offered))
                    stream.pointee.next_out = output.baseAddress.map { $0 + done }
                    stream.pointee.avail_out = UInt32(wanted)
                    return inflate(stream, Z_NO_FLUSH)
                }
            }
            decoder.pending.removeFirst(offered - Int(stream.pointee.avail_in))
            let made = wanted - Int(stream.pointee.avail_out)
            done += made
            decoder.position += made
            guard code == Z_OK && (made > 0 || offered > 0) || done == count else { throw .corruptFile(source: name) }
        }
        return result
    }
}
