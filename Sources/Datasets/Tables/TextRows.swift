import DMDFiles

/// The rows of a table: its records without blank lines, comments, and the names of files that were joined. A record with an empty
/// cell for each column is a row of gaps, unless it is one of those that sheets have below their table.
struct TextRows {
    private(set) var records: TextRecords
    /// The lines above the present row that were passed over, although they have a cell for each column.
    private(set) var emptyLines: [Int] = [], commentLines: [Int] = []
    private let layout: TextLayout
    private let path: String
    private let names: [[UInt8]]
    /// The columns that every row must have: all up to the last one with a name.
    private let fewestCells: Int
    private var dropsEmptyRows: Bool
    /// Where a row with text is known to begin.
    private var filledByte = 0

    init(_ content: FileContent, _ layout: TextLayout, from place: TextRecords.Place? = nil) {
        records = TextRecords(content, separator: layout.separator, from: place ?? layout.start)
        (self.layout, path, dropsEmptyRows) = (layout, content.name, layout.dropsEmptyRows)
        names = (layout.names ?? []).map { Array($0.utf8) }
        fewestCells = names.lastIndex { !$0.isEmpty }.map { $0 + 1 } ?? layout.columnCount
    }

    subscript(cell: Int) -> ArraySlice<UInt8> { cell < records.cells.count ? records[cell] : [] }

    func vector(_ cell: Int) -> [ArraySlice<UInt8>] { self[cell].split(separator: layout.vectorSeparator) }

    /// Goes to the next row; false at the end. Throws: if it has too many cells, or too few.
    mutating func next() throws(DatasetError) -> Bool {
        var gap: [Int] = []
        while try records.next() {
            let count = records.cells.count
            let fits = count >= fewestCells && records.cells.dropFirst(layout.columnCount).allSatisfy(\.isEmpty)
            if records.isEmpty {
                if fits, !dropsEmptyRows, try isAboveText() { return true }
                if fits { gap.append(records.place.line) }
                continue
            }
            if records.beginsWithHash, isComment(fits: fits) {
                if fits { commentLines.append(records.place.line) }
                continue
            }
            guard fits else {
                throw .unusable(
                    source: "\(path), line \(records.place.line)",
                    problem:
                        "it has \(count) cell\(count == 1 ? "" : "s"), but the table has \(layout.columnCount) columns; "
                        + "correct the line, and put texts with the separator into quotation marks; or set data.separator, "
                        + "which is taken to be \(TableHints.Separator.name(of: layout.separator))")
            }
            let equalsNames = !names.isEmpty && names.indices.allSatisfy { self[$0].elementsEqual(names[$0]) }
            if equalsNames, !layout.rowsMayEqualNames { continue }
            emptyLines += gap
            return true
        }
        return false
    }

    /// True if a row with text follows, or if the record is `""`, as pandas writes a gap in a single column.
    private mutating func isAboveText() throws(DatasetError) -> Bool {
        guard records.place.byte > filledByte, !records.hasQuotation else { return true }
        var ahead = self
        ahead.dropsEmptyRows = true
        dropsEmptyRows = try !ahead.next()
        filledByte = ahead.records.place.byte
        return !dropsEmptyRows
    }

    /// A row can begin with `#N/A`, or with a word such as `#ff0000`.
    private func isComment(fits: Bool) -> Bool {
        let first = records[0]
        if NumberCell.isMissing(first) || fits && layout.rowsMayBeginWithHash { return false }
        return !fits || layout.columnCount == 1 || first.dropFirst().first ?? TextRecords.blanks == TextRecords.blanks
            || first.dropFirst().elementsEqual(names.first ?? [])
    }
}
