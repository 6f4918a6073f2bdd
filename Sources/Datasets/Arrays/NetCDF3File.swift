import DMDFiles

/// A file of NetCDF's first format, in all of its versions: `CDF` and the byte 1, 2 or 5.
///
/// A header names dimensions, attributes and variables. Numbers are big-endian. The variables that grow, usually along the time,
/// lie between each other: a record has a part of each. Source: NetCDF Classic Format Specification.
struct NetCDF3File {
    private let file: OpenFile
    private let dimensions: [(name: String, size: Int)]
    private let variables: [Variable]
    /// The bytes of a record, and how many records there are.
    private let recordByteCount: Int, recordCount: Int

    private struct Variable {
        let name: String
        let dimensions: [Int]
        let attributes: [String: Attribute]
        /// Nil for characters.
        let type: NumberType?
        let firstByte: Int
    }

    /// The types, which the file numbers from 1. Nil stands for characters.
    static let kinds: [NumberKind?] = [
        .int8, nil, .int16, .int32, .float32, .float64, .uint8, .uint16, .uint32, .int64, .uint64,
    ]

    static func isNetCDF3(_ start: [UInt8]) -> Bool {
        start.starts(with: Array("CDF".utf8)) && start.count > 3 && [1, 2, 5].contains(start[3])
    }

    /// Reads the header.
    init(path: String) throws(DatasetError) {
        file = try OpenFile(path: path)
        var header = try Header(file)
        let records = try header.count()
        dimensions = try header.list(10) { (header) throws(DatasetError) in
            (name: try header.text(), size: try header.count())
        }
        _ = try header.attributes()
        variables = try header.list(11) { (header) throws(DatasetError) in
            let name = try header.text()
            var places: [Int] = []
            for _ in 0..<(try header.length()) { places.append(try header.count()) }
            let attributes = try header.attributes()
            let type = try header.type()
            _ = try header.count()
            return Variable(
                name: name, dimensions: places, attributes: attributes, type: type, firstByte: try header.offset())
        }
        let sizes = dimensions.map(\.size)
        guard sizes.allSatisfy({ $0 >= 0 }),
            variables.allSatisfy({ $0.firstByte >= 0 && $0.dimensions.allSatisfy(sizes.indices.contains) })
        else {
            throw .corruptFile(source: path)
        }
        let growing = variables.filter { $0.dimensions.first.map { sizes[$0] == 0 } ?? false }
        let parts = growing.map { variable in
            FileContent.byteCount(
                variable.dimensions.dropFirst().map { sizes[$0] }, valueSize: variable.type?.byteCount ?? 1)
        }
        // Each part is filled up to 4 bytes, unless it is the only one.
        recordByteCount =
            parts.count == 1
            ? parts[0] : parts.reduce(0) { min(Int.max >> 2, $0 + min(Int.max >> 2, ($1 + 3) / 4 * 4)) }
        // A program that writes without end does not know the number of records.
        let first = growing.map(\.firstByte).min() ?? 0
        recordCount =
            records == header.unknownCount ? max(0, file.byteCount - first) / max(1, recordByteCount) : records
    }

    var names: [String] { variables.map(\.name) }

    func dimensions(of name: String) -> [String]? {
        variables.first { $0.name == name }?.dimensions.map { dimensions[$0].name }
    }

    func array(_ name: String) throws(DatasetError) -> NumberArray {
        guard let variable = variables.first(where: { $0.name == name }) else {
            throw .noArray(path: file.path, wanted: name, found: names.joined(separator: ", "))
        }
        let grows = variable.dimensions.first.map { dimensions[$0].size == 0 } ?? false
        let sizes = variable.dimensions.enumerated().map {
            $0.offset == 0 && grows ? recordCount : dimensions[$0.element].size
        }
        let isEmpty = sizes.contains(0)
        let byteCount = FileContent.byteCount(
            grows ? Array(sizes.dropFirst()) : sizes, valueSize: variable.type?.byteCount ?? 1)
        let (before, overflows) = (grows ? max(0, recordCount - 1) : 0).multipliedReportingOverflow(by: recordByteCount)
        guard
            isEmpty
                || !overflows && before <= file.byteCount && byteCount <= file.byteCount
                    && variable.firstByte <= file.byteCount - before - byteCount
        else { throw .truncatedFile(source: file.path, byteCount: file.byteCount) }
        let arrayName = "\(file.path), \(name)"
        do throws(ArrayProblem) {
            guard let type = variable.type else { throw .words }
            if isEmpty { throw .empty }
            let conventions = try AttributeConventions(type.kind, isNetCDF: true) { variable.attributes[$0] }
            let size = sizes.dropFirst().reduce(type.byteCount, *)
            return NumberArray(
                name: arrayName, sizes: sizes, kind: conventions.kind,
                firstDimension: firstDimension(of: variable, grows: grows), unit: variable.attributes["units"]?.unit
            ) { range throws(DatasetError) in
                // Examples that lie in records are no neighbours.
                var bytes: [UInt8] = []
                for run in grows ? range.map({ $0..<$0 + 1 }) : [range] {
                    let start = variable.firstByte + run.lowerBound * (grows ? recordByteCount : size)
                    bytes += try file.bytes(start..<start + run.count * size)
                }
                return conventions.meanings(type.doubles(bytes))
            }
        } catch {
            throw .badArray(name: arrayName, problem: error.text)
        }
    }

    private func firstDimension(of variable: Variable, grows: Bool) -> FirstDimension {
        guard let place = variable.dimensions.first else { return .unknown }
        let name = dimensions[place].name
        let coordinate = variables.first { $0.name == name }
        return FirstDimension(name: name, grows: grows) { coordinate?.attributes[$0] }
    }
}

/// Reads the header of a NetCDF-3 file from the beginning to the end.
private struct Header {
    private let file: OpenFile
    /// 1, 2 or 5.
    private let version: UInt8
    private var place = 4
    private var buffer: [UInt8] = []
    private var bufferStart = 0

    init(_ file: OpenFile) throws(DatasetError) {
        self.file = file
        version = try file.bytes(0..<4)[3]
    }

    private mutating func bytes(_ count: Int) throws(DatasetError) -> ArraySlice<UInt8> {
        guard count >= 0, count <= file.byteCount - place else {
            throw .truncatedFile(source: file.path, byteCount: file.byteCount)
        }
        if place + count > bufferStart + buffer.count {
            buffer = try file.bytes(place..<min(file.byteCount, place + max(count, 1 << 14)))
            bufferStart = place
        }
        defer { place += count }
        return buffer[place - bufferStart..<place - bufferStart + count]
    }

    mutating func integer(_ byteCount: Int) throws(DatasetError) -> Int {
        Int(truncatingIfNeeded: try bytes(byteCount).reduce(0 as UInt64) { $0 << 8 | UInt64($1) })
    }

    /// A number of records, numbers or bytes, or the place of a dimension.
    mutating func count() throws(DatasetError) -> Int { try integer(version == 5 ? 8 : 4) }

    /// The length of something in the header.
    mutating func length() throws(DatasetError) -> Int {
        let length = try count()
        guard 0...file.byteCount ~= length else { throw .corruptFile(source: file.path) }
        return length
    }

    mutating func offset() throws(DatasetError) -> Int { try integer(version == 1 ? 4 : 8) }

    /// Nil for characters.
    mutating func type() throws(DatasetError) -> NumberType? {
        let place = try integer(4) - 1
        guard NetCDF3File.kinds.indices.contains(place) else { throw .corruptFile(source: file.path) }
        return NetCDF3File.kinds[place].map { NumberType($0, isBigEndian: true) }
    }

    /// What stands for a number of records that nobody knew.
    var unknownCount: Int { version == 5 ? -1 : 0xFFFF_FFFF }

    /// Bytes that are filled up to a multiple of 4.
    private mutating func padded(_ count: Int) throws(DatasetError) -> [UInt8] {
        let content = Array(try bytes(count))
        _ = try bytes((4 - count % 4) % 4)
        return content
    }

    mutating func text() throws(DatasetError) -> String { String(decoding: try padded(try length()), as: UTF8.self) }

    /// A list begins with the number of its kind, or with 0 if it is absent, and with its length.
    mutating func list<Element>(
        _ kind: Int, _ element: (inout Self) throws(DatasetError) -> Element
    ) throws(DatasetError) -> [Element] {
        let (found, length) = (try integer(4), try length())
        guard found == kind || found == 0 && length == 0 else { throw .corruptFile(source: file.path) }
        var elements: [Element] = []
        for _ in 0..<length { elements.append(try element(&self)) }
        return elements
    }

    mutating func attributes() throws(DatasetError) -> [String: Attribute] {
        let all = try list(12) { (header) throws(DatasetError) in
            let (name, type, count) = (try header.text(), try header.type(), try header.length())
            let content = try header.padded(count * (type?.byteCount ?? 1))
            return (
                name, type.map { Attribute(numbers: $0.doubles(content)) } ?? Attribute(text: String(field: content))
            )
        }
        return Dictionary(all) { first, _ in first }
    }
}
