import CDMDZlib
package import DMDFiles
import Foundation

/// Examples that are written to a file: a table of text, or a file of NumPy, NetCDF or HDF5.
package struct TableFile {
    /// A field, and its numbers in some of the rows, one row after the other.
    package struct Column {
        let field: Field
        /// True if NaN stands for empty cells.
        let hasGaps: Bool
        let numbers: (Range<Int>) -> [Double]

        package init(_ field: Field, hasGaps: Bool = false, numbers: @escaping (Range<Int>) -> [Double]) {
            (self.field, self.hasGaps, self.numbers) = (field, hasGaps, numbers)
        }

        /// The type in the file. Words are texts of UTF-8 or UTF-32 instead.
        var kind: NumberKind {
            hasGaps && !field.kind.isFloat
                ? .float64 : [.float16: .float32, .float80: .float64][field.kind] ?? field.kind
        }

        /// The same with its times as texts, for the formats that have no type for them.
        func withTimesAsWords(count: Int) -> Self {
            guard let time = field.time else { return self }
            let words = numbers(0..<count).map { $0.isNaN ? "" : time.text($0) }
            return Self(Field(name: field.name, words: words)) { $0.map(Double.init) }
        }

        /// The stored form of one number or word. `encode` gives the bytes of a word, which are filled up with zeros.
        func storage(encode: (String) -> [UInt8]) -> (byteCount: Int, append: (Double, inout [UInt8]) -> Void) {
            if let time = field.time { return (8, { $1 += time.ticks($0).littleEndianBytes }) }
            guard let words = field.words?.map(encode) else { return (kind.byteCount, kind.append) }
            let length = (words + [encode(" ")]).map(\.count).max() ?? 1
            let padded = words.map { $0 + [UInt8](repeating: 0, count: length - $0.count) }
            return (length, { $1 += padded[Int($0)] })
        }
    }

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

    /// Writes the file, whole or not at all, in the format of its extension; HDF5 if that is no other's.
    package func write(to path: String) throws(CheckpointError) {
        try AtomicFile.replace(path) { temporary throws(CheckpointError) in
            let ending = FileExtension.ofText(path)
            guard (Self.textEndings + ["nc", "npy", "npz"]).contains(ending) else {
                guard withBooleans.withTimesAsWords.writeHDF5(to: temporary) else {
                    throw .system(operation: "write", path: path, reason: "HDF5 refuses; is the disk full?")
                }
                return
            }
            // zlib writes a plain file too, with the letter T.
            guard let file = gzopen(temporary, FileExtension.of(path) == "gz" ? "wbe" : "wbeT") else {
                throw .system(operation: "create", path: path, reason: systemErrorText())
            }
            var isWritten = true
            func write(_ bytes: [UInt8]) {
                isWritten = isWritten && gzfwrite(bytes, 1, bytes.count, file) == bytes.count
            }
            switch ending {
            case "npy": writeNPY(withBooleans.columns, isStructured: form != nil || columns.count > 1, write)
            case "nc": writeNetCDF(write)
            case "npz": withBooleans.writeNPZ(write)
            default: writeText(dialect(ending: ending), write)
            }
            guard gzclose(file) == Z_OK, isWritten else {
                throw .system(operation: "write", path: path, reason: systemErrorText())
            }
        }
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

    private var withTimesAsWords: Self {
        Self(columns.map { $0.withTimesAsWords(count: count) }, count: count, form: form)
    }

    /// Passes on the rows of some columns as records, a batch at a time.
    func records(
        of columns: [Column], encode: (String) -> [UInt8], batches: [Range<Int>]? = nil,
        write: (Range<Int>, [UInt8]) -> Void
    ) {
        let parts = columns.map { (width: $0.field.width, append: $0.storage(encode: encode).append) }
        for batch in batches ?? (0..<count).batches(ofRowsOf: columns.map(\.field).width) {
            let numbers = columns.map { $0.numbers(batch) }
            var bytes: [UInt8] = []
            for row in 0..<batch.count {
                for (part, numbers) in zip(parts, numbers) {
                    for place in row * part.width..<(row + 1) * part.width { part.append(numbers[place], &bytes) }
                }
            }
            write(batch, bytes)
        }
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

    private func writeText(_ dialect: TextDialect, _ write: ([UInt8]) -> Void) {
        let separator = String(Unicode.Scalar(dialect.separator ?? UInt8(ascii: ",")))
        func quoted(_ text: String) -> String {
            let isPlain =
                !text.isEmpty && !text.hasPrefix("#") && text.first != " " && text.last != " "
                && !text.contains(separator) && !text.unicodeScalars.contains { $0 == "\"" || $0.value < 0x20 }
            return isPlain ? text : "\"" + text.replacing("\"", with: "\"\"") + "\""
        }
        let fields = columns.map(\.field)
        if dialect.hasNames {
            write(Array((fields.columns.map { quoted($0.name) }.joined(separator: separator) + "\n").utf8))
        }
        // Readers skip empty lines, and take several blanks for one.
        let gap = fields.width == 1 || separator == " " ? "NaN" : ""
        let writers = columns.map { column -> (Double) -> String in
            if let words = column.field.words?.map(quoted) { return { words[Int($0)] } }
            let (kind, time, hasGaps) = (
                column.field.kind.isFloat ? column.kind : column.field.kind, column.field.time, column.hasGaps
            )
            return { number in
                if hasGaps, number.isNaN { return gap }
                if let time { return quoted(time.text(number)) }
                return dialect.mark == .point ? kind.text(number) : quoted(kind.text(number).replacing(".", with: ","))
            }
        }
        let (widths, separatorByte) = (fields.map(\.width), dialect.separator ?? UInt8(ascii: ","))
        // Each column passes over a batch, so that should fit the cache.
        for batch in (0..<count).batches(ofRowsOf: fields.width, numbers: 1 << 15) {
            let numbers = columns.map { $0.numbers(batch) }
            var bytes: [UInt8] = []
            for row in 0..<batch.count {
                for (column, width) in widths.enumerated() {
                    for place in row * width..<(row + 1) * width {
                        var text = writers[column](numbers[column][place])
                        text.withUTF8 { bytes += $0 }
                        bytes.append(separatorByte)
                    }
                }
                bytes[bytes.count - 1] = UInt8(ascii: "\n")
            }
            write(bytes)
        }
    }

    // MARK: - NumPy

    /// Writes a structured array, or the plain array of a single column.
    private func writeNPY(_ columns: [Column], isStructured: Bool, _ write: ([UInt8]) -> Void) {
        func utf32(_ word: String) -> [UInt8] { word.unicodeScalars.flatMap { $0.value.littleEndianBytes } }
        func type(_ column: Column) -> String {
            column.field.words == nil
                ? "'\(column.field.time?.numpyType ?? "<" + column.kind.rawValue)'"
                : "'<U\(column.storage(encode: utf32).byteCount / 4)'"
        }
        func tuple(_ sizes: [Int]) -> String { "(" + sizes.map { "\($0), " }.joined() + ")" }
        let members = columns.map { column in
            let name = column.field.name.replacing("\\", with: "\\\\").replacing("'", with: "\\'").onOneLine
            return "('\(name)', \(type(column))"
                + (column.field.sizes.isEmpty ? ")" : ", \(tuple(column.field.sizes)))")
        }
        let (description, sizes) =
            isStructured
            ? ("[" + members.joined(separator: ", ") + "]", []) : (type(columns[0]), columns[0].field.sizes)
        var header = Array(
            "{'descr': \(description), 'fortran_order': False, 'shape': \(tuple([count] + sizes)), }".utf8)
        // The numbers begin at a multiple of 64.
        header += [UInt8](repeating: UInt8(ascii: " "), count: -(header.count + 13) & 63) + [UInt8(ascii: "\n")]
        let version: UInt8 = header.allSatisfy { $0 < 0x80 } ? 2 : 3
        write(NPYFile.signature + [version, 0] + UInt32(header.count).littleEndianBytes + header)
        records(of: columns, encode: utf32) { write($1) }
    }

    /// Writes a zip file without compression, with the fields of Zip64 for all sizes (PKWARE's APPNOTE, 4.3 and 4.5.3).
    private func writeNPZ(_ write: ([UInt8]) -> Void) {
        let isStructured = form?.container == .npz(isStructured: true)
        let members = isStructured ? [(form?.group ?? "", columns)] : columns.map { ($0.field.name, [$0]) }
        func fields(_ numbers: (value: Int, byteCount: Int)...) -> [UInt8] {
            numbers.flatMap { UInt64(truncatingIfNeeded: $0.value).littleEndianBytes.prefix($0.byteCount) }
        }
        var (place, directory) = (0, [UInt8]())
        for (stem, columns) in members {
            var (size, checksum) = (0, crc32(0, nil, 0))
            writeNPY(columns, isStructured: isStructured) {
                (size, checksum) = (size + $0.count, crc32_z(checksum, $0, $0.count))
            }
            let name = Array((stem + ".npy").utf8)
            // Version 4.5, names in UTF-8, stored, 1 January 1980.
            let common = fields((45, 2), (0x800, 2), (0, 4), (33, 2), (Int(checksum), 4), (-1, 8), (name.count, 2))
            let local =
                fields((0x0403_4B50, 4)) + common + fields((20, 2)) + name
                + fields((1, 2), (16, 2), (size, 8), (size, 8))
            write(local)
            writeNPY(columns, isStructured: isStructured, write)
            directory += fields((0x0201_4B50, 4), (45, 2)) + common + fields((28, 2), (0, 6), (0, 4), (-1, 4)) + name
            directory += fields((1, 2), (24, 2), (size, 8), (size, 8), (place, 8))
            place += local.count + size
        }
        let (count, size) = (members.count, directory.count)
        write(directory)
        write(
            fields((0x0606_4B50, 4), (44, 8), (45, 2), (45, 2), (0, 8), (count, 8), (count, 8), (size, 8), (place, 8)))
        write(fields((0x0706_4B50, 4), (0, 4), (place + size, 8), (1, 4)))
        write(fields((0x0605_4B50, 4), (0, 4), (-1, 4), (-1, 8), (0, 2)))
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

    /// Appends the bytes of a number that the type holds.
    fileprivate func append(_ number: Double, to bytes: inout [UInt8]) {
        // The largest integers have become the next power of two in float64.
        let bits: UInt64 =
            switch self {
            case .float32: UInt64(Float(number).bitPattern)
            case .float64: number.bitPattern
            case .uint64: UInt64(exactly: number) ?? .max
            default: UInt64(truncatingIfNeeded: Int64(exactly: number) ?? .max)
            }
        let count = self == .float32 ? 4 : self == .float64 ? 8 : byteCount
        withUnsafeBytes(of: bits) { bytes += $0.prefix(count) }
    }
}

extension FixedWidthInteger {
    fileprivate var littleEndianBytes: [UInt8] { withUnsafeBytes(of: littleEndian, Array.init) }
}
