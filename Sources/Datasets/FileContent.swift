import CDMDZlib
import DMDFiles
import Foundation

/// The content of a file: read on demand, or kept in memory if the file is compressed.
package struct FileContent: Sendable {
    /// The name of the file in errors.
    let name: String
    /// How the compressed data ended.
    private var ending = GzipDecoder.Ending.complete
    /// Nil if the content is in memory, as far as it can be decompressed.
    private var file: OpenFile?
    private var memory: [UInt8] = []

    /// The content of the file at `path`.
    package init(path: String) throws(DatasetError) {
        let file = try OpenFile(path: path)
        let isCompressed = GzipDecoder.isGzip(try file.bytes(0..<min(2, file.byteCount)))
        self.init(isCompressed ? try file.bytes(0..<file.byteCount) : [], name: path)
        self.file = isCompressed ? nil : file
    }

    /// The content of a file whose bytes are in memory.
    package init(_ bytes: [UInt8], name: String) {
        self.name = name
        (memory, ending) = GzipDecoder.isGzip(bytes) ? GzipDecoder.decode(bytes) : (bytes, .complete)
    }

    /// The number of bytes that an array of these sizes takes in a file. If it overflows, the result is larger than any
    /// file.
    static func byteCount(_ sizes: [Int], valueSize: Int) -> Int {
        sizes.reduce(valueSize) { product, size in
            let (next, overflows) = product.multipliedReportingOverflow(by: size)
            return overflows ? Int.max >> 1 : next
        }
    }

    /// The number of bytes in the content, and of those that are kept in memory.
    var count: Int { file?.byteCount ?? memory.count }
    var memoryByteCount: Int { memory.count }

    /// Throws: if the compressed data end early, or contradict their checksum.
    func checkIsWhole() throws(DatasetError) {
        if ending == .truncated { throw .truncatedFile(source: name, byteCount: count) }
        if ending == .corrupt { throw .corruptFile(source: name) }
    }

    package func allBytes() throws(DatasetError) -> [UInt8] { try bytes(0..<count) }

    func bytes(_ range: Range<Int>) throws(DatasetError) -> [UInt8] {
        if let file { try file.bytes(range) } else { Array(memory[range]) }
    }
}

/// A file that is open for reading.
final class OpenFile: Sendable {
    let path: String
    let descriptor: Int32
    let byteCount: Int

    /// Throws: `unreadable` if there is no such file, or it is a folder.
    init(path: String) throws(DatasetError) {
        descriptor = open(path, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else { throw .unreadable(path: path, reason: systemErrorText()) }
        self.path = path
        var status = stat()
        guard fstat(descriptor, &status) == 0, status.st_mode & S_IFMT == S_IFREG else {
            close(descriptor)
            throw .unreadable(path: path, reason: "not a file")
        }
        byteCount = status.st_size
    }

    deinit { close(descriptor) }

    /// Up to `count` bytes from the beginning, decompressed if the file is gzipped.
    func start(_ count: Int) throws(DatasetError) -> [UInt8] {
        let bytes = try bytes(0..<min(count, byteCount))
        return GzipDecoder.isGzip(bytes) ? Array(GzipDecoder.decode(bytes).content.prefix(count)) : bytes
    }

    func bytes(_ range: Range<Int>) throws(DatasetError) -> [UInt8] {
        try [UInt8](count: range.count) { (buffer) throws(DatasetError) in
            var rest = range
            while !rest.isEmpty {
                let start = buffer.baseAddress?.advanced(by: range.count - rest.count)
                let read = pread(descriptor, start, rest.count, rest.lowerBound)
                if read < 0 && errno != EINTR { throw .readFailed(path: path, reason: systemErrorText()) }
                if read == 0 { throw .truncatedFile(source: path, byteCount: min(byteCount, rest.lowerBound)) }
                rest = rest.dropFirst(max(0, read))
            }
        }
    }
}

/// Reads the files that the section `data` of a configuration names.
package enum DataFile {
    package static func isFolder(_ path: String) -> Bool { DurableFolder.isFolder(path) }

    /// The whole file at `path`.
    package static func bytes(path: String) throws(DatasetError) -> [UInt8] {
        let file = try OpenFile(path: path)
        return try file.bytes(0..<file.byteCount)
    }
}

/// Decompression of gzip (RFC 1952) in memory.
enum GzipDecoder {
    /// How the compressed data ended.
    enum Ending: Sendable {
        case complete
        case truncated
        case corrupt
    }

    /// Recognises a gzip file by its first two bytes.
    static func isGzip(_ bytes: [UInt8]) -> Bool { bytes.starts(with: [0x1F, 0x8B]) }

    /// Returns all that can be decompressed, and whether that is everything.
    static func decode(_ compressed: [UInt8]) -> (content: [UInt8], ending: Ending) {
        var stream = z_stream()
        let code = shim_inflate_init_gzip(&stream)
        precondition(code == Z_OK, "gzip: zlib cannot start, code \(code)")
        defer { inflateEnd(&stream) }

        var content: [UInt8] = []
        let piece = UnsafeMutableBufferPointer<UInt8>.allocate(capacity: 1 << 16)
        defer { piece.deallocate() }
        var input = compressed
        let ending = input.withUnsafeMutableBufferPointer { input in
            stream.next_in = input.baseAddress
            var remaining = input.count
            while true {
                // zlib counts in 32 bits.
                let offered = UInt32(clamping: remaining)
                (stream.avail_in, stream.next_out, stream.avail_out) = (offered, piece.baseAddress, UInt32(piece.count))
                let code = inflate(&stream, Z_NO_FLUSH)
                remaining -= Int(offered - stream.avail_in)
                content += piece.dropLast(Int(stream.avail_out))
                switch code {
                // A gzip file may consist of several, one after another.
                case Z_STREAM_END where remaining > 0: inflateReset(&stream)
                case Z_STREAM_END: return Ending.complete
                case Z_OK where remaining > 0 || stream.avail_out == 0: continue
                case Z_OK, Z_BUF_ERROR: return Ending.truncated
                default: return Ending.corrupt
                }
            }
        }
        return (content, ending)
    }
}
