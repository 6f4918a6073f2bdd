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
        var (coding, factors, chosen) = (self, factors.numbers, [[Int]]())
        for (index, places) in layout.entryPlaces.enumerated() {
            let scores = scores(
                of: index, in: rows, places: places, earlier: chosen, conditions: conditions, sigmaData: sigmaData)
            let curves = firstCurves[index]..<firstCurves[index] + places.count
            let own = Self.factors(for: scores, shares: Array(shares.numbers[curves]))
            for (curve, factor) in zip(curves, own) { factors[curve] *= factor }
            chosen.append(Self.winners(scores, factors: own, count: conditions.count))
        }
        var drawn = factors.map { _ in [Double]() }
        forEachNumber(of: rows, pieces: chosen, sigmaData: sigmaData) { _, _, curve, z in drawn[curve].append(z) }
        coding.factors = Packed(factors)
        coding.curves = curves.following(drawn.map { $0.count < Self.fewestForCurve ? [] : $0.sorted() })
        return coding
    }

    /// The factors with which the pieces win their `shares` of the rows of `scores`. Each moves by steps that halve when it turns.
    private static func factors(for scores: [Float], shares: [Float]) -> [Float] {
        guard !shares.isEmpty else { return [] }
        let count = scores.count / shares.count
        var (logarithms, steps) = (shares.map { _ in Float(0) }, shares.map { _ in Float(0) })
        for _ in 0..<rounds {
            var lacking = shares.map { $0 * Float(count) }
            for piece in winners(scores, factors: logarithms.map(exp), count: count) { lacking[piece] -= 1 }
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
