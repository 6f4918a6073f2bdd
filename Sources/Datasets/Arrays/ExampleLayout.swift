import DMDFiles
import Synchronization

/// Which numbers of the data's files make an example.
package enum ExampleLayout: String, Sendable, CaseIterable {
    /// Each file is one example, if the files show it. The last dimension counts the examples if MATLAB shows it as the first one,
    /// and if it is longer. Otherwise as with `first`.
    case auto
    /// The first dimension of each array counts its examples.
    case first
    /// The last dimension of each array counts its examples.
    case last
    /// Each file is one example.
    case files
}

/// The same array in several files, or an array of one file, before it is known what an example is.
struct ArraySeries {
    /// The files with the array, and its name in them.
    let files: [String], array: String
    private let countsLast: Bool
    private let hints: TableHints
    /// The array of the first file.
    let first: any NumberArray
    /// The size of the first dimension in each file.
    let counts: [Int]
    /// True if all files have as many numbers.
    let areEqual: Bool
    /// The content if each file has a single number.
    let singleNumbers: [Double]?
    /// The type that holds the numbers of all files.
    let kind: NumberKind
    /// The words of all files, if it is a column of words.
    let words: [String]?
    /// For the files whose axes are in another order than those of the first.
    private var orders: [Int: AxisOrder] = [:]
    /// Says that a file has its grid at another place than the first; nil if none has.
    private(set) var noteOnShift: String?

    /// Opens each file once, and leaves only the first one open. `countsLast` is true if the last dimension counts the examples.
    ///
    /// Throws: if a file has no such array, or if examples in one file have other sizes than those in another.
    init(files: [String], array: String, countsLast: Bool = false, hints: TableHints) throws(DatasetError) {
        (self.files, self.array, self.countsLast, self.hints) = (files, array, countsLast, hints)
        first = try Self.open(files[0], array, countsLast, hints)
        var (counts, numbers) = ([first.count], try Self.singleNumber(first).map { [$0] })
        var (kind, words) = (first.kind, first.words.map(Set.init))
        for file in files.dropFirst() {
            let next = try Self.open(file, array, countsLast, hints)
            guard next.sizes.dropFirst() == first.sizes.dropFirst(), next.isSingleNumber == first.isSingleNumber else {
                throw .badArray(name: next.name, problem: "its examples have other sizes than those of \(first.name)")
            }
            guard (next.words == nil) == (words == nil) else {
                throw .unusable(
                    source: next.name,
                    problem:
                        "it holds \(words == nil ? "words" : "numbers"), but \(first.name) does not; correct one of them, or name a column of text in data.categorical"
                )
            }
            guard next.time?.isDate == first.time?.isDate else {
                throw .unusable(
                    source: next.name,
                    problem: "it holds other things than \(first.name); write times in both or in neither")
            }
            if let own = first.time, let other = next.time, let cure = own.cure(forJoining: other) {
                throw .unusable(source: next.name, problem: "its times are not written as in \(first.name); \(cure)")
            }
            words?.formUnion(next.words ?? [])
            if words?.count ?? 0 > WordCoder.mostWords {
                throw .badArray(name: next.name, problem: ArrayProblem.manyWords.text)
            }
            if !hints.joinsByPlace, let unit = first.unit, let other = next.unit, other != unit {
                throw .badArray(
                    name: next.name,
                    problem:
                        "its unit is \(other.onOneLine), but that of \(first.name) is \(unit.onOneLine); convert one of "
                        + "them, or give both units one name")
            }
            if next.kind != kind { kind = .float64 }
            counts.append(next.count)
            if let number = try Self.singleNumber(next) { numbers?.append(number) }
        }
        (self.counts, singleNumbers, self.kind, self.words) = (counts, numbers, kind, words?.sorted())
        areEqual = counts.allSatisfy { $0 == counts[0] }
    }

    private static func open(
        _ file: String, _ array: String, _ countsLast: Bool, _ hints: TableHints, order: AxisOrder? = nil
    ) throws(DatasetError) -> any NumberArray {
        let stored = try ArrayFile.openFile(file, array: array, hints: hints)
        let array: any NumberArray = order.map { ReorderedArray(array: stored, order: $0) } ?? stored
        // A list can have a second dimension of 1.
        return countsLast && array.sizes[array.sizes.count - 1] > 1 && array.sizes.count > 1
            ? TurnedArray(array) : array
    }

    /// Opens the array of one of the files.
    func open(_ file: Int) throws(DatasetError) -> any NumberArray {
        try Self.open(files[file], array, countsLast, hints, order: orders[file])
    }

    private static func singleNumber(_ array: any NumberArray) throws(DatasetError) -> Double? {
        array.isSingleNumber ? try array.examples(0..<1)[0] : nil
    }

    /// The array with all examples. `counts` are those of the files' examples: a single number belongs to all in its file.
    ///
    /// Throws: if the files say that the places of their arrays mean different things.
    func joined(_ layout: ExampleLayout, counts others: [Int]) throws(DatasetError) -> any NumberArray {
        // A list in a file of its own can have a number for each of the other files.
        let isOneEach = layout == .files && files.count == others.count
        if let singleNumbers {
            return SingleNumbers(
                numbers: singleNumbers, kind: kind, counts: isOneEach || others.count != files.count ? counts : others,
                names: files.map { ArrayFile.name(of: array, in: $0) })
        }
        if files.count == 1 && !isOneEach { return first }
        var series = self
        if !hints.joinsByPlace, let own = try ArrayLabels(of: array, in: files[0], hints) {
            let counting = isOneEach ? nil : first is TurnedArray ? first.sizes.count - 1 : 0
            for file in files.indices.dropFirst() {
                series.orders[file] = try own.order(in: files[file], counting: counting, note: &series.noteOnShift)
            }
        }
        return JoinedArray(series, areExamples: isOneEach)
    }
}

extension ArraySeries {
    /// Decides between `first` and `files`. Returns true as `isCertain` if the files leave no doubt.
    static func layout(_ values: Self, conditions: [Self]) -> (layout: ExampleLayout, isCertain: Bool) {
        let fileCount = values.files.count
        guard fileCount > 1 else { return (.first, true) }
        let total = values.counts.reduce(0, +)
        let mayBeFiles =
            values.areEqual
            && conditions.allSatisfy { $0.files.count == fileCount ? $0.areEqual : $0.counts == [fileCount] }
        let mayBeRows = conditions.allSatisfy {
            $0.singleNumbers != nil || ($0.files.count == fileCount ? $0.counts == values.counts : $0.counts == [total])
        }
        guard mayBeFiles && mayBeRows else { return (mayBeFiles ? .files : .first, true) }
        // With a single row in each file, both mean the same.
        if total == fileCount && values.areEqual { return (.first, true) }
        switch values.first.firstDimension {
        case .counts: return (.first, true)
        case .isInExample: return (.files, true)
        case .unknown: break
        }
        let rows = values.counts[0]
        if conditions.contains(where: { $0.singleNumbers != nil }) { return (rows < mostRows ? .files : .first, false) }
        if !conditions.isEmpty { return (.first, true) }
        let sizes = values.first.sizes
        let isSquare = sizes.count > 1 && sizes[0] == sizes[1]
        let isLikely = sizes.count == 1 || fileCount >= fewestFiles && (rows < fewestRows || isSquare)
        return (isLikely ? .files : .first, false)
    }

    /// Few people save less than `fewestRows` examples in each of so many files. And an example of `mostRows` rows would be too
    /// large to learn, so a number that belongs to such a file is one for all its examples.
    private static let fewestFiles = 10, fewestRows = 100, mostRows = 1000
}

/// The same array of several files, as a single one. Only one of them is open at a time.
final class JoinedArray: NumberArray {
    let sizes: [Int]
    let series: ArraySeries
    /// True if each file is one example.
    private let areExamples: Bool
    /// The number of the first example of each file, and that of all examples.
    private let starts: [Int]
    /// The number of each word.
    private let places: [String: Double]
    private let open: Mutex<(file: Int, array: any NumberArray)>

    var name: String { ArrayFile.name(of: series.array, in: series.files[0]) }
    var kind: NumberKind { series.kind }
    var words: [String]? { series.words }
    var time: TimeForm? { series.first.time }

    init(_ series: ArraySeries, areExamples: Bool) {
        (self.series, self.areExamples) = (series, areExamples)
        starts = series.counts.reduce(into: [0]) { $0.append($0[$0.count - 1] + (areExamples ? 1 : $1)) }
        sizes = [starts[starts.count - 1]] + (areExamples ? series.first.sizes : Array(series.first.sizes.dropFirst()))
        places = Dictionary(uniqueKeysWithValues: (series.words ?? []).enumerated().map { ($1, Double($0)) })
        open = Mutex((0, series.first))
    }

    func examples(_ range: Range<Int>) throws(DatasetError) -> [Double] {
        var values: [Double] = []
        values.reserveCapacity(range.count * width)
        var example = range.lowerBound
        while example < range.upperBound {
            let file = file(of: example)
            let end = min(range.upperBound, starts[file + 1])
            values += try open.withLock { open throws(DatasetError) in
                if open.file != file { open = (file, try series.open(file)) }
                let part = open.array
                let numbers = try part.examples(
                    areExamples ? 0..<part.count : example - starts[file]..<end - starts[file])
                guard let own = part.words else { return numbers }
                return numbers.map { places[own[Int($0)], default: 0] }
            }
            example = end
        }
        return values
    }

    func place(of example: Int) -> String {
        let file = file(of: example)
        let name = ArrayFile.name(of: series.array, in: series.files[file])
        return areExamples ? name : (try? series.open(file))?.place(of: example - starts[file]) ?? name
    }

    /// The number of the file that has an example.
    private func file(of example: Int) -> Int {
        var (low, high) = (0, series.files.count)
        while high - low > 1 {
            let middle = (low + high) / 2
            if starts[middle] <= example { low = middle } else { high = middle }
        }
        return low
    }
}

/// A number of each file, which belongs to all examples of the file.
struct SingleNumbers: NumberArray {
    let name: String
    let sizes: [Int]
    let kind: NumberKind
    private let numbers: [Double], names: [String]
    /// The number of the file that each example is in.
    private let files: [Int]

    /// `counts` are those of the files' examples.
    init(numbers: [Double], kind: NumberKind, counts: [Int], names: [String]) {
        (self.numbers, self.kind, self.names, name) = (numbers, kind, names, names[0])
        files = counts.enumerated().flatMap { [Int](repeating: $0, count: $1) }
        sizes = [files.count]
    }

    func examples(_ range: Range<Int>) -> [Double] { files[range].map { numbers[$0] } }
    func place(of example: Int) -> String { names[files[example]] }
}
