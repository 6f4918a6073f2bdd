import DMDFiles
import Foundation

/// How a text file holds a table, as its first lines show: the separator, the names, and where the rows begin.
///
/// Each separator is tried. The one wins that gives the most numbers, in rows of one length below a line of names.
struct TextLayout: Sendable {
    let separator: UInt8
    /// The name of each column as the file has it, which can be empty; nil if no line names them.
    private(set) var names: [String]?
    private(set) var columnCount = 0
    /// The first record that can be a row.
    private(set) var start = TextRecords.Place()
    /// The lines above it that have text, but are neither comments nor the names.
    private(set) var skippedLines: [Int] = []
    /// The share of the cells that are numbers.
    private(set) var numberShare = 0.0

    private static let separators = Array("\t;|,".utf8) + [TextRecords.blanks, TextRecords.noSeparator]
    private static let mostRecords = 200, mostBytes = 1 << 20

    private struct Record {
        let place: TextRecords.Place
        let cells: [String]
        let isComment: Bool
        /// What each cell holds.
        let contents: [Content]

        enum Content { case number, missing, word }
    }

    /// Throws: if the file cannot be read, or if its names are no text.
    init(_ content: FileContent) throws(DatasetError) {
        if let declared = try Self(ofGeant4: content) {
            self = declared
            return
        }
        // Excel reads its separator from such a line.
        let first = try content.bytes(0..<min(9, content.count)).drop { $0 >= 0x80 }
        let named = first.starts(with: "sep=".utf8) ? first.dropFirst(4).first : nil
        var best: Self?
        for separator in named.map({ [$0] }) ?? Self.separators {
            let records = Self.records(content, separator).dropFirst(named == nil ? 0 : 1)
            let layout = Self(separator, Array(records))
            guard layout.columnCount > 1 || separator == TextRecords.noSeparator || named != nil else { continue }
            // `2,5` is one number, unless the line of names has that comma too.
            if separator == TextRecords.noSeparator, best?.names != nil { continue }
            if layout.score > best?.score ?? -1 { best = layout }
        }
        guard let best else { preconditionFailure("TextLayout: every file can be one column") }
        if best.names?.contains(where: { $0.contains("\u{FFFD}") }) == true {
            throw .notText(source: content.name, line: max(1, best.start.line - 1))
        }
        self = best
    }

    private var score: Double { numberShare + (names != nil && numberShare > 0 ? 0.5 : 0) }

    /// The first records that are not empty.
    private static func records(_ content: FileContent, _ separator: UInt8) -> [Record] {
        var (reader, records, number) = (TextRecords(content, separator: separator), [Record](), NumberCell())
        // With the wrong separator, a quotation need not end. With the right one, the reader of the rows reports it.
        while records.count < mostRecords, records.count < 20 || reader.place.byte < mostBytes,
            (try? reader.next()) == true
        {
            if reader.isEmpty { continue }
            var cells = reader.cells.indices.map { reader[$0] }
            let isComment = reader.beginsWithHash && !NumberCell.isMissing(cells[0])
            if isComment {
                cells[0] = cells[0].drop { $0 == UInt8(ascii: "#") || $0 == TextRecords.blanks }
                if cells[0].isEmpty, separator == TextRecords.blanks { cells.removeFirst() }
            }
            records.append(
                Record(
                    place: reader.place, cells: cells.map(\.word), isComment: isComment,
                    contents: cells.map { number.isNumber($0) ? .number : NumberCell.isMissing($0) ? .missing : .word })
            )
        }
        return records
    }

    private init(_ separator: UInt8, _ all: [Record]) {
        self.separator = separator
        let records = all.allSatisfy(\.isComment) ? all : all.filter { !$0.isComment }
        // Titles and names are at the top, so the lower half shows what a row looks like.
        let lower = records.suffix((records.count + 1) / 2)
        let lengths = Dictionary(grouping: lower, by: \.cells.count)
        guard let (count, rows) = lengths.max(by: { ($0.value.count, $0.key) < ($1.value.count, $1.key) }) else {
            return
        }
        func cells(_ content: Record.Content, in column: Int) -> Int { rows.count { $0.contents[column] == content } }
        let numeric = (0..<count).filter { cells(.number, in: $0) > cells(.word, in: $0) }
        columnCount = count
        numberShare = Double(numeric.reduce(0) { $0 + cells(.number, in: $1) }) / Double(count * lower.count)
        let used = (0..<count).filter { column in rows.contains { !$0.cells[column].isEmpty } }

        /// The record as a name for each column. R has none for its names of the rows, and some programs end rows only with a
        /// separator.
        func names(_ record: Record) -> [(text: String, content: Record.Content)]? {
            var names = Array(zip(record.cells, record.contents))
            while names.count > count, names.last?.0 == "" { names.removeLast() }
            if names.count == count - 1, count > 2 || !names.isEmpty && numeric.count < count {
                names.insert(("", .missing), at: used.last == count - 1 ? 0 : names.count)
            }
            return names.count == count ? names : nil
        }
        /// Nil for rows and titles. Otherwise higher for better names: all are words, and differ.
        func merit(_ record: Record) -> Int? {
            guard let names = names(record), used.dropFirst().allSatisfy({ !names[$0].text.isEmpty }) else {
                return nil
            }
            let texts = used.map { names[$0].text }
            let words = numeric.count { names[$0].content == .word }
            // pandas calls columns without names 0, 1, 2.
            let counted = texts.drop(while: \.isEmpty)
            let counts =
                counted.elementsEqual((0..<counted.count).map(String.init))
                && (counted.count > 2 || rows.contains { Int($0.cells[numeric.last ?? 0]) == nil })
            guard words > 0 || counts || numeric.isEmpty else { return nil }
            let areWords = numeric.allSatisfy { names[$0].content != .number }
            return (areWords ? 2 : 0) + (Set(texts).count == texts.count ? 1 : 0)
        }
        func isRow(_ record: Record) -> Bool {
            record.cells.count == count && numeric.contains { record.contents[$0] == .number }
                && numeric.allSatisfy { record.contents[$0] != .word }
        }
        // `Version,2` looks like a row of two columns, but names follow it.
        let firstRow =
            records.indices.first { index in
                isRow(records[index]) && (index > 0 || merit(records[index]) == nil)
                    && (isRow(records[min(index + 1, records.count - 1)])
                        || !records[index...].prefix(8).contains { merit($0) == 3 })
            } ?? min(records.count, 1 + (records.firstIndex { merit($0) != nil } ?? -1))
        let merits = records[..<firstRow].map(merit)
        var begin = firstRow
        let header = merits.compactMap(\.self).max().flatMap { merits.firstIndex(of: $0) }
        if let found = header {
            // Below the names, only a line of units is passed over. Anything else is a row, and its fault is reported.
            let units = records[(found + 1)..<firstRow].prefix { record in
                guard !numeric.isEmpty, let units = names(record) else { return false }
                return numeric.allSatisfy { units[$0].content == .word || ["", "-"].contains(units[$0].text) }
                    && numeric.contains { !units[$0].text.isEmpty }
            }
            begin = found + 1 + units.count
            self.names = names(records[found])?.map(\.text)
        } else if let first = records.dropFirst(begin).first {
            // NumPy writes the names as a comment.
            let comment = all.last { $0.isComment && $0.place.byte < first.place.byte && merit($0) ?? 0 >= 2 }
            self.names = comment.flatMap(names)?.map(\.text)
        }
        start = begin < records.count ? records[begin].place : Self.end
        skippedLines = (0..<begin).filter { $0 != header }.map { records[$0].place.line }
    }

    /// The ``start`` of a file without rows.
    private static let end = TextRecords.Place(byte: .max)

    var hasRows: Bool { columnCount > 0 && start.byte != Self.end.byte }

    /// An ntuple of Geant4 begins with lines such as `#separator 44` and `#column double energy`. Nil for other files.
    private init?(ofGeant4 content: FileContent) throws(DatasetError) {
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
            if words[0] == "#column", words.count > 2 { names.append(words[2...].joined(separator: " ")) }
        }
        guard !names.isEmpty else { return nil }
        (self.separator, self.names, columnCount, numberShare) = (separator, names, names.count, 1)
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
