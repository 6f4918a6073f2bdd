import DMDFiles
import Foundation
import Synchronization

/// A table in a CSV or TSV file, which may be gzipped.
///
/// Opening it reads all rows, to learn what each column holds. It keeps only the classes of words, and where each block of rows
/// begins. Numbers are parsed again when somebody asks for them.
final class TextTable: Sendable {
    let path: String
    let rowCount: Int
    let dialect: TextDialect
    /// The guesses that may well be wrong, and the lines that were not read.
    let notes: [String]

    private let layout: TextLayout
    private let columns: [Column], indices: [String: Int]
    /// Where each column is in a row of a ``Block``.
    private let places: [Range<Int>]
    private let blockStarts: [TextRecords.Place]
    /// The text of a compressed file, or of one in another encoding than UTF-8; nil if the file itself is read.
    private let decoded: FileContent?

    private struct Column {
        let name: String
        /// Its place in a row.
        let cell: Int
        /// The length of its vectors; nil if a cell is one number or word.
        let length: Int?
        let content: Result<Content, DatasetError>

        enum Content {
            case numbers(DecimalMark, areWhole: Bool)
            case words(NumberArray)
            case times(TimeForm)
        }

        /// Nil unless it holds numbers.
        var mark: DecimalMark? { if case .success(.numbers(let mark, _)) = content { mark } else { nil } }
        var time: TimeForm? { if case .success(.times(let form)) = content { form } else { nil } }
        /// Its numbers in a row of a ``Block``.
        var width: Int { mark == nil && time == nil ? 0 : length ?? 1 }
    }

    private static let blockRows = 256

    /// The names of the columns, in the order of the file.
    var names: [String] { columns.map(\.name) }

    /// The values of the keys that say how it is read.
    var settings: String {
        let header = layout.names == nil ? "none" : layout.headerLine.map(String.init) ?? "auto"
        return "data.separator \(TableHints.Separator.name(of: layout.separator)), data.header \(header), "
            + "data.decimalMark \(dialect.mark)"
    }

    /// Throws: if there is no such column, or if it holds neither numbers nor classes.
    func array(_ name: String) throws(DatasetError) -> NumberArray {
        guard let index = indices[name] else {
            throw .noArray(path: path, wanted: name, found: names.listed(most: 40))
        }
        let content = try columns[index].content.get()
        if case .words(let words) = content { return words }
        let areWhole = if case .numbers(_, areWhole: true) = content { true } else { false }
        let unit = layout.units?.dropFirst(columns[index].cell).first?.trimmingCharacters(in: .whitespaces)
        var array = NumberArray(
            name: "\(path), column \(name.onOneLine)", sizes: [rowCount] + (columns[index].length.map { [$0] } ?? []),
            kind: areWhole ? .int64 : .float64, firstDimension: .counts, unit: ["", "-"].contains(unit) ? nil : unit,
            time: columns[index].time
        ) { rows throws(DatasetError) in try self.numbers(rows, at: self.places[index]) }
        array.locate = { [name = array.name] in name + (self.line(ofRow: $0).map { ", line \($0)" } ?? "") }
        return array
    }

    // MARK: - Opening

    /// Each column is opened by itself, so the tables of unchanged files are kept.
    private static let opened = Mutex<[TableHints: [String: (state: FileState?, table: TextTable)]]>([:])

    static func open(_ path: String, _ hints: TableHints) throws(DatasetError) -> TextTable {
        let state = FileState(path)
        if let kept = opened.withLock({ $0[hints]?[path] }), kept.state == state { return kept.table }
        let table = try TextTable(path: path, hints)
        opened.withLock { $0[hints, default: [:]][path] = (state, table) }
        return table
    }

    /// The content in UTF-8. Throws: if it is damaged.
    static func text(of content: FileContent) throws(DatasetError) -> FileContent {
        try content.checkIsWhole()
        // UTF-16 and UTF-32 have zeros in all digits.
        guard try content.bytes(0..<min(256, content.count)).contains(0) else { return content }
        return FileContent(
            Array(try TextFile.decode(content.allBytes(), source: content.name).utf8), name: content.name)
    }

    private init(path: String, _ hints: TableHints) throws(DatasetError) {
        let content = try Self.text(of: FileContent(path: path))
        let layout = try TextLayout(content, hints)
        (self.path, self.layout, decoded) = (path, layout, content.memoryByteCount > 0 ? content : nil)
        var surveys = [ColumnSurvey](repeating: ColumnSurvey(mark: hints.decimalMark.stated), count: layout.columnCount)
        var (rows, number, starts, count) = (TextRows(content, layout), NumberCell(), [TextRecords.Place](), 0)
        while layout.hasRows, try rows.next() {
            if count.isMultiple(of: Self.blockRows) {
                starts.append(rows.records.place)
                FileProgress.note()
            }
            let line = rows.records.place.line
            for cell in surveys.indices {
                if layout.vectorCells.contains(cell) {
                    surveys[cell].add(vector: rows.vector(cell), line: line, &number)
                } else {
                    surveys[cell].add(rows[cell], line: line, &number)
                }
            }
            count += 1
        }
        (rowCount, blockStarts) = (count, starts)

        let written = layout.names ?? surveys.indices.map { "column\($0 + 1)" }
        // A separator at the end of each row, or an empty column at the left of a sheet, is no column.
        let cells = surveys.indices.filter { surveys[$0].isUsed || layout.names?[$0].isEmpty == false }
        let names = cells.map { written[$0].isEmpty ? "Unnamed: \($0)" : written[$0] }
        if let twice = Dictionary(grouping: names, by: \.self).filter({ $0.value.count > 1 }).keys.min() {
            throw .unusable(source: path, problem: "several columns have the name `\(twice.onOneLine)`; rename one")
        }
        for (key, stated) in [("data.categorical", hints.categorical), ("data.numeric", hints.numeric)] where count > 0
        {
            guard let unknown = stated.first(where: { !names.contains($0) }) else { continue }
            throw .unusable(
                source: key, problem: "\(path) has no column `\(unknown.onOneLine)`; it has \(names.listed(most: 40))")
        }
        let natures = zip(cells, names).map { surveys[$0].nature(name: $1, hints) }
        let times = zip(cells, natures).filter { $1 == .times }.map { surveys[$0.0].times }
        let zones = zip(cells, natures).reduce(into: [Int: String]()) { zones, own in
            if own.1 == .times, case let found = surveys[own.0].times.zones, found.count > 1 { zones[own.0] = found[0] }
        }
        let coders = try Self.words(
            in: zip(cells, natures).filter { $1 != .numbers && $1 != .times || zones[$0] != nil }.map(\.0),
            zones: zones,
            labelCell: zip(cells, natures).first { ![.numbers, .statedClasses, .times].contains($1) }?.0, content,
            layout)
        // Numbers such as 1,234 have the mark of the other columns.
        let marks = Set(zip(cells, natures).filter { $1 == .numbers }.compactMap { surveys[$0.0].mark })
        let common = marks.count == 1 ? marks.first : hints.decimalMark.stated
        let told = Set(times.filter { $0.orders.count == 1 && !$0.forms[0].isOnlyDigits }.flatMap(\.orders))
            .intersection(["dmy", "mdy"])
        let order = hints.dateOrder != .auto ? hints.dateOrder.rawValue : told.count == 1 ? told.first : nil
        // Without other dates, samples are right in either reading.
        let mayGuess = times.count { $0.forms[0].isDate } == 1
        var (columns, notes) = ([Column](), Self.notes(on: layout, rows, names: names, hints).map { "\(path): \($0)" })
        for (cell, (name, nature)) in zip(cells, zip(names, natures)) {
            let (place, survey) = ("\(path), column \(name.onOneLine)", surveys[cell])
            let found = Result { () throws(DatasetError) -> Column.Content in
                if nature == .times {
                    let form = try survey.times.form(order: order, mayGuess: mayGuess, in: place)
                    return .times(zones[cell] == nil ? form : form.inOwnZones)
                }
                if let coder = coders[cell], let words = try survey.classes(coder, nature, in: place) {
                    return .words(words)
                }
                let mark = try survey.mark(common: common, in: place)
                return .numbers(mark, areWhole: survey.areWhole(mark))
            }
            if case .success(.words) = found, let sign = nature.sign {
                notes.append(
                    "\(place): taken for classes, since it has \(sign); data.categorical or data.numeric decides")
            }
            if case .success(.words(let array)) = found, nature == .words,
                let example = Self.quantity(among: array.words ?? [])
            {
                notes.append(
                    "\(place): taken for classes, since it has cells such as `\(example.onOneLine)`; if they are quantities, save them without the unit"
                )
            }
            columns.append(Column(name: name, cell: cell, length: survey.vectorLengths.first, content: found))
            guard case .success(.times(let form)) = found else { continue }
            if survey.times.orders.count > 1, form.order != order {
                notes.append(
                    "\(place): no date tells the day from the month, so 3 February is taken to be "
                        + "\(form.text(33 * TimeForm.secondsPerDay)); data.dateOrder decides")
            }
            if let coder = coders[cell] {
                let offsets = Column.Content.words(try NumberArray(name: Field.zoneName(of: place), coder))
                columns.append(
                    Column(name: Field.zoneName(of: name), cell: cell, length: nil, content: .success(offsets)))
            }
        }
        if common == nil, layout.separator == UInt8(ascii: ";"), let cell = surveys.compactMap(\.firstInDoubt).first {
            notes.append(
                "\(path): the point in numbers such as \(cell.text) is taken for a decimal point; if it separates "
                    + "thousands, set data.decimalMark to comma")
        }
        (self.columns, self.notes) = (columns, notes)
        indices = Dictionary(columns.enumerated().map { ($1.name, $0) }) { first, _ in first }
        places = columns.map(\.width).consecutiveRanges
        dialect = TextDialect(
            separator: layout.separator == TextRecords.noSeparator ? nil : layout.separator, mark: common ?? .point,
            hasNames: layout.names != nil)
    }

    /// One of many words that are all numbers with the same unit, such as `39%` or `$12.50`; nil for other words.
    private static func quantity(among words: [String]) -> String? {
        let units = Set(words.filter { !$0.isEmpty }.map { $0.filter { !$0.isNumber && !".,-".contains($0) } })
        guard words.count > 10, units.count == 1, let unit = units.first, !unit.isEmpty else { return nil }
        // Dates and times have several numbers. A digit after a letter is a power, as in m2.
        return words.last { $0.wholeMatch(of: /[^\p{L}\d]*[\d.,]+(\D|\p{L}-?\d)*/) != nil }
    }

    /// `rows` has read the whole table.
    private static func notes(on layout: TextLayout, _ rows: TextRows, names: [String], _ hints: TableHints) -> [String]
    {
        var notes: [String] = []
        if let rival = layout.rivalSeparator.map(TableHints.Separator.name) {
            notes.append(
                "the separator is taken to be \(TableHints.Separator.name(of: layout.separator)), but \(rival) fits too; "
                    + "data.separator decides")
        }
        if hints.header == .auto, layout.names == nil {
            notes.append(
                "no line names the columns, so they are \(names.listed(most: 3)); if one does, set data.header to its number"
            )
        } else if hints.header == .auto, layout.namesAreNumbers {
            notes.append(
                "\(names.listed(most: 3)) are taken for the names of the columns; if they are a row, set data.header to none"
            )
        }
        for (lines, what) in [
            (layout.skippedLines, "taken for titles or units"),
            (rows.emptyLines, "rows with only empty cells (\(rows.emptyLines.count))"),
            (rows.commentLines, "rows with # (\(rows.commentLines.count)), taken for comments"),
        ] where !lines.isEmpty {
            notes.append("\(what), and not read: line " + lines.map(String.init).listed())
        }
        return notes
    }

    /// Reads the rows again, for the classes of some columns. Those of the cells in `zones` are their offsets, and the one given there
    /// for a missing time.
    ///
    /// Throws: if `labelCell` calls the last row a sum.
    private static func words(
        in cells: [Int], zones: [Int: String], labelCell: Int?, _ content: FileContent, _ layout: TextLayout
    ) throws(DatasetError) -> [Int: WordCoder] {
        var (rows, coders) = (TextRows(content, layout), cells.map { _ in WordCoder() })
        var sum: (line: Int, word: String)?
        var sumCount = 0
        while coders.contains(where: { !$0.isFull }), try rows.next() {
            sum = nil
            for (index, cell) in cells.enumerated() where !coders[index].isFull {
                let word = rows[cell].word
                if word.utf8.contains(0xEF), word.contains("\u{FFFD}") {
                    throw .notText(source: content.name, line: rows.records.place.line)
                }
                if cell == labelCell, summaries.contains(word.lowercased()) {
                    (sum, sumCount) = ((rows.records.place.line, word), sumCount + 1)
                }
                let zone = zones[cell].map { usual in [TimeForm.zone(of: word)].first { !$0.isEmpty } ?? usual }
                coders[index].add(zone ?? word)
            }
        }
        if let sum, sumCount == 1 {
            throw .unusable(
                source: "\(content.name), line \(sum.line)",
                problem:
                    "`\(sum.word)` looks like a summary of the rows above it; remove the line, or name its column in data.categorical"
            )
        }
        return Dictionary(uniqueKeysWithValues: zip(cells, coders))
    }

    /// What sheets have in their last row.
    private static let summaries: Set = ["total", "total:", "totals", "grand total", "sum", "mean", "average"]

    // MARK: - Reading

    /// The numbers of a block of rows, row after row. Cells without a number are NaN.
    private struct Block {
        var numbers: [Double] = []
        var lines: [Int] = []
    }

    private struct BlockKey: Hashable {
        let table: UUID, block: Int
    }

    /// The last blocks of all tables. Columns are read one after the other, and all need the same blocks.
    private static let blocks = Mutex<(blocks: [BlockKey: Block], numbers: Int)>(([:], 0))
    private static let mostKeptNumbers = 1 << 22
    private let identity = UUID()

    private func block(_ index: Int) throws(DatasetError) -> Block {
        let key = BlockKey(table: identity, block: index)
        if let block = Self.blocks.withLock({ $0.blocks[key] }) { return block }
        let parts = columns.filter { $0.width > 0 }.map { ($0.cell, $0.length, $0.mark ?? .point, $0.time) }
        let content = if let decoded { decoded } else { try FileContent(path: path) }
        var (rows, number, block) = (TextRows(content, layout, from: blockStarts[index]), NumberCell(), Block())
        for _ in 0..<min(Self.blockRows, rowCount - index * Self.blockRows) {
            guard try rows.next() else { throw .truncatedFile(source: path, byteCount: content.count) }
            block.lines.append(rows.records.place.line)
            for (cell, length, mark, time) in parts {
                if let time {
                    block.numbers.append(time.seconds(rows[cell].word) ?? .nan)
                } else if let length {
                    let numbers = rows.vector(cell).map { number.value($0, mark) ?? .nan }
                    block.numbers += numbers.count == length ? numbers : Array(repeating: .nan, count: length)
                } else {
                    block.numbers.append(number.value(rows[cell], mark) ?? .nan)
                }
            }
        }
        FileProgress.note()
        Self.blocks.withLock { kept in
            // A batch of a wide table can span a few blocks.
            if kept.numbers > max(Self.mostKeptNumbers, 3 * block.numbers.count) { kept = ([:], 0) }
            kept.blocks[key] = block
            kept.numbers += block.numbers.count
        }
        return block
    }

    private func numbers(_ rows: Range<Int>, at own: Range<Int>) throws(DatasetError) -> [Double] {
        let width = places.last?.upperBound ?? 0
        var (numbers, rest) = ([Double](), rows)
        numbers.reserveCapacity(rows.count * own.count)
        while !rest.isEmpty {
            let (index, first) = rest.lowerBound.quotientAndRemainder(dividingBy: Self.blockRows)
            let block = try block(index)
            let found = first..<min(block.lines.count, first + rest.count)
            for row in found { for place in own { numbers.append(block.numbers[row * width + place]) } }
            rest = rest.dropFirst(found.count)
        }
        return numbers
    }

    private func line(ofRow row: Int) -> Int? { try? block(row / Self.blockRows).lines[row % Self.blockRows] }
}

/// How a text table is written.
package struct TextDialect: Sendable, Equatable, Codable {
    /// Nil for a single column.
    var separator: UInt8?
    var mark = DecimalMark.point
    var hasNames = true
}
