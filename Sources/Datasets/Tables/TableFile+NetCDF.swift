package import DMDFiles

extension Field {
    /// What its numbers count, if they are times.
    package var unitOfTimes: String? { time.map { $0.isDate ? "seconds since 1970-01-01" : "seconds" } }
}

extension TableFile {
    static func netCDFName(_ name: String) -> String {
        name.onOneLine.replacing("/", with: "_").replacing(/^[^\w]|\s$|^$/, with: "_")
    }

    /// Writes NetCDF's classic format with offsets of 64 bits, which all its readers know. Each example is a record.
    ///
    /// Source: NetCDF Classic Format Specification.
    func writeNetCDF(names: [String], _ write: ([UInt8]) throws -> Void) throws {
        var header = NetCDFHeader(taken: names)
        var stored: [Storage] = []
        for (column, name) in zip(columns, names) {
            let (field, legend) = (column.field, legends[column.field.name])
            let sizes = field.sizes == [1] ? [] : field.sizes
            var dimensions = [0]
            for (index, size) in sizes.enumerated() {
                let axis = legend.flatMap { $0.axes.count == sizes.count ? $0.axes[index] : nil }
                dimensions.append(header.dimension(axis ?? .init(name: "\(field.name)_\(index)"), size: size))
            }
            guard let words = field.words?.map({ Array($0.utf8) }) else {
                let fitsInt32 = !column.kind.isFloat && (column.kind.byteCount < 4 || column.kind == .int32)
                let type: NumberKind = column.kind == .float32 ? .float32 : fitsInt32 ? .int32 : .float64
                let unit = field.unitOfTimes ?? legend?.unit
                header.add(name, type, dimensions, attributes: unit.map { [("units", $0)] } ?? [])
                stored.append((type.byteCount, { $1 += type.bigEndian($0) }))
                continue
            }
            // So no part of a record needs padding.
            let length = (words.map(\.count).max() ?? 0) / 4 * 4 + 4
            dimensions.append(header.dimension(.init(name: field.name + "_length"), size: length))
            header.add(name, nil, dimensions, attributes: [("_Encoding", "utf-8")])
            stored.append((length, { $1 += words[Int($0)] + repeatElement(0, count: length - words[Int($0)].count) }))
        }
        try write(header.bytes(recordCount: count))
        for rows in batches { try write(records(rows, of: columns.indices, stored)) }
    }
}

/// What comes before the records: dimensions, variables, and the numbers of the coordinates.
private struct NetCDFHeader {
    private struct Variable {
        /// The type of characters is nil.
        let name: String, type: NumberKind?, dimensions: [Int], attributes: [(String, String)]
    }

    /// The first counts the records, and so has the size 0.
    private var dimensions: [(name: String, axis: ArrayLegend.Axis?, size: Int)] = []
    private var coordinates: [Variable] = [], records: [Variable] = []
    private var coordinateBytes: [UInt8] = []
    private var taken: Set<String>

    /// `taken` are the names of the variables in the records, which come before those of dimensions.
    init(taken: [String]) {
        self.taken = Set(taken)
        dimensions = [(unique("example"), nil, 0)]
    }

    /// A name that NetCDF allows, and that nothing else has.
    private mutating func unique(_ wanted: String) -> String {
        var name = TableFile.netCDFName(wanted)
        while !taken.insert(name).inserted { name += "_" }
        return name
    }

    /// The number of a dimension. Variables share those that are alike.
    mutating func dimension(_ axis: ArrayLegend.Axis, size: Int) -> Int {
        if let known = dimensions.firstIndex(where: { $0.axis == axis && $0.size == size }) { return known }
        let (name, number) = (unique(axis.name), dimensions.count)
        dimensions.append((name, axis, size))
        if let numbers = axis.coordinates {
            let attributes = axis.unit.map { [("units", $0)] } ?? []
            coordinates.append(Variable(name: name, type: .float64, dimensions: [number], attributes: attributes))
            coordinateBytes += numbers.flatMap(NumberKind.float64.bigEndian)
        }
        return number
    }

    mutating func add(_ name: String, _ type: NumberKind?, _ dimensions: [Int], attributes: [(String, String)]) {
        records.append(Variable(name: name, type: type, dimensions: dimensions, attributes: attributes))
    }

    func bytes(recordCount: Int) -> [UInt8] {
        func number(_ value: Int) -> [UInt8] { NumberKind.uint32.bigEndian(Double(value)) }
        func code(_ type: NumberKind?) -> [UInt8] { number(1 + (NetCDF3File.kinds.firstIndex(of: type) ?? 0)) }
        func text(_ text: String) -> [UInt8] {
            number(text.utf8.count) + text.utf8 + repeatElement(0, count: -text.utf8.count & 3)
        }
        func list(_ tag: Int, _ items: [[UInt8]]) -> [UInt8] {
            number(items.isEmpty ? 0 : tag) + number(items.count) + items.joined()
        }
        func header(firstByte: Int) -> [UInt8] {
            let variables = coordinates + records
            let places = variables.map {
                $0.dimensions.reduce($0.type?.byteCount ?? 1) { $0 * max(1, dimensions[$1].size) }
            }
            let entries = zip(variables, places.consecutiveRanges).map { variable, bytes in
                let attributes = variable.attributes.map { text($0) + code(nil) + text($1) }
                let parts = [
                    text(variable.name), number(variable.dimensions.count), variable.dimensions.flatMap(number),
                    list(12, attributes), code(variable.type), number(bytes.count),
                    NumberKind.int64.bigEndian(Double(firstByte + bytes.lowerBound)),
                ]
                return Array(parts.joined())
            }
            let sizes = dimensions.map { text($0.name) + number($0.size) }
            return [Array("CDF\u{2}".utf8), number(recordCount), list(10, sizes), list(12, []), list(11, entries)]
                .flatMap(\.self)
        }
        return header(firstByte: header(firstByte: 0).count) + coordinateBytes
    }
}
