import Glibc

/// What a ``RingNetwork`` is told about each layer of a shower, after the conditions of the whole: the limit below which a cell of
/// each ring is empty; the energies of this layer, of the one before and of the next; and the share of the shower up to here.
///
/// Formulas: limit / 2, within ±2; ln(1 + energy / least) / 4 - 1; 2 share - 1.
package enum LayerNumbers {
    package static let limitUnit: Float = 2
    package static let mostLimit: Float = 2, energyUnit: Float = 4

    /// Those of one layer.
    package static func count(rings: Int) -> Int { rings + 4 }
    /// Those of a shower with these layers, angles and rings.
    package static func count(in grid: [Int]) -> Int { grid[0] * count(rings: grid[2]) }

    package static let depthCount = 3

    /// What tells a network the layer. A shower changes fastest in the first ones.
    package static func depth(_ layer: Int, of count: Int) -> [Float] {
        let place = Float(layer)
        return [3.4 * (place + 0.5) / Float(count) - 1.7, 2 * exp(-place / 4), 2 * exp(-place)]
    }

    /// `limits` are `[layers, rings]`.
    package static func numbers(energies: [Float], limits: [Float], least: Float) -> [Float] {
        let (rings, total) = (limits.count / energies.count, max(least, energies.reduce(0, +)))
        let levels = ([0] + energies + [0]).map { log(1 + $0 / least) / energyUnit - 1 }
        var (numbers, sum) = ([Float](), Float(0))
        numbers.reserveCapacity(energies.count * count(rings: rings))
        for (layer, energy) in energies.enumerated() {
            sum += energy
            for limit in limits[layer * rings..<(layer + 1) * rings] {
                numbers.append(min(mostLimit, max(-mostLimit, limit / limitUnit)))
            }
            numbers += [levels[layer + 1], levels[layer], levels[layer + 2], 2 * sum / total - 1]
        }
        return numbers
    }

    /// The energy of the layer that has these numbers.
    package static func energy(of numbers: ArraySlice<Float>, least: Float) -> Float {
        let multiple = exp((numbers[numbers.endIndex - 4] + 1) * energyUnit) - 1
        return multiple < 0.01 ? 0 : multiple * least
    }
}
