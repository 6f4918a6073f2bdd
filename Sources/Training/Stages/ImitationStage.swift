import DMDConfiguration
package import DMDCoordination
import DMDDiffusion
import DMDFiles
import DMDKernels
import DMDModels
package import DMDTensors

/// Gives the student its start: it learns to return what the teacher's sampler makes of the same noise (Yin et al. 2024,
/// appendix F, for SDXL in one call). Distribution matching only improves samples near those that the student draws already, so
/// it cannot find the kinds of examples that a first blurred guess lacks.
package final class ImitationStage: TrainingStage {
    package let name = "imitate"
    package let goal: StageDeclaration.Goal
    package let microbatches: Int
    package let batch: Int
    package let checkpointInterval: Int
    package let networks: [TrainedNetwork]
    package let data: TrainingExamples

    private let sampler: StudentSampler
    private var pairs: TeacherPairs

    /// The student starts from `trained`, the weights of the teacher's network.
    init(
        _ configuration: RunConfiguration, denoiser: Denoiser, trained: NetworkWeights, precision: ElementType,
        data: TrainingExamples, seed: UInt64, owner: Owner?
    ) {
        let (settings, distil) = (configuration.imitate, configuration.distil)
        (goal, checkpointInterval) = (.steps(count: settings.steps), distil.checkpointEverySteps)
        (microbatches, batch) = (distil.microbatches, distil.batch)
        let step = DistillationStep(denoiser, distil)
        (self.data, sampler) = (data, step.sampler)
        let network = configuration.network
        // Numbers that a transform puts before the array lie on no grid.
        let axes = network.exampleShape.count == denoiser.shape(1).count ? network.exampleShape.gridAxes : []
        let distance: SampleDistance =
            switch settings.distance {
            case .squares: meanSquaredDistance
            case .relative: relativeDistance
            case .detail: detailDistance(axes: axes, deviation: Float(network.drawnDeviation))
            }
        pairs = TeacherPairs(
            teacher: FrozenTeacher(distil, denoiser: denoiser, trained: trained),
            sampler: configuration.imitationSampler,
            data: data, noise: RandomStream(seed: seed, purpose: .imitationNoise),
            schedule: configuration.imitationSchedule,
            distance: distance,
            settings: distil)
        var optimizer = AdamWConfiguration()
        (optimizer.matrices, optimizer.beta2) = (distil.optimizer, 0.99)
        optimizer.maxGradientNorm = Float(distil.maxGradientNorm)
        let weights = step.critic.studentWeights(from: trained, precision: precision, seed: seed)
        networks = [
            TrainedNetwork(
                name: name, optimizer: NetworkOptimizer(weights, optimizer, keepsAverage: false, owner: owner),
                learningRate: settings.learningRateSchedule, averageKeep: 0, metricNames: ["loss"])
        ]
    }

    package func accumulate(
        network: Int, step index: Int, kind: StepKind, microbatch: Int, gradient: Tensor
    ) throws -> [String: Float] {
        let weights = networks[0].optimizer.weights
        return [
            "loss": try pairs.accumulate(
                sampler, weights, update: index, microbatch: microbatch, weight: 1, gradient: gradient)
        ]
    }

    /// It reads only the conditions of examples, and only now and then.
    package var readsEachBatch: Bool { false }
}
