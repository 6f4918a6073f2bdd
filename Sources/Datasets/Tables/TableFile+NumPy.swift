import CDMDZip
import DMDFiles
import Foundation

extension TableFile {
    private var numpyStorages: [Storage] {
        columns.map { $0.storage { $0.unicodeScalars.flatMap(\.value.littleEndianBytes) } }
    }

    /// What comes before the numbers: of a structured array of the columns at `places`, or without `names` of a single column.
    private func npyHeader(of places: Range<Int>, names: [String]?, _ storages: [Storage]) -> [UInt8] {
        func type(_ place: Int) -> String {
            columns[place].field.words == nil
                ? "'\(columns[place].field.time?.numpyType ?? "<" + columns[place].kind.rawValue)'"
                : "'<U\(storages[place].byteCount / 4)'"
        }
        func tuple(_ sizes: [Int]) -> String { "(" + sizes.map { "\($0), " }.joined() + ")" }
        let members = names?.enumerated().map { place, name in
            let (name, sizes) = (
                name.replacing("\\", with: "\\\\").replacing("'", with: "\\'"), columns[place].field.sizes
            )
            return "('\(name)', \(type(place))" + (sizes.isEmpty ? ")" : ", \(tuple(sizes)))")
        }
        let (description, sizes) =
            members.map { ("[" + $0.joined(separator: ", ") + "]", []) }
            ?? (type(places.lowerBound), columns[places.lowerBound].field.sizes)
        var header = Array(
            "{'descr': \(description), 'fortran_order': False, 'shape': \(tuple([count] + sizes)), }".utf8)
        // The numbers begin at a multiple of 64.
        header += [UInt8](repeating: UInt8(ascii: " "), count: -(header.count + 13) & 63) + [UInt8(ascii: "\n")]
        let version: UInt8 = header.allSatisfy { $0 < 0x80 } ? 2 : 3
        return NPYFile.signature + [version, 0] + UInt32(header.count).littleEndianBytes + header
    }

    func writeNPY(names: [String], _ write: ([UInt8]) throws -> Void) throws {
        let storages = numpyStorages
        try write(npyHeader(of: columns.indices, names: form != nil || columns.count > 1 ? names : nil, storages))
        for rows in batches { try write(records(rows, of: columns.indices, storages)) }
    }

    /// A zip file has one array after the other, but the rows come for all at once. So the arrays first grow side by side in a file of
    /// their own.
    func writeNPZ(names: [String], to path: String) throws {
        let (storages, isStructured) = (numpyStorages, form?.container == .npz(isStructured: true))
        let members = isStructured ? [columns.indices] : columns.indices.map { $0..<$0 + 1 }
        let headers = members.map { npyHeader(of: $0, names: isStructured ? names : nil, storages) }
        let rowSizes = members.map { $0.reduce(0) { $0 + columns[$1].field.width * storages[$1].byteCount } }
        let places = zip(headers, rowSizes).map { $0.count + count * $1 }.consecutiveRanges
        let arrays = path + ".arrays"
        guard let file = fopen(arrays, "wbe") else { throw Self.failure(of: path) }
        defer { _ = (fclose(file), unlink(arrays)) }
        for rows in batches {
            for (index, member) in members.enumerated() {
                let bytes = (rows.lowerBound == 0 ? headers[index] : []) + (try records(rows, of: member, storages))
                let end = places[index].lowerBound + headers[index].count + rows.upperBound * rowSizes[index]
                guard fseek(file, end - bytes.count, SEEK_SET) == 0, fwrite(bytes, 1, bytes.count, file) == bytes.count,
                    fflush(file) == 0
                else { throw Self.failure(of: path) }
            }
        }
        guard let archive = zip_open(path, ZIP_CREATE | ZIP_TRUNCATE, nil) else { throw Self.failure(of: path) }
        let areAdded = zip(isStructured ? [form?.group ?? ""] : names, places).allSatisfy { name, bytes in
            let source = zip_source_file(archive, arrays, UInt64(bytes.lowerBound), Int64(bytes.count))
            // 1 January 1980, so that the same numbers make the same file.
            return UInt64(exactly: zip_file_add(archive, name + ".npy", source, ZIP_FL_ENC_UTF_8)).map {
                zip_set_file_compression(archive, $0, ZIP_CM_STORE, 0) == 0
                    && zip_file_set_dostime(archive, $0, 0, 33, 0) == 0
            } ?? false
        }
        guard areAdded, zip_close(archive) == 0 else {
            defer { zip_discard(archive) }
            throw Self.failure(of: path, reason: String(cString: zip_strerror(archive)))
        }
    }
}
