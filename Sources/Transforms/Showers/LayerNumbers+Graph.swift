import DMDModels
import DMDTensors

extension LayerNumbers {
    /// ``numbers(energies:limits:least:)`` as operations that other programs do.
    static func numbers(energies: GraphValue, limits: GraphValue, least: Float) -> GraphValue {
        let (layers, rings) = (energies.count, limits.count / energies.count)
        let padded = [energies, energies.graph.constant(0)].joined()
        let levels = (padded / least + 1).logarithm / energyUnit - 1
        let triangle = (0..<layers * layers).map { Float($0 % layers <= $0 / layers ? 2 : 0) }
        let sums = energies.linear(weight: Tensor(triangle, Shape(layers, layers)))
        let total = energies.reduced(.sum, length: layers).atLeast(least)
        let all = [levels, sums / total - 1, (limits / limitUnit).atLeast(-mostLimit).atMost(mostLimit)].joined()
        var places: [Int] = []
        for layer in 0..<layers {
            let firstLimit = 2 * layers + 1 + layer * rings
            places += firstLimit..<firstLimit + rings
            places += [layer, layer > 0 ? layer - 1 : layers, layer + 1, layers + 1 + layer]
        }
        return all[places]
    }
}
