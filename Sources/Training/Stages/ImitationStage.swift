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
///
/// The teacher draws on the way, and nothing is stored. Steps take turns among some batches of pairs, until each has served
/// `reuse` times.
package final class ImitationStage: TrainingStage {
    package let name = "imitate"
    package let goal: StageDeclaration.Goal
    package let microbatches: Int
    package let batch: Int
    package let checkpointInterval: Int
    package let networks: [TrainedNetwork]
    package let data: TrainingExamples

    private let step: DistillationStep
    private let teacher: FrozenTeacher, sampler: any TeacherSampler
    private let settings: ImitationConfiguration
    private let distance: SampleDistance
    private let seed: UInt64
    /// The pairs in use, by their first sample. They follow from it, so a restart makes them again.
    private var pairs: [Int: NoiseSamplePairs] = [:]

    private static let batchesInTurn = ImitationConfiguration.batchesInTurn

    /// The student starts from `trained`, the weights of the teacher's network.
    init(
        _ configuration: RunConfiguration, denoiser: Denoiser, trained: NetworkWeights, precision: ElementType,
        data: TrainingExamples, seed: UInt64, owner: Owner?
    ) {
        let (settings, distil) = (configuration.imitate, configuration.distil)
        (goal, checkpointInterval) = (.steps(count: settings.steps), settings.checkpointEverySteps)
        (microbatches, batch) = (distil.microbatches, distil.batch)
        (self.data, self.seed, self.settings, sampler) = (data, seed, settings, configuration.imitationSampler)
        teacher = FrozenTeacher(distil, denoiser: denoiser, trained: trained)
        step = DistillationStep(denoiser, distil)
        let network = configuration.network
        // Numbers that a transform puts before the array lie on no grid.
        let axes = network.exampleShape.count == denoiser.shape(1).count ? network.exampleShape.gridAxes : []
        distance =
            settings.distance == .squares
            ? meanSquaredDistance : detailDistance(axes: axes, deviation: Float(network.drawnDeviation))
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
        let round = index / (Self.batchesInTurn * settings.reuse)
        let number = round * Self.batchesInTurn + index % Self.batchesInTurn
        let first = number * batch + microbatch * microbatchSize
        let own = try pairs[first] ?? makePairs(first: first, number: number, microbatch: microbatch)
        let isLastUse = (index / Self.batchesInTurn + 1).isMultiple(of: settings.reuse)
        pairs[first] = isLastUse ? nil : own
        return [
            "loss": step.sampler.regressionGradient(
                own, networks[0].optimizer.weights, weight: 1, distance: distance, gradient: gradient)
        ]
    }

    private func makePairs(first: Int, number: Int, microbatch: Int) throws -> NoiseSamplePairs {
        let (real, known) = try data.batch(first: first, count: microbatchSize)
        let sigmas = step.sampler.sigmas
        let call = DistillationDraws.call(among: sigmas.indices, microbatch: microbatch, start: number)
        var input = RandomStream(seed: seed, purpose: .pairNoise).normal(real.shape, step: 1, firstSample: first)
        let condition = step.denoiser.condition(known, ofNoise: input)
        let made = sampler.sample(
            teacher.denoiser, teacher.weights, noise: input, condition: condition, stops: call > 0 ? [sigmas[call]] : []
        ) { input = $0 }
        let targets = settings.clipsSamples ? teacher.clipped(made, condition) : made
        return NoiseSamplePairs(call: call, noise: input, images: targets, condition: condition)
    }

    /// It reads only the conditions of examples, and only now and then.
    package var readsEachBatch: Bool { false }
}
