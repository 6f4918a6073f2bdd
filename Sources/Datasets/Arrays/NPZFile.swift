import DMDFiles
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
    private let path: String
    /// The names of the arrays, as `numpy.load` shows them.
    private let names: [String]
    private let members: [String: ZipMember]

    /// True if a file begins with a member that is an npy file.
    static func isNPZ(_ start: [UInt8]) -> Bool {
        guard start.starts(with: Array("PK\u{3}\u{4}".utf8)), start.count > 30 else { return false }
        let nameLength = Int(start[26]) | Int(start[27]) << 8
        return start.dropFirst(30).prefix(nameLength).suffix(4).elementsEqual(".npy".utf8)
    }

    /// Each array is opened by itself, and thousands of columns must share their descriptors.
    private static let opened = FileCache<NPZFile>()

    static func open(_ path: String) throws(DatasetError) -> Self { try opened.value(path, read: Self.init) }

    private init(path: String) throws(DatasetError) {
        let all = try ZipArchive.members(at: path).filter { $0.name.hasSuffix(".npy") }
        (self.path, names) = (path, all.map { String($0.name.dropLast(4)) })
        members = Dictionary(zip(names, all)) { first, _ in first }
    }

    /// The arrays, and the columns of those that are tables, as `table/column`.
    var contents: ArrayContents {
        names.reduce(into: ArrayContents()) { $0.add($1, columns: (try? open($1))?.columns ?? []) }
    }

    func array(_ name: String) throws(DatasetError) -> NumberArray {
        let stem = members[name] == nil ? names.first { name.hasPrefix($0 + "/") } ?? name : name
        return try open(stem).array(String(name.dropFirst(stem.count + 1)))
    }

    private func open(_ name: String) throws(DatasetError) -> NPYFile {
        guard let member = members[name] else {
            throw .noArray(path: path, wanted: name, found: names.listed(most: 40))
        }
        return try NPYFile(MemberContent(member), name: "\(path), \(name)")
    }
}

/// The content of a member. Whoever reads its end has it compared with its checksum. Read a compressed one sequentially: each
/// step back decompresses it from the beginning.
private final class MemberContent: ByteSource {
    private let member: ZipMember
    /// Nil if it is compressed.
    private let stored: (file: OpenFile, range: Range<Int>)?
    private let state = Mutex<(reader: ZipReader?, isChecked: Bool)>((nil, false))

    var byteCount: Int { member.byteCount }
    var isRandomAccess: Bool { stored != nil }

    init(_ member: ZipMember) throws(DatasetError) {
        (self.member, stored) = (member, member.isCompressed ? nil : try member.place())
    }

    func bytes(_ range: Range<Int>) throws(DatasetError) -> [UInt8] {
        if let (file, place) = stored {
            if range.upperBound == byteCount, !state.withLock({ $0.isChecked }) {
                try member.read()
                state.withLock { $0.isChecked = true }
            }
            return try file.bytes(place.lowerBound + range.lowerBound..<place.lowerBound + range.upperBound)
        }
        return try state.withLock { (state) throws(DatasetError) in
            let reader =
                if let last = state.reader, last.position <= range.lowerBound { last } else { try ZipReader(member) }
            var bytes: [UInt8] = []
            try reader.read(range.lowerBound - reader.position)
            try reader.read(range.count) { bytes += $0 }
            state.reader = reader
            return bytes
        }
    }
}
