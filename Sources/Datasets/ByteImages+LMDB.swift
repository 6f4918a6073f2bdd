import CDMDLMDB
import Glibc

extension ByteImages {
    /// True if a folder holds LMDB's file.
    static func isLMDB(_ path: String) -> Bool { access(path + "/data.mdb", F_OK) == 0 }

    /// Opens pictures with classes in LMDB's format, as the tool of DMD2's authors writes them for ImageNet. Each key has a value:
    ///
    ///     images_shape     the sizes as text: pictures, channels, height, width
    ///     images_7_data    the bytes of picture 7
    ///     labels_7_data    its class, a number of 64 bits
    ///
    /// With nil for `classes`, there are as many as the largest class says.
    ///
    /// Throws: if the folder does not hold such pictures, or if a class is not in `0..<classes`.
    package init(lmdb path: String, resolution: Int, classes: Int?) throws(DatasetError) {
        let table = try LMDBTable(path: path)
        let text = String(decoding: try table.value("images_shape"), as: UTF8.self)
        let sizes = text.split(separator: " ").compactMap { Int($0) }
        guard sizes.count == 4, sizes.allSatisfy({ $0 > 0 }) else {
            throw .badArray(name: path, problem: "its images_shape is `\(text)`, and not four sizes")
        }
        let labels = try (0..<sizes[0]).map { index throws(DatasetError) in
            try table.value("labels_\(index)_data", byteCount: 8).withUnsafeBytes { $0.loadUnaligned(as: Int.self) }
        }
        let (channels, pixelCount) = (sizes[1], sizes[2] * sizes[3])
        try self.init(
            labels: labels, source: path, classes: classes, sizes: [sizes[2], sizes[3], channels],
            resolution: resolution
        ) { index throws(DatasetError) in
            // The file has one channel after the other.
            let bytes = try table.value("images_\(index)_data", byteCount: channels * pixelCount)
            return bytes.indices.map { bytes[$0 % channels * pixelCount + $0 / channels] }
        }
    }
}

/// An LMDB file that is only read. Any thread may use it.
private final class LMDBTable: Sendable {
    private let path: String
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

    /// Throws: if there is no such key, or if its value has another length than `byteCount`.
    func value(_ key: String, byteCount: Int? = nil) throws(DatasetError) -> [UInt8] {
        var (transaction, table): (OpaquePointer?, MDB_dbi) = (nil, 0)
        var status = mdb_txn_begin(environment, nil, UInt32(MDB_RDONLY), &transaction)
        guard status == 0, let transaction else {
            throw .readFailed(path: path, reason: String(cString: mdb_strerror(status)))
        }
        defer { mdb_txn_abort(transaction) }
        status = mdb_dbi_open(transaction, nil, 0, &table)
        guard status == 0 else { throw .readFailed(path: path, reason: String(cString: mdb_strerror(status))) }
        var (name, value) = (Array(key.utf8), MDB_val())
        status = name.withUnsafeMutableBytes { bytes in
            var key = MDB_val(mv_size: bytes.count, mv_data: bytes.baseAddress)
            return mdb_get(transaction, table, &key, &value)
        }
        guard status == 0 else {
            throw .badArray(
                name: path, problem: "it has no \(key), which DMD2's tool writes; copy it again from its origin")
        }
        if let byteCount, value.mv_size != byteCount {
            throw .badArray(name: path, problem: "\(key) has \(value.mv_size) bytes instead of \(byteCount)")
        }
        return Array(UnsafeRawBufferPointer(start: value.mv_data, count: value.mv_size))
    }
}
