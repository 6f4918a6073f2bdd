import DMDModels
import DMDTensors

extension LayerNumbers {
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
