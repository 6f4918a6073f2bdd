import CDMDHDF5
import DMDFiles

/// How the numbers of an HDF5 array are stored, and in which type the library should return them.
///
/// An element of the array can itself be an array, or a row of a table, of which one column is read.
struct HDF5NumberType: Sendable {
    /// The type in which the library returns an element; its owner closes it.
    private(set) var memory: hid_t
    /// The sizes of an element that is an array.
    private(set) var sizes: [Int] = []
    private(set) var numbers = NumberKind.uint8
    private(set) var element = Element.double
    /// The names of an enumeration, by their numbers.
    private(set) var classes: [String] = []

    /// What the library returns for each number.
    enum Element: Sendable, Equatable {
        case double
        /// The stored bits, which it does not convert to numbers.
        case bits
        /// A text of so many bytes, or a pointer to one of any length.
        case text(byteCount: Int?)
    }

    /// Finds out about the column with the path `column`, such as `position/x`, or about the elements themselves if it is empty.
    ///
    /// Throws: if there are neither numbers nor texts. The error says what there is, and what to do.
    init(_ type: hid_t, column: String) throws(ArrayProblem) {
        let kind = H5Tget_class(type)
        let byteCount = H5Tget_size(type)
        func numberKind(_ letter: String) -> NumberKind { NumberKind(rawValue: letter + "\(byteCount)") ?? .float64 }
        switch kind {
        case H5T_INTEGER, H5T_ENUM, H5T_FLOAT:
            guard column.isEmpty else { throw .noColumn }
            memory = H5Tcopy(shim_h5_float64())
            numbers = numberKind(kind == H5T_FLOAT ? "f" : Self.isSigned(type) ? "i" : "u")
            classes = (kind == H5T_ENUM && byteCount <= 8 ? Self.columns(type) : []).enumerated().map { index, name in
                var number = 0
                H5Tget_member_value(type, UInt32(index), &number)
                return (number, name)
            }.sorted(by: <).map(\.1)
        // PyTables stores true and false as bits.
        case H5T_BITFIELD where shim_h5_bits(byteCount) >= 0:
            guard column.isEmpty else { throw .noColumn }
            (memory, numbers, element) = (H5Tcopy(shim_h5_bits(byteCount)), numberKind("u"), .bits)
        case H5T_ARRAY:
            let element = H5Tget_super(type)
            defer { H5Tclose(element) }
            let inner = try Self(element, column: column)
            defer { H5Tclose(inner.memory) }
            var dimensions = [hsize_t](repeating: 0, count: Int(max(0, H5Tget_array_ndims(type))))
            H5Tget_array_dims2(type, &dimensions)
            memory = H5Tarray_create2(inner.memory, UInt32(dimensions.count), dimensions)
            (sizes, numbers, self.element) = (dimensions.map(Int.init) + inner.sizes, inner.numbers, inner.element)
        case H5T_COMPOUND:
            let names = Self.columns(type)
            guard let name = names.first(where: { column == $0 || column.hasPrefix($0 + "/") }) else {
                throw column.isEmpty ? Self.isComplex(names) ? .complex : .table(columns: names) : .noColumn
            }
            let member = H5Tget_member_type(type, UInt32(names.firstIndex(of: name) ?? 0))
            defer { H5Tclose(member) }
            let inner = try Self(member, column: String(column.dropFirst(name.count + 1)))
            defer { H5Tclose(inner.memory) }
            self = inner
            memory = H5Tcreate(H5T_COMPOUND, H5Tget_size(inner.memory))
            H5Tinsert(memory, name, 0, inner.memory)
        case H5T_STRING:
            guard column.isEmpty else { throw .noColumn }
            memory = H5Tget_native_type(type, H5T_DIR_DEFAULT)
            element = .text(byteCount: H5Tis_variable_str(type) > 0 ? nil : byteCount)
        case H5T_VLEN: throw .lists
        case H5T_REFERENCE:
            throw ArrayProblem(
                "it holds references to other arrays, as MATLAB's cells do; save them as one array of numbers")
        default:
            throw ArrayProblem("it holds dates, or bytes that only the program knows that wrote them; save numbers")
        }
    }

    private static func isSigned(_ type: hid_t) -> Bool {
        guard H5Tget_class(type) == H5T_ENUM else { return H5Tget_sign(type) == H5T_SGN_2 }
        let stored = H5Tget_super(type)
        defer { H5Tclose(stored) }
        return H5Tget_sign(stored) == H5T_SGN_2
    }

    /// The names of the columns of a table's rows. Empty for complex numbers, and for what is no table.
    static func tableColumns(_ type: hid_t) -> [String] {
        guard H5Tget_class(type) == H5T_COMPOUND else { return [] }
        let names = columns(type)
        if isComplex(names) { return [] }
        return names.enumerated().flatMap { index, name in
            let member = H5Tget_member_type(type, UInt32(index))
            defer { H5Tclose(member) }
            let inner = tableColumns(member)
            return inner.isEmpty ? [name] : inner.map { name + "/" + $0 }
        }
    }

    private static func columns(_ type: hid_t) -> [String] {
        (0..<UInt32(max(0, H5Tget_nmembers(type)))).map { index in
            guard let name = H5Tget_member_name(type, index) else { return "" }
            defer { H5free_memory(name) }
            return String(cString: name)
        }
    }

    /// Python writes complex numbers with these names, and so do MATLAB and NetCDF.
    private static func isComplex(_ names: [String]) -> Bool {
        [["r", "i"], ["real", "imag"], ["re", "im"]].contains(names.map { $0.lowercased() })
    }
}
