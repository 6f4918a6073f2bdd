import DMDFiles

/// Maps or volumes in which the same places are missing in all examples, such as the land in maps of the sea. It reads them as one
/// constant number, which leaves the networks nothing to learn there.
struct MaskedArray: NumberArray {
    let array: any NumberArray
    private let missing: [Range<Int>]
    /// The median of the first example.
    private let filler: Double

    /// Nil if the first and the last example have no missing place in common. It reads the last only if the first has gaps.
    init?(_ array: any NumberArray) {
        guard array.sizes.count > 2, let first = try? array.examples(0..<1), first.contains(where: \.isNaN),
            let last = try? array.examples(array.count - 1..<array.count)
        else { return nil }
        let (places, numbers) = (first.indices.filter { first[$0].isNaN && last[$0].isNaN }, first.filter(\.isFinite))
        guard !places.isEmpty, !numbers.isEmpty else { return nil }
        (self.array, filler) = (array, numbers.sorted()[numbers.count / 2])
        missing = Array(RangeSet(places, within: first).ranges)
    }

    var name: String { array.name }
    var sizes: [Int] { array.sizes }
    var kind: NumberKind { array.kind }
    var unit: String? { array.unit }
    var mask: [Range<Int>]? { missing }
    func place(of example: Int) -> String { array.place(of: example) }

    /// NaN stands wherever an example's gaps differ from the mask, so that no number under it is lost unnoticed.
    func examples(_ range: Range<Int>) throws(DatasetError) -> [Double] {
        var numbers = try array.examples(range)
        for start in stride(from: 0, to: numbers.count, by: width) {
            for place in missing.joined() { numbers[start + place] = numbers[start + place].isNaN ? filler : .nan }
        }
        return numbers
    }
}
