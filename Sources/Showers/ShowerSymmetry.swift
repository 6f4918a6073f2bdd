import Glibc

/// Whether showers in equal round layers are as likely when they are turned around the particle's path, or mirrored.
///
/// Each test is the mean of a number that the symmetry makes 0 on average. For turning these are the harmonics of hits and energy
/// along the angle. For mirroring it is how much more often a hit goes on to the next angle than to the one before, in the next
/// layer and in the next ring; a magnetic field makes showers twist so.
package struct ShowerSymmetry: Sendable, Equatable {
    package let turns: Bool, mirrors: Bool

    /// In standard errors. Chance exceeds it in less than 1 of 1,000 data sets.
    private static let significance = 4.6

    /// `grid` has the layers, angles and rings, in the order of the cells.
    package init(of showers: [[Double]], grid: [Int]) {
        let (layers, angles, rings) = (grid[0], grid[1], grid[2])
        let waves = (0..<angles / 2).flatMap { harmonic in
            let turns = (0..<angles).map { 2 * Double.pi * Double((harmonic + 1) * $0) / Double(angles) }
            return [turns.map(cos)] + (2 * (harmonic + 1) < angles ? [turns.map(sin)] : [])
        }
        var (harmonics, twists) = ([[Double]](), [[Double]]())
        for shower in showers {
            var (hits, energies, twist) = (
                [Double](repeating: 0, count: angles), [Double](repeating: 0, count: angles), [0.0, 0.0]
            )
            for cell in shower.indices where shower[cell] > 0 {
                let (layer, angle, ring) = (cell / rings / angles, cell / rings % angles, cell % rings)
                hits[angle] += 1
                energies[angle] += shower[cell]
                for (axis, (layer, ring)) in [(layer + 1, ring), (layer, ring + 1)].enumerated()
                where layer < layers && ring < rings {
                    func hit(_ angle: Int) -> Double {
                        shower[(layer * angles + angle % angles) * rings + ring] > 0 ? 1 : 0
                    }
                    twist[axis] += hit(angle + 1) - hit(angle + angles - 1)
                }
            }
            let (noise, total) = (max(1, hits.reduce(0, +)).squareRoot(), max(1e-300, energies.reduce(0, +)))
            func harmonic(_ wave: [Double], of values: [Double]) -> Double { zip(wave, values).map(*).reduce(0, +) }
            harmonics.append(
                waves.map { harmonic($0, of: hits) / noise } + waves.map { harmonic($0, of: energies) / total })
            twists.append(twist.map { $0 / noise })
        }
        (turns, mirrors) = (Self.areCentred(harmonics), Self.areCentred(twists))
    }

    private static func areCentred(_ rows: [[Double]]) -> Bool {
        (rows.first ?? []).indices.allSatisfy { column in
            let (sum, squares) = rows.reduce((0.0, 0.0)) { ($0.0 + $1[column], $0.1 + $1[column] * $1[column]) }
            // Rounding leaves a little of a wave where all angles are equal.
            return abs(sum) <= significance * squares.squareRoot() + 1e-9 * Double(rows.count)
        }
    }
}
