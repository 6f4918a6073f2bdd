import CDMDLMDB
package import DMDFiles
import Glibc

/// Pictures with classes in LMDB's format, as the tool of DMD2's authors writes them for ImageNet.
///
/// Each key has a value:
///
///     images_shape     the sizes as text: pictures, channels, height, width
///     images_7_data    the bytes of picture 7
///     labels_7_data    its class, a number of 64 bits
///
/// ``BoxAverage`` scales the pictures to the resolution.
package struct LMDBImages: ExampleSource {
    package let labels: [Int]
    package let classCount: Int
    package let channels: Int
    private let resolution: Int
    private let rule: BoxAverage
    private let pixelCount: Int
    private let table: LMDBTable

    /// True if a folder holds LMDB's file.
    package static func isAt(_ path: String) -> Bool { access(path + "/data.mdb", F_OK) == 0 }

    /// Reads the classes, but no pictures. With nil for `classes`, there are as many as the largest class says.
    ///
    /// Throws: if the folder does not hold such pictures, or if a class is not in `0..<classes`.
    package init(path: String, resolution: Int, classes: Int?) throws(DatasetError) {
        table = try LMDBTable(path: path)
        let (sizes, found) = try table.read { values throws(DatasetError) in
            let text = String(decoding: try values("images_shape"), as: UTF8.self)
            let sizes = text.split(separator: " ").compactMap { Int($0) }
            guard sizes.count == 4, sizes.allSatisfy({ $0 > 0 }) else {
                throw .badArray(name: path, problem: "its images_shape is `\(text)`, and not four sizes")
            }
            var labels: [Int] = []
            for index in 0..<sizes[0] {
                let key = "labels_\(index)_data"
                let bytes = try values(key)
                guard bytes.count == 8 else {
                    throw .badArray(name: path, problem: "\(key) has \(bytes.count) bytes instead of 8")
                }
                labels.append(Int(bytes.loadUnaligned(as: Int64.self)))
            }
            return (sizes, labels)
        }
        let classCount = classes ?? (found.max() ?? 0) + 1
        if let index = found.firstIndex(where: { !(0..<classCount).contains($0) }) {
            throw .labelOutOfRange(source: path, record: index + 1, label: found[index], classes: classCount)
        }
        (labels, self.classCount, self.resolution, channels) = (found, classCount, resolution, sizes[1])
        pixelCount = sizes[2] * sizes[3]
        rule = BoxAverage(height: sizes[2], width: sizes[3], channels: channels, resolution: resolution)
    }

    package var shape: ExampleShape { ExampleShape(pictureSide: resolution, channels: channels) }
    package var count: Int { labels.count }
    package var memoryByteCount: Int { 8 * count }

    package func examples(_ indices: [Int]) throws(DatasetError) -> LabelledImages {
        let pixels = try table.read { values throws(DatasetError) in
            var pixels: [Float] = []
            pixels.reserveCapacity(indices.count * elementCount)
            for index in indices {
                let key = "images_\(index)_data"
                let bytes = try values(key)
                guard bytes.count == channels * pixelCount else {
                    throw .badArray(
                        name: table.path, problem: "\(key) has \(bytes.count) bytes instead of \(channels * pixelCount)"
                    )
                }
                // The file has one channel after the other.
                pixels += rule.image((0..<bytes.count).map { bytes[$0 % channels * pixelCount + $0 / channels] })
            }
            return pixels
        }
        return LabelledImages(pixels: pixels, labels: indices.map { labels[$0] }, shape: shape, classCount: classCount)
    }
}

/// An LMDB file that is only read. Any thread may use it.
private final class LMDBTable: Sendable {
    let path: String
    nonisolated(unsafe) private let environment: OpaquePointer

    init(path: String) throws(DatasetError) {
        var environment: OpaquePointer?
        mdb_env_create(&environment)
        guard let environment else { preconditionFailure("LMDB: no memory") }
        // Nobody writes, so there is nothing to lock. The folder may be read-only.
        let flags = UInt32(MDB_RDONLY | MDB_NOLOCK | MDB_NOTLS | MDB_NORDAHEAD)
        let status = mdb_env_open(environment, path, flags, 0)
        guard status == 0 else {
            mdb_env_close(environment)
            throw .unreadable(path: path, reason: String(cString: mdb_strerror(status)))
        }
        (self.path, self.environment) = (path, environment)
    }

    deinit { mdb_env_close(environment) }

    /// Finds the value of a key. It is valid until the transaction ends.
    typealias Values = (_ key: String) throws(DatasetError) -> UnsafeRawBufferPointer

    func read<Result>(_ body: (Values) throws(DatasetError) -> Result) throws(DatasetError) -> Result {
        var (transaction, table): (OpaquePointer?, MDB_dbi) = (nil, 0)
        var status = mdb_txn_begin(environment, nil, UInt32(MDB_RDONLY), &transaction)
        guard status == 0, let transaction else {
            throw .readFailed(path: path, reason: String(cString: mdb_strerror(status)))
        }
        defer { mdb_txn_abort(transaction) }
        status = mdb_dbi_open(transaction, nil, 0, &table)
        guard status == 0 else { throw .readFailed(path: path, reason: String(cString: mdb_strerror(status))) }
        return try body { (key) throws(DatasetError) in
            var (name, value) = (Array(key.utf8), MDB_val())
            let status = name.withUnsafeMutableBytes { bytes in
                var key = MDB_val(mv_size: bytes.count, mv_data: bytes.baseAddress)
                return mdb_get(transaction, table, &key, &value)
            }
            if status == 0 { return UnsafeRawBufferPointer(start: value.mv_data, count: value.mv_size) }
            throw .badArray(
                name: path, problem: "it has no \(key), which DMD2's tool writes; copy it again from its origin")
        }
    }
}
