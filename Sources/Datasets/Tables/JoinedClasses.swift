import DMDFiles

/// A column of words in which the classes of very few rows or people are one.
struct JoinedClasses {
    private(set) var array: NumberArray
    /// How many classes are joined, and their share of the rows.
    let joinedCount: Int, share: Double

    /// Nil if no class has fewer than `fewestRows` rows, of which those of one of the `people` count once. A gap tells nothing, however
    /// rare it is.
    init?(_ array: NumberArray, fewestRows: Int, people: NumberArray?) throws(DatasetError) {
        guard let all = array.words, fewestRows > 1 else { return nil }
        var (sizes, holders) = (all.map { _ in 0 }, all.map { _ in Set<Double>() })
        var rare = Set(all.indices.filter { !["", "(missing)"].contains(all[$0]) })
        for batch in (0..<array.count).batches(ofRowsOf: 1) where !rare.isEmpty {
            let owners = try people?.examples(batch) ?? batch.map(Double.init)
            for (own, owner) in zip(try array.examples(batch).map { Int($0) }, owners) where rare.contains(own) {
                sizes[own] += 1
                if holders[own].insert(owner).inserted, holders[own].count == fewestRows { rare.remove(own) }
            }
        }
        if rare.isEmpty { return nil }
        let joined = all.indices.map { rare.contains($0) ? Field.rareClasses : all[$0] }
        let words = Set(joined).sorted()
        let places = Dictionary(uniqueKeysWithValues: words.enumerated().map { ($1, Double($0)) })
        let numbers = joined.map { places[$0, default: 0] }
        (joinedCount, share) = (rare.count, Double(rare.reduce(0) { $0 + sizes[$1] }) / Double(array.count))
        self.array = array
        self.array.words = words
        self.array.examples = { range throws(DatasetError) in try array.examples(range).map { numbers[Int($0)] } }
    }
}
