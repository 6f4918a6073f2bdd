import DMDDatasets
import DMDFiles
import Foundation

/// The CRC-32 of each kibibyte of a file's numbers, in a file of their own. So a rank checks just what it reads, when it reads it.
///
/// That file begins with the ``FileStamp`` that the numbers' file had when its SHA-256 was found right.
struct BlockChecksums: Sendable {
    /// The floats of a block.
    private static let length = 256
    private let stored: Data

    static func path(of file: String) -> String {
        "\(file.parentFolder)/checksums/\(URL(filePath: file).deletingPathExtension().lastPathComponent).crc32"
    }

    /// Nil if a file has none.
    init?(of file: String) {
        guard let stored = try? Data(contentsOf: URL(filePath: Self.path(of: file)), options: .alwaysMapped) else {
            return nil
        }
        self.stored = stored
    }

    static func write(_ values: [Float], of file: String) throws(CheckpointError) {
        try DurableFolder.create(path(of: file).parentFolder)
        try AtomicFile.write(Array(FileStamp.of([file]).utf8) + sums(values), to: path(of: file))
    }

    /// Spoils the stamp. The sums stay, because other ranks may still read the file.
    static func outdate(of file: String) { try? FileHandle(forWritingAtPath: path(of: file))?.write(contentsOf: [0]) }

    /// False if somebody has written or copied the file since.
    func areCurrent(for file: String) -> Bool { stored.starts(with: FileStamp.of([file]).utf8) }

    /// The whole blocks around some of `count` numbers.
    static func blocks(around range: Range<Int>, of count: Int) -> Range<Int> {
        let (start, end) = (range.lowerBound / length * length, (range.upperBound + length - 1) / length * length)
        return start..<max(range.upperBound, min(count, end))
    }

    /// `values` are whole blocks, from the number `first` on.
    func match(_ values: [Float], from first: Int) -> Bool {
        stored.dropFirst(FileStamp.length + first / Self.length * 4).starts(with: Self.sums(values))
    }

    private static func sums(_ values: [Float]) -> [UInt8] {
        stride(from: 0, to: values.count, by: length).flatMap { values[$0...].prefix(length).withUnsafeBytes(checksum) }
    }
}

/// Tells without reading them whether files were replaced: a hash of their lengths and times of modification.
enum FileStamp {
    static let length = 64

    static func of(_ paths: [String]) -> String {
        paths.flatMap { path in
            var status = stat()
            return stat(path, &status) == 0 ? [status.st_size, status.st_mtim.tv_sec, status.st_mtim.tv_nsec] : [-1]
        }.withUnsafeBytes(SHA256Hasher.hash)
    }
}
