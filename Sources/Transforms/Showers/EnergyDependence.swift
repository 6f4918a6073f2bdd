import DMDTensors
import Glibc

/// A normal distribution for each number of a shower, as a function of the particle's energy.
///
/// The networks learn how far each number is from the mean, in standard deviations. So the small relative fluctuations at 1
/// TeV count as much as the large ones at 1 GeV. Mean and deviation are linear in the logarithm of the energy between some
/// knots, and constant outside.
///
/// A cell is often empty. Its number is what is above 0 of its normal distribution: an empty cell gets a random number below
/// 0, and a network's numbers below 0 are empty cells. So the networks need not learn which numbers are exactly 0, which they
/// do badly.
struct EnergyDependence: Sendable, Equatable, Codable {
    /// The numbers from this one on are cells.
    private let firstCell: Int
    private let knots: LogarithmicKnots
    /// A list for each knot, with a number for each column.
    private let means: [[Float]], deviations: [[Float]]

    /// Learns from rows of numbers, and the energy of each. A row counts for the knots beside it.
    init(_ rows: [[Float]], energies: [Float], firstCell: Int) {
        let columns = (rows.first ?? []).indices
        let knots = LogarithmicKnots(nineAmong: energies)
        let places = energies.map(knots.beside)
        let none = [[Float]](repeating: columns.map { _ in 0 }, count: knots.count)
        let all = columns.map { column in rows.reduce(0) { $0 + $1[column] } / Float(rows.count) }
        var (counts, zeros, sums) = ([Float](repeating: 0, count: knots.count), none, none)
        for (row, place) in zip(rows, places) {
            for (knot, weight) in place {
                counts[knot] += weight
                for column in columns {
                    sums[knot][column] += weight * row[column]
                    if row[column] == 0 { zeros[knot][column] += weight }
                }
            }
        }
        /// If a cell is empty in all rows near a knot, it may still have rare hits. So rows of other energies count a little.
        func others(_ knot: Int, _ column: Int) -> Float {
            0.01 + (counts[knot] > 0 ? zeros[knot][column] / counts[knot] / 2 : 0)
        }
        let means = (0..<knots.count).map { knot in
            columns.map { column in
                let others = others(knot, column)
                return (sums[knot][column] + others * all[column]) / (counts[knot] + others)
            }
        }
        var (squares, allSquares) = (none, none[0])
        for (row, place) in zip(rows, places) {
            for column in columns {
                let difference = row[column] - place.reduce(0) { $0 + $1.weight * means[$1.knot][column] }
                for (knot, weight) in place { squares[knot][column] += weight * difference * difference }
                allSquares[column] += (row[column] - all[column]) * (row[column] - all[column]) / Float(rows.count)
            }
        }
        let normals = (0..<knots.count).map { knot in
            columns.map { column -> (mean: Float, deviation: Float) in
                let (mean, others) = (means[knot][column], others(knot, column))
                let distance = all[column] - mean
                let variance =
                    (squares[knot][column] + others * (allSquares[column] + distance * distance))
                    / (counts[knot] + others)
                return column < firstCell
                    ? (mean, variance > 0 ? variance.squareRoot() : 1) : Self.normal(mean: mean, variance: variance)
            }
        }
        (self.firstCell, self.knots) = (firstCell, knots)
        (self.means, deviations) = (normals.map { $0.map(\.mean) }, normals.map { $0.map(\.deviation) })
    }

    /// The normal distribution that has this mean and variance if numbers below 0 count as 0.
    ///
    /// Formula: with the mean a and a deviation of 1, the mean is m = a Φ(a) + φ(a), and the mean square is Φ(a) + a m.
    private static func normal(mean: Float, variance: Float) -> (mean: Float, deviation: Float) {
        let bound = 4.0
        if mean <= 0 { return (Float(-bound), 1) }
        let (mean, variance) = (Double(mean), Double(variance))
        func moments(_ a: Double) -> (mean: Double, square: Double) {
            let above = NormalDistribution.share(below: a)
            let mean = a * above + exp(-a * a / 2) / (2 * .pi).squareRoot()
            return (mean, above + a * mean)
        }
        let share = mean * mean / (mean * mean + variance)
        if share > bound * bound / (1 + bound * bound) { return (Float(mean), Float(max(variance.squareRoot(), 1e-6))) }
        var (low, high) = (-bound, bound)
        for _ in 0..<20 {
            let (middle, square) = moments((low + high) / 2)
            if middle * middle / square < share { low = (low + high) / 2 } else { high = (low + high) / 2 }
        }
        let deviation = mean / moments(low).mean
        return (Float(low * deviation), Float(deviation))
    }

    private func interpolated(_ lists: [[Float]], at energy: Float) -> [Float] {
        var numbers = [Float](repeating: 0, count: lists[0].count)
        for (knot, weight) in knots.beside(energy) {
            for column in numbers.indices { numbers[column] += weight * lists[knot][column] }
        }
        return numbers
    }

    /// Subtracts the means, and divides by the deviations. Empty cells get random numbers, always the same for a row.
    func standard(_ row: [Float], energy: Float) -> [Float] {
        let (means, deviations) = (interpolated(means, at: energy), interpolated(deviations, at: energy))
        let seed = UInt64(energy.bitPattern) << 32 | UInt64(row[0].bitPattern)
        let noise = RandomStream(seed: seed, purpose: .latentNoise).normal(Shape(1, row.count), step: 0, firstSample: 0)
        return row.indices.map { column in
            let number = (row[column] - means[column]) / deviations[column]
            if column < firstCell || row[column] > 0 { return number }
            // Here `number` is where the cell begins to be empty. Most normal numbers are below it if the cell is often empty.
            // For the others, the tail of the distribution is approximated.
            let drawn = noise.buffer[column]
            return drawn < number ? drawn : number - abs(drawn) / (1 + max(0, -number))
        }
    }

    func original(_ row: [Float], energy: Float) -> [Float] {
        let (means, deviations) = (interpolated(means, at: energy), interpolated(deviations, at: energy))
        return row.indices.map { row[$0] * deviations[$0] + means[$0] }
    }

    /// ``original(_:energy:)`` as operations that other programs do.
    func original(_ row: GraphValue, energy: GraphValue) -> GraphValue {
        let away = (knots.position(energy) - (0..<knots.count).map(Float.init)).absolute
        let weights = (row.graph.constant(1) - away).atLeast(0)
        func interpolated(_ lists: [[Float]]) -> GraphValue { weights.linear(weight: lists.transposed.matrix) }
        return row * interpolated(deviations) + interpolated(means)
    }

    /// False in a damaged file.
    func fits(width: Int) -> Bool {
        (1...1000).contains(knots.count) && 0...width ~= firstCell && means.count == knots.count
            && deviations.count == knots.count
            && (means + deviations).allSatisfy { $0.count == width }
    }
}
