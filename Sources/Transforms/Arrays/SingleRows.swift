import DMDFiles
import Foundation

// A student must not hold the values of single rows, which anybody could read from its files.

extension [Double] {
    /// These ascending values, with others in the place of those that fewer than `fewestRows` rows have.
    ///
    /// Such a value becomes the mean of `fewestRows` neighbours, at the resolution of all (microaggregation). If too few lie between two
    /// frequent values, they become the nearer one. The outermost `fewestRows - 1` count for nothing, so that no mean shows an outlier.
    func hidingSingleRows(fewestRows: Int) -> Self {
        guard fewestRows > 1 else { return self }
        let tally = Tally(self)
        let (perUnit, isClosed) = (Rounding(tally.values).stepsPerUnit, tally.isClosed(mostValues: Tally.mostListed))
        let inner = count >= 4 * fewestRows ? fewestRows - 1..<count - fewestRows + 1 : indices
        var (hidden, first) = (self, 0)
        let frequent = tally.counts.consecutiveRanges.filter { $0.count >= fewestRows }
        for next in frequent + [count..<count] {
            let (run, neighbours) = (first..<next.lowerBound, [first - 1, next.lowerBound].filter(indices.contains))
            let used = run.clamped(to: inner)
            let size = Swift.min(fewestRows, used.count)
            for place in run {
                let nearest = neighbours.map { self[$0] }.min { abs($0 - self[place]) < abs($1 - self[place]) }
                if let nearest, size < fewestRows {
                    hidden[place] = nearest
                    continue
                }
                // Groups that share a mean keep a column of few values such.
                let wanted = isClosed ? place - (place - used.lowerBound) % size : place - size / 2
                let start = Swift.max(used.lowerBound, Swift.min(wanted, used.upperBound - size))
                let mean = self[start..<start + size].reduce(0, +) / Double(size)
                hidden[place] = perUnit > 0 ? (mean * perUnit).rounded() / perUnit : mean
            }
            first = next.upperBound
        }
        return hidden.sorted()
    }
}

extension ClosedRange<Double> {
    /// Widened to the second digit of its length. An end keeps its sign.
    var coarse: Self {
        func down(_ end: Double) -> Double {
            let step = pow(10, log10(upperBound - lowerBound).rounded(.down) - 1)
            let own = end > 0 && end < step ? pow(10, log10(end).rounded(.down)) : step
            return own.isNormal ? Swift.min(end, (end / own).rounded(.down) * own) : end
        }
        return down(lowerBound)...(0 - down(-upperBound))
    }
}
