import DMDFiles
import Foundation

/// How a text file holds a table, as ``TableHints`` state it or its first lines show: the separator, the names, and where the rows
/// begin.
struct TextLayout: Sendable {
    let separator: UInt8
    /// Another separator that fits all lines as well.
    private(set) var rivalSeparator: UInt8?
    /// The name of each column as the file has it, which can be empty; nil if no line names them.
    private(set) var names: [String]?
    /// The unit of each column, if a line below the names has them.
    private(set) var units: [String]?
    /// The line with the names; nil if there is no single one.
    private(set) var headerLine: Int?
    /// True if that line has numbers wherever the rows have.
    private(set) var namesAreNumbers = false
    private(set) var columnCount = 0
    /// The first record that can be a row.
    private(set) var start = TextRecords.Place()
    /// The lines above it that have text, but are neither comments nor the names.
    private(set) var skippedLines: [Int] = []
    /// The share of the cells that are numbers.
    private(set) var numberShare = 0.0
    /// Whether a row may equal the names, and whether it may begin with `# `.
    private(set) var rowsMayEqualNames = false, rowsMayBeginWithHash = false
    /// See ``TableHints/dropsEmptyRows``.
    private(set) var dropsEmptyRows = true
    /// The columns of Geant4 with several numbers in a cell, and the sign between these.
    private(set) var vectorCells: Set<Int> = [], vectorSeparator = UInt8(ascii: ";")

    /// What speaks for the separator, beside the numbers that it gives.
    private struct Evidence {
        /// The titles, and the lines with another number of cells than the rows.
        var misfitCount = 0
        var namesFit = false, mostRowsFit = false, hasOnlyNumbers = false, beginsWithClasses = false
    }

    private var evidence = Evidence()

    private static let punctuation = Array("\t;|,".utf8)

    /// Throws: if the file cannot be read, if its names are no text, or if they are not in the stated line.
    init(_ content: FileContent, _ hints: TableHints) throws(DatasetError) {
        if hints.header == .auto, let declared = Self(ofGeant4: content, hints) {
            self = declared
            return
        }
        // Excel reads its separator from such a line.
        let first = try content.bytes(0..<min(9, content.count)).drop { $0 >= 0x80 }
        let named = first.starts(with: "sep=".utf8) ? first.dropFirst(4).first : nil
        let firstLine = if case .line(let line) = hints.header { line } else { named == nil ? 1 : 2 }
        func layout(_ separator: UInt8) -> Self {
            Self(separator, TextSample(content, separator: separator, firstLine: firstLine), hints)
        }
        if let separator = hints.separator.byte ?? named {
            self = layout(separator)
        } else {
            let tables = (Self.punctuation + [TextRecords.blanks]).map(layout).filter { $0.columnCount > 1 }
            let column = layout(TextRecords.noSeparator)
            self = Self.withMostNumbers(tables, column)
                .orBetterFitting(tables, column, ending: FileExtension.ofText(content.name))
        }
        dropsEmptyRows = hints.dropsEmptyRows
        if names?.contains(where: { $0.contains("\u{FFFD}") }) == true {
            throw .notText(source: content.name, line: headerLine ?? 1)
        }
        if case .line(let line) = hints.header, headerLine != line {
            throw .unusable(source: content.name, problem: "its line \(line) has no names; correct data.header")
        }
    }

    private static func withMostNumbers(_ tables: [Self], _ column: Self) -> Self {
        guard let best = tables.max(by: { $0.score < $1.score }) else { return column }
        // `2,5` is one number, unless the line of names has that comma too.
        return best.names == nil && column.score > best.score ? column : best
    }

    private var score: Double { numberShare + (names != nil && numberShare > 0 ? 0.5 : 0) }

    /// Words such as `18 to 24` or `C;Go` can be cut too, even into numbers. So in a table with words, the separator wins that gives
    /// the most lines one length. `ending` is the file's extension, which decides a tie.
    private func orBetterFitting(_ tables: [Self], _ column: Self, ending: String) -> Self {
        let hasNamedNumbers = evidence.namesFit && evidence.mostRowsFit && numberShare > 0
        if evidence.hasOnlyNumbers || hasNamedNumbers && separator != TextRecords.blanks { return self }
        let (usual, mayHaveBlanks) = (UInt8(ascii: ending == "csv" ? "," : "\t"), ["txt", "dat"].contains(ending))
        func faults(_ layout: Self) -> (Int, Int, Double, Int) {
            (
                layout.evidence.misfitCount, layout.separator == TextRecords.blanks && !mayHaveBlanks ? 1 : 0,
                -layout.numberShare, layout.separator == usual ? 0 : 1
            )
        }
        let candidates = tables.filter { $0.separator != TextRecords.blanks || $0.separator == separator }
        guard var best = candidates.min(by: { faults($0) < faults($1) }) else { return self }
        let isTable = best.evidence.misfitCount == 0 || best.evidence.namesFit && best.evidence.mostRowsFit
        if !isTable, best.separator != usual, column.evidence.beginsWithClasses { return column }
        let rivals = candidates.filter { ![best.separator, TextRecords.blanks].contains($0.separator) }
        best.rivalSeparator = rivals.first { $0.evidence.misfitCount == best.evidence.misfitCount }?.separator
        return best
    }

    private init(_ separator: UInt8, _ sample: TextSample, _ hints: TableHints) {
        self.separator = separator
        guard let top = sample.all.first else { return }
        let records = sample.records
        let header: TextSample.Record?
        let begin: Int
        switch hints.header {
        case .auto: (header, begin) = sample.likelyHeader
        case .absent: (header, begin) = (nil, 0)
        case .line:
            (header, begin) = (top, records.prefix { $0.place.line == top.place.line || sample.isUnits($0) }.count)
        }
        let (above, rows) = (records[..<begin].map(\.place.line), records[begin...])
        let fitted = header.flatMap(sample.names)
        (names, headerLine) = (fitted?.map(\.text) ?? header?.cells, header?.place.line)
        namesAreNumbers = !sample.numeric.isEmpty && sample.numeric.allSatisfy { fitted?[$0].content ?? .word != .word }
        columnCount = names?.count ?? sample.columnCount
        numberShare = columnCount == sample.columnCount ? sample.numberShare : 0
        start = rows.first?.place ?? Self.end
        units = records[..<begin].last.flatMap { $0.place.line != headerLine && sample.isUnits($0) ? $0.cells : nil }
        skippedLines = above.filter { $0 != header?.place.line }
        guard !rows.isEmpty else { return }

        rowsMayEqualNames = header.map(sample.couldBeRow) ?? false
        rowsMayBeginWithHash = sample.hasClassWithHash || hints.categorical.contains(names?.first ?? "column1")
        // What follows the names is read or reported, even if it looks like a comment.
        if let headerLine, let next = sample.all.first(where: { $0.place.line > max(headerLine, above.last ?? 0) }) {
            start = next.placeOfGap
        }
        let raggedCount = columnCount == sample.columnCount ? rows.count { !sample.fits($0) } : rows.count
        let titleCount = above.count { $0 < header?.place.line ?? .max }
        let hasNamedRows = sample.varietyOfFirstColumn == 1 && sample.columnCount > 2
        let namesFit = fitted != nil && (header.map(sample.fits) == true || hasNamedRows)
        evidence = Evidence(
            misfitCount: raggedCount + titleCount + (header == nil || namesFit ? 0 : 1), namesFit: namesFit,
            mostRowsFit: 10 * raggedCount <= rows.count,
            hasOnlyNumbers: numberShare > 0 && sample.numeric == sample.used,
            beginsWithClasses: sample.varietyOfFirstColumn <= 0.5)
    }

    /// The ``start`` of a file without rows.
    private static let end = TextRecords.Place(byte: .max)

    var hasRows: Bool { columnCount > 0 && start.byte != Self.end.byte }

    /// False for a list of prompts. Its lines are phrases, which commas seldom cut to one length, or classes of DiT: one whole
    /// number each.
    static func isTable(_ content: FileContent) throws(DatasetError) -> Bool {
        let layout = try Self(content, TableHints())
        var rows = TextRecords(content, separator: layout.separator, from: layout.start)
        guard layout.hasRows, try rows.next() else { return layout.numberShare > 0.5 }
        let start = try content.bytes(0..<min(1 << 16, content.count))
        if layout.numberShare > 0.5 { return layout.columnCount > 1 || start.contains(DecimalMark.point.rawValue) }
        let phraseCount = rows.cells.indices.count { rows[$0].contains(TextRecords.blanks) }
        let isSpaced = layout.separator == TextRecords.blanks || start.contains([layout.separator, TextRecords.blanks])
        guard layout.columnCount > 1, layout.evidence.mostRowsFit else { return false }
        guard isSpaced else { return layout.columnCount > 2 || phraseCount == 0 }
        // A few sentences can have one length by chance.
        return start.count { $0 == TextRecords.noSeparator } >= 8 && 2 * phraseCount < layout.columnCount
            && layout.numberShare > 0
            && (layout.separator != TextRecords.blanks || layout.evidence.namesFit)
    }

    /// An ntuple of Geant4 begins with lines such as `#separator 44` and `#column double energy`. Nil for other files.
    private init?(ofGeant4 content: FileContent, _ hints: TableHints) {
        var (reader, separator, names) = (
            TextRecords(content, separator: TextRecords.blanks), UInt8(ascii: ","), [String]()
        )
        var isAtEnd = true
        while (try? reader.next()) == true {
            if reader.isEmpty { continue }
            guard reader.beginsWithHash else {
                isAtEnd = false
                break
            }
            let words = reader.cells.indices.map { reader[$0].word }
            if words[0] == "#separator", let code = words.last.flatMap({ UInt8($0) }) { separator = code }
            if words[0] == "#vector_separator", let code = words.last.flatMap({ UInt8($0) }) { vectorSeparator = code }
            guard words[0] == "#column", words.count > 2 else { continue }
            if words[1].hasSuffix("[]") || words[1].contains("vector<") { vectorCells.insert(names.count) }
            names.append(words[2...].joined(separator: " "))
        }
        guard !names.isEmpty else { return nil }
        (self.separator, self.names, columnCount, numberShare) = (
            hints.separator.byte ?? separator, names, names.count, 1
        )
        start = isAtEnd ? Self.end : reader.place
    }
}

extension ArraySlice<UInt8> {
    /// The text of a cell. Letters with accents get the form with one character, which most programs write.
    var word: String {
        let text = String(decoding: self, as: UTF8.self)
        return allSatisfy { $0 < 0x80 } ? text : text.precomposedStringWithCanonicalMapping
    }
}
