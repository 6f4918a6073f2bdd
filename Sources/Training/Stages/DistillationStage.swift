package import DMDCoordination
import DMDDatasets
package import DMDDiffusion
package import DMDTensors

/// Distils the teacher into the student with DMD2. Every step updates the critic and its head, and some also the
/// student.
package final class DistillationStage: TrainingStage {
    package let name = "distil"
    package let goal: StageDeclaration.Goal
    package let microbatches: Int
    package let batch: Int
    package let checkpointInterval: Int
    package let networks: [TrainedNetwork]

    private static let student = 0
    private static let critic = 1

    // Names of metrics, beside those of `StudentMetric`.
    private static let matchingLoss = "loss.matching", ganLoss = "loss.gan", regressionLoss = "loss.regression"
    private static let denoisingLoss = "loss.denoising"

    /// The measurements of a student update besides its losses.
    private let observed: [StudentMetric]

    private let configuration: DistillationConfiguration
    private let step: DistillationStep
    private let weights: DistillationStep.Networks
    package let images: TrainingImages
    private let classes: Int
    private let seed: UInt64
    private let regression: Regression?
    private let evaluated: EvaluationConfiguration.StudentWeights

    /// The targets of the regression loss, and the distance between them and the student's images.
    package struct Regression {
        package let pairs: TeacherPairs
        package let distance: ImageDistance

        package init(pairs: TeacherPairs, distance: @escaping ImageDistance) {
            (self.pairs, self.distance) = (pairs, distance)
        }
    }

    private struct Turn {
        let draws: DistillationDraws
        var images: Tensor
    }
    /// What the student's update of this step drew, and its images, by microbatch. The critic's update uses them again.
    private var turns: [Int: Turn] = [:]

    /// Student and critic start from `trained`, the weights of the teacher's network. The student learns to match
    /// `teacher`. Nil means that network.
    package init(
        _ configuration: DistillationConfiguration, denoiser: Denoiser, trained: NetworkWeights,
        teacher: FrozenTeacher? = nil, precision: PrecisionConfiguration = .init(), classes: Int,
        images: TrainingImages,
        regression: Regression? = nil, evaluated: EvaluationConfiguration.StudentWeights = .average, seed: UInt64
    ) {
        (self.configuration, self.evaluated, self.regression) = (configuration, evaluated, regression)
        (self.images, self.classes, self.seed) = (images, classes, seed)
        goal = .studentUpdates(
            count: configuration.studentUpdates, ratio: configuration.ratio.first,
            criticWarmup: configuration.criticWarmupUpdates,
            control: configuration.ratio == .automatic ? RatioControl(batch: configuration.batch) : nil)
        (microbatches, batch) = (configuration.microbatches, configuration.batch)
        checkpointInterval = configuration.checkpointEverySteps
        let teacher = teacher ?? FrozenTeacher(denoiser: denoiser, weights: trained)
        step = DistillationStep(denoiser, teacher: teacher.denoiser, configuration)
        weights = .init(
            teacher: teacher.weights,
            student: step.critic.studentWeights(from: trained, precision: precision.student, seed: seed),
            critic: step.critic.weights(from: trained, precision: precision.critic, seed: seed))
        var optimizer = AdamWConfiguration()
        optimizer.beta1 = Float(configuration.beta1)
        optimizer.beta2 = Float(configuration.beta2)
        optimizer.weightDecay = Float(configuration.weightDecay)
        optimizer.maxGradientNorm = Float(configuration.maxGradientNorm)
        observed =
            [.brightness, .dataBrightness, .brightnessSquare, .contrast, .dataContrast]
            + (configuration.matchingWeight > 0 ? [.criticError, .teacherError, .matchingGradient] : [])
            + (configuration.usesGAN ? [.ganGradient] : [])
        let student = NetworkOptimizer(weights.student, optimizer, keepsAverage: true)
        networks = [
            TrainedNetwork(
                name: "student", optimizer: student,
                learningRate: configuration.studentLearningRateSchedule,
                averageKeep: Float(configuration.emaDecay),
                furtherAverages: configuration.emaFurtherDecays.map { MovingAverage(of: student.weights, decay: $0) },
                follower: configuration.criticPull > 0 ? (weights.critic, Float(configuration.criticPull)) : nil,
                metricNames: [Self.matchingLoss, Self.ganLoss] + (regression == nil ? [] : [Self.regressionLoss])
                    + observed.map(\.rawValue)),
            TrainedNetwork(
                name: "critic", optimizer: NetworkOptimizer(weights.critic, optimizer, keepsAverage: false),
                learningRate: configuration.criticLearningRateSchedule,
                // The ratio can change, so the number of critic updates is not known in advance.
                decayPace: student, averageKeep: 0,
                metricNames: [Self.denoisingLoss]
                    + (configuration.usesGAN
                        ? [StudentMetric.headLoss, .realLogit, .generatedLogit].map(\.rawValue) : [])),
        ]
    }

    /// The student's updates so far.
    var studentUpdates: Int { networks[Self.student].optimizer.updateCount }

    /// The result of the run: the set of the student's weights that is evaluated.
    ///
    /// Traps: if no average has that decay.
    package var result: NetworkWeights {
        let student = networks[Self.student]
        switch evaluated {
        case .average: return student.averagedWeights
        case .raw: return student.optimizer.weights
        case .furtherAverage(let decay):
            guard let average = student.furtherAverages.first(where: { $0.decay == decay }) else {
                preconditionFailure("DistillationStage: no average of decay \(decay)")
            }
            return average.weights
        }
    }

    package func updates(of kind: StepKind) -> [Int] {
        kind == .criticAndStudent ? [Self.student, Self.critic] : [Self.critic]
    }

    package func accumulate(
        network: Int, step index: Int, kind: StepKind, microbatch: Int, gradient: Tensor
    ) throws -> [String: Float] {
        if network == Self.student {
            let draws = try draw(step: index, microbatch: microbatch, kind)
            let result = step.studentGradient(draws, weights, gradient: gradient)
            turns[microbatch] = Turn(draws: draws, images: result.images)
            var metrics = [
                Self.matchingLoss: result.matching?.loss ?? 0, Self.ganLoss: result.adversarialLoss ?? 0,
            ]
            if let regression {
                let pairs = try regression.pairs.draw(
                    microbatchSize, call: draws.student.call, seed: seed, step: index,
                    firstSample: microbatch * microbatchSize)
                metrics[Self.regressionLoss] = step.regressionGradient(
                    pairs, weights.student,
                    weight: Float(configuration.regressionWeight), distance: regression.distance, gradient: gradient)
            }
            let real = images.source.hasImages ? ImageStatistics(draws.realImages) : .latents
            for metric in observed { metrics[metric.rawValue] = metric.value(result.observation, real: real) }
            return metrics
        } else {
            let turn = try turns[microbatch] ?? criticOnlyTurn(step: index, microbatch: microbatch)
            let result = step.criticGradient(turn.draws, images: turn.images, weights, gradient: gradient)
            var metrics = [Self.denoisingLoss: result.denoisingLoss ?? 0]
            metrics[StudentMetric.headLoss.rawValue] = result.adversarialLoss
            metrics[StudentMetric.realLogit.rawValue] = result.realLogit
            metrics[StudentMetric.generatedLogit.rawValue] = result.generatedLogit
            return metrics
        }
    }

    package func endStep() { turns.removeAll(keepingCapacity: true) }

    /// The student, with the weights that are evaluated.
    package var generator: BatchedDrawing.Generator? { { self.sampler.sample(self.result, condition: $0, noise: $1) } }

    /// How the student samples.
    package var sampler: StudentSampler { step.sampler }

    private func criticOnlyTurn(step index: Int, microbatch: Int) throws -> Turn {
        let draws = try draw(step: index, microbatch: microbatch, .criticOnly)
        return Turn(draws: draws, images: step.images(draws, weights))
    }

    private func draw(step index: Int, microbatch: Int, _ kind: StepKind) throws -> DistillationDraws {
        let (real, condition) = try examples(step: index, microbatch: microbatch)
        return DistillationDraws(
            configuration, schedule: step.denoiser.schedule, imageShape: real.shape, classes: classes, seed: seed,
            step: index, firstSample: microbatch * microbatchSize, realImages: real, realCondition: condition,
            updatesStudent: kind == .criticAndStudent)
    }
}

extension StudentMetric {
    /// The value of the metric at a student update. `real` belongs to as many real images. NaN if the update does not
    /// measure it.
    fileprivate func value(_ observation: StudentObservation, real: ImageStatistics) -> Float {
        switch self {
        case .brightness: observation.images.brightness
        case .dataBrightness: real.brightness
        case .brightnessSquare: observation.images.brightnessSquare
        case .contrast: observation.images.contrast
        case .dataContrast: real.contrast
        case .criticError: observation.matching?.criticError ?? .nan
        case .teacherError: observation.matching?.teacherError ?? .nan
        case .matchingGradient: observation.matching?.gradient ?? .nan
        case .ganGradient: observation.ganGradient ?? .nan
        case .headLoss, .realLogit, .generatedLogit: .nan
        }
    }
}
