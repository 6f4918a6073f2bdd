import Glibc

/// Statistics of one channel of one example: its levels, its differences along each axis, its coarse form, and its patches.
struct FieldStatistics {
    static let names =
        [
            "mean", "contrast", "lowest value", "highest value", "fraction of empty places",
            "fraction of equal neighbours",
        ]
        + namesOfDetail
    /// Blur lowers these, and grain raises them.
    static let namesOfDetail = ["sharpness", "fine detail"]

    /// Those of the ``names``. Contrast is the standard deviation, and sharpness the mean difference between neighbours in
    /// this unit. Fine detail is the mean second difference over the mean first one. All three are logarithms.
    private(set) var observables: [Float] = []
    private(set) var further: [Float] = []

    /// Height, width and depth.
    private let block: [Int]
    private static let tiny: Float = 1e-6

    /// `values` are standardised by `scale`, which also gives their `ranks`.
    init(_ values: [Float], ranks: [Float], block: [Int], _ scale: ValueScale) {
        self.block = block
        let (mean, lowest, highest) = (values.mean, values.min() ?? 0, values.max() ?? 0)
        let contrast = addMoments(of: values.map { $0 - mean })
        let quantiles = values.quantiles([0.02, 0.1, 0.25, 0.5, 0.75, 0.9, 0.98])
        further += quantiles + ([lowest, highest] + quantiles).map { ($0 - mean) / contrast }
        further += [lowest, highest].map { end in values.share { $0 == end } }
        addHistogram(of: ranks, bins: scale.binCount)

        var (steps, bends, flats): ([Float], [Float], [Float]) = ([], [], [])
        for axis in 0..<3 where block[axis] > 1 {
            let first = differences(of: values, along: axis, length: block[axis])
            let step = addSizes(of: first, unit: contrast)
            steps.append(step)
            flats.append(first.share { $0 == 0 })
            addProfile(of: first, along: axis, unit: step)
            if block[axis] > 2 {
                bends.append(addSizes(of: differences(of: first, along: axis, length: block[axis] - 1), unit: step))
            }
        }
        addCoarseForm(of: ranks)
        if scale.isSparse { addPatches(of: ranks.map { $0 > 0 }) }
        observables = [
            mean, log(contrast), lowest, highest, scale.isSparse ? ranks.share { $0 <= 0 } : 0, flats.mean,
            log(steps.mean / contrast),
            bends.isEmpty ? 0 : log(bends.mean / steps.mean),
        ]
    }

    /// Those of two channels' values and of their differences, as Fisher's z, which spreads values near 1.
    static func correlations(_ first: [Float], _ second: [Float]) -> [Float] {
        let centred = [first, second].map { values in values.map { [mean = values.mean] in $0 - mean } }
        return [centred, centred.map { zip($0.dropFirst(), $0).map(-) }].map { pair in
            let norms = pair[0].dot(pair[0]).squareRoot() * pair[1].dot(pair[1]).squareRoot()
            return atanh(0.9999 * min(1, max(-1, pair[0].dot(pair[1]) / (norms + tiny))))
        }
    }

    private func stride(of axis: Int) -> Int { block[(axis + 1)...].reduce(1, *) }

    /// The axis has `length` places in `values`, and one fewer in the result.
    private func differences(of values: [Float], along axis: Int, length: Int) -> [Float] {
        let step = stride(of: axis)
        let (lines, count) = (values.count / (length * step), (length - 1) * step)
        var result = [Float](repeating: 0, count: lines * count)
        for line in 0..<lines {
            let start = line * length * step
            for place in 0..<count {
                result[line * count + place] = values[start + place + step] - values[start + place]
            }
        }
        return result
    }

    /// Skewness and kurtosis about 0. Returns the root mean square.
    private mutating func addMoments(of values: [Float]) -> Float {
        let count = Float(values.count)
        let size = (values.dot(values) / count).squareRoot() + Self.tiny
        let squares = values.map { $0 * $0 / (size * size) }
        further += [asinh(squares.dot(values) / (size * count)), log(1 + squares.dot(squares) / count)]
        return size
    }

    /// How large some differences are, and how unequal. Returns their mean size.
    private mutating func addSizes(of differences: [Float], unit: Float) -> Float {
        let sizes = differences.map(abs)
        let (mean, root) = (sizes.mean + Self.tiny, addMoments(of: differences))
        further += [
            log(mean), log(mean / unit), log(root / mean), sizes.share { $0 < Self.tiny }, differences.mean / mean,
        ]
        further += (sizes.quantiles([0.25, 0.5, 0.9]) + [sizes.max() ?? 0]).map { log(0.01 + $0 / mean) }
        return mean
    }

    /// The sizes of the differences at both borders and at every fourth place, where padding and strides leave their marks.
    private mutating func addProfile(of differences: [Float], along axis: Int, unit: Float) {
        let (step, length) = (stride(of: axis), block[axis] - 1)
        var (profile, place) = ([Float](repeating: 0, count: length), 0)
        for start in Swift.stride(from: 0, to: differences.count, by: step) {
            for index in start..<start + step { profile[place] += abs(differences[index]) }
            place = place + 1 == length ? 0 : place + 1
        }
        let phases = (0..<min(4, length)).map { Swift.stride(from: $0, to: length, by: 4).map { profile[$0] }.mean }
        let usual = unit * Float(differences.count / length)
        further += ([profile[0], profile[length - 1]] + phases).map { log(0.01 + $0 / usual) }
    }

    /// The roots of the bins' shares, among the values above the data's least.
    private mutating func addHistogram(of ranks: [Float], bins: Int) {
        var counts = [Float](repeating: 0, count: bins)
        for rank in ranks where rank > 0 { counts[min(bins - 1, Int(rank * Float(bins)))] += 1 }
        further += counts.map { [total = max(1, counts.reduce(0, +))] in ($0 / total).squareRoot() }
    }

    /// The sums of up to 4 x 4 parts.
    private mutating func addCoarseForm(of ranks: [Float]) {
        let (rows, columns, line) = (min(4, block[0]), min(4, block[1]), stride(of: 0))
        var sums = [Float](repeating: 0, count: rows * columns)
        for y in 0..<block[0] {
            for column in 0..<columns {
                let places = y * line + column * line / columns..<y * line + (column + 1) * line / columns
                sums[y * rows / block[0] * columns + column] += ranks[places].reduce(0, +)
            }
        }
        further += sums
    }

    /// The number of connected patches of each size, and how often filled places follow each other in each direction.
    private mutating func addPatches(of areFilled: [Bool]) {
        // A margin of two empty places spares the tests for borders.
        let axes = (0..<3).filter { block[$0] > 1 }
        let sides = block.map { $0 > 1 ? $0 + 2 : 1 }
        let strides = [sides[1] * sides[2], sides[2], 1]
        let straight = axes.map { strides[$0] }
        let margin = 2 * straight.reduce(0, +)
        var places: [Int] = []
        var isOpen = [Bool](repeating: false, count: sides.reduce(1, *) + 2 * margin)
        for index in areFilled.indices where areFilled[index] {
            let (line, z) = index.quotientAndRemainder(dividingBy: block[2])
            let place = margin + line / block[1] * strides[0] + line % block[1] * strides[1] + z
            places.append(place)
            isOpen[place] = true
        }
        let diagonal = straight.flatMap { long in straight.filter { $0 < long }.flatMap { [long + $0, long - $0] } }
        let runs = (straight + diagonal).flatMap { step in
            [places.count { isOpen[$0 + step] }, places.count { isOpen[$0 + step] && isOpen[$0 + 2 * step] }]
        }
        var (patches, waiting) = ([Int](repeating: 0, count: 7), [Int]())
        let neighbours = straight + straight.map(-)
        for start in places where isOpen[start] {
            var size = 0
            isOpen[start] = false
            waiting.append(start)
            while let place = waiting.popLast() {
                size += 1
                for step in neighbours where isOpen[place + step] {
                    isOpen[place + step] = false
                    waiting.append(place + step)
                }
            }
            patches[min(6, Int.bitWidth - (size - 1).leadingZeroBitCount)] += 1
        }
        further += (runs + patches).map { Float($0) / Float(max(1, places.count)) }
    }
}
