import CDMDZlib
import DMDFiles
import Foundation

/// The content of a file: read on demand, or kept in memory if the file is compressed.
package struct FileContent: Sendable {
    /// The name of the file in errors.
    let name: String
    /// The bytes of the content, as far as it can be decompressed.
    let count: Int
    /// How the compressed data ended.
    let ending: GzipDecoder.Ending
    private let place: Place

    private enum Place: Sendable {
        case memory([UInt8])
        case file(OpenFile)
    }

    /// The content of the file at `path`.
    package init(path: String) throws(DatasetError) {
        let file = try OpenFile(path: path)
        if GzipDecoder.isGzip(try file.bytes(0..<min(2, file.byteCount))) {
            self.init(try DataFile.bytes(path: path), name: path)
        } else {
            self.init(name: path, count: file.byteCount, ending: .complete, place: .file(file))
        }
    }

    /// The content of a file whose bytes are in memory.
    package init(_ bytes: [UInt8], name: String) {
        let (content, ending) = GzipDecoder.isGzip(bytes) ? GzipDecoder.decode(bytes) : (bytes, .complete)
        self.init(name: name, count: content.count, ending: ending, place: .memory(content))
    }

    private init(name: String, count: Int, ending: GzipDecoder.Ending, place: Place) {
        (self.name, self.count, self.ending, self.place) = (name, count, ending, place)
    }

    /// The number of bytes that an array of these sizes takes in a file. If it overflows, the result is larger than any
    /// file.
    static func byteCount(_ sizes: [Int], valueSize: Int) -> Int {
        sizes.reduce(valueSize) { product, size in
            let (next, overflows) = product.multipliedReportingOverflow(by: size)
            return overflows ? Int.max >> 1 : next
        }
    }

    /// The number of bytes that are kept in memory.
    var memoryByteCount: Int {
        switch place {
        case .memory(let bytes): bytes.count
        case .file: 0
        }
    }

    package func allBytes() throws(DatasetError) -> [UInt8] { try bytes(0..<count) }

    func bytes(_ range: Range<Int>) throws(DatasetError) -> [UInt8] {
        switch place {
        case .memory(let bytes): Array(bytes[range])
        case .file(let file): try file.bytes(range)
        }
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
        var done = 0
        var failure: Int32 = 0
        let bytes = [UInt8](unsafeUninitializedCapacity: range.count) { buffer, count in
            while done < range.count {
                let part = UnsafeMutableRawBufferPointer(rebasing: UnsafeMutableRawBufferPointer(buffer)[done...])
                let read = pread(descriptor, part.baseAddress, range.count - done, range.lowerBound + done)
                if read < 0 && errno == EINTR { continue }
                if read < 0 { failure = errno }
                if read <= 0 { break }
                done += read
            }
            count = done
        }
        if failure != 0 { throw .readFailed(path: path, reason: systemErrorText(failure)) }
        guard done == range.count else {
            throw .truncatedFile(source: path, byteCount: min(byteCount, range.lowerBound + done))
        }
        return bytes
    }
}

/// Reads the files that the section `data` of a configuration names.
package enum DataFile {
    package static func isFolder(_ path: String) -> Bool { DurableFolder.isFolder(path) }

    /// The whole file at `path`.
    package static func bytes(path: String) throws(DatasetError) -> [UInt8] {
        guard access(path, R_OK) == 0 else { throw .unreadable(path: path, reason: systemErrorText()) }
        guard let file = FileManager.default.contents(atPath: path) else {
            throw .unreadable(path: path, reason: "not a file")
        }
        return [UInt8](file)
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
        var piece = [UInt8](repeating: 0, count: 1 << 16)
        var input = compressed
        let ending = input.withUnsafeMutableBufferPointer { input in
            stream.next_in = input.baseAddress
            var remaining = input.count
            while true {
                // zlib counts in 32 bits.
                let offered = UInt32(clamping: remaining)
                stream.avail_in = offered
                let (code, count) = inflatePiece(&stream, into: &piece)
                remaining -= Int(offered - stream.avail_in)
                content += piece.prefix(count)
                switch code {
                // A gzip file may consist of several, one after another.
                case Z_STREAM_END where remaining > 0: inflateReset(&stream)
                case Z_STREAM_END: return Ending.complete
                case Z_OK where remaining > 0 || count == piece.count: continue
                case Z_OK, Z_BUF_ERROR: return Ending.truncated
                default: return Ending.corrupt
                }
            }
        }
        return (content, ending)
    }

    private static func inflatePiece(_ stream: inout z_stream, into piece: inout [UInt8]) -> (code: Int32, count: Int) {
        piece.withUnsafeMutableBufferPointer { piece in
            stream.next_out = piece.baseAddress
            stream.avail_out = UInt32(piece.count)
            let code = inflate(&stream, Z_NO_FLUSH)
            return (code, piece.count - Int(stream.avail_out))
        }
    }
}
