import DMDConfiguration
import DMDCoordination
import DMDDiffusion
import DMDEvaluation
import DMDJobs
import DMDKernels
import DMDModels
import DMDRuns
import DMDTensors
import DMDTraining

/// A computation that a run repeats, by its name in the output of `dmd2 bench kernels`.
package struct Pass: RawRepresentable, Codable, Hashable, Sendable {
    package let rawValue: String

    package init(rawValue: String) { self.rawValue = rawValue }

    /// The gradient of a network's update for one microbatch.
    package static func update(of network: String) -> Pass { Pass(rawValue: "\(network) update") }
    package static let teacherUpdate = update(of: "teacher")
    package static let classifierUpdate = update(of: "classifier")
    /// One call of the student without gradient, on a microbatch.
    package static let studentCall = Pass(rawValue: "student call")
    /// One call of the distilled teacher without guidance, on a batch of the evaluation.
    package static let teacherCall = Pass(rawValue: "teacher call")
    /// What the classifier says about a batch of the evaluation.
    package static let judgement = Pass(rawValue: "judgement")
}

/// The passes of a run, made by its real stages on random data. A benchmark times them. In a ``DryRun``, they tell which
/// kernels they call.
struct RunPasses {
    /// One of them.
    struct Work {
        let pass: Pass
        /// The stage that computes in these shapes.
        let stage: RunStage
        /// The images that it computes at once.
        let images: Int
        /// The type in which most of it computes.
        let precision: ElementType
        /// The network that it trains. Its weights change between two steps; nil if it trains none.
        var trained: NetworkWeights?
        let body: () throws -> Void
    }

    /// In an order in which they can run.
    let all: [Work]
    /// The stages that train, in the order of the run.
    let stages: [any TrainingStage]
    /// The weights of the teacher that is distilled. They are empty if they stay in their files.
    let frozen: NetworkWeights

    /// Makes the stages with a microbatch each. The student gets a single noise level, so that it makes no call before the
    /// trained one.
    ///
    /// Throws: if the teacher's folder cannot be read. A dry run reads no files.
    init(_ configuration: RunConfiguration) throws {
        var configuration = configuration
        let settings = configuration.evaluate
        configuration.distil.batch /= configuration.distil.microbatches
        configuration.teacher.batch /= configuration.teacher.microbatches
        configuration.classifier.batch /= configuration.classifier.microbatches
        // The first pass makes the teacher's samples, and the others only read them.
        configuration.imitate.reuse = 2
        configuration.distil.microbatches = 1
        configuration.teacher.microbatches = 1
        configuration.classifier.microbatches = 1
        configuration.distil.studentSigmas.removeLast(configuration.distil.studentSigmas.count - 1)

        let denoiser = Denoiser(configuration.network)
        let training = CycleBenchmark(configuration, cycles: 1)
        let (images, seed) = (training.data, configuration.run.seed)
        let trained = try training.teacherWeights(denoiser)
        frozen = trained
        let factory = StageFactory(configuration, precision: configuration.precision)
        let distillation = try training.makeStage(trained, factory)
        let student = distillation.networks[0].optimizer.weights
        func noise(_ count: Int) -> Tensor {
            RandomStream(seed: seed, purpose: .evaluationNoise).normal(denoiser.shape(count), step: 0, firstSample: 0)
        }
        let learnt = try images.batch(first: 0, count: configuration.distil.batch)
        let unit = noise(configuration.distil.batch)
        let drawn = noise(settings.batch)
        let condition = try images.batch(first: 0, count: settings.batch).condition
        let teacher = FrozenTeacher(configuration.distil, denoiser: denoiser, trained: trained)
        let sigma = [Float](repeating: 1, count: settings.batch)
        var updates = Self.updates(of: distillation, .distil, step: configuration.distil.realFeatureSteps)
        var calls = [
            Work(
                pass: .studentCall, stage: .distil, images: configuration.distil.batch, precision: student.precision
            ) {
                _ = distillation.sampler.sample(student, condition: learnt.condition) { _ in unit }
            },
            Work(pass: .teacherCall, stage: .teacher, images: settings.batch, precision: trained.precision) {
                _ = teacher.denoiser(Variable(drawn), sigma: sigma, condition: condition, .frozen(teacher.weights))
            },
        ]
        var stages: [any TrainingStage] = []
        if !configuration.teacher.isGiven {
            let stage = factory.teacher(images.source)
            updates += Self.updates(of: stage, .teacher)
            stages.append(stage)
        }
        if StagePlan(configuration).contains(.classifier) {
            let stage = factory.classifier(images)
            let weights = stage.networks[0].optimizer.weights
            updates += Self.updates(of: stage, .classifier)
            calls.append(
                Work(pass: .judgement, stage: .classifier, images: settings.batch, precision: weights.precision) {
                    _ = stage.classifier.describe(drawn, weights)
                })
            stages.append(stage)
        }
        if configuration.imitate.steps > 0 {
            let stage = factory.imitation(of: trained, images.source)
            updates += Self.updates(of: stage, .imitate)
            stages.append(stage)
        }
        all = updates + calls
        self.stages = stages + [distillation]
    }

    /// The gradients of a stage's networks, in the order of a step that updates all of them.
    private static func updates(of stage: some TrainingStage, _ name: RunStage, step: Int = 0) -> [Work] {
        stage.networks.enumerated().map { index, network in
            let weights = network.optimizer.weights
            let gradient = Tensor(repeating: 0, Shape(weights.layout.elementCount))
            return Work(
                pass: .update(of: network.name), stage: name, images: stage.batch, precision: weights.precision,
                trained: weights
            ) {
                _ = try stage.accumulate(
                    network: index, step: step, kind: .criticAndStudent, microbatch: 0, gradient: gradient)
            }
        }
    }
}
