import DMDFiles
import Glibc

/// A shower as its sum divided by the particle's energy, the share of each layer in the sum, and the share of each cell in its layer. So
/// errors in the many small cells do not change the sum.
struct EnergyShares {

    /// The cells of each layer.
    let parts: [Int]
    /// True if cells enter as the roots of their shares.
    let hasRoots: Bool

    /// Other shares enter as ln(1 + share / floor). A layer can have a small share in a shower of high energy, and its energy
    /// still matters.
    private static let layerFloor: Float = 1e-6, cellFloor: Float = 1e-3
    private static let emptyShare: Float = 1e-9, emptySlope: Float = 10

    func encoded(_ example: [Float], energy: Float) -> [Float] {
        let cells = parts.consecutiveRanges.map { example[$0] }
        let sums = cells.map { $0.reduce(0, +) }
        let total = sums.reduce(0, +)
        return [total / energy] + Self.shares(sums, of: total, Self.layerFloor)
            + zip(cells, sums).flatMap { cells, sum in
                hasRoots
                    ? cells.map { sum > 0 ? ($0 / sum).squareRoot() : 0 } : Self.shares(cells, of: sum, Self.cellFloor)
            }
    }

    /// `cut` empties a cell below the detector's threshold.
    func decoded(_ numbers: [Float], energy: Float, cut: (Float) -> Float) -> [Float] {
        let total = max(0, numbers[0]) * energy
        let energies = Self.filled(total, numbers[1...parts.count].map(Self.share))
        var first = 1 + parts.count
        return zip(parts, energies).flatMap { count, energy in
            defer { first += count }
            let shares = numbers[first..<first + count].map(hasRoots ? Self.square : Self.share)
            let cells = Self.filled(energy, shares)
            // The energy of values below the threshold goes to the other cells.
            let kept = cells.map(cut)
            let sum = kept.reduce(0, +)
            return sum > 0 ? kept.map { $0 * energy / sum } : kept
        }
    }

    /// The same as operations that other programs do.
    func decoded(_ numbers: GraphValue, energy: GraphValue, cut: (GraphValue) -> GraphValue) -> GraphValue {
        /// Divides energies in proportion to `shares`, which need not add up to them. Each energy has one of the `counts` of
        /// them. If all its shares are 0, so are the results.
        func filled(_ energies: GraphValue, _ shares: GraphValue, _ counts: [Int]) -> GraphValue {
            let sums = shares.reduced(.sum, lengths: counts).atLeast(Float.leastNormalMagnitude)
            return shares / sums[counts.owners] * energies[counts.owners]
        }
        func shares(_ logarithms: GraphValue) -> GraphValue { logarithms.exponentialMinus1.atLeast(0) }
        func squares(_ roots: GraphValue) -> GraphValue {
            let above = roots.atLeast(0)
            return above * above + (roots.atMost(0) * Self.emptySlope).exponential * Self.emptyShare
        }
        let energies = filled(numbers[0].atLeast(0) * energy, shares(numbers[1..<1 + parts.count]), [parts.count])
        let cells = numbers[1 + parts.count..<numbers.count]
        return filled(energies, cut(filled(energies, hasRoots ? squares(cells) : shares(cells), parts)), parts)
    }

    private static func shares(_ parts: some Sequence<Float>, of sum: Float, _ floor: Float) -> [Float] {
        parts.map { sum > 0 ? log(1 + $0 / sum / floor) : 0 }
    }

    /// The share whose logarithm a network has made, in units of the floor.
    private static func share(_ logarithm: Float) -> Float {
        max(0, exp(min(ArrayTransform.mostLogarithm, logarithm)) - 1)
    }

    /// The share whose root a network has made. Below 0, the cell is empty. If all cells of a layer are, the second term
    /// gives the layer's energy to the cell that is nearest to 0.
    private static func square(_ root: Float) -> Float {
        let positive = max(0, root)
        return positive * positive + emptyShare * exp(emptySlope * min(0, root))
    }

    /// Divides an energy in proportion to `shares`, which need not add up to 1.
    private static func filled(_ energy: Float, _ shares: [Float]) -> [Float] {
        let sum = shares.reduce(0, +)
        return shares.map { sum > 0 ? $0 / sum * energy : 0 }
    }
}
