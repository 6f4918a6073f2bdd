import CDMDZlib
package import DMDFiles
import Foundation

/// Examples that are written to a file: a table of text, or a file of NumPy, NetCDF or HDF5. It asks all columns for the same few
/// rows, and then for the next, so they need never be in memory together.
package struct TableFile {
    /// A field, and its numbers in some of the rows, one row after the other.
    package struct Column {
        let field: Field
        /// True if NaN stands for empty cells.
        let hasGaps: Bool
        let numbers: (Range<Int>) throws -> [Double]

        package init(_ field: Field, hasGaps: Bool = false, numbers: @escaping (Range<Int>) throws -> [Double]) {
            (self.field, self.hasGaps, self.numbers) = (field, hasGaps, numbers)
        }

        /// The type in the file. Words are texts of UTF-8 or UTF-32 instead.
        var kind: NumberKind {
            hasGaps && !field.kind.isFloat
                ? .float64 : [.float16: .float32, .float80: .float64][field.kind] ?? field.kind
        }

        /// The stored form of one number or word. `encode` gives the bytes of a word, which are filled up with zeros.
        func storage(encode: (String) -> [UInt8]) -> Storage {
            if let time = field.time { return (8, { $1 += time.ticks($0).littleEndianBytes }) }
            guard let words = field.words?.map(encode) else { return (kind.byteCount, kind.append) }
            let length = (words + [encode(" ")]).map(\.count).max() ?? 1
            let padded = words.map { $0 + [UInt8](repeating: 0, count: length - $0.count) }
            return (length, { $1 += padded[Int($0)] })
        }
    }

    typealias Storage = (byteCount: Int, append: (Double, inout [UInt8]) -> Void)

    let columns: [Column]
    let count: Int
    /// How the data hold such a table; nil for an array for each column.
    let form: TableForm?
    /// By the names of the columns. NetCDF files get them.
    let legends: [String: ArrayLegend]

    /// The columns get the order that they have in `form`.
    package init(_ columns: [Column], count: Int, form: TableForm? = nil, legends: [String: ArrayLegend] = [:]) {
        let places = Dictionary((form?.columns ?? []).enumerated().map { ($1, $0) }) { first, _ in first }
        self.columns = columns.sorted { places[$0.field.name] ?? .max < places[$1.field.name] ?? .max }
        (self.count, self.form, self.legends) = (count, form, legends)
    }

    private static let textEndings = ["csv", "tsv", "tab", "txt", "dat"]

    /// True if the extension of a path is that of a format.
    package static func canWrite(_ path: String) -> Bool {
        textEndings.contains(FileExtension.ofText(path))
            || ["h5", "hdf5", "nc", "npy", "npz"].contains(FileExtension.of(path))
    }

    /// The name of each column in a file at `path`. A name that its format does not allow gets underscores.
    package func names(in path: String) -> [(own: String, written: String)] {
        let own = columns.map(\.field.name)
        let allowed: (String) -> String =
            switch FileExtension.ofText(path) {
            case let ending where Self.textEndings.contains(ending): { $0 }
            case "npy", "npz": { $0.isEmpty ? "_" : $0.onOneLine }
            case "nc": Self.netCDFName
            default:
                { [form] name in
                    // Arrays that are no columns go back to the groups that they came from.
                    let isPath = form == nil && !own.contains { name.hasPrefix($0 + "/") } && !name.hasSuffix("/")
                    let slash = isPath || form?.container == .hdf5(isStructured: true) ? "/" : "_"
                    return ["", "."].contains(name) ? "_" : name.onOneLine.replacing("/", with: slash)
                }
            }
        var (taken, written) = (Set<String>(), own.map(allowed))
        for place in own.indices.sorted(by: { written[$0] == own[$0] && written[$1] != own[$1] }) {
            while !taken.insert(written[place]).inserted { written[place] += "_" }
        }
        return Array(zip(own, written))
    }

    /// Writes the file, whole or not at all, in the format of its extension; HDF5 if that is no other's.
    package func write(to path: String) throws {
        let (ending, names) = (FileExtension.ofText(path), names(in: path).map(\.written))
        try AtomicFile.stream(to: path) { temporary in
            if ending == "npz" { return try withBooleans.writeNPZ(names: names, to: temporary) }
            guard (Self.textEndings + ["nc", "npy"]).contains(ending) else {
                return try withBooleans.writeHDF5(names: names, to: temporary)
            }
            // zlib writes a plain file too, with the letter T.
            guard let file = gzopen(temporary, FileExtension.of(path) == "gz" ? "wbe" : "wbeT") else {
                throw Self.failure(of: temporary)
            }
            func write(_ bytes: [UInt8]) throws {
                guard gzfwrite(bytes, 1, bytes.count, file) == bytes.count else { throw Self.failure(of: temporary) }
            }
            let outcome = Result {
                switch ending {
                case "npy": try withBooleans.writeNPY(names: names, write)
                case "nc": try writeNetCDF(names: names, write)
                default: try writeText(dialect(ending: ending), write)
                }
            }
            let isClosed = gzclose(file) == Z_OK
            try outcome.get()
            guard isClosed else { throw Self.failure(of: temporary) }
        }
    }

    static func failure(of path: String, reason: String = systemErrorText()) -> CheckpointError {
        .system(operation: "write", path: path, reason: reason)
    }

    /// Text has booleans as words, and other files have a type for them.
    private var withBooleans: Self {
        guard case .text = form?.container else { return self }
        let typed = columns.map { column in
            column.field.words?.map { $0.lowercased() } == ["false", "true"]
                ? Column(Field(name: column.field.name, kind: .bool), numbers: column.numbers) : column
        }
        return Self(typed, count: count, form: form)
    }

    /// The rows in parts that memory holds.
    var batches: [Range<Int>] { (0..<count).batches(ofRowsOf: columns.map(\.field).width, numbers: 1 << 18) }

    /// Some rows of the columns at `places`, as records. `storages` are those of all columns.
    func records(_ rows: Range<Int>, of places: Range<Int>, _ storages: [Storage]) throws -> [UInt8] {
        let parts = try places.map { (columns[$0].field.width, try columns[$0].numbers(rows), storages[$0].append) }
        var bytes: [UInt8] = []
        for row in 0..<rows.count {
            for (width, numbers, append) in parts {
                for place in row * width..<(row + 1) * width { append(numbers[place], &bytes) }
            }
        }
        return bytes
    }

    // MARK: - Text

    /// That of the data, if the file has their extension.
    private func dialect(ending: String) -> TextDialect {
        let usual = UInt8(ascii: ending == "csv" ? "," : "\t")
        guard let form, case .text(var own) = form.container, form.ending.hasPrefix(ending) else {
            return TextDialect(separator: usual)
        }
        own.separator = own.separator ?? (own.mark == .comma ? UInt8(ascii: ";") : usual)
        return own
    }

    private func writeText(_ dialect: TextDialect, _ write: ([UInt8]) throws -> Void) throws {
        let separator = String(Unicode.Scalar(dialect.separator ?? UInt8(ascii: ",")))
        func quoted(_ text: String) -> String {
            let isPlain =
                !text.isEmpty && !text.hasPrefix("#") && text.first != " " && text.last != " "
                && !text.contains(separator) && !text.unicodeScalars.contains { $0 == "\"" || $0.value < 0x20 }
            return isPlain ? text : "\"" + text.replacing("\"", with: "\"\"") + "\""
        }
        // A time is written with its offset from UTC.
        let all = self.columns.map(\.field)
        let zones = all.indices.map(all.zoneColumn)
        let shown = Set(all.indices).subtracting(zones.compactMap(\.self)).sorted()
        let (columns, fields) = (shown.map { self.columns[$0] }, shown.map { all[$0] })
        if dialect.hasNames {
            try write(Array((fields.columns.map { quoted($0.name) }.joined(separator: separator) + "\n").utf8))
        }
        // Readers skip empty lines, and take several blanks for one.
        let gap = fields.width == 1 || separator == " " ? "NaN" : ""
        let writers = columns.map { column -> (Double, _ zone: String) -> String in
            if let words = column.field.words?.map(quoted) { return { number, _ in words[Int(number)] } }
            let (kind, time, hasGaps) = (
                column.field.kind.isFloat ? column.kind : column.field.kind, column.field.time, column.hasGaps
            )
            return { number, zone in
                if hasGaps, number.isNaN { return gap }
                if let time { return quoted(time.text(number) + zone) }
                return dialect.mark == .point ? kind.text(number) : quoted(kind.text(number).replacing(".", with: ","))
            }
        }
        let (widths, separatorByte) = (fields.map(\.width), dialect.separator ?? UInt8(ascii: ","))
        // Each column passes over a batch, so that should fit the cache.
        for batch in (0..<count).batches(ofRowsOf: fields.width, numbers: 1 << 15) {
            let numbers = try columns.map { try $0.numbers(batch) }
            let offsets = try shown.map { place in
                try zones[place].map { zone in try self.columns[zone].numbers(batch).map(all[zone].text) }
            }
            var bytes: [UInt8] = []
            for row in 0..<batch.count {
                for (column, width) in widths.enumerated() {
                    for place in row * width..<(row + 1) * width {
                        var text = writers[column](numbers[column][place], offsets[column]?[row] ?? "")
                        text.withUTF8 { bytes += $0 }
                        bytes.append(separatorByte)
                    }
                }
                bytes[bytes.count - 1] = UInt8(ascii: "\n")
            }
            try write(bytes)
        }
    }
}

extension NumberKind {
    /// True if the type has this number, but for the rounding of floats.
    package func holds(_ number: Double) -> Bool {
        if isFloat { return !fitsFloat32 || Float(number).isFinite }
        let limit = self == .bool ? 1 : exp2(Double(8 * byteCount - (isSigned ? 1 : 0))) - 1
        return number == number.rounded() && (isSigned ? -limit - 1 : 0)...limit ~= number
    }

    /// The shortest text that gives a number of this type back.
    fileprivate func text(_ number: Double) -> String {
        if !isFloat, let whole = Int(exactly: number) { return "\(whole)" }
        return self == .float32 ? "\(Float(number))" : "\(number)"
    }

    /// The bits of a number that the type holds, in the lowest bytes.
    private func bits(_ number: Double) -> UInt64 {
        // The largest integers have become the next power of two in float64.
        switch self {
        case .float32: UInt64(Float(number).bitPattern)
        case .float64: number.bitPattern
        case .uint64: UInt64(exactly: number) ?? .max
        default: UInt64(truncatingIfNeeded: Int64(exactly: number) ?? .max)
        }
    }

    fileprivate func append(_ number: Double, to bytes: inout [UInt8]) {
        withUnsafeBytes(of: bits(number)) { bytes += $0.prefix(width) }
    }

    func bigEndian(_ number: Double) -> [UInt8] { withUnsafeBytes(of: bits(number)) { $0.prefix(width).reversed() } }

    /// ``byteCount``, which parses a text, without that for the usual types.
    private var width: Int { self == .float32 || self == .int32 ? 4 : self == .float64 ? 8 : byteCount }
}

extension FixedWidthInteger {
    var littleEndianBytes: [UInt8] { withUnsafeBytes(of: littleEndian, Array.init) }
}
