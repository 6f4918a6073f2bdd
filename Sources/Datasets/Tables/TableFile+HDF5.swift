import CDMDHDF5
import DMDFiles

extension TableFile {
    /// Writes a compressed array for each column, or one table of them if the data have that. False if it fails.
    func writeHDF5(to path: String) -> Bool {
        nonisolated(unsafe) let table = self  // the lock calls its body at once
        return HDF5Array.withLibrary {
            let file = shim_h5_create_file(path)
            guard file >= 0 else { return false }
            let areWritten = table.writeArrays(to: file)
            return H5Fclose(file) >= 0 && areWritten
        }
    }

    private func writeArrays(to file: hid_t) -> Bool {
        let group = form?.group ?? ""
        guard form?.container == .hdf5(isStructured: true) else {
            return columns.allSatisfy { column in
                let name = group.isEmpty ? column.field.name : group + "/" + column.field.name
                return write([column], as: Self.type(of: column), sizes: [count] + column.field.sizes, name, to: file)
            }
        }
        let members = columns.map { column in
            let type = Self.type(of: column)
            guard !column.field.sizes.isEmpty else { return type }
            defer { H5Tclose(type) }
            return H5Tarray_create2(type, UInt32(column.field.sizes.count), column.field.sizes.map { hsize_t($0) })
        }
        let places = members.map(H5Tget_size).consecutiveRanges
        let row = H5Tcreate(H5T_COMPOUND, places.last?.upperBound ?? 0)
        for (index, member) in members.enumerated() {
            H5Tinsert(row, columns[index].field.name, places[index].lowerBound, member)
            H5Tclose(member)
        }
        return write(columns, as: row, sizes: [count], group, to: file)
    }

    /// The type of one of a column's numbers. The caller closes it.
    private static func type(of column: Column) -> hid_t {
        let (kind, byteCount) = (column.kind, column.storage { Array($0.utf8) }.byteCount)
        if column.field.words != nil {
            let type = H5Tcopy(shim_h5_text())
            H5Tset_size(type, byteCount)
            H5Tset_strpad(type, H5T_STR_NULLPAD)
            H5Tset_cset(type, H5T_CSET_UTF8)
            return type
        }
        if kind.isFloat { return H5Tcopy(kind == .float32 ? shim_h5_float32() : shim_h5_float64()) }
        let type = H5Tcopy(shim_h5_uint8())
        H5Tset_precision(type, 8 * byteCount)
        H5Tset_sign(type, kind.isSigned ? H5T_SGN_2 : H5T_SGN_NONE)
        return type
    }

    /// Writes one array, and closes `type`.
    private func write(_ columns: [Column], as type: hid_t, sizes: [Int], _ name: String, to file: hid_t) -> Bool {
        let dimensions = sizes.map { hsize_t($0) }
        // About a megabyte for each piece that is compressed.
        let piece = min(count, max(1, (1 << 18) / max(1, columns.map(\.field).width)))
        let (settings, linkSettings) = (shim_h5_dataset_settings(), shim_h5_link_settings())
        let space = H5Screate_simple(Int32(sizes.count), dimensions, nil)
        defer {
            H5Tclose(type)
            H5Sclose(space)
            H5Pclose(linkSettings)
            H5Pclose(settings)
        }
        H5Pset_chunk(settings, Int32(sizes.count), [hsize_t(piece)] + dimensions.dropFirst())
        H5Pset_deflate(settings, 4)
        // The same numbers make the same file, whenever they are written.
        H5Pset_obj_track_times(settings, false)
        H5Pset_create_intermediate_group(linkSettings, 1)
        let array = H5Dcreate2(file, name, type, space, linkSettings, settings, shim_h5_default())
        guard array >= 0 else { return false }
        var isWritten = true
        let pieces = stride(from: 0, to: count, by: piece).map { $0..<min(count, $0 + piece) }
        records(of: columns, encode: { Array($0.utf8) }, batches: pieces) { range, bytes in
            let (part, memory) = HDF5Array.select(range, of: sizes, in: array)
            isWritten = isWritten && H5Dwrite(array, type, memory, part, shim_h5_default(), bytes) >= 0
            H5Sclose(memory)
            H5Sclose(part)
        }
        return H5Dclose(array) >= 0 && isWritten
    }
}
