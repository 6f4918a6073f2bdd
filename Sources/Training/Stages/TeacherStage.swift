package import DMDConfiguration
package import DMDCoordination
package import DMDDiffusion
package import DMDKernels
package import DMDTensors

/// Trains the teacher as EDM does (Karras et al. 2022, section 5): the schedule draws the noise levels, and each counts the
/// same.
package final class TeacherStage: TrainingStage {
    package let name = "teacher"
    package let goal: StageDeclaration.Goal
    package let microbatches: Int
    package let batch: Int
    package let checkpointInterval: Int
    package let networks: [TrainedNetwork]

    private let denoiser: Denoiser
    package let data: TrainingExamples
    private let configuration: TeacherConfiguration
    private let seed: UInt64

    /// A network's clusters are fitted to the examples that are `described`. Without any, each example gets a random cluster.
    package init(
        _ configuration: TeacherConfiguration, denoiser: Denoiser, precision: ElementType = .float32,
        data: TrainingExamples, described: [[Float]] = [], seed: UInt64, owner: Owner? = nil
    ) {
        (self.configuration, self.denoiser, self.data, self.seed) = (configuration, denoiser, data, seed)
        goal = .steps(count: configuration.steps)
        (microbatches, batch) = (configuration.microbatches, configuration.batch)
        checkpointInterval = configuration.checkpointEverySteps
        var optimizer = AdamWConfiguration()
        optimizer.matrices = configuration.optimizer
        optimizer.maxGradientNorm = Float(configuration.maxGradientNorm)
        let weights = NetworkWeights(denoiser.layout, precision: precision, seed: seed)
        if !described.isEmpty { denoiser.clusters?.fit(described, in: weights) }
        networks = [
            TrainedNetwork(
                name: "teacher",
                optimizer: NetworkOptimizer(weights, optimizer, keepsAverage: true, owner: owner),
                learningRate: configuration.learningRateSchedule,
                averageKeep: Float(configuration.emaDecay), metricNames: ["loss"])
        ]
    }

    package func accumulate(
        network: Int, step: Int, kind: StepKind, microbatch: Int, gradient: Tensor
    ) throws -> [String: Float] {
        let firstSample = microbatch * microbatchSize
        let (clean, known) = try examples(step: step, microbatch: microbatch)
        let weights = networks[0].optimizer.weights
        let condition = denoiser.condition(
            known, ofExamples: clean, weights, seed: seed, step: step, firstSample: firstSample)
        let sigma = denoiser.schedule.trainingSigmas(
            firstSample..<firstSample + microbatchSize, step: step, RandomStream(seed: seed, purpose: .teacherSigma),
            logSigma: (configuration.logSigmaMean, configuration.logSigmaDeviation))
        let noise = RandomStream(seed: seed, purpose: .teacherNoise)
            .normal(clean.shape, step: step, firstSample: firstSample)
        let tape = Tape()
        let denoised = denoiser(
            noised(Variable(clean), sigma: sigma, noise: noise), sigma: sigma,
            condition: withDropout(condition, step: step, firstSample: firstSample),
            .tracked(weights, on: tape, gradient: gradient))
        let loss = weightedSquaredError(
            denoised.value, clean, weights: sigma.map(denoiser.preconditioning.lossWeight))
        tape.backward([(denoised, loss.gradient)], laterWeights: RangeSet())
        return ["loss": loss.loss]
    }

    /// Leaves out the condition of each image with the configured probability.
    private func withDropout(_ condition: Condition, step: Int, firstSample: Int) -> Condition {
        let stream = RandomStream(seed: seed, purpose: .teacherLabelDropout)
        return condition.leavingOut { index in
            Double(stream.uniform(step: step, sample: firstSample + index)) < configuration.labelDropout
        }
    }
}
