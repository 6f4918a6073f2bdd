/// The range, the resolution and the quantiles of one quantity in real examples.
package struct ValueScale: Sendable {
    private let mean: Double, deviation: Double
    /// The lowest level and the distance between levels, if the values lie on a grid as pixels do.
    private let levels: (origin: Double, step: Double)?
    /// The least value and quantiles of the others, standardised and strictly ascending; at least two.
    private var knots: [Float] = []
    /// True if many values are the least one, as in rain and on a black background.
    let isSparse: Bool

    private static let mostBins = 32, mostValues = 1 << 17, fewestLevels = 16

    /// Traps: without a value.
    package init(_ all: [Double]) {
        let values = stride(from: 0, to: all.count, by: (all.count / Self.mostValues) | 1).map { all[$0] }.sorted()
        let (count, span) = (Double(values.count), values[values.count - 1] - values[0])
        let mean = values.reduce(0) { $0 + $1 / count }
        // In units of the span, no square overflows.
        let squares = values.reduce(0) { $0 + ($1 - mean) / span * (($1 - mean) / span) }
        (self.mean, deviation) = (mean, span > 0 ? span * (squares / count).squareRoot() : max(1, abs(mean)))

        let gaps = zip(values.dropFirst(), values).map(-).filter { $0 > 0 }.sorted()
        let step = gaps.count + 1 < Self.fewestLevels ? 0 : span / (span / gaps[gaps.count / 2]).rounded()
        let isGrid = step > 0 && values.allSatisfy { abs(($0 - values[0]).remainder(dividingBy: step)) < 0.1 * step }
        levels = isGrid ? (values[0], step) : nil

        let others = Array(values.drop { $0 == values[0] })
        isSparse = 10 * others.count < 9 * values.count
        let quantiles =
            others.isEmpty ? [] : (1...Self.mostBins).map { others[$0 * (others.count - 1) / Self.mostBins] }
        knots = Set(([values[0]] + quantiles).map(standardised)).sorted()
        if knots.count < 2 { knots.append(knots[0] + 1) }
    }

    /// A value in standard deviations from the mean, after it is rounded to the data's levels. A network never hits a level
    /// exactly, and a judge would look at nothing else.
    package func standardised(_ value: Double) -> Float {
        let rounded = levels.map { $0.origin + $0.step * ((value - $0.origin) / $0.step).rounded() } ?? value
        return Float(min(1e6, max(-1e6, (rounded - mean) / deviation)))
    }

    var binCount: Int { knots.count - 1 }

    /// The rank of a standardised value: 0 for the least real one, 1 for the greatest, and a little beyond them for others.
    package func rank(of value: Float) -> Float {
        var (low, count) = (0, value <= knots[0] ? 1 : binCount)
        while count > 1 {
            low += knots[low + count / 2] <= value ? count / 2 : 0
            count -= count / 2
        }
        let place = Float(low) + (value - knots[low]) / (knots[low + 1] - knots[low])
        return min(1.2, max(-0.2, place / Float(binCount)))
    }

    /// True if a linear scale would show most values as black.
    package var isSkewed: Bool { knots[3 * binCount / 4] - knots[0] < 0.15 * (knots[binCount] - knots[0]) }
}
