import Glibc

/// The energies of a shower's layers as numbers for a ``LayerChain``: z = (∛energy - mean) / deviation.
///
/// The cube root makes gamma distributions nearly normal (Wilson and Hilferty 1931). A layer's mean is a parabola in the sixth root of the
/// visible energy, and all layers have one deviation. So the data decide only three numbers for each.
struct LayerRoots: Sendable, Equatable, Codable {
    /// The cube root of the least energy.
    private let leastRoot: Float
    private let deviation: Float
    /// Of the sixth roots of the visible energies.
    private let middle: Float, halfRange: Float
    /// The factors of 1, t and t² in each layer's mean, `[layers, 3]`.
    private let parabolas: [Float]

    /// `showers` has the energies of the layers. Some are above 0 in each.
    init(_ showers: [[Float]], least: Float) {
        let wholes = showers.map { exp(log($0.reduce(0, +)) / 6) }
        let (low, high) = (wholes.min() ?? 1, wholes.max() ?? 1)
        let (middle, halfRange) = ((low + high) / 2, max((high - low) / 2, 1e-2 * high))
        let places = wholes.map { Double(($0 - middle) / halfRange) }
        var squares = 0.0
        parabolas = showers[0].indices.flatMap { layer in
            let fit = Self.parabola(through: showers.map { cbrt(Double($0[layer])) }, at: places)
            squares += fit.squares
            return fit.factors.map { Float($0) }
        }
        (self.middle, self.halfRange, leastRoot) = (middle, halfRange, cbrt(least))
        deviation = max(Float(squares / Double(showers.count * showers[0].count)).squareRoot(), 1e-3 * high * high)
    }

    /// Least squares by Gauss-Jordan elimination. A small ridge decides what equal places leave open.
    private static func parabola(through values: [Double], at places: [Double]) -> (factors: [Double], squares: Double)
    {
        var rows: [SIMD4<Double>] = [[0, 0, 0, 0], [0, 1e-3, 0, 0], [0, 0, 1e-3, 0]]
        for (t, value) in zip(places, values) {
            let row = SIMD4(1, t, t * t, value)
            for power in 0..<3 { rows[power] += row[power] * row }
        }
        for pivot in 0..<3 {
            let row = rows[pivot] / rows[pivot][pivot]
            rows = rows.indices.map { $0 == pivot ? row : rows[$0] - rows[$0][pivot] * row }
        }
        let (a, b, c) = (rows[0].w, rows[1].w, rows[2].w)
        let errors = zip(places, values).map { t, value -> Double in value - a - t * (b + t * c) }
        return ([a, b, c], errors.reduce(0) { $0 + $1 * $1 })
    }

    /// False in a damaged file.
    func fits(layers: Int) -> Bool { parabolas.count == 3 * layers && min(leastRoot, deviation, halfRange) > 0 }

    /// The z of the least energy in each layer. Outside the visible energies of the data, they are those of the nearest.
    func limits(visible: Float) -> [Float] {
        let t = min(1, max(-1, (exp(log(visible) / 6) - middle) / halfRange))
        return stride(from: 0, to: parabolas.count, by: 3).map { first -> Float in
            let mean: Float = parabolas[first] + t * (parabolas[first + 1] + t * parabolas[first + 2])
            return (leastRoot - mean) / deviation
        }
    }

    func numbers(_ energies: [Float]) -> [Float] {
        zip(energies, limits(visible: energies.reduce(0, +))).map { energy, limit -> Float in
            limit + (energy > 0 ? max(1e-4, (cbrt(energy) - leastRoot) / deviation) : -LayerChain.emptyStep)
        }
    }

    /// Added to each margin, it keeps a layer empty that the data never hit. A mixture always has a tail above the limit.
    private var barriers: [Float] {
        stride(from: 0, to: parabolas.count, by: 3).map { parabolas[$0..<$0 + 3] == [0, 0, 0] ? -1e6 : 0 }
    }

    /// The energies for some z, which add up to about the visible one. If all layers would be empty, the one nearest to its limit is not.
    func energies(_ z: ArraySlice<Float>, visible: Float) -> [Float] {
        let margins = zip(zip(z, limits(visible: visible)).map(-), barriers).map(+)
        let lowest = min(0, margins.max() ?? 0)
        return margins.map { margin in
            let root = leastRoot + deviation * max(0, margin)
            return margin < lowest ? 0 : root * root * root
        }
    }

    /// ``limits(visible:)`` as operations that other programs do.
    func limits(visible: GraphValue) -> GraphValue {
        let whole = (visible.atLeast(1e-30).logarithm / 6).exponential
        let t = ((whole - middle) / halfRange).atLeast(-1).atMost(1)
        let factors = (0..<3).map {
            t.graph.constant(stride(from: $0, to: parabolas.count, by: 3).map { parabolas[$0] })
        }
        let means = factors.reversed().dropFirst().reduce(factors[2]) { $1 + t * $0 }
        return (means - leastRoot) / -deviation
    }

    /// How far each z is above its limit, and the energy that it stands for if the layer is not empty.
    func energies(_ z: GraphValue, visible: GraphValue) -> (margins: GraphValue, energies: GraphValue) {
        let margins = z - limits(visible: visible) + barriers
        let roots = margins.atLeast(0) * deviation + leastRoot
        return (margins, roots * roots * roots)
    }
}
