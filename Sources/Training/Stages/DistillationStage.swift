package import DMDConfiguration
package import DMDCoordination
import DMDDatasets
package import DMDDiffusion
import DMDEvaluation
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
    /// False in a benchmark, whose random numbers may lie where somebody's features are not defined.
    package var hasRealExamples = true {
        didSet { if !hasRealExamples { regression?.sampler = nil } }
    }

    private static let student = 0
    private static let critic = 1

    // Names of metrics, beside those of `StudentMetric` and `StudentLoss`.
    private static let regressionLoss = "loss.regression", denoisingLoss = "loss.denoising"

    /// The measurements of a student update besides its losses.
    private let observed: [StudentMetric]

    private let configuration: DistillationConfiguration
    private let step: DistillationStep
    private let weights: DistillationStep.Networks
    package let data: TrainingExamples
    private let classes: Int
    private let seed: UInt64
    private var regression: TeacherPairs?
    let observables: RealObservables?
    private let further: [(name: StudentLoss, loss: any FurtherLoss)]
    /// Theirs are the networks after the critic.
    private let withStatistics: [any LossWithStatistics]
    private var shares: GradientShares
    /// Of the students so far. `bestExcess` is by what share the kept one is worse than the best, given the conditions.
    private var leastDistance: Double?, bestUpdates: Double?, bestExcess: Double?
    private let evaluated: ExportedValues

    private struct Microbatch {
        let turn: Turn, kind: StepKind
        /// Nil until the student has drawn them.
        var images: Tensor?
    }
    /// What this step has drawn so far. The critic's update uses the images of the student's again.
    private var drawn: [Int: Microbatch] = [:]
    private var discriminatorWeights: RangeSet<Int>?

    /// Student and critic start from `trained`, the weights of the teacher's network. A student that has imitated the teacher starts from `start`.
    package init(
        _ configuration: DistillationConfiguration, denoiser: Denoiser, trained: NetworkWeights,
        start: NetworkWeights? = nil, precision: PrecisionConfiguration = .init(), classes: Int,
        data: TrainingExamples,
        regression: TeacherPairs? = nil, inputs: LossInputs? = nil,
        evaluated: ExportedValues = .average, seed: UInt64,
        owner: Owner? = nil
    ) {
        (self.configuration, self.evaluated, self.regression) = (configuration, evaluated, regression)
        let inputs = inputs ?? LossInputs(configuration, seed: seed)
        (observables, shares) = (inputs.observables, GradientShares(configuration, observables: inputs.observables))
        (self.data, self.classes, self.seed) = (data, classes, seed)
        goal = .studentUpdates(
            count: configuration.studentUpdates, ratio: configuration.ratio.first,
            criticWarmup: configuration.criticWarmupUpdates,
            control: configuration.ratio == .automatic ? RatioControl(batch: configuration.batch) : nil)
        (microbatches, batch) = (configuration.microbatches, configuration.batch)
        checkpointInterval = configuration.checkpointEverySteps
        let teacher = FrozenTeacher(configuration, denoiser: denoiser, trained: trained)
        var further: [(name: StudentLoss, loss: any FurtherLoss)] = []
        step = DistillationStep(denoiser, teacher: teacher.denoiser, configuration) { critic in
            for kind in configuration.furtherLosses { further.append((kind.name, kind.make(inputs, &critic))) }
        }
        self.further = further
        withStatistics = further.compactMap { $0.loss as? any LossWithStatistics }
        func furtherMetrics(ofHeads: Bool) -> [String] {
            further.filter { ($0.loss is any LossWithHead) == ofHeads }.map(\.name.metric)
        }
        var optimizer = AdamWConfiguration()
        optimizer.matrices = configuration.optimizer
        optimizer.beta1 = Float(configuration.beta1)
        optimizer.beta2 = Float(configuration.beta2)
        optimizer.maxGradientNorm = Float(configuration.maxGradientNorm)
        // Where features lead, the checks of health would take the teacher's growing error for a collapse.
        let followsTeacher = !configuration.featuresLead || configuration.ratio == .automatic
        let errors: [StudentMetric] = followsTeacher ? [.criticError, .teacherError] : []
        observed =
            [.brightness, .dataBrightness, .brightnessSquare, .dataBrightnessSquare, .contrast, .dataContrast]
            + (configuration.matchingWeight > 0 ? errors + [.matchingGradient] : [])
            + (configuration.usesHead ? [.ganGradient] : [])
        var owner = owner
        // The critic is pulled on every rank, so all need the exact weights of both networks.
        let pull = configuration.criticPull(for: denoiser.preconditioning.prediction)
        if pull != nil { owner?.roundedPrecision = nil }
        let furtherDecay: Double? = if case .furtherAverage(let decay) = evaluated { decay } else { nil }
        let student = NetworkOptimizer(
            start?.copied(precision: precision.student)
                ?? step.critic.studentWeights(from: trained, precision: precision.student, seed: seed),
            optimizer, keepsAverage: true, furtherDecay: furtherDecay, owner: owner)
        let critic = NetworkOptimizer(
            step.critic.weights(from: trained, precision: precision.critic, seed: seed), optimizer,
            keepsAverage: false, owner: owner)
        weights = .init(
            teacher: teacher.weights(beside: critic), student: student.weights,
            critic: critic.weights)
        let pair = [
            TrainedNetwork(
                name: "student", optimizer: student,
                learningRate: configuration.studentLearningRateSchedule,
                averageKeep: Float(configuration.emaDecay),
                best: evaluated == .best ? student.newVector() : nil,
                follower: pull.map { (critic.weights, $0) },
                metricNames: [StudentLoss.matching, .gan].map(\.metric)
                    + (regression == nil ? [] : [Self.regressionLoss])
                    + observed.map(\.rawValue) + shares.losses.map(\.normName) + furtherMetrics(ofHeads: false)),
            TrainedNetwork(
                name: "critic", optimizer: critic,
                learningRate: configuration.criticLearningRateSchedule,
                // The ratio can change, so the number of critic updates is not known in advance.
                decayPace: student, averageKeep: 0,
                metricNames: [Self.denoisingLoss] + furtherMetrics(ofHeads: true)
                    + (configuration.usesHead
                        ? [StudentMetric.headLoss, .realLogit, .generatedLogit].map(\.rawValue) : [])),
        ]
        networks =
            pair
            + further.compactMap { name, loss in
                (loss as? any LossWithStatistics).map { TrainedNetwork(name: name.name, statistics: $0.statistics) }
            }
    }

    /// The student's updates so far.
    var studentUpdates: Int { networks[Self.student].optimizer.updateCount }

    /// The moving average of the student's weights.
    var average: OwnedValues { networks[Self.student].optimizer.average ?? networks[Self.student].optimizer.master }

    /// The student that is kept. At first it is the start.
    var best: OwnedValues? { networks[Self.student].best }

    /// Keeps the average as the best student, unless it is worse than one before by more than chance explains: by half in its distance
    /// from the data, or in a `duel` with the kept one. Returns the updates of the student that is kept.
    func offerStudent(distance: Double, standardError: Double, duel: ConditionalDuel? = nil)
        -> Int
    {
        // Small losses must not add up.
        let summed = duel.map {
            ConditionalDuel(excess: $0.excess + (bestExcess ?? 0), standardError: $0.standardError)
        }
        if distance <= 1.5 * max(0, leastDistance ?? .infinity) + 3 * standardError, summed?.challengerIsWorse != true {
            best?.copy(from: average)
            (leastDistance, bestUpdates, bestExcess) = (
                min(distance, leastDistance ?? distance), Double(studentUpdates), summed.map { max(0, $0.excess) }
            )
        }
        return Int(bestUpdates ?? 0)
    }

    /// The result of the run: the set of the student's weights that is evaluated.
    package var result: OwnedValues {
        let student = networks[Self.student].optimizer
        let weights =
            switch evaluated {
            case .average: student.average
            case .best: best
            case .raw: student.master
            case .furtherAverage: student.furtherAverage?.values
            }
        guard let weights else { preconditionFailure("DistillationStage: the student has no \(evaluated)") }
        return weights
    }

    package func updates(of kind: StepKind) -> [Int] {
        (kind == .criticAndStudent ? [Self.student] : []) + networks.indices.suffix(withStatistics.count) + [
            Self.critic
        ]
    }

    package func accumulate(
        network: Int, step index: Int, kind: StepKind, microbatch: Int, gradient: Tensor
    ) throws -> [String: Float] {
        var own = try drawn[microbatch] ?? draw(step: index, microbatch: microbatch, kind)
        precondition(
            (own.turn.step, own.kind) == (index, kind),
            "DistillationStage: step \(index) would use what was drawn for another")
        // The critic comes last.
        defer { if network != Self.critic { drawn[microbatch] = own } }
        if network == Self.student { return try trainStudent(&own, gradient: gradient) }
        let images = own.images ?? step.images(own.turn.draws, weights)
        if network == Self.critic { return trainCritic(own.turn, images: images, gradient: gradient) }
        own.images = images
        let loss = withStatistics[network - Self.critic - 1]
        if let fault = loss.propose(gradient, samples: images, own.turn), hasRealExamples {
            throw DataMismatch(found: fault.found, wanted: fault.wanted, cure: fault.cure)
        }
        return [:]
    }

    private func trainStudent(_ microbatch: inout Microbatch, gradient: Tensor) throws -> [String: Float] {
        let turn = microbatch.turn
        let (draws, call) = (turn.draws, turn.draws.student.call)
        var metrics: [String: Float] = [:]
        var deception: Float = 0
        let result = step.studentGradient(draws, weights, shares: shares, gradient: gradient, isLast: regression == nil)
        { images in
            further.map { name, loss in
                let own = loss.loss(of: images, turn, critic: weights.critic)
                if loss is any LossWithHead { deception += own.loss } else { metrics[name.metric] = own.loss }
                return Slope(further: name, own.gradient)
            }
        }
        microbatch.images = result.images
        metrics[StudentLoss.matching.metric] = result.matching?.loss ?? 0
        metrics[StudentLoss.gan.metric] = result.adversarialLoss ?? deception
        metrics[Self.regressionLoss] = try regression?.accumulate(
            step.sampler, weights.student, update: studentUpdates, microbatch: turn.firstSample / microbatchSize,
            weight: Float(configuration.regressionWeight), gradient: gradient)
        let (made, real): (SampleStatistics, SampleStatistics) =
            if let deviation = data.source.standardisedDeviation {
                (SampleStatistics(arrays: result.images, batch: batch), .arrays(deviation: deviation))
            } else if step.denoiser.mask != nil {
                (
                    SampleStatistics(arrays: result.images, batch: batch),
                    SampleStatistics(arrays: draws.realExamples, batch: batch)
                )
            } else {
                (result.observation.images, data.source.hasImages ? SampleStatistics(draws.realExamples) : .latents)
            }
        for metric in observed { metrics[metric.rawValue] = metric.value(result.observation, made: made, real: real) }
        metrics[StudentMetric.contrast.rawValue]? *= contrastWeight(ofCall: call, step: turn.step)
        for loss in shares.losses { metrics[loss.normName] = result.norms[loss] ?? 0 }
        return metrics
    }

    /// With these weights, the mean over the microbatches is that of the step's latest call. The dull images of earlier calls would
    /// hide that finished ones are too harsh.
    private func contrastWeight(ofCall call: Int, step: Int) -> Float {
        guard configuration.studentSigmas.count > 1 else { return 1 }
        let calls = (0..<microbatches).map { configuration.trainedCall(ofMicrobatch: $0, step: step, seed: seed) }
        return call == calls.max() ? Float(microbatches) / Float(calls.count { $0 == call }) : 0
    }

    private func trainCritic(_ turn: Turn, images: Tensor, gradient: Tensor) -> [String: Float] {
        var metrics: [String: Float] = [:]
        for case (let name, let loss as any LossWithHead) in further {
            let tape = Tape()
            metrics[name.metric] = loss.trainHead(
                on: images, turn, .tracked(weights.critic, on: tape, gradient: gradient), tape)
        }
        let result = step.criticGradient(
            turn.draws, images: images, weights, gradient: gradient, discriminatorWeights: discriminatorWeights)
        discriminatorWeights = result.discriminatorWeights
        metrics[Self.denoisingLoss] = result.denoisingLoss ?? 0
        metrics[StudentMetric.headLoss.rawValue] = result.adversarialLoss
        metrics[StudentMetric.realLogit.rawValue] = result.realLogit
        metrics[StudentMetric.generatedLogit.rawValue] = result.generatedLogit
        return metrics
    }

    package func didUpdate(network: Int, metrics: [String: Double]) {
        guard network == Self.student else { return }
        for loss in shares.losses { shares.note(metrics[loss.normName] ?? 0, of: loss) }
    }

    package var state: [String: Double] {
        get {
            var state = Dictionary(uniqueKeysWithValues: shares.norms.map { ($0.normName, $1) })
            (state["best.distance"], state["best.updates"], state["best.excess"]) = (
                leastDistance, bestUpdates, bestExcess
            )
            return state
        }
        set {
            for loss in shares.losses { shares.norms[loss] = newValue[loss.normName] }
            (leastDistance, bestUpdates, bestExcess) = (
                newValue["best.distance"], newValue["best.updates"], newValue["best.excess"]
            )
        }
    }

    package func endStep() { drawn.removeAll(keepingCapacity: true) }

    /// Makes the student's calls that need no gradient.
    package func workAhead(step index: Int, kind: StepKind, microbatch: Int) throws {
        var own = try draw(step: index, microbatch: microbatch, kind)
        let draws = own.turn.draws
        own.turn.draws.student = .computed(call: draws.student.call, input: step.studentInput(draws, weights.student))
        if kind != .criticAndStudent { own.images = step.images(own.turn.draws, weights) }
        drawn[microbatch] = own
    }

    /// The best student can be a tenth of the stage old, and would hide a collapse.
    package var progress: (sampler: StudentSampler, weights: OwnedValues)? {
        (sampler, evaluated == .best ? average : result)
    }

    /// How the student samples.
    package var sampler: StudentSampler { step.sampler }

    private func draw(step index: Int, microbatch: Int, _ kind: StepKind) throws -> Microbatch {
        let first = microbatch * microbatchSize
        let (real, known) = try examples(step: index, microbatch: microbatch)
        let condition = step.denoiser.condition(
            known, ofExamples: real, weights.teacher, seed: seed, step: index, firstSample: first)
        let draws = DistillationDraws(
            configuration, schedule: step.denoiser.schedule, imageShape: real.shape, classes: classes, seed: seed,
            step: index, firstSample: first, realExamples: real, realCondition: condition,
            updatesStudent: kind == .criticAndStudent)
        return Microbatch(turn: Turn(step: index, firstSample: first, draws: draws), kind: kind)
    }
}

extension StudentMetric {
    /// The value of the metric at a student update. `made` belongs to the student's images, `real` to as many real ones. NaN if the update does not
    /// measure it.
    fileprivate func value(_ observation: StudentObservation, made: SampleStatistics, real: SampleStatistics) -> Float {
        switch self {
        case .brightness: made.brightness
        case .dataBrightness: real.brightness
        case .brightnessSquare: made.brightnessSquare
        case .dataBrightnessSquare: real.brightnessSquare
        case .contrast: made.contrast
        case .dataContrast: real.contrast
        case .criticError: observation.matching?.criticError ?? .nan
        case .teacherError: observation.matching?.teacherError ?? .nan
        case .matchingGradient: observation.matching?.gradient ?? .nan
        case .ganGradient: observation.ganGradient ?? .nan
        case .headLoss, .realLogit, .generatedLogit: .nan
        }
    }
}
