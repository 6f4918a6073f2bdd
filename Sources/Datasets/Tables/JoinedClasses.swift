import DMDFiles

/// A column of words in which the classes of very few rows are one.
struct JoinedClasses: NumberArray {
    let words: [String]?
    /// How many classes are joined, and their share of the rows.
    let joinedCount: Int, share: Double
    private let array: any NumberArray
    /// The new number of each class.
    private let numbers: [Double]

    /// Nil if no class has fewer than `fewestRows` rows. A gap tells nothing, however rare it is.
    init?(_ array: any NumberArray, fewestRows: Int) throws(DatasetError) {
        guard let all = array.words, fewestRows > 1 else { return nil }
        var sizes = all.map { ["", "(missing)"].contains($0) ? fewestRows : 0 }
        for batch in (0..<array.count).batches(ofRowsOf: 1) where sizes.contains(where: { $0 < fewestRows }) {
            for number in try array.examples(batch) { sizes[Int(number)] += 1 }
        }
        let rare = sizes.filter { $0 < fewestRows }
        if rare.isEmpty { return nil }
        let joined = zip(all, sizes).map { $1 < fewestRows ? Field.rareClasses : $0 }
        let words = Set(joined).sorted()
        let places = Dictionary(uniqueKeysWithValues: words.enumerated().map { ($1, Double($0)) })
        (self.array, self.words, numbers) = (array, words, joined.map { places[$0, default: 0] })
        (joinedCount, share) = (rare.count, Double(rare.reduce(0, +)) / Double(array.count))
    }

    var name: String { array.name }
    var sizes: [Int] { array.sizes }
    var kind: NumberKind { array.kind }
    func place(of example: Int) -> String { array.place(of: example) }
    func examples(_ range: Range<Int>) throws(DatasetError) -> [Double] {
        try array.examples(range).map { numbers[Int($0)] }
    }
}
