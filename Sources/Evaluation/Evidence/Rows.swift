// Arithmetic on rows of numbers, for statistics and judges.

extension [Float] {
    var mean: Float { Float(reduce(0) { $0 + Double($1) } / Double(Swift.max(1, count))) }

    /// 0 if there are no values.
    var median: Float { isEmpty ? 0 : sorted()[count / 2] }
    /// The median distance from the median.
    var medianDeviation: Float { map { [median] in abs($0 - median) }.median }

    /// The mean and the standard deviation.
    var moments: (mean: Double, deviation: Double) {
        let mean = reduce(0) { $0 + Double($1) } / Double(count)
        return (mean, (reduce(0) { $0 + (Double($1) - mean) * (Double($1) - mean) } / Double(count)).squareRoot())
    }

    func share(where matches: (Float) -> Bool) -> Float { Float(count(where: matches)) / Float(count) }

    /// The scalar product. Traps: if `other` is shorter.
    func dot(_ other: [Float]) -> Float {
        var sums = SIMD8<Float>.zero
        for start in stride(from: 0, to: count - 7, by: 8) {
            for lane in 0..<8 { sums[lane] += self[start + lane] * other[start + lane] }
        }
        return (count / 8 * 8..<count).reduce(sums.sum()) { $0 + self[$1] * other[$1] }
    }

    /// Those of about 300 to 600 of the values.
    func quantiles(_ shares: [Float]) -> [Float] {
        let sorted = stride(from: 0, to: count, by: (count / 300) | 1).map { self[$0] }.sorted()
        return shares.map { sorted[Int($0 * Float(sorted.count))] }
    }

    /// The ranks from -1 to 1. Equal values share their mean rank.
    var centredRanks: [Float] {
        let order = indices.sorted { self[$0] < self[$1] }
        var (ranks, start) = (self, 0)
        while start < count {
            let end = order[start...].firstIndex { self[$0] != self[order[start]] } ?? count
            for place in order[start..<end] { ranks[place] = Float(start + end) / Float(count) - 1 }
            start = end
        }
        return ranks
    }
}

/// Brings every column to a mean of 0 and a deviation of 1.
struct Standardisation {
    private let means: [Float], factors: [Float]

    init(_ rows: [[Float]]) {
        var sums = [Double](repeating: 0, count: rows[0].count)
        var squares = sums
        for row in rows {
            for column in sums.indices { sums[column] += Double(row[column]) }
        }
        let means = sums.map { Float($0 / Double(rows.count)) }
        for row in rows {
            for column in squares.indices {
                let difference = Double(row[column]) - Double(means[column])
                squares[column] += difference * difference
            }
        }
        self.means = means
        factors = squares.map { $0 > 0 ? Float(min(1e30, (Double(rows.count) / $0).squareRoot())) : 0 }
    }

    func callAsFunction(_ row: [Float]) -> [Float] {
        row.indices.map { min(10, max(-10, (row[$0] - means[$0]) * factors[$0])) }
    }
}
