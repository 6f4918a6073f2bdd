import DMDFiles
import Foundation

// No network draws the distribution of a column exactly. Its errors there can be measured with many samples, and undone by the decoding.
extension TableCoding {
    /// The logarithm of the largest factor for a piece. Rows in which the network has no doubt stay as they are.
    private static let mostLogFactor: Float = 3
    private static let rounds = 24
    /// Fewer samples say too little about a curve.
    private static let fewestForCurve = 100

    /// So many of a student's rows tell its distributions better than the data tell theirs.
    package var calibrationCount: Int { min(10 * rowCount, 200_000, (1 << 25) / layout.width) }

    /// The coding with which these finite `rows` of a network have the data's distribution in each quantity.
    ///
    /// The pieces get factors for their probabilities. The curves get the network's quantiles in place of the normal ones, which is quantile
    /// mapping. Each row has its `conditions`.
    func calibrated(to rows: [Float], conditions: [[Double]], sigmaData: Float) -> Self {
        let all = stride(from: 0, to: rows.count, by: layout.width).map { Array(rows[$0..<$0 + layout.width]) }
        var (coding, factors, chosen) = (self, factors.numbers, all.map { _ in [Int]() })
        for (index, places) in layout.entryPlaces.enumerated() {
            var scores: [Float] = []
            for (number, row) in all.enumerated() {
                appendScores(
                    of: index, entries: row[places], earlier: chosen[number],
                    conditions: conditions[number], sigmaData: sigmaData, to: &scores)
            }
            let curves = firstCurves[index]..<firstCurves[index] + places.count
            let own = Self.factors(for: scores, shares: Array(shares.numbers[curves]))
            for (curve, factor) in zip(curves, own) { factors[curve] *= factor }
            for number in all.indices { chosen[number].append(Self.winner(ofRow: number, scores, own)) }
        }
        var drawn = factors.map { _ in [Double]() }
        for (row, pieces) in zip(all, chosen) {
            forEachNumber(of: row, pieces: pieces, sigmaData: sigmaData) { _, curve, z in drawn[curve].append(z) }
        }
        coding.factors = Packed(factors)
        coding.curves = curves.following(drawn.map { $0.count < Self.fewestForCurve ? [] : $0.sorted() })
        return coding
    }

    private static func winner(ofRow row: Int, _ scores: [Float], _ factors: [Float]) -> Int {
        let first = row * factors.count
        return factors.indices.reduce(0) {
            scores[first + $1] * factors[$1] >= scores[first + $0] * factors[$0] ? $1 : $0
        }
    }

    /// The factors with which the pieces win their `shares` of the rows of `scores`. Each moves by steps that halve when it turns.
    private static func factors(for scores: [Float], shares: [Float]) -> [Float] {
        guard !shares.isEmpty else { return [] }
        let count = scores.count / shares.count
        var (logarithms, steps) = (shares.map { _ in Float(0) }, shares.map { _ in Float(0) })
        for _ in 0..<rounds {
            var (lacking, factors) = (shares.map { $0 * Float(count) }, logarithms.map(exp))
            for row in 0..<count { lacking[winner(ofRow: row, scores, factors)] -= 1 }
            for (piece, rows) in lacking.enumerated() where abs(rows) >= 1 {
                let step = steps[piece]
                steps[piece] =
                    step == 0 ? copysign(0.5, rows) : step * rows > 0 ? min(1.2, 0.5 / abs(step)) * step : -step / 2
                logarithms[piece] = min(mostLogFactor, max(-mostLogFactor, logarithms[piece] + steps[piece]))
            }
        }
        return logarithms.map(exp)
    }
}

extension ColumnCurves {
    /// The curves for z that are distributed like the `sorted` ones of each curve. A curve without any stays as it is.
    fileprivate func following(_ sorted: [[Double]]) -> Self {
        var moved = segments.numbers
        for (column, drawn) in zip(columns.numbers, sorted) where !drawn.isEmpty {
            func quantile(like z: Double) -> Double {
                let place = max(0, NormalDistribution.share(below: z) * Double(drawn.count) - 0.5)
                let (low, high) = (drawn[Int(place)], drawn[min(drawn.count - 1, Int(place) + 1)])
                return low + (high - low) * (place - place.rounded(.down))
            }
            for place in column.places {
                (moved[place].start, moved[place].end) = (
                    quantile(like: moved[place].start), quantile(like: moved[place].end)
                )
            }
        }
        return Self(columns: columns, segments: Packed(moved))
    }
}

extension ArrayTransform {
    /// For a table, the transform that suits a network with these `rows`: see ``TableCoding``.
    package func calibrated(to rows: [Float], conditions: [[Double]], sigmaData: Float) -> Self {
        var transform = self
        if let table {
            transform.scaling = .table(table.calibrated(to: rows, conditions: conditions, sigmaData: sigmaData))
        }
        return transform
    }
}
