import DMDFiles

/// What the cells of a column hold.
struct ColumnSurvey {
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

    /// The first whole number with a leading zero, and how many numbers are only digits.
    private var firstPadded: String?, digitsCount = 0
    /// How often each text occurs in the first cells; nil if they are too many to be classes.
    private var tally: [[UInt8]: Int]? = [:]
    private var talliedCount = 0
    /// The lengths of its vectors; empty if its cells are none.
    private(set) var vectorLengths: Set<Int> = []

    private(set) var times = TimeCells()

    private static let mostTallied = 1000
    /// Something that is rarer may be a slip or chance.
    private static let fewestRepeats = 5

    /// `mark` is nil if the numbers must show it.
    init(mark: DecimalMark?) { self.mark = mark }

    /// Why its numbers are codes, between which there are no others; nil if they are quantities.
    private var signOfCodes: String? {
        digitsCount == numberCount && !holdsWords ? firstPadded.map { "codes with leading zeros, such as \($0)" } : nil
    }

    /// Why it holds classes, provided that they are few, although most of its cells are no words; nil if nothing says so.
    private var signOfClasses: String? {
        guard let tally, !holdsWords else { return nil }
        if let firstWord {
            return wordCount >= max(Self.fewestRepeats, numberCount / 100)
                ? "`\(firstWord.text)` among its numbers" : nil
        }
        let frequent = tally.filter { $0.value >= Self.fewestRepeats }.keys.map { $0[...].word }.sorted()
        if numberCount == 0 { return frequent.count > 1 ? "only \(frequent.listed())" : nil }
        return frequent.first { $0.contains(".") && frequent.contains($0 + "0") }.map { "both \($0) and \($0)0" }
    }

    private var holdsWords: Bool { wordCount > numberCount }
    /// A few names among many can look like numbers. More are numbers beside others in a form that is not read.
    private var holdsNumbers: Bool { 10 * numberCount > wordCount }

    func areWhole(_ mark: DecimalMark) -> Bool { mark == .point ? areWhole.point : areWhole.comma }

    private mutating func isNumber(_ cell: ArraySlice<UInt8>, _ mark: DecimalMark, _ number: inout NumberCell) -> Bool {
        guard number.isNumber(cell, mark) else { return false }
        if areWhole(mark), !number.wasWhole {
            if mark == .point { areWhole.point = false } else { areWhole.comma = false }
        }
        return true
    }

    private mutating func noteSpelling(_ cell: ArraySlice<UInt8>) {
        if talliedCount < Self.mostTallied {
            talliedCount += 1
            tally?[Array(cell), default: 0] += 1
            if tally?.count ?? 0 > Field.mostFewClasses { tally = nil }
        }
        let zero = UInt8(ascii: "0")
        guard digitsCount == numberCount, cell.allSatisfy({ $0 &- zero < 10 }) else { return }
        digitsCount += 1
        if firstPadded == nil, cell.count > 1, cell.first == zero { firstPadded = cell.prefix(40).word }
    }

    mutating func add(vector: [ArraySlice<UInt8>], line: Int, _ number: inout NumberCell) {
        vectorLengths.insert(vector.count)
        for element in vector { add(element, line: line, &number) }
    }

    mutating func add(_ cell: ArraySlice<UInt8>, line: Int, _ number: inout NumberCell) {
        if cell.isEmpty { return }
        isUsed = true
        noteSpelling(cell)
        times.add(cell, line: line)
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
        if numberCount + wordCount == 0 { throw .badArray(name: column, problem: ArrayProblem.empty.text) }
        if vectorLengths.count > 1 { throw .badArray(name: column, problem: ArrayProblem.lists.text) }
        if let firstWord {
            throw fault(
                firstWord, "is not a number; correct it, or name the column in data.categorical if it holds classes")
        }
        if let firstWithOtherMark {
            throw fault(
                firstWithOtherMark,
                "has another decimal mark than the numbers above it or data.decimalMark; write all with the same")
        }
        if let known = mark ?? common { return known }
        guard let firstInDoubt, firstInDoubt.text.contains(",") else { return .point }
        throw fault(
            firstInDoubt,
            "can have a decimal comma or a comma between thousands; set data.decimalMark to comma or point"
        )
    }
}

extension ColumnSurvey {
    /// What a column is taken for. The texts say what it has that speaks against numbers.
    enum Nature: Equatable {
        case numbers, words, statedClasses, times
        case codes(String)
        case classesIfFew(String)

        var sign: String? {
            switch self {
            case .codes(let sign), .classesIfFew(let sign): sign
            case .numbers, .words, .statedClasses, .times: nil
            }
        }
    }

    func nature(name: String, _ hints: TableHints) -> Nature {
        if hints.categorical.contains(name) { return .statedClasses }
        if hints.numeric.contains(name) || !vectorLengths.isEmpty { return .numbers }
        if holdsTimes(hints) { return .times }
        if holdsWords { return .words }
        return signOfCodes.map(Nature.codes) ?? signOfClasses.map(Nature.classesIfFew) ?? .numbers
    }

    /// A few times beside a frequent word are classes. Only many different numbers that are all days cannot be chance.
    private func holdsTimes(_ hints: TableHints) -> Bool {
        guard let first = times.forms.first, times.count > 0 else { return false }
        guard first.isOnlyDigits else {
            return 2 * times.otherCount <= times.count && (tally == nil || times.otherCount < Self.fewestRepeats)
        }
        let isUsual = first.pattern == "%Y%m%d" && ["18", "19", "20", "21"].contains(where: times.example.hasPrefix)
        return 100 * times.otherCount <= times.count && times.count >= Self.fewestRepeats
            && (isUsual || hints.dateOrder != .auto || tally?.count ?? .max >= 20)
    }

    /// The column as classes, from a coder that has read it; nil if it must be read as numbers.
    ///
    /// Throws: if it is neither. A `badArray` lets the run go on without the column.
    func classes(_ coder: WordCoder, _ nature: Nature, in column: String) throws(DatasetError) -> NumberArray? {
        if coder.areFew, coder.areClasses { return try NumberArray(name: column, coder) }
        switch nature {
        case .statedClasses where !coder.isFull, .codes where coder.areClasses,
            .words where coder.areClasses && !holdsNumbers:
            return try NumberArray(name: column, coder)
        case .statedClasses:
            throw .unusable(
                source: column,
                problem:
                    "it has more than \(NumberText.count(WordCoder.mostWords)) classes; join rare ones, or take it out of data.categorical"
            )
        case .codes(let sign):
            throw .badArray(
                name: column,
                problem:
                    "it has \(sign), and too many different ones to be classes; if they are quantities, name it in data.numeric"
            )
        case .words where !holdsNumbers: throw .badArray(name: column, problem: ArrayProblem.manyWords.text)
        case .words, .numbers, .classesIfFew, .times: return nil
        }
    }
}
