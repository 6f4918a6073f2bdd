import DMDConfiguration
import DMDCoordination
import DMDDatasets
import DMDDiffusion
import DMDFiles
import DMDONNX
import DMDRuns
import DMDTensors

extension Worker {
    /// Tries `distil.features` on some real examples, so that nobody waits for a teacher to learn of a mistake in them. Only rank 0
    /// does it, before the first checkpoint of the distillation.
    ///
    /// Throws: if an output or its gradient is not finite.
    func tryOwnFeatures(_ data: TrainingExamples, _ factory: StageFactory) throws {
        guard let lead, !configuration.distil.features.isEmpty,
            try folder.checkpoints(of: RunStage.distil.rawValue).publishedSteps().isEmpty
        else { return }
        let graph = try FeatureGraph(path: configuration.distil.features)
        let decoder = try configuration.loadFeatureDecoder()
        let mostValues = min(decoder == nil ? 1 << 16 : 1 << 14, 256 * data.source.elementCount)
        let sample = try data.sample(mostValues: mostValues).batch.examples
        let examples = try factory.decodingForOwner(data, decoder)(Variable(sample)).value
        for (output, effect) in graph.effects(on: examples).enumerated() {
            let name = "distil.features: " + (graph.layers.count > 1 ? "output \(output + 1)" : "the output")
            switch effect {
            case .guides: break
            case .notFinite:
                throw CommandFailure(
                    .badConfiguration,
                    "\(name) or its gradient is not finite for some real examples; keep logarithms, roots and divisions away from 0 and "
                        + "below, as in (x.clamp(min=0) + 1e-3).log()")
            case .noGradient:
                try lead.notice(
                    "\(name) has no gradient on \(examples.shape[0]) real examples, so it will hardly guide the student; replace counts "
                        + "and thresholds by sigmoids")
            }
        }
    }
}
