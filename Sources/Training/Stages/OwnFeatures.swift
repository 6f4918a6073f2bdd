import DMDDiffusion
import DMDModels
import DMDONNX
import DMDTensors

/// The graph of `distil.features`. It gets examples as their owner knows them.
struct OwnFeatures: FrozenFeatures {
    let graph: FeatureGraph
    /// Nil for pictures, which get their channels first, as in PyTorch.
    let decoding: ShapeObservables.Decoding?

    var layers: [FeatureLayer] { graph.layers }

    func callAsFunction(_ examples: Variable, chances: [Int]) -> [Variable] {
        guard let decoding else { return graph(reorderAxes(examples, [2, 0, 1])) }
        return graph(Observation.ofSamples(examples) { example, _ in decoding(example) })
    }
}
