import DMDDiffusion

/// The range and the resolution of values that no transform changes.
///
/// A network never hits a bound or a grey level exactly, and a discriminator would look at nothing else. So samples are clipped,
/// and observables also round them.
package struct ValueLevels: Sendable, Equatable, Codable {
    /// An end is a bound if many values lie on it, as on black in pictures. Otherwise it is beyond all.
    let least: Float, most: Float
    private let deviation: Float
    /// One level, and the distance between levels: 0 unless the values lie on a grid.
    private let origin: Float, step: Float

    /// Nil if neither end is a bound.
    package var bounds: [Float]? {
        least < most && [least, most] != [-Self.beyond, Self.beyond] ? [least, most] : nil
    }
    private static let beyond: Float = 3e38

    /// `examples` have equal lengths.
    package init(_ examples: [[some BinaryFloatingPoint]]) {
        let (width, count) = (examples[0].count, examples.count * examples[0].count)
        let limit = Double(Float.greatestFiniteMagnitude) / 2
        let values = stride(from: 0, to: count, by: (count >> 19) | 1).map {
            min(limit, max(-limit, Double(examples[$0 / width][$0 % width])))
        }
        let (levels, mean) = (Set(values).sorted(), values.reduce(0, +) / Double(values.count))
        let (gaps, span) = (zip(levels.dropFirst(), levels).map(-).sorted(), levels[levels.count - 1] - levels[0])
        let gap = gaps.isEmpty ? 1 : span / (span / gaps[gaps.count / 2]).rounded()
        let isGrid = levels.allSatisfy { abs(($0 - levels[0]).remainder(dividingBy: gap)) < 0.1 * gap }
        func bound(_ end: Double) -> Float? {
            values.count { $0 == end } > max(10, values.count / 1000) ? Float(end) : nil
        }
        least = bound(levels[0]) ?? -Self.beyond
        most = bound(levels[levels.count - 1]) ?? Self.beyond
        (origin, step) = (Float(levels[0]), isGrid ? Float(gap) : 0)
        deviation = max(
            1e-20, Float((values.reduce(0) { $0 + ($1 - mean) * ($1 - mean) } / Double(values.count)).squareRoot()))
    }

    func clipped(_ row: [Float]) -> [Float] { row.map { min(max($0, least), most) } }

    /// The values in units of their deviation. The gradient passes the rounding.
    @Sendable func observe(_ row: [Float]) -> Observation {
        let clipped = clipped(row)
        return Observation(
            clipped.map { (step > 0 ? origin + step * (($0 - origin) / step).rounded() : $0) / deviation }
        ) { slopes in
            row.indices.map { row[$0] == clipped[$0] ? slopes[$0] / deviation : 0 }
        }
    }
}
