import DMDFiles
import Foundation

// No network draws the distribution of a column exactly. Its errors there can be measured with many samples, and undone by the decoding.
extension TableCoding {
    private static let rounds = 32
    /// Fewer samples say too little about a curve.
    private static let fewestForCurve = 100

    /// So many of a student's rows tell its distributions better than the data tell theirs.
    package var calibrationCount: Int { min(10 * rowCount, 200_000, (1 << 25) / layout.width) }

    /// The coding with which these finite `rows` of a network have the data's distribution in each quantity.
    ///
    /// The pieces get a ``Boost`` for their probabilities. The curves get the network's quantiles in place of the normal ones, which is
    /// quantile mapping. Each row has its `conditions`. The coding must not be calibrated yet.
    func calibrated(to rows: [Float], conditions: [[Double]], sigmaData: Float) -> Self {
        var (coding, boosts, chosen) = (self, [Boost](), [[Int]]())
        for (index, places) in layout.entryPlaces.enumerated() {
            let scores = scores(
                of: index, in: rows, places: places, earlier: chosen, conditions: conditions, sigmaData: sigmaData)
            let own = Self.boosts(
                for: scores, shares: Array(shares.numbers[firstCurves[index]...].prefix(places.count)))
            boosts += own.isEmpty ? [Boost(strength: 0)] : own
            chosen.append(Self.winners(scores, count: conditions.count) { own[$1].applied(to: $0) })
        }
        var drawn = boosts.map { _ in [Double]() }
        forEachNumber(of: rows, pieces: chosen, sigmaData: sigmaData) { _, _, curve, z in drawn[curve].append(z) }
        (coding.factors, coding.offsets) = (Packed(boosts.map(\.factor)), Packed(boosts.map(\.offset)))
        coding.curves = curves.following(drawn.map { $0.count < Self.fewestForCurve ? [] : $0.sorted() })
        return coding
    }

    /// Raises a piece's probability. A factor moves the rows in which the network is in doubt. A sharp network may have too few of
    /// these, and probabilities just below 0 in all others, so an offset begins where the factor ends.
    private struct Boost {
        static let mostLogFactor: Float = 3
        let factor: Float, offset: Float

        init(strength: Float) {
            (factor, offset) = (exp(min(Self.mostLogFactor, strength)), 0.02 * max(0, strength - Self.mostLogFactor))
        }

        func applied(to probability: Float) -> Float { (probability + offset) * factor }
    }

    /// Those with which the pieces come nearest to their `shares` of the rows of `scores`. Each moves by steps that halve when it turns.
    private static func boosts(for scores: [Float], shares: [Float]) -> [Boost] {
        guard !shares.isEmpty else { return [] }
        let count = scores.count / shares.count
        var (strengths, steps) = (shares.map { _ in Float(0) }, shares.map { _ in Float(0) })
        var best = (error: Float.infinity, boosts: [Boost]())
        for _ in 0..<rounds {
            let boosts = strengths.map(Boost.init)
            var lacking = shares.map { $0 * Float(count) }
            for piece in winners(scores, count: count, { boosts[$1].applied(to: $0) }) { lacking[piece] -= 1 }
            if case let error = lacking.reduce(0, { $0 + abs($1) }), error < best.error { best = (error, boosts) }
            for (piece, rows) in lacking.enumerated() where abs(rows) >= 1 {
                let step = steps[piece]
                steps[piece] =
                    step == 0 ? copysign(0.5, rows) : step * rows > 0 ? min(1.2, 0.5 / abs(step)) * step : -step / 2
                strengths[piece] = max(-Boost.mostLogFactor, strengths[piece] + steps[piece])
            }
        }
        return best.boosts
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
