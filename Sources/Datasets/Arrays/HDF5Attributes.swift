import CDMDHDF5
import DMDFiles

/// The attributes of an array in an HDF5 file. Only for code that holds the library's lock.
struct HDF5Attributes {
    let object: hid_t

    /// Nil if there is no such attribute, or if it holds neither numbers nor a single text.
    func value(_ name: String) -> Attribute? {
        let count = shim_h5_read_numbers(object, name, nil, 0)
        if count > 0 {
            var numbers = [Double](repeating: 0, count: Int(count))
            return shim_h5_read_numbers(object, name, &numbers, count) == count ? Attribute(numbers: numbers) : nil
        }
        var text = [CChar](repeating: 0, count: 256)
        guard shim_h5_read_text(object, name, &text, text.count) == 1 else { return nil }
        return Attribute(text: String(field: text))
    }

    /// The attributes that list several texts, by their names. CF lists classes in one text.
    var lists: [String: [String]] {
        var (lists, index) = ([String: [String]](), hsize_t(0))
        var (name, text) = ([CChar](repeating: 0, count: 256), [CChar](repeating: 0, count: 1 << 16))
        while H5Aget_name_by_idx(object, ".", H5_INDEX_NAME, H5_ITER_INC, index, &name, 256, shim_h5_default()) >= 0 {
            let (own, count) = (String(field: name), shim_h5_read_text(object, name, &text, text.count))
            if count > 1 || own == "flag_meanings" {
                lists[own] = String(field: text).split(separator: count > 1 ? "\n" : " ").map(String.init)
            }
            index += 1
        }
        return lists
    }

    private func has(_ name: String) -> Bool { H5Aexists(object, name) > 0 }

    /// True if NetCDF has written the array. Its older versions do not sign the file, but describe the dimensions.
    func areOfNetCDF(in file: hid_t) -> Bool {
        H5Aexists(file, "_NCProperties") > 0 || ["_Netcdf4Dimid", "_Netcdf4Coordinates"].contains(where: has)
    }

    /// True for a dimension of a NetCDF file that has no numbers of its own.
    var areOfEmptyDimension: Bool { value("NAME")?.text.hasPrefix("This is a netCDF dimension but not") == true }

    /// What the file says about the first dimension of the array. `grows` is true if more can be added along it.
    func firstDimension(grows: Bool) -> FirstDimension {
        let other = shim_h5_open_scale(object, 0)
        defer { if other >= 0 { H5Oclose(other) } }
        // A coordinate describes its own dimension.
        let scale = other < 0 && value("CLASS")?.text == "DIMENSION_SCALE" ? object : other
        guard scale >= 0 else { return grows ? .counts : .unknown }
        return FirstDimension(
            name: Self.path(of: scale).split(separator: "/").last.map(String.init) ?? "", grows: grows,
            attribute: HDF5Attributes(object: scale).value)
    }

    /// The path of the array that describes a dimension; nil if none does.
    func dimensionName(_ dimension: Int) -> String? {
        let scale = shim_h5_open_scale(object, Int32(dimension))
        guard scale >= 0 else { return nil }
        defer { H5Oclose(scale) }
        return String(Self.path(of: scale).dropFirst())
    }

    private static func path(of object: hid_t) -> String {
        var buffer = [CChar](repeating: 0, count: 1024)
        H5Iget_name(object, &buffer, buffer.count)
        return String(field: buffer)
    }
}
