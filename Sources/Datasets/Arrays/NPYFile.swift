import DMDFiles
import Foundation
import Synchronization

/// An array that NumPy has saved with `numpy.save`, or that lies in an npz file. A structured array is a table.
///
/// The file begins with `\x93NUMPY`, a version, and the length of a header in the syntax of Python: the type, the order
/// and the sizes of the array. The elements follow.
struct NPYFile: Sendable {
    static let signature: [UInt8] = [0x93] + Array("NUMPY".utf8)

    private let name: String
    private let content: any ByteSource
    private let firstByte: Int
    private let dimensions: [Int]
    /// True if the first dimension runs fastest, as in Fortran and in many tables of pandas.
    private let isInFortranOrder: Bool
    /// The parts of an element: one without a name, or the columns of a table.
    private var members: [Member] = []
    private var elementByteCount = 0

    private struct Member {
        let name: String
        /// NumPy's name, such as `<f4`.
        let type: String
        let sizes: [Int]
        /// Where it lies in an element.
        let bytes: Range<Int>
    }

    /// The columns of a table are opened and read one after the other, and all need the same header and the same rows.
    private static let opened = FileCache<NPYFile>()
    private static let lastRows = Mutex<(file: UUID?, places: Range<Int>, bytes: [UInt8])>((nil, 0..<0, []))
    private let identity = UUID()

    static func open(_ path: String) throws(DatasetError) -> Self {
        try opened.value(path) { (path) throws(DatasetError) in try Self(OpenFile(path: path), name: path) }
    }

    /// Reads the header. `name` is the path of the file, and the array's name if the file has several.
    init(_ content: any ByteSource, name: String) throws(DatasetError) {
        (self.content, self.name) = (content, name)
        let start = try content.bytes(0..<min(12, content.byteCount))
        let foreign = DatasetError.badArray(name: name, problem: "it is not an npy file")
        guard start.count == 12, start.starts(with: Self.signature) else { throw foreign }
        // Version 1 has two bytes for the header's length, later ones have four. Version 3 is UTF-8, the others Latin-1.
        let lengthCount = start[6] == 1 ? 2 : 4
        let length = start[8..<8 + lengthCount].reversed().reduce(0) { $0 << 8 | Int($1) }
        firstByte = 8 + lengthCount + length
        guard firstByte <= content.byteCount else { throw .truncatedFile(source: name, byteCount: content.byteCount) }
        let bytes = try content.bytes(8 + lengthCount..<firstByte)
        let header = start[6] < 3 ? String(latin1: bytes) : String(decoding: bytes, as: UTF8.self)
        guard let type = PythonLiteral(after: "'descr':", in: header),
            let shape = PythonLiteral(after: "'shape':", in: header)
        else { throw foreign }
        dimensions = shape.integers
        isInFortranOrder = header.contains("'fortran_order': True") && dimensions.count > 1
        add(type, name: "", sizes: [])
        if dimensions.contains(0) { throw .badArray(name: name, problem: ArrayProblem.empty.text) }
        if members.contains(where: { $0.type.hasSuffix("O") }) {
            throw .badArray(name: name, problem: ArrayProblem.objects.text)
        }
        guard content.byteCount - firstByte >= FileContent.byteCount(dimensions, valueSize: elementByteCount) else {
            throw .truncatedFile(source: name, byteCount: content.byteCount)
        }
        if isInFortranOrder && !content.isRandomAccess {
            throw .badArray(
                name: name, problem: "it is compressed and in Fortran order; save numpy.ascontiguousarray(array)")
        }
    }

    /// A type is a name, or a list of fields: `(name, type)` or `(name, type, sizes)`. Padding has no name.
    private mutating func add(_ type: PythonLiteral, name: String, sizes: [Int]) {
        switch type {
        case .word(let type):
            let length = Int(type.dropFirst(2).prefix(while: \.isNumber)) ?? 0
            let size = FileContent.byteCount(sizes + [length], valueSize: type.dropFirst().first == "U" ? 4 : 1)
            let end = min(Int.max >> 2, elementByteCount + min(Int.max >> 2, size))
            members.append(Member(name: name, type: type, sizes: sizes, bytes: elementByteCount..<end))
            elementByteCount = end
        case .list(let fields):
            for case .list(let field) in fields where field.count > 1 {
                // An array of structures is bytes without a meaning.
                let (own, first) = (field[0].words.last ?? "", members.count)
                let sizes = field.count > 2 ? field[2].integers : []
                let start = elementByteCount
                add(field[1], name: name.isEmpty ? own : name + "/" + own, sizes: sizes)
                if case .list = field[1], !sizes.isEmpty {
                    let size = elementByteCount - start
                    (members, elementByteCount) = (Array(members[..<first]), start)
                    add(.word("|V\(size)"), name: own, sizes: sizes)
                }
                if own.isEmpty { members.removeSubrange(first...) }
            }
        }
    }

    /// The names of a table's columns; none for a plain array.
    var columns: [String] { members.map(\.name).filter { !$0.isEmpty } }

    /// A column, or the whole of a plain array if `column` is empty.
    func array(_ column: String) throws(DatasetError) -> NumberArray {
        guard let member = members.first(where: { $0.name == column }) else {
            if column.isEmpty { throw .badArray(name: name, problem: ArrayProblem.table(columns: columns).text) }
            guard columns.isEmpty else { throw .noArray(path: name, wanted: column, found: columns.listed(most: 40)) }
            throw .badArray(
                name: name,
                problem: "an npy file has a single array without a name, but the configuration asks for `\(column)`; "
                    + "leave data.values out, and name other npy files in data.conditions")
        }
        let (name, sizes) = (ArrayFile.name(of: column, in: name), dimensions + member.sizes)
        func refusal(_ problem: ArrayProblem) -> DatasetError { .badArray(name: name, problem: problem.text) }
        if member.bytes.isEmpty { throw refusal(.empty) }
        if let type = NumberType(member.type) {
            let first = column.isEmpty ? FirstDimension.unknown : .counts
            return NumberArray(name: name, sizes: sizes, kind: type.kind, firstDimension: first) {
                range throws(DatasetError) in try examples(range, of: member, type)
            }
        }
        if let form = TimeForm(numpyType: member.type), !sizes.isEmpty, sizes.reduce(1, *) == sizes[0] {
            return NumberArray(name: name, sizes: sizes, kind: .float64, firstDimension: .counts, time: form) {
                range throws(DatasetError) in
                try bytes(of: member, range).withUnsafeBytes { $0.bindMemory(to: Int.self).map(form.seconds) }
            }
        }
        switch member.type.dropFirst().first {
        case "U", "S":
            return try NumberArray(name: name, sizes: sizes) { range throws(DatasetError) in
                let bytes = try bytes(of: member, range)
                guard member.type.contains("U") else { return WordCoder.texts(bytes, each: member.bytes.count) }
                let codes = NumberType(.uint32, isBigEndian: member.type.hasPrefix(">")).doubles(bytes)
                return stride(from: 0, to: codes.count, by: member.bytes.count / 4).map { start in
                    let letters = codes[start..<start + member.bytes.count / 4].prefix { $0 != 0 }
                    return String(decoding: letters.map { UInt32($0) }, as: UTF32.self)
                }
            }
        case "c": throw refusal(.complex)
        case "M", "m":
            throw refusal(
                ArrayProblem(
                    "it holds times, but not as a column in weeks or a smaller unit; save it as such, or save numbers"))
        default:
            throw refusal(ArrayProblem("it does not hold numbers, but NumPy's type \(member.type); save numbers"))
        }
    }

    private func examples(_ range: Range<Int>, of member: Member, _ type: NumberType) throws(DatasetError) -> [Double] {
        func numbers(_ places: Range<Int>) throws(DatasetError) -> [Double] {
            type.doubles(try bytes(of: member, places))
        }
        guard let count = dimensions.first else {
            let width = member.sizes.dropFirst().reduce(1, *)
            return Array(try numbers(0..<1)[range.lowerBound * width..<range.upperBound * width])
        }
        let (elements, each) = (dimensions.dropFirst().reduce(1, *), member.sizes.reduce(1, *))
        guard isInFortranOrder else { return try numbers(range.lowerBound * elements..<range.upperBound * elements) }
        // The file has the first elements of all examples, then the second ones, and so on, with the first dimension fastest.
        let order = dimensions.indices.dropFirst().map { axis in
            (0..<dimensions[axis]).map { dimensions[1..<axis].reduce($0 * count, *) }
        }
        var values = [Double](repeating: 0, count: range.count * elements * each)
        for (place, first) in order.places.enumerated() {
            for (index, number) in try numbers(first + range.lowerBound..<first + range.upperBound).enumerated() {
                values[(index / each * elements + place) * each + index % each] = number
            }
        }
        return values
    }

    /// A member's bytes in the elements at these places of the file.
    private func bytes(of member: Member, _ places: Range<Int>) throws(DatasetError) -> [UInt8] {
        let size = elementByteCount
        func read(_ part: Range<Int>) throws(DatasetError) -> [UInt8] {
            try content.bytes(firstByte + part.lowerBound * size..<firstByte + part.upperBound * size)
        }
        if member.bytes.count == size { return try read(places) }
        var own: [UInt8] = []
        for part in places.batches(ofRowsOf: size, numbers: 1 << 23) {
            let bytes = try Self.lastRows.withLock { (kept) throws(DatasetError) in
                if kept.file != identity || kept.places != part { kept = (identity, part, try read(part)) }
                return kept.bytes
            }
            for start in stride(from: member.bytes.lowerBound, to: bytes.count, by: size) {
                own += bytes[start..<start + member.bytes.count]
            }
        }
        return own
    }
}

/// Texts, whole numbers, and lists or tuples of them, as Python's `repr` writes them.
private indirect enum PythonLiteral {
    case word(String)
    case list([PythonLiteral])

    /// The value behind a key of a dictionary; nil if there is none.
    init?(after key: String, in text: String) {
        guard let found = text.firstRange(of: key) else { return nil }
        var rest = text[found.upperBound...].unicodeScalars
        self.init(&rest, depth: 0)
    }

    private init?(_ rest: inout Substring.UnicodeScalarView, depth: Int) {
        rest = rest.drop { $0 == " " || $0 == "," }
        guard let first = rest.first, depth < 32, first != ")", first != "]" else { return nil }
        if first == "(" || first == "[" {
            rest.removeFirst()
            var items: [PythonLiteral] = []
            while let item = Self(&rest, depth: depth + 1) { items.append(item) }
            rest = rest.dropFirst()
            self = .list(items)
        } else if first == "'" || first == "\"" {
            rest.removeFirst()
            var word = String.UnicodeScalarView()
            while let next = rest.popFirst(), next != first {
                word.append(next == "\\" ? rest.popFirst() ?? next : next)
            }
            self = .word(String(word))
        } else {
            let word = rest.prefix { !",)]".unicodeScalars.contains($0) }
            rest = rest[word.endIndex...]
            self = .word(String(word))
        }
    }

    var words: [String] {
        switch self {
        case .word(let word): [word]
        case .list(let items): items.flatMap(\.words)
        }
    }

    var integers: [Int] { words.compactMap { Int($0.filter(\.isNumber)) } }
}
