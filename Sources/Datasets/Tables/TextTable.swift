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
    /// What people should know about how the file was read.
    let notes: [String]

    private let layout: TextLayout
    private let columns: [Column]
    private let blockStarts: [TextRecords.Place]
    /// The text of a compressed file, or of one in another encoding than UTF-8; nil if the file itself is read.
    private let decoded: FileContent?

    private struct Column {
        let name: String
        /// Its place in a row.
        let cell: Int
        let content: Result<Content, DatasetError>

        enum Content {
            case numbers(DecimalMark, areWhole: Bool)
            case words(WordArray)
        }
    }

    fileprivate static let blockRows = 256

    /// The names of the columns, in the order of the file.
    var names: [String] { columns.map(\.name) }

    /// Throws: if there is no such column, or if it holds neither numbers nor classes.
    func array(_ name: String) throws(DatasetError) -> any NumberArray {
        guard let column = columns.first(where: { $0.name == name }) else {
            throw .noArray(path: path, wanted: name, found: names.listed(most: 40))
        }
        switch try column.content.get() {
        case .words(let words): return words
        case .numbers(_, let areWhole):
            return TextColumn(
                name: "\(path), column \(name.onOneLine)", kind: areWhole ? .int64 : .float64, table: self,
                cell: column.cell)
        }
    }

    // MARK: - Opening

    /// Each column is opened by itself, so the tables of unchanged files are kept.
    private static let opened = Mutex<[String: (state: FileState?, table: TextTable)]>([:])

    static func open(_ path: String) throws(DatasetError) -> TextTable {
        let state = FileState(path)
        if let kept = opened.withLock({ $0[path] }), kept.state == state { return kept.table }
        let table = try TextTable(path: path)
        opened.withLock { $0[path] = (state, table) }
        return table
    }

    /// The content in UTF-8. Throws: if it is damaged.
    static func text(of content: FileContent) throws(DatasetError) -> FileContent {
        switch content.ending {
        case .complete: break
        case .truncated: throw .truncatedFile(source: content.name, byteCount: content.count)
        case .corrupt: throw .corruptFile(source: content.name)
        }
        // UTF-16 and UTF-32 have zeros in all digits.
        guard try content.bytes(0..<min(256, content.count)).contains(0) else { return content }
        return FileContent(
            Array(try TextFile.decode(content.allBytes(), source: content.name).utf8), name: content.name)
    }

    private init(path: String) throws(DatasetError) {
        let content = try Self.text(of: FileContent(path: path))
        let layout = try TextLayout(content)
        (self.path, self.layout, decoded) = (path, layout, content.memoryByteCount > 0 ? content : nil)
        var surveys = [ColumnSurvey](repeating: ColumnSurvey(), count: layout.columnCount)
        var (rows, number, starts, count) = (TextRows(content, layout), NumberCell(), [TextRecords.Place](), 0)
        while layout.hasRows, try rows.next() {
            if count.isMultiple(of: Self.blockRows) {
                starts.append(rows.records.place)
                FileProgress.note()
            }
            for cell in surveys.indices { surveys[cell].add(rows[cell], line: rows.records.place.line, &number) }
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
        let wordCells = cells.filter { surveys[$0].holdsWords }
        let coders = try Self.words(in: wordCells, content, layout)
        // Numbers such as 1,234 have the mark of the other columns.
        let marks = Set(cells.filter { !surveys[$0].holdsWords }.compactMap { surveys[$0].mark })
        let common = marks.count == 1 ? marks.first : nil
        columns = zip(cells, names).map { cell, name in
            let place = "\(path), column \(name.onOneLine)"
            return Column(
                name: name, cell: cell,
                content: Result { () throws(DatasetError) in
                    if let coder = coders[cell], coder.areClasses || !surveys[cell].holdsNumbers {
                        return .words(try WordArray(name: place, coder))
                    }
                    let mark = try surveys[cell].mark(common: common, in: place)
                    return .numbers(mark, areWhole: surveys[cell].areWhole(mark))
                })
        }
        dialect = TextDialect(
            separator: layout.separator == TextRecords.noSeparator ? nil : layout.separator, mark: common ?? .point,
            hasNames: layout.names != nil)
        let isInDoubt = common == nil && layout.separator == UInt8(ascii: ";")
        notes = [
            layout.names == nil ? "no line of \(path) names the columns, so they are \(names.listed(most: 3))" : nil,
            layout.skippedLines.isEmpty
                ? nil
                : "\(path): taken for titles or units, and not read: line "
                    + layout.skippedLines.map(String.init).listed(),
            surveys.compactMap(\.firstInDoubt).first.flatMap {
                isInDoubt ? "\(path): the point in numbers such as \($0.text) is taken for a decimal point" : nil
            },
        ].compactMap(\.self)
    }

    /// Reads the rows again, for the classes of some columns.
    private static func words(
        in cells: [Int], _ content: FileContent, _ layout: TextLayout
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
                if index == 0, summaries.contains(word.lowercased()) {
                    (sum, sumCount) = ((rows.records.place.line, word), sumCount + 1)
                }
                coders[index].add(word)
            }
        }
        if let sum, sumCount == 1 {
            throw .unusable(
                source: "\(content.name), line \(sum.line)",
                problem: "`\(sum.word)` looks like a summary of the rows above it; remove the line")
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
        var marks = [DecimalMark?](repeating: nil, count: layout.columnCount)
        for column in columns { if case .success(.numbers(let mark, _)) = column.content { marks[column.cell] = mark } }
        let content = if let decoded { decoded } else { try FileContent(path: path) }
        var (rows, number, block) = (TextRows(content, layout, from: blockStarts[index]), NumberCell(), Block())
        for _ in 0..<min(Self.blockRows, rowCount - index * Self.blockRows) {
            guard try rows.next() else { throw .truncatedFile(source: path, byteCount: content.count) }
            block.lines.append(rows.records.place.line)
            for (cell, mark) in marks.enumerated() {
                block.numbers.append(mark.flatMap { number.value(rows[cell], $0) } ?? .nan)
            }
        }
        FileProgress.note()
        Self.blocks.withLock { kept in
            if kept.numbers > Self.mostKeptNumbers { kept = ([:], 0) }
            kept.blocks[key] = block
            kept.numbers += block.numbers.count
        }
        return block
    }

    fileprivate func numbers(_ rows: Range<Int>, in cell: Int) throws(DatasetError) -> [Double] {
        var numbers: [Double] = []
        numbers.reserveCapacity(rows.count)
        while numbers.count < rows.count {
            let (index, first) = (rows.lowerBound + numbers.count).quotientAndRemainder(dividingBy: Self.blockRows)
            let block = try block(index)
            for row in first..<min(block.lines.count, first + rows.count - numbers.count) {
                numbers.append(block.numbers[row * layout.columnCount + cell])
            }
        }
        return numbers
    }

    fileprivate func line(ofRow row: Int) -> Int? { try? block(row / Self.blockRows).lines[row % Self.blockRows] }
}

/// How a text table is written.
package struct TextDialect: Sendable, Equatable, Codable {
    /// Nil for a single column.
    var separator: UInt8?
    var mark = DecimalMark.point
    var hasNames = true
}

private struct TextColumn: NumberArray {
    let name: String
    let kind: NumberKind
    let table: TextTable
    let cell: Int

    let firstDimension = FirstDimension.counts
    var sizes: [Int] { [table.rowCount] }

    func examples(_ range: Range<Int>) throws(DatasetError) -> [Double] { try table.numbers(range, in: cell) }
    func place(of example: Int) -> String { name + (table.line(ofRow: example).map { ", line \($0)" } ?? "") }
}

/// The rows of a table: its records without empty ones, comments, and the names of files that were joined.
private struct TextRows {
    private(set) var records: TextRecords
    private let layout: TextLayout
    private let path: String
    private let names: [[UInt8]]
    /// The columns that every row must have: all up to the last one with a name.
    private let fewestCells: Int

    init(_ content: FileContent, _ layout: TextLayout, from place: TextRecords.Place? = nil) {
        records = TextRecords(content, separator: layout.separator, from: place ?? layout.start)
        (self.layout, path) = (layout, content.name)
        names = (layout.names ?? []).map { Array($0.utf8) }
        fewestCells = names.lastIndex { !$0.isEmpty }.map { $0 + 1 } ?? layout.columnCount
    }

    subscript(cell: Int) -> ArraySlice<UInt8> { cell < records.cells.count ? records[cell] : [] }

    /// Goes to the next row; false at the end. Throws: if it has too many cells, or too few.
    mutating func next() throws(DatasetError) -> Bool {
        while try records.next() {
            let count = records.cells.count
            let fits = count >= fewestCells && records.cells.dropFirst(layout.columnCount).allSatisfy(\.isEmpty)
            if records.isEmpty || records.beginsWithHash && isComment(fits: fits) { continue }
            guard fits else {
                throw .unusable(
                    source: "\(path), line \(records.place.line)",
                    problem:
                        "it has \(count) cell\(count == 1 ? "" : "s"), but the table has \(layout.columnCount) columns; "
                        + "correct or remove the line, and put texts with the separator into quotation marks")
            }
            if names.isEmpty || !names.indices.allSatisfy({ self[$0].elementsEqual(names[$0]) }) { return true }
        }
        return false
    }

    /// A row can begin with `#N/A`, or with a word such as `#ff0000`.
    private func isComment(fits: Bool) -> Bool {
        let first = records[0]
        if NumberCell.isMissing(first) { return false }
        return !fits || layout.columnCount == 1 || first.dropFirst().first ?? TextRecords.blanks == TextRecords.blanks
            || first.dropFirst().elementsEqual(names.first ?? [])
    }
}

/// What the cells of a column hold.
private struct ColumnSurvey {
    typealias Cell = (text: String, line: Int)

    private var numberCount = 0, wordCount = 0
    /// The mark that its numbers must have; nil while all fit both.
    private(set) var mark: DecimalMark?
    private(set) var isUsed = false
    /// True while all its numbers are whole, read with a point and read with a comma.
    private var areWhole = (point: true, comma: true)
    /// The first word; the first number that needs the other mark; the first whose meaning depends on the mark.
    private var firstWord: Cell?, firstWithOtherMark: Cell?
    private(set) var firstInDoubt: Cell?

    var holdsWords: Bool { wordCount > numberCount }
    /// A few names among many can look like numbers. More are numbers beside others in a form that is not read.
    var holdsNumbers: Bool { 10 * numberCount > wordCount }

    func areWhole(_ mark: DecimalMark) -> Bool { mark == .point ? areWhole.point : areWhole.comma }

    private mutating func isNumber(_ cell: ArraySlice<UInt8>, _ mark: DecimalMark, _ number: inout NumberCell) -> Bool {
        guard number.isNumber(cell, mark) else { return false }
        if areWhole(mark), !number.wasWhole {
            if mark == .point { areWhole.point = false } else { areWhole.comma = false }
        }
        return true
    }

    mutating func add(_ cell: ArraySlice<UInt8>, line: Int, _ number: inout NumberCell) {
        if cell.isEmpty { return }
        isUsed = true
        if let mark, isNumber(cell, mark, &number) { return numberCount += 1 }
        var found: Cell { (String(cell.word.prefix(40)).onOneLine, line) }
        let (withPoint, withComma) = (isNumber(cell, .point, &number), isNumber(cell, .comma, &number))
        guard withPoint || withComma else {
            if NumberCell.isMissing(cell) { return }
            wordCount += 1
            return firstWord = firstWord ?? found
        }
        numberCount += 1
        if withPoint == withComma {
            if firstInDoubt == nil, cell.contains(where: { DecimalMark(rawValue: $0) != nil }) { firstInDoubt = found }
        } else if mark == nil {
            mark = withPoint ? .point : .comma
        } else {
            firstWithOtherMark = firstWithOtherMark ?? found
        }
    }

    /// The mark of a column of numbers. `common` is that of the other columns, if they agree.
    ///
    /// Throws: if it has no numbers, if some cells are words, or if nothing tells what its numbers mean.
    func mark(common: DecimalMark?, in column: String) throws(DatasetError) -> DecimalMark {
        func fault(_ cell: Cell, _ problem: String) -> DatasetError {
            .unusable(source: "\(column), line \(cell.line)", problem: "`\(cell.text)` \(problem)")
        }
        if numberCount == 0 { throw .badArray(name: column, problem: ArrayProblem.empty.text) }
        if let firstWord {
            throw fault(firstWord, "is not a number, but other cells of the column are; correct or remove the line")
        }
        if let firstWithOtherMark {
            throw fault(
                firstWithOtherMark, "has another decimal mark than the numbers above it; write all with a point")
        }
        if let known = mark ?? common { return known }
        guard let firstInDoubt, firstInDoubt.text.contains(",") else { return .point }
        throw fault(
            firstInDoubt,
            "can have a decimal comma or a comma between thousands; save the table with decimal points and without such commas"
        )
    }
}
