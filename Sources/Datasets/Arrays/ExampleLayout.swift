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
    let first: NumberArray
    /// The stored axis that is its first.
    private let countingAxis: Int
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

    /// Opens each file once, and leaves only the first one open. `countsLast` is true if the last dimension counts the examples.
    ///
    /// Throws: if a file has no such array, or if examples in one file have other sizes than those in another.
    init(files: [String], array: String, countsLast: Bool = false, hints: TableHints) throws(DatasetError) {
        (self.files, self.array, self.countsLast, self.hints) = (files, array, countsLast, hints)
        let stored = try ArrayFile.openFile(files[0], array: array, hints: hints)
        first = Self.arranged(stored, countsLast)
        countingAxis = countsLast && Self.canTurn(stored) ? stored.sizes.count - 1 : 0
        var (counts, numbers) = ([first.count], try Self.singleNumber(first).map { [$0] })
        var (kind, words) = (first.kind, first.words.map(Set.init))
        for file in files.dropFirst() {
            let next = try Self.arranged(ArrayFile.openFile(file, array: array, hints: hints), countsLast)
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
            if let unit = first.unit, let other = next.unit, other != unit {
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

    /// A list can have a second dimension of 1.
    private static func canTurn(_ array: NumberArray) -> Bool { array.sizes.dropFirst().last ?? 1 > 1 }

    private static func arranged(_ array: NumberArray, _ countsLast: Bool) -> NumberArray {
        countsLast && canTurn(array) ? array.turned : array
    }

    private static func singleNumber(_ array: NumberArray) throws(DatasetError) -> Double? {
        array.isSingleNumber ? try array.examples(0..<1)[0] : nil
    }

    /// The array with all examples. `counts` are those of the files' examples: a single number belongs to all in its file.
    ///
    /// Only one file is open at a time. `note` says that a file has its grid at another place than the first.
    ///
    /// Throws: if the files say that the places of their arrays mean different things.
    func joined(_ layout: ExampleLayout, counts others: [Int]) throws(DatasetError) -> (
        array: NumberArray, note: String?
    ) {
        // A list in a file of its own can have a number for each of the other files.
        let isOneEach = layout == .files && files.count == others.count
        let names = files.map { ArrayFile.name(of: array, in: $0) }
        if let singleNumbers {
            let counts = isOneEach || others.count != files.count ? counts : others
            return (NumberArray(constants: singleNumbers, kind: kind, counts: counts, names: names), nil)
        }
        if files.count == 1 && !isOneEach { return (first, nil) }
        var note: String?
        let labels = try ArrayLabels(of: array, in: files[0], hints)
        let orders = try files.indices.map { file throws(DatasetError) in
            file == 0 ? nil : try labels?.order(in: files[file], counting: isOneEach ? nil : countingAxis, note: &note)
        }
        let last = Mutex((file: 0, array: first))
        @Sendable func open(_ file: Int) throws(DatasetError) -> NumberArray {
            try last.withLock { (last) throws(DatasetError) in
                if last.file == file { return last.array }
                let stored = try ArrayFile.openFile(files[file], array: array, hints: hints)
                last = (file, Self.arranged(orders[file].map(stored.reordered) ?? stored, countsLast))
                return last.array
            }
        }
        let places = Dictionary(uniqueKeysWithValues: (words ?? []).enumerated().map { ($1, Double($0)) })
        var joined = NumberArray(
            name: names[0], counts: isOneEach ? files.map { _ in 1 } : counts,
            sizes: Array(first.sizes.dropFirst(isOneEach ? 0 : 1)), kind: kind
        ) { file, range throws(DatasetError) in
            let part = try open(file)
            let numbers = try part.examples(isOneEach ? 0..<part.count : range)
            return part.words.map { own in numbers.map { places[own[Int($0)], default: 0] } } ?? numbers
        } place: { file, example in
            (isOneEach ? nil : try? open(file).place(of: example)) ?? names[file]
        }
        (joined.words, joined.time) = (words, first.time)
        return (joined, note)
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
