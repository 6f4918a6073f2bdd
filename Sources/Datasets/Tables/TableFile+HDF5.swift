import CDMDHDF5
import DMDFiles

extension TableFile {
    /// An array of the file, and the columns that it holds.
    private typealias Member = (name: String, places: Range<Int>, sizes: [Int])

    /// Writes a compressed array for each column, or one table of them if the data have that.
    func writeHDF5(names: [String], to path: String) throws {
        let (group, isStructured) = (form?.group ?? "", form?.container == .hdf5(isStructured: true))
        let members: [Member] =
            isStructured
            ? [(group, columns.indices, [count])]
            : names.enumerated().map { (group + "/" + $1, $0..<$0 + 1, [count] + columns[$0].field.sizes) }
        let storages = columns.map(Self.hdf5Storage)
        // About a megabyte for each piece that is compressed, and not many more for the pieces of all arrays.
        let widths = members.map { columns[$0.places].reduce(0) { $0 + $1.field.width } }
        let batches = (0..<count).batches(ofRowsOf: max(widths.max() ?? 1, widths.reduce(0, +) / 4), numbers: 1 << 18)
        // The columns may read HDF5 files themselves, so the library is held only while it is called.
        func call(_ body: () -> Bool) throws {
            guard HDF5Array.withLibrary(body) else { throw Self.failure(of: path, reason: "HDF5 refuses") }
        }
        var file: hid_t = -1
        try call {
            file = shim_h5_create_file(path)
            return file >= 0
        }
        let outcome = Result {
            for member in members {
                let types = { member.places.map { Self.type(of: columns[$0], byteCount: storages[$0].byteCount) } }
                try call {
                    Self.create(
                        member, as: isStructured ? row(of: types(), names) : types()[0], piece: batches[0].count,
                        in: file)
                }
            }
            for rows in batches {
                for member in members {
                    let bytes = try records(rows, of: member.places, storages)
                    try call { Self.write(bytes, to: rows, of: member, in: file) }
                }
            }
        }
        let closing = Result { try call { H5Fclose(file) >= 0 } }
        try outcome.flatMap { closing }.get()
    }

    /// HDF5 has no type for times, so they are texts, with room for longer names of days and months, and for more digits.
    private static func hdf5Storage(of column: Column) -> Storage {
        guard let time = column.field.time else { return column.storage { Array($0.utf8) } }
        let length = time.text(0).utf8.count + 40
        return (
            length,
            { $1 += (Array(($0.isNaN ? "" : time.text($0)).utf8) + repeatElement(0, count: length)).prefix(length) }
        )
    }

    /// The type of a row, from those of the columns' numbers, which it closes.
    private func row(of types: [hid_t], _ names: [String]) -> hid_t {
        let members = zip(columns, types).map { column, type in
            guard !column.field.sizes.isEmpty else { return type }
            defer { H5Tclose(type) }
            return H5Tarray_create2(type, UInt32(column.field.sizes.count), column.field.sizes.map { hsize_t($0) })
        }
        let places = members.map(H5Tget_size).consecutiveRanges
        let row = H5Tcreate(H5T_COMPOUND, places.last?.upperBound ?? 0)
        for (index, member) in members.enumerated() {
            H5Tinsert(row, names[index], places[index].lowerBound, member)
            H5Tclose(member)
        }
        return row
    }

    /// The type of one of a column's numbers. The caller closes it.
    private static func type(of column: Column, byteCount: Int) -> hid_t {
        let kind = column.kind
        if column.field.words != nil || column.field.time != nil {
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

    /// Makes an empty array that is compressed in pieces of so many rows, and closes `type`.
    private static func create(_ member: Member, as type: hid_t, piece: Int, in file: hid_t) -> Bool {
        let (sizes, dimensions) = (member.sizes, member.sizes.map { hsize_t($0) })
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
        let array = H5Dcreate2(file, member.name, type, space, linkSettings, settings, shim_h5_default())
        return array >= 0 && H5Dclose(array) >= 0
    }

    /// The array is open only meanwhile, because HDF5 keeps a megabyte for each open one.
    private static func write(_ bytes: [UInt8], to rows: Range<Int>, of member: Member, in file: hid_t) -> Bool {
        let array = H5Dopen2(file, member.name, shim_h5_default())
        guard array >= 0 else { return false }
        let (type, (part, memory)) = (H5Dget_type(array), HDF5Array.select(rows, of: member.sizes, in: array))
        let isWritten = H5Dwrite(array, type, memory, part, shim_h5_default(), bytes) >= 0
        _ = (H5Sclose(memory), H5Sclose(part), H5Tclose(type))
        return H5Dclose(array) >= 0 && isWritten
    }
}
