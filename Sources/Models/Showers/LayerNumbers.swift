import DMDTensors
import Glibc

/// What a ``RingNetwork`` is told about each layer of a shower, after the conditions of the whole: the limit below which a cell of
/// each ring is empty; the energies of this layer, of the one before and of the next; and the share of the shower up to here.
///
/// Formulas: limit / 2, within ±2; ln(1 + energy / least) / 4 - 1; 2 share - 1.
package enum LayerNumbers {
    static let limitUnit: Float = 2
    private static let mostLimit: Float = 2, energyUnit: Float = 4

    /// Those of one layer.
    static func count(rings: Int) -> Int { rings + 4 }
    /// Those of a shower with these layers, angles and rings.
    package static func count(in grid: [Int]) -> Int { grid[0] * count(rings: grid[2]) }

    static let depthCount = 3

    /// What tells a network the layer. A shower changes fastest in the first ones.
    static func depth(_ layer: Int, of count: Int) -> [Float] {
        let place = Float(layer)
        return [3.4 * (place + 0.5) / Float(count) - 1.7, 2 * exp(-place / 4), 2 * exp(-place)]
    }

    /// `limits` are `[layers, rings]`.
    static func numbers(energies: [Float], limits: [Float], least: Float) -> [Float] {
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
    static func energy(of numbers: ArraySlice<Float>, least: Float) -> Float {
        let multiple = exp((numbers[numbers.endIndex - 4] + 1) * energyUnit) - 1
        return multiple < 0.01 ? 0 : multiple * least
    }

    /// ``numbers(energies:limits:least:)`` as operations that other programs do.
    static func numbers(
        energies: StudentGraph.Value, limits: StudentGraph.Value, least: Float, _ graph: inout StudentGraph
    ) -> StudentGraph.Value {
        let (layers, rings) = (energies.count, limits.count / energies.count)
        let padded = graph.joined([energies, graph.constant(0)])
        let logarithms = graph(.logarithm, graph(.add, graph(.divide, padded, least), 1))
        let levels = graph(.subtract, graph(.divide, logarithms, energyUnit), 1)
        let triangle = (0..<layers * layers).map { Float($0 % layers <= $0 / layers ? 2 : 0) }
        let sums = graph.linear(energies, weight: Tensor(triangle, Shape(layers, layers)), bias: nil)
        let total = graph(.maximum, graph.reduced(.sum, energies, length: layers), least)
        let all = graph.joined([
            levels, graph(.subtract, graph(.divide, sums, total), 1),
            graph(.minimum, graph(.maximum, graph(.divide, limits, limitUnit), -mostLimit), mostLimit),
        ])
        var places: [Int] = []
        for layer in 0..<layers {
            let firstLimit = 2 * layers + 1 + layer * rings
            places += firstLimit..<firstLimit + rings
            places += [layer, layer > 0 ? layer - 1 : layers, layer + 1, layers + 1 + layer]
        }
        return graph.picked(all, places)
    }
}
