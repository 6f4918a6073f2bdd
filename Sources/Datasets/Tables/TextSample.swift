import Foundation

/// The first records of a text, cut at one separator. It tells rows from titles, names and units.
struct TextSample {
    struct Record {
        let place: TextRecords.Place
        /// Where the empty records before it begin, or else its own place.
        let placeOfGap: TextRecords.Place
        /// Those of a comment have lost the `#`.
        let cells: [String]
        let isComment: Bool
        /// What each cell holds.
        let contents: [Content]
    }

    enum Content { case number, missing, word }

    /// The records that are not empty, with comments and without them.
    let all: [Record], records: [Record]
    let columnCount: Int
    /// The columns that hold mostly numbers, and those that hold anything.
    let numeric: [Int], used: [Int]
    /// The share of the cells that are numbers.
    let numberShare: Double
    /// Titles and names are at the top, so these records of the lower half show what a row looks like.
    private let rows: [Record]
    /// True if a single cell stands above rows that begin with 1, 2, 3, as R's `write.table` writes one column.
    private let hasNumberedRows: Bool

    private static let mostRecords = 200, mostBytes = 1 << 20
    /// Fewer rows do not show what is usual in a column.
    private static let fewestTellingRows = 8

    init(_ content: FileContent, separator: UInt8, firstLine: Int) {
        let all = Self.records(content, separator, firstLine: firstLine)
        let records = all.allSatisfy(\.isComment) ? all : all.filter { !$0.isComment }
        let lower = records.suffix((records.count + 1) / 2)
        let lengths = Dictionary(grouping: lower, by: \.cells.count)
        let rows = lengths.max { ($0.value.count, $0.key) < ($1.value.count, $1.key) }?.value ?? []
        let count = rows.first?.cells.count ?? 0
        func cells(_ content: Content, in column: Int) -> Int { rows.count { $0.contents[column] == content } }
        let numeric = (0..<count).filter { cells(.number, in: $0) > cells(.word, in: $0) }
        numberShare = Double(numeric.reduce(0) { $0 + cells(.number, in: $1) }) / Double(max(1, count * lower.count))
        used = (0..<count).filter { column in rows.contains { !$0.cells[column].isEmpty } }
        (self.all, self.records, self.rows, self.numeric, columnCount) = (all, records, rows, numeric, count)
        // `1,5` and `2,3` may be single numbers.
        hasNumberedRows =
            count == 2 && separator != UInt8(ascii: ",") && records[0].cells.count == 1
            && records.indices.dropFirst().allSatisfy { records[$0].cells.first == String($0) }
    }

    private static func records(_ content: FileContent, _ separator: UInt8, firstLine: Int) -> [Record] {
        var (reader, records, number) = (TextRecords(content, separator: separator), [Record](), NumberCell())
        var gap: TextRecords.Place?
        // With the wrong separator, a quotation need not end. With the right one, the reader of the rows reports it.
        while records.count < mostRecords, records.count < 20 || reader.place.byte < mostBytes,
            (try? reader.next()) == true
        {
            if reader.place.line < firstLine { continue }
            if reader.isEmpty {
                if !reader.cells.isEmpty { gap = gap ?? reader.place }
                continue
            }
            var cells = reader.cells.indices.map { reader[$0] }
            let isComment = reader.beginsWithHash && !NumberCell.isMissing(cells[0])
            if isComment {
                cells[0] = cells[0].drop { $0 == UInt8(ascii: "#") || $0 == TextRecords.blanks }
                if cells[0].isEmpty, separator == TextRecords.blanks { cells.removeFirst() }
            }
            records.append(
                Record(
                    place: reader.place, placeOfGap: gap ?? reader.place, cells: cells.map(\.word),
                    isComment: isComment,
                    contents: cells.map { number.isNumber($0) ? .number : NumberCell.isMissing($0) ? .missing : .word })
            )
            gap = nil
        }
        return records
    }

    // MARK: - Names

    /// The record that most likely names the columns, and the number of ``records`` above the rows.
    var likelyHeader: (record: Record?, end: Int) {
        // `Version,2` looks like a row of two columns, but names follow it.
        let firstRow =
            records.indices.first { index in
                isRow(records[index]) && (index > 0 || merit(records[index]) == nil)
                    && (isRow(records[min(index + 1, records.count - 1)])
                        || !records[index...].prefix(8).contains { merit($0) == 3 })
            } ?? min(records.count, 1 + (records.firstIndex { merit($0) != nil } ?? -1))
        let merits = records[..<firstRow].map(merit)
        if let found = merits.compactMap(\.self).max().flatMap({ merits.firstIndex(of: $0) }) {
            return (records[found], found + 1 + records[(found + 1)..<firstRow].prefix(while: isUnits).count)
        }
        guard let first = records.dropFirst(firstRow).first else { return (nil, firstRow) }
        // NumPy writes the names as a comment.
        let comment = all.last { $0.isComment && $0.place.byte < first.place.byte && merit($0) ?? 0 >= 2 }
        return comment == nil && namesByNumbers(first) ? (first, firstRow + 1) : (comment, firstRow)
    }

    /// The record as a name for each column. R has none for its names of the rows, and some programs end rows only with a
    /// separator.
    func names(_ record: Record) -> [(text: String, content: Content)]? {
        var names = Array(zip(record.cells, record.contents))
        while names.count > columnCount, names.last?.0 == "" { names.removeLast() }
        if names.count == columnCount - 1,
            columnCount > 2 || !names.isEmpty && numeric.count < columnCount || hasNumberedRows
        {
            names.insert(("", .missing), at: used.last == columnCount - 1 ? 0 : names.count)
        }
        return names.count == columnCount ? names : nil
    }

    /// Nil for rows and titles. Otherwise higher for better names: all are words, and differ.
    private func merit(_ record: Record) -> Int? {
        guard let names = names(record), !hasUsualWords(record) else { return nil }
        let texts = used.map { names[$0].text }
        // The levels of an index of pandas have no names, and it calls other such columns 0, 1, 2.
        let named = texts.drop(while: \.isEmpty)
        if (named.isEmpty ? texts.dropFirst() : named).contains("") { return nil }
        let counts =
            named.elementsEqual((0..<named.count).map(String.init))
            && (named.count > 2 || rows.contains { Int($0.cells[numeric.last ?? 0]) == nil })
        guard numeric.contains(where: { names[$0].content == .word }) || counts || numeric.isEmpty else { return nil }
        let areWords = numeric.allSatisfy { names[$0].content != .number }
        // A line with a cell too few may be a title, unless the first column can be R's names of the rows.
        let isComplete = fits(record) || varietyOfFirstColumn == 1
        return (areWords ? 2 : 0) + (isComplete && Set(texts).count == texts.count ? 1 : 0)
    }

    /// True for a record that looks like a row, but not like those below it, such as `region,2019,2020` or `400,410,420`.
    private func namesByNumbers(_ record: Record) -> Bool {
        let below = records.filter {
            $0.place.byte > record.place.byte && $0.cells.count == columnCount && $0.cells != record.cells
        }
        guard record.cells.count == columnCount, below.count >= Self.fewestTellingRows else { return false }
        let named = used.drop { record.cells[$0].isEmpty }
        let words = named.filter { record.contents[$0] != .number }
        guard Set(named.map { record.cells[$0] }).count == named.count,
            words.allSatisfy({ record.contents[$0] == .word && !recurs(record, in: $0) })
        else { return false }
        // The share of words that occur once estimates the chance that a row has a new one (Good 1953).
        let isNewClass = words.contains { column in
            20 * Dictionary(grouping: below) { $0.cells[column] }.count { $0.value.count == 1 } < below.count
        }
        func numbers(_ row: Record) -> [Double] {
            named.filter { record.contents[$0] == .number }.map {
                Double(row.cells[$0].replacing(",", with: ".")) ?? .nan
            }
        }
        return isNewClass || Self.isAxis(numbers(record), above: below.lazy.map(numbers))
    }

    /// True for numbers in order, such as years or wavelengths, that alone are evenly spaced or are all foreign to their columns.
    private static func isAxis(_ numbers: [Double], above below: some Sequence<[Double]>) -> Bool {
        func steps(_ row: [Double]) -> [Double] { zip(row.dropFirst(), row).map { $0 - $1 } }
        func isEven(_ row: [Double]) -> Bool {
            row.count > 2 && steps(row).allSatisfy { abs($0 / (row[1] - row[0]) - 1) < 1e-6 }
        }
        guard numbers.count > 1, steps(numbers).allSatisfy({ $0 * (numbers[1] - numbers[0]) > 0 }) else { return false }
        let rows = Array(below)
        if isEven(numbers), !rows.contains(where: isEven) { return true }
        return numbers.enumerated().allSatisfy { column, number in
            let others = rows.map { $0[column] }.filter(\.isFinite)
            guard let least = others.min(), let most = others.max() else { return false }
            return max(least - number, number - most) > most - least
                || number == number.rounded() && !others.contains { $0 == $0.rounded() }
        }
    }

    /// Below the names, only a line of units is passed over. Anything else is a row, and its fault is reported.
    func isUnits(_ record: Record) -> Bool {
        guard !numeric.isEmpty, let units = names(record), !hasUsualWords(record) else { return false }
        return numeric.allSatisfy { units[$0].content == .word || ["", "-"].contains(units[$0].text) }
            && numeric.contains { !units[$0].text.isEmpty }
    }

    // MARK: - Rows

    private func isRow(_ record: Record) -> Bool {
        record.cells.count == columnCount && numeric.contains { record.contents[$0] == .number }
            && numeric.allSatisfy { record.contents[$0] != .word } || hasUsualWords(record)
    }

    /// True if it has words, and all are classes of their columns.
    private func hasUsualWords(_ record: Record) -> Bool {
        guard record.cells.count == columnCount else { return false }
        let words = used.filter { record.contents[$0] == .word }
        return !words.isEmpty && words.allSatisfy { recurs(record, in: $0) }
    }

    /// True if several other rows have the same cell. Copies of the whole record may be the names of files that were joined, so
    /// they count only in a single column of words.
    private func recurs(_ record: Record, in column: Int) -> Bool {
        let alike = records.filter { $0.cells.count == columnCount && $0.cells[column] == record.cells[column] }
        return columnCount == 1 && numeric.isEmpty ? alike.count > 2 : alike.count { $0.cells != record.cells } > 1
    }

    /// True if all its cells are usual in their columns.
    func couldBeRow(_ record: Record) -> Bool {
        record.cells.count == columnCount && used.allSatisfy { recurs(record, in: $0) }
    }

    /// True if it has a cell for each column that is used, and no text beyond them.
    func fits(_ record: Record) -> Bool {
        record.cells.count > used.last ?? 0 && record.cells.dropFirst(columnCount).allSatisfy(\.isEmpty)
    }

    /// The share of the rows whose first cell no row above them has: 1 for names of rows, and little for classes.
    var varietyOfFirstColumn: Double { Double(Set(rows.map { $0.cells[0] }).count) / Double(max(1, rows.count)) }

    /// True if several rows begin with a class such as `# of hits`. Rows that were commented out have the classes of the others.
    var hasClassWithHash: Bool {
        guard columnCount > 1, numeric.first != 0 else { return false }
        let marked = all.filter { record in
            record.isComment && record.cells.count == columnCount && numeric.allSatisfy { record.contents[$0] != .word }
        }
        return Dictionary(grouping: marked) { $0.cells[0] }.contains { word, own in
            own.count > 2 && !word.isEmpty && !records.contains { $0.cells.first == word }
        }
    }
}
