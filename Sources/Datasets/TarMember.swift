import DMDFiles
import Foundation

struct TarMember: Sendable, Equatable {
    let name: String
    /// The place of its bytes in the tar file.
    let content: Range<Int>
}

extension TarMember {
    /// The plain files in a tar file, in its order. Reads only the headers.
    ///
    /// Knows the format `ustar` of POSIX, and how GNU and `pax` write long names and large sizes.
    ///
    /// Throws: `notTar` if the file does not begin with a header, `truncatedFile` if it ends before its end marker, and
    /// `corruptFile` for a later header that is damaged.
    static func all(in file: OpenFile) throws(DatasetError) -> [TarMember] {
        var members: [TarMember] = []
        var place = 0
        // The name and the size of the next file, if records before its header give them.
        var (longName, longSize): (String?, Int?) = (nil, nil)
        while true {
            guard file.byteCount - place >= TarHeader.byteCount else {
                throw .truncatedFile(source: file.path, byteCount: file.byteCount)
            }
            let block = try file.bytes(place..<place + TarHeader.byteCount)
            if block.allSatisfy({ $0 == 0 }) { return members }
            guard let header = TarHeader(block) else {
                throw place == 0 ? .notTar(source: file.path) : .corruptFile(source: file.path)
            }
            let (start, size) = (place + TarHeader.byteCount, longSize ?? header.size)
            guard (0...file.byteCount - start).contains(size) else {
                throw .truncatedFile(source: file.path, byteCount: file.byteCount)
            }
            let content = start..<start + size
            place = content.upperBound + (TarHeader.byteCount - size % TarHeader.byteCount) % TarHeader.byteCount
            switch header.kind {
            case .longName: longName = String(utf8OrLatin1: try file.bytes(content)[...])
            case .records:
                guard let records = paxRecords(try file.bytes(content)) else { throw .corruptFile(source: file.path) }
                (longName, longSize) = (records["path"] ?? longName, records["size"].flatMap { Int($0) } ?? longSize)
            case .file, .other:
                if header.kind == .file { members.append(TarMember(name: longName ?? header.name, content: content)) }
                (longName, longSize) = (nil, nil)
            case .remark: break
            }
        }
    }
}

/// The block before each file in a tar file.
private struct TarHeader {
    static let byteCount = 512

    enum Kind {
        case file
        /// GNU: its content is the name of the next file.
        case longName
        /// POSIX: its content are ``paxRecords(_:)`` about the next file.
        case records
        /// Not needed here. Earlier records still belong to the next file.
        case remark
        /// A folder, a link or a device.
        case other
    }

    let name: String
    let size: Int
    let kind: Kind

    /// Nil if the block contradicts its checksum.
    init?(_ block: [UInt8]) {
        // The checksum is the sum of all bytes, with spaces in its own place.
        let checksum = 148..<156
        let sum = block.reduce(0) { $0 + Int($1) } + block[checksum].reduce(0) { $0 + 32 - Int($1) }
        guard Self.number(block[checksum]) == sum, let size = Self.number(block[124..<136]) else { return nil }
        self.size = size
        kind =
            switch block[156] {
            case 0, UInt8(ascii: "0"), UInt8(ascii: "7"): .file
            case UInt8(ascii: "L"): .longName
            case UInt8(ascii: "x"): .records
            case UInt8(ascii: "K"), UInt8(ascii: "g"): .remark
            default: .other
            }
        // GNU has times where POSIX has the first part of a long name.
        let isPOSIX = block[257..<263].elementsEqual(Array("ustar\0".utf8))
        let folder = isPOSIX ? String(utf8OrLatin1: block[345..<500]) : ""
        name = (folder.isEmpty ? "" : folder + "/") + String(utf8OrLatin1: block[0..<100])
    }

    /// Octal digits, or a binary number if the first bit is set.
    private static func number(_ field: ArraySlice<UInt8>) -> Int? {
        guard field.first.map({ $0 & 0x80 != 0 }) == true else {
            return Int(String(field: field).trimmingCharacters(in: .whitespaces), radix: 8)
        }
        // Seven bytes hold any size that a file can have.
        guard field.dropLast(7).elementsEqual([0x80, 0, 0, 0, 0]) else { return nil }
        return field.suffix(7).reduce(0) { $0 << 8 + Int($1) }
    }
}

/// The records that POSIX writes before a file's header if the header is too small for the file's name or size. They
/// are lines like `20 path=a/long/name`, which begin with their own length. Nil if a length is wrong.
private func paxRecords(_ bytes: [UInt8]) -> [String: String]? {
    var (rest, records) = (bytes[...], [String: String]())
    while !rest.isEmpty {
        let digits = rest.prefix { $0 != UInt8(ascii: " ") }
        guard let length = Int(String(field: digits)), length > digits.count, length <= rest.count else { return nil }
        // A name may contain line breaks, so only the length says where the record ends.
        let record = rest.prefix(length).dropFirst(digits.count + 1).dropLast()
        let key = record.prefix { $0 != UInt8(ascii: "=") }
        records[String(field: key)] = String(field: record.dropFirst(key.count + 1))
        rest = rest.dropFirst(length)
    }
    return records
}
