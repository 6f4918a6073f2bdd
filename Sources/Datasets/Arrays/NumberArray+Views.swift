import DMDFiles
import Synchronization

/// For each place along each axis, how many stored numbers lie before it.
typealias AxisOrder = [[Int]]

extension AxisOrder {
    /// Where each number is stored, with the last axis the fastest.
    var places: [Int] { reduce([0]) { outer, axis in outer.flatMap { place in axis.map { place + $0 } } } }
}

// Arrays that read the numbers of others.
extension NumberArray {
    /// Parts with so many examples of these `sizes`, one after the other. `read` and `place` count the examples within a part.
    init(
        name: String, counts: [Int], sizes: [Int] = [], kind: NumberKind, firstDimension: FirstDimension = .unknown,
        read: @escaping @Sendable (_ part: Int, Range<Int>) throws(DatasetError) -> [Double],
        place: @escaping @Sendable (_ part: Int, _ example: Int) -> String
    ) {
        let (parts, all) = (counts.consecutiveRanges, [counts.reduce(0, +)] + sizes)
        @Sendable func find(_ example: Int) -> (part: Int, example: Int) {
            var (low, high) = (0, parts.count)
            while high - low > 1 {
                let middle = (low + high) / 2
                if parts[middle].lowerBound <= example { low = middle } else { high = middle }
            }
            return (low, example - parts[low].lowerBound)
        }
        self.init(name: name, sizes: all, kind: kind, firstDimension: firstDimension) { range throws(DatasetError) in
            var (numbers, rest) = ([Double](), range)
            numbers.reserveCapacity(sizes.reduce(range.count, *))
            while let (part, first) = rest.first.map(find) {
                let own = first..<min(counts[part], first + rest.count)
                numbers += try read(part, own)
                rest = rest.dropFirst(own.count)
            }
            return numbers
        }
        locate = { place(find($0).part, find($0).example) }
    }

    /// A number for each of some files, which belongs to all its examples.
    init(constants: [Double], kind: NumberKind, counts: [Int], names: [String]) {
        self.init(
            name: names[0], counts: counts, kind: kind, read: { Array(repeating: constants[$0], count: $1.count) },
            place: { file, _ in names[file] })
    }

    /// For an array whose axes, or the places along them, are stored in another order.
    func reordered(_ order: AxisOrder) -> Self {
        var array = self
        array.examples = { [width] range throws(DatasetError) in
            let places = ([Array(order[0][range])] + order.dropFirst()).places
            guard let least = places.min(), let most = places.max() else { return [] }
            let numbers = try examples(least / width..<most / width + 1)
            return places.map { numbers[$0 - least / width * width] }
        }
        return array
    }

    /// For an array whose last dimension counts the examples. It is read into memory as a whole.
    ///
    /// The other dimensions keep their order, unless the program that wrote the file shows all of them in reverse.
    var turned: Self {
        let last = sizes.count - 1
        let kept = Mutex<[Double]?>(nil)
        let others = isReversed ? (0..<last).reversed() : Array(0..<last)
        let places = others.map { axis in (0..<sizes[axis]).map { sizes[(axis + 1)...].reduce($0, *) } }.places
        let turnedSizes = ([last] + others).map { sizes[$0] }
        return Self(name: name, sizes: turnedSizes, kind: kind, unit: unit) { range throws(DatasetError) in
            try kept.withLock { (kept) throws(DatasetError) in
                let all = if let kept { kept } else { try examples(0..<count) }
                kept = all
                return range.flatMap { example in places.map { all[$0 + example] } }
            }
        }
    }

    /// For maps or volumes in which the same places are missing in all examples, such as the land in maps of the sea. It reads them as
    /// the median of the first example, which leaves the networks nothing to learn there. NaN stands wherever an example's gaps differ
    /// from the mask, so that no number under it is lost unnoticed.
    ///
    /// The mask is what the first and the last example lack. It reads the last only if the first has gaps.
    var masked: Self {
        guard sizes.count > 2, let first = try? examples(0..<1), first.contains(where: \.isNaN),
            let last = try? examples(count - 1..<count)
        else { return self }
        let (places, known) = (first.indices.filter { first[$0].isNaN && last[$0].isNaN }, first.filter(\.isFinite))
        guard !places.isEmpty, !known.isEmpty else { return self }
        let (missing, filler) = (Array(RangeSet(places, within: first).ranges), known.sorted()[known.count / 2])
        var array = self
        array.mask = (missing, examples)
        array.examples = { range throws(DatasetError) in
            var numbers = try examples(range)
            for start in stride(from: 0, to: numbers.count, by: width) {
                for place in missing.joined() { numbers[start + place] = numbers[start + place].isNaN ? filler : .nan }
            }
            return numbers
        }
        return array
    }
}
