import DMDFiles

/// The cells of a column that are dates, times or durations.
struct TimeCells {
    /// Those that all of them have, the most usual first.
    private(set) var forms = TimeForm.all
    private(set) var count = 0, example = ""
    /// The offsets from UTC, up to the second.
    private(set) var zones: [String] = []
    /// The other cells, apart from missing ones.
    private(set) var otherCount = 0
    private var firstOther: ColumnSurvey.Cell?

    mutating func add(_ cell: ArraySlice<UInt8>, line: Int) {
        // Databases write a missing date with zeros.
        guard otherCount <= max(5, count), !NumberCell.isMissing(cell), !cell.elementsEqual("NaT".utf8),
            !cell.elementsEqual("0".utf8), !cell.starts(with: "0000-00".utf8), !cell.elementsEqual("00000000".utf8)
        else { return }
        let (text, digits) = (cell.word, cell.count { $0 &- UInt8(ascii: "0") < 10 })
        let isNumber = digits == cell.count ? !(5...8).contains(digits) : Double(text) != nil
        let fitting = digits < 3 || isNumber ? [] : forms.compactMap { $0.including(text) }
        guard !fitting.isEmpty else {
            otherCount += 1
            return firstOther = firstOther ?? (String(text.prefix(40)).onOneLine, line)
        }
        (forms, count, example) = (fitting, count + 1, count == 0 ? text : example)
        if zones.count < 2, case let zone = TimeForm.zone(of: text), !zone.isEmpty, !zones.contains(zone) {
            zones.append(zone)
        }
    }

    /// The orders of year, month and day that its dates can have. A year of four digits in front leaves no doubt.
    var orders: Set<String> { forms[0].pattern.hasPrefix("%Y") ? ["ymd"] : Set(forms.map(\.order)) }

    /// `order` is that of the table's dates, if it is stated or if other columns tell it. With `mayGuess`, the usual one will do.
    ///
    /// Throws: if a cell is no such time, or if nothing tells what the cells mean.
    func form(order: String?, mayGuess: Bool, in column: String) throws(DatasetError) -> TimeForm {
        if let firstOther {
            throw .unusable(
                source: "\(column), line \(firstOther.line)",
                problem:
                    "`\(firstOther.text)` is no time in the form of `\(example)`; correct it or empty the cell, or name the column in data.categorical"
            )
        }
        if let form = forms.first(where: { $0.order == order }) { return form }
        let mayBeNumbers = forms[0].isOnlyDigits && forms[0].pattern != "%Y%m%d"
        guard mayBeNumbers || orders.count > 1 && !mayGuess else { return forms[0] }
        let choices = orders.sorted().joined(separator: " or ")
        throw .unusable(
            source: column,
            problem: mayBeNumbers
                ? "all its numbers can be dates, as \(example) can; set data.dateOrder to \(choices), or name it in data.numeric"
                : "no date such as \(example) tells the day from the month; set data.dateOrder to \(choices)")
    }
}
