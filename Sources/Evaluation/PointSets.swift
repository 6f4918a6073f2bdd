import DMDKernels

/// The energy distance between two sets of points, in units of length. It is 0 only for equal distributions.
///
/// Formula: 2 E|X - Y| - E|X - X'| - E|Y - Y'| (Székely and Rizzo 2013, equation 2.1). Each mean is over all pairs,
/// including a point with itself, so the result is never negative. Two sets of m and n points of one distribution have
/// (1/m + 1/n) E|X - X'| on average. Compare a distance with this.
package struct EnergyDistance: Sendable {
    private let reference: [Float]
    private let dimensions: Int
    private let spread: Double

    /// Prepares distances to `reference`, `[n, dimensions]`. The distances between its own points are computed only
    /// once, here.
    ///
    /// Traps: if the count is not a positive multiple of the dimensions.
    package init(to reference: [Float], dimensions: Int) {
        precondition(
            !reference.isEmpty && reference.count.isMultiple(of: dimensions),
            "energy distance: \(reference.count) values in points of \(dimensions)")
        (self.reference, self.dimensions) = (reference, dimensions)
        spread = Self.meanDistance(reference, reference, dimensions)
    }

    /// The distance of the points `[m, dimensions]`.
    ///
    /// Traps: if the count is not a positive multiple of the dimensions.
    package func of(_ points: [Float]) -> Double {
        precondition(
            !points.isEmpty && points.count.isMultiple(of: dimensions),
            "energy distance: \(points.count) values in points of \(dimensions)")
        let across = Self.meanDistance(points, reference, dimensions)
        // Rounding may leave a tiny negative number if the sets are equal.
        return max(0, 2 * across - Self.meanDistance(points, points, dimensions) - spread)
    }

    /// The mean over all pairs. It takes 16 distances at a time, because the roots need most of the time.
    private static func meanDistance(_ first: [Float], _ second: [Float], _ dimensions: Int) -> Double {
        let count = second.count / dimensions
        let vectors = (count + 15) / 16
        // One coordinate of 16 points after the other. The last vectors may have room for more points than there are.
        let coordinates = (0..<vectors * dimensions).map { index in
            var vector = Lanes.zero
            for lane in 0..<16 where index / dimensions * 16 + lane < count {
                vector[lane] = second[(index / dimensions * 16 + lane) * dimensions + index % dimensions]
            }
            return vector
        }
        var missing = SIMDMask<SIMD16<Int32>>(repeating: false)
        for lane in 0..<16 { missing[lane] = (vectors - 1) * 16 + lane >= count }

        var total = 0.0
        for point in stride(from: 0, to: first.count, by: dimensions) {
            var sum = Lanes.zero
            for vector in 0..<vectors {
                var squares = Lanes.zero
                for axis in 0..<dimensions {
                    let difference = coordinates[vector * dimensions + axis] - first[point + axis]
                    squares += difference * difference
                }
                let distances = VectorMath.squareRoot(squares)
                sum += vector == vectors - 1 ? distances.replacing(with: 0, where: missing) : distances
            }
            total += Double(sum.sum())
        }
        return total / Double(first.count / dimensions) / Double(count)
    }
}

/// How the points of a set are spread over the modes of a known mixture.
package struct ModeCoverage: Sendable, Equatable {
    /// One mode: the weight it should have, its centre, and the standard deviation in each dimension.
    package struct Mode: Sendable, Equatable {
        package let weight: Double
        package let centre: [Double]
        package let deviation: Double

        package init(weight: Double, centre: [Double], deviation: Double) {
            (self.weight, self.centre, self.deviation) = (weight, centre, deviation)
        }
    }

    /// The share of all points, 0 to 1, that have this mode as their nearest.
    package let shares: [Double]
    /// The number of modes that the points have found. For this, at least half of the points that a mode should have by
    /// its weight must be within three standard deviations of its centre.
    package let found: Int
    /// The largest |share - weight| / weight.
    package let worstWeightError: Double

    private static let radius = 3.0

    /// The coverage of points `[N, dimensions]`.
    ///
    /// Traps: without a mode or a point, or if the count is not a multiple of the dimensions.
    package init(of points: [Float], modes: [Mode]) {
        precondition(!modes.isEmpty && !points.isEmpty, "coverage of \(modes.count) modes by \(points.count) values")
        let dimensions = modes[0].centre.count
        precondition(points.count.isMultiple(of: dimensions), "\(points.count) values in points of \(dimensions)")
        var nearest = [Int](repeating: 0, count: modes.count)
        var close = nearest
        let count = points.count / dimensions
        for n in 0..<count {
            let distances = modes.map { mode in
                mode.centre.enumerated().reduce(0) { sum, coordinate in
                    let difference = Double(points[n * dimensions + coordinate.offset]) - coordinate.element
                    return sum + difference * difference
                }
            }
            let best = distances.indices.min { distances[$0] < distances[$1] } ?? 0
            nearest[best] += 1
            let reach = Self.radius * modes[best].deviation
            if distances[best] <= reach * reach { close[best] += 1 }
        }
        shares = nearest.map { Double($0) / Double(count) }
        found = zip(close, modes).count { Double($0) >= $1.weight * Double(count) / 2 }
        worstWeightError = zip(shares, modes).map { abs($0 - $1.weight) / $1.weight }.max() ?? 0
    }
}
