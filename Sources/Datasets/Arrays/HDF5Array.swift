import CDMDHDF5
import DMDFiles
import Foundation
import Glibc
import Synchronization

/// An array of an HDF5 file, or a column of a table in it. NetCDF-4 files and MATLAB's newer ones are HDF5 files too.
///
/// ``AttributeConventions`` say what the stored numbers mean.
final class HDF5Array: Sendable {
    let name: String
    /// Empty for a single number.
    let sizes: [Int]
    private let firstDimension: FirstDimension, isReversed: Bool, unit: String?
    /// The sizes of the data set, whose elements can themselves be arrays.
    private let dimensions: [Int]
    private let file: hid_t
    private let array: hid_t
    private let type: HDF5NumberType
    private let conventions: AttributeConventions

    /// The library keeps its state in global variables.
    private static let lock = Mutex(())

    /// Calls the library. It prints nothing, and keeps no errors: if it did, another thread could not end the program
    /// without noise.
    static func withLibrary<Result: Sendable, Failure: Error>(
        _ body: () throws(Failure) -> Result
    ) throws(Failure) -> Result {
        try lock.withLock { _ throws(Failure) in
            shim_h5_be_silent()
            defer { shim_h5_forget_errors() }
            return try body()
        }
    }

    /// Throws: if the file has no such array of numbers, or if the array is empty.
    static func open(_ path: String, array name: String) throws(DatasetError) -> HDF5Array {
        try withLibrary { () throws(DatasetError) in try HDF5Array(path, name) }
    }

    deinit {
        Self.withLibrary {
            H5Tclose(type.memory)
            H5Dclose(array)
            H5Fclose(file)
        }
    }

    /// It must not be read if the array ``holdsTexts``.
    var numbers: NumberArray {
        var numbers = NumberArray(
            name: name, sizes: sizes, kind: conventions.kind, firstDimension: firstDimension, unit: unit,
            examples: examples)
        (numbers.isReversed, numbers.hdf5) = (isReversed, self)
        return numbers
    }

    /// Empty unless all dimensions have names.
    var dimensionNames: [String] {
        let names = Self.withLibrary { dimensions.indices.compactMap(HDF5Attributes(object: array).dimensionName) }
        return names.count == dimensions.count ? names : []
    }

    /// The lists of texts in its type, its attributes and those of the file, by their names.
    var lists: [String: [String]] {
        Self.withLibrary {
            HDF5Attributes(object: array).lists.merging(HDF5Attributes(object: file).lists) { own, _ in own }
        }
        .merging(type.classes.isEmpty ? [:] : ["enumeration": type.classes]) { own, _ in own }
    }

    /// True if it holds texts. ``texts(_:)`` reads them.
    var holdsTexts: Bool { if case .text = type.element { true } else { false } }

    func examples(_ range: Range<Int>) throws(DatasetError) -> [Double] {
        precondition(!holdsTexts, "HDF5Array: numbers of \(name)")
        guard type.element == .bits else { return conventions.meanings(try stored(range, Double.self)) }
        let bits = NumberType(type.numbers, isBigEndian: false)
        return conventions.meanings(bits.doubles(try stored(range, UInt8.self, each: bits.byteCount)))
    }

    /// The texts of neighbouring examples.
    func texts(_ range: Range<Int>) throws(DatasetError) -> [String] {
        guard case .text(let byteCount) = type.element else { preconditionFailure("HDF5Array: texts of \(name)") }
        if let byteCount { return WordCoder.texts(try stored(range, UInt8.self, each: byteCount), each: byteCount) }
        let addresses = try stored(range, Int.self)
        return Self.withLibrary {
            addresses.map(UnsafeMutablePointer<CChar>.init(bitPattern:)).map { pointer in
                defer { H5free_memory(pointer) }
                return pointer.map { String(cString: $0) } ?? ""
            }
        }
    }

    /// Reads neighbouring examples in the type of ``HDF5NumberType/memory``.
    private func stored<Number>(_ range: Range<Int>, _: Number.Type, each: Int = 1) throws(DatasetError) -> [Number] {
        let (count, counting) = (
            sizes.dropFirst().reduce(range.count * each, *),
            sizes.first ?? 1 == dimensions.first ? 0 : dimensions.count - 1
        )
        return try [Number](count: count) { (buffer) throws(DatasetError) in
            let isRead = Self.withLibrary {
                let (part, memory) = Self.select(range, of: dimensions, counting: counting, in: array)
                defer { _ = (H5Sclose(memory), H5Sclose(part)) }
                return H5Dread(array, type.memory, memory, part, shim_h5_default(), buffer.baseAddress) >= 0
            }
            if isRead { return }
            throw .readFailed(
                path: name, reason: "HDF5 cannot read the examples \(range.lowerBound) to \(range.upperBound)")
        }
    }

    /// Opens a file for reading, and returns its number in the library.
    private static func openFile(_ path: String) throws(DatasetError) -> hid_t {
        guard access(path, R_OK) == 0 else { throw .unreadable(path: path, reason: systemErrorText()) }
        let file = shim_h5_open_to_read(path, 1)
        if file >= 0 { return file }
        // HDF5 locks the files that it reads. Some file systems of clusters have no locks, and reading needs none.
        let descriptor = Glibc.open(path, O_RDONLY | O_CLOEXEC)
        defer { close(descriptor) }
        if descriptor >= 0 && flock(descriptor, LOCK_SH | LOCK_NB) != 0 {
            if errno == EWOULDBLOCK {
                throw .badArray(name: path, problem: "another program has opened it for writing; close it there")
            }
            let file = shim_h5_open_to_read(path, 0)
            if file >= 0 { return file }
        }
        throw .badArray(
            name: path,
            problem: "it is not a complete HDF5 file, or another program has opened it for writing; copy it again, or "
                + "close it there")
    }

    /// The caller holds the library's lock.
    private init(_ path: String, _ wanted: String) throws(DatasetError) {
        let (file, name) = (try Self.openFile(path), "\(path), \(wanted)")
        var array: hid_t = -1
        var isOpen = false
        defer {
            if !isOpen {
                if array >= 0 { H5Dclose(array) }
                H5Fclose(file)
            }
        }
        // In `particles/position/x`, the array can be `particles`, and the rest its column.
        let parts = wanted.split(separator: "/", omittingEmptySubsequences: false)
        var (end, column) = (parts.count, "")
        while array < 0 && end > 0 {
            array = shim_h5_open_array(file, parts[..<end].joined(separator: "/"))
            column = parts[end...].joined(separator: "/")
            end -= 1
        }
        guard array >= 0 else {
            var contents = ArrayContents()
            Self.list(file, prefix: "", into: &contents)
            if let closed = contents.closed.first(where: { $0.hasPrefix(wanted + ": ") }) {
                throw .badArray(name: name, problem: String(closed.dropFirst(wanted.count + 2)))
            }
            throw .noArray(path: path, wanted: wanted, found: contents.arrays.joined(separator: ", "))
        }
        let (space, stored) = (H5Dget_space(array), H5Dget_type(array))
        defer {
            H5Tclose(stored)
            H5Sclose(space)
        }
        var dimensions = [hsize_t](repeating: 0, count: Int(max(0, H5Sget_simple_extent_ndims(space))))
        var most = dimensions
        H5Sget_simple_extent_dims(space, &dimensions, &most)
        let attributes = HDF5Attributes(object: array)
        let (type, conventions): (HDF5NumberType, AttributeConventions)
        do throws(ArrayProblem) {
            if H5Sget_simple_extent_npoints(space) == 0 || attributes.value("MATLAB_empty")?.numbers == [1] {
                throw .empty
            }
            if attributes.value("MATLAB_class")?.text == "char" { throw .words }
            if shim_h5_can_decompress(array) == 0 {
                throw ArrayProblem(
                    "it is compressed in a way that HDF5 does not know by itself; save it with gzip compression")
            }
            if let source = Self.missingSource(of: array, path: path) {
                throw ArrayProblem(
                    "its numbers are in the file \(source), which is not there; copy it into the same folder")
            }
            type = try HDF5NumberType(stored, column: column)
            do throws(ArrayProblem) {
                conventions = try AttributeConventions(
                    type.numbers, isNetCDF: attributes.areOfNetCDF(in: file), attribute: attributes.value)
            } catch {
                H5Tclose(type.memory)
                throw error
            }
        } catch {
            throw .badArray(name: name, problem: error.text)
        }
        isOpen = true
        (self.name, self.file, self.array, self.type, self.conventions) = (name, file, array, type, conventions)
        self.dimensions = dimensions.map(Int.init)
        firstDimension = attributes.firstDimension(grows: most.first.map { $0 > dimensions[0] } ?? false)
        (isReversed, unit) = (attributes.value("MATLAB_class") != nil, attributes.value("units")?.unit)
        // MATLAB has neither numbers nor lists without two dimensions.
        let isVector = isReversed && dimensions.first == 1 && dimensions.count == 2
        let outer = isVector ? self.dimensions.filter { $0 > 1 } : self.dimensions
        sizes = (outer.isEmpty && !type.sizes.isEmpty ? [1] : outer) + type.sizes
    }

    /// A file that a virtual array needs, but that is missing. The library would return zeros.
    private static func missingSource(of array: hid_t, path: String) -> String? {
        let folder = URL(filePath: path).resolvingSymlinksInPath().deletingLastPathComponent()
        var (index, buffer) = (0, [CChar](repeating: 0, count: 4096))
        while shim_h5_read_source_file(array, index, &buffer, buffer.count) != 0 {
            let name = String(field: buffer)
            let places = [name, folder.appending(path: name).path]
            if name != "." && !name.contains("%"), !places.contains(where: { access($0, R_OK) == 0 }) { return name }
            index += 1
        }
        return nil
    }

    /// Selects neighbouring examples in a file, which one of the dimensions counts. Returns the selection, and the shape of the memory for them.
    static func select(
        _ range: Range<Int>, of sizes: [Int], counting dimension: Int = 0, in array: hid_t
    ) -> (part: hid_t, memory: hid_t) {
        let space = H5Dget_space(array)
        // A single number has no dimension in which to choose.
        guard !sizes.isEmpty else { return (space, H5Scopy(space)) }
        let start = sizes.indices.map { hsize_t($0 == dimension ? range.lowerBound : 0) }
        let count = sizes.indices.map { hsize_t($0 == dimension ? range.count : sizes[$0]) }
        H5Sselect_hyperslab(space, H5S_SELECT_SET, start, nil, count, nil)
        return (space, H5Screate_simple(Int32(count.count), count, nil))
    }

    /// Adds what is in a group and the groups inside it, up to `depth` levels. A group can contain itself.
    private static func list(_ group: hid_t, prefix: String, depth: Int = 8, into contents: inout ArrayContents) {
        var information = H5G_info_t()
        guard depth > 0, H5Gget_info(group, &information) >= 0 else { return }
        for index in 0..<information.nlinks {
            var buffer = [CChar](repeating: 0, count: 1024)
            let length = H5Lget_name_by_idx(
                group, ".", H5_INDEX_NAME, H5_ITER_INC, index, &buffer, buffer.count, shim_h5_default())
            guard length > 0 else { continue }
            let name = String(field: buffer)
            // PyTables keeps its indexes in such groups, and MATLAB the content of cells.
            if name.hasPrefix("_i_") || name.hasPrefix("#") { continue }
            let object = H5Oopen(group, name, shim_h5_default())
            guard object >= 0 else {
                contents.closed.append("\(prefix)\(name): \(problem(ofClosed: name, in: group))")
                continue
            }
            switch H5Iget_type(object) {
            case H5I_DATASET where !HDF5Attributes(object: object).areOfEmptyDimension:
                let type = H5Dget_type(object)
                contents.add(prefix + name, columns: HDF5NumberType.tableColumns(type))
                H5Tclose(type)
            case H5I_GROUP where HDF5Attributes(object: object).value("pandas_type")?.text.hasPrefix("frame") == true:
                contents.frames.append(prefix + name)
            case H5I_GROUP: list(object, prefix: prefix + name + "/", depth: depth - 1, into: &contents)
            default: break
            }
            H5Oclose(object)
        }
    }

    /// Why something that has a name in a group cannot be opened.
    private static func problem(ofClosed name: String, in group: hid_t) -> String {
        shim_h5_is_in_file(group, name) == 0
            ? "it is a link to something that is not there"
            : "a newer version of HDF5 has written it in a form that this one cannot read, or it is damaged; write the file "
                + "again, in Python with h5py.File(name, 'w', libver='earliest')"
    }
}

extension HDF5Array {
    /// Lists what a file holds. Throws: if it is not an HDF5 file.
    static func contents(of path: String) throws(DatasetError) -> ArrayContents {
        try withLibrary { () throws(DatasetError) in
            let file = try openFile(path)
            defer { H5Fclose(file) }
            var contents = ArrayContents()
            list(file, prefix: "", into: &contents)
            return contents
        }
    }

    /// The bytes of a text that is an attribute of a group or an array; nil if there is none.
    static func attribute(_ name: String, of object: String, in path: String) throws(DatasetError) -> [UInt8]? {
        try withLibrary { () throws(DatasetError) in
            let file = try openFile(path)
            defer { H5Fclose(file) }
            let opened = H5Oopen(file, object, shim_h5_default())
            guard opened >= 0 else { return nil }
            defer { H5Oclose(opened) }
            // An attribute has at most 64 KiB.
            var text = [CChar](repeating: 0, count: 1 << 16)
            guard shim_h5_read_text(opened, name, &text, text.count) == 1 else { return nil }
            return text.prefix { $0 != 0 }.map { UInt8(bitPattern: $0) }
        }
    }
}
