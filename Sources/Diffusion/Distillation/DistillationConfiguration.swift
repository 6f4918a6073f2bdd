package import DMDTensors

/// The settings of the `distil` stage: DMD2 (Yin et al. 2024) of a teacher into a student of one or a few steps.
///
/// The paper's names: student = generator G, critic = fake score, head = discriminator. An index counts the 1000
/// noise levels of the schedule from the smallest (0) to the largest (999).
package struct DistillationConfiguration: Sendable, Equatable {
    /// The denoiser whose score the student matches.
    package enum TeacherKind: String, Sendable, CaseIterable {
        /// The network that the `teacher` stage trained.
        case network
        /// The exact denoiser of the data, if it is known. Student and critic still start from the trained network.
        case closedForm
    }

    /// A set of defaults for the other settings.
    package enum Recipe: String, Sendable, CaseIterable {
        /// Those below.
        case plain
        /// The official program's for ImageNet-64.
        case paper
        /// For thousands of updates instead of hundreds of thousands.
        case short
    }

    package var recipe = Recipe.plain

    /// The paper's critic learns at all noise levels, and the mixture of all calls' images. So the last call is corrected for the faults
    /// of the first. Ours knows the call, and learns the levels at which it is compared.
    var hasPaperCritic: Bool { recipe == .paper }

    package var teacher = TeacherKind.network

    /// The critic makes `ratio` times as many updates, and its warm-up.
    package var studentUpdates = 300

    /// For a table, the rows among which trees may choose each sample. It changes no training.
    package var candidates = 1

    /// The path of a text file with a prompt on each line. Empty: the captions of the data.
    package var prompts = ""

    /// The global batch size, in images.
    package var batch = 64

    /// Microbatches of a batch: at least the number of ranks. Results depend on the microbatches, but
    /// not on the ranks.
    package var microbatches = 4

    /// Critic updates per student update (R of the two time-scale rule, section 4.2 of the paper).
    package var ratio = UpdateRatio.fixed(5)

    /// Steps before the first student update, which train the critic and its head on the images that the student draws
    /// at its start.
    package var criticWarmupUpdates = 0

    /// The noise level of each call of the student, descending: sigma / alpha of the schedule. It starts from unit
    /// noise times the first level (the paper: 80). Under predictions other than `edm` it starts from unit noise
    /// itself. At each further level it adds new noise. One level makes a one-step student.
    package var studentSigmas = [2.5]

    /// The student's calls whose images enter the losses.
    package enum TrainedCalls: String, Sendable, CaseIterable {
        /// Each learns to draw the data (the paper).
        case all
        /// The others still change, because they have the same weights. With few updates, a network cannot learn another correction
        /// for each call. The large one that the first call needs would be applied again by each later call.
        case last
    }

    package var trainedCalls = TrainedCalls.all

    /// Their numbers, counted from 0.
    package var trainedCallRange: Range<Int> {
        (trainedCalls == .last ? studentSigmas.count - 1 : 0)..<studentSigmas.count
    }

    /// Classifier-free guidance scale of the teacher that the student learns from: uncond + scale (cond - uncond).
    package var teacherGuidance = 1.0

    /// `data.fromTeacher`: the examples are the teacher's samples, with that guidance.
    package var examplesAreSamples = false

    /// One call would exaggerate the guidance, and only real data pull it back. So without these, matching applies half of it.
    package var matchedGuidance: Double {
        let halves = recipe == .short && examplesAreSamples && teacherGuidance > 1 && studentSigmas.count == 1
        return halves ? (1 + teacherGuidance) / 2 : teacherGuidance
    }

    /// Real data are not guided. If this is true, the losses on them cannot move an image along the direction of its guidance.
    package var keepsGuidance: Bool { recipe == .short && teacherGuidance != 1 && !examplesAreSamples }

    /// Lowest index of the distribution-matching loss, inclusive (the paper: 20).
    package var minIndex = 20

    /// Highest index of the distribution-matching loss, inclusive (the paper: 980).
    package var maxIndex = 800

    /// Moves the levels of the matching loss and of the critic's denoising loss within these bounds; above 1 towards more
    /// noise. See ``shiftedIndex(in:at:)``.
    package var levelShift = 1.0

    /// After each student update, the critic's weights move this share of the way to the student's (Ge et al. 2025,
    /// SenseFlow, "implicit distribution alignment"; there 0.02). So the critic lags less. That helps several calls of a flow, and harms one call.
    package func criticPull(for prediction: Prediction) -> Float? {
        recipe == .plain && prediction == .flow && studentSigmas.count > 1 ? 0.02 : nil
    }

    /// Student and critic are low-rank adapters of this rank on the frozen teacher (LoRA). 0: they are separate
    /// networks.
    package var loraRank = 0

    /// The adapters' output is multiplied by `loraAlpha / loraRank` (DMD2's recipe for SDXL: 8 / 64).
    package var loraAlpha = 8.0

    /// What updates the matrices of student and critic.
    package var optimizer = MatrixOptimizer.adamW

    // AdamW; the critic's rate is also that of its head.
    package var studentLearningRate = 4e-4
    package var criticLearningRate = 8e-4
    package var beta1 = 0.0
    package var beta2 = 0.999

    /// Weight of the distribution-matching loss in the student's loss (the paper: 1). 0: only the GAN trains the
    /// student. Then the teacher is not used, and the critic denoises nothing: it is only the encoder of its head.
    package var matchingWeight = 1.0
    /// The part of each microbatch that teacher and critic denoise, rounded up to whole images. Their losses are means over
    /// these, so the expected gradients stay the same. Below 1 it saves time where a discriminator leads.
    package var matchedFraction = 1.0

    /// Weight of the GAN loss in the student's loss: L_DM + ganWeight · mean softplus(-D(student)). 0: no GAN.
    ///
    /// The distribution-matching gradient falls with the number of pixels and the GAN's does not, so the weight depends
    /// on the image size (3e-3 at 64x64x3).
    package var ganWeight = GANWeight.fixed(0.04)

    /// What the discriminator of that loss reads.
    package enum DiscriminatorKind: String, Sendable, CaseIterable {
        /// The critic's features of noised examples (the paper). It is the critic's *head*.
        case critic
        /// The examples themselves: see ``Discriminator``.
        case data
    }

    package var discriminator = DiscriminatorKind.critic

    // The sizes of gradients at the student's images, as multiples of the matching gradient's: see ``GradientShares``.
    /// That of the GAN loss, if `ganWeight` is `byShare`.
    package var ganShare = 1.0
    /// Those of the further losses that the student has.
    private var furtherShares: [StudentLoss: Double] = [:]

    /// 0: no such loss.
    package subscript(share loss: StudentLoss) -> Double {
        get { furtherShares[loss, default: 0] }
        set { furtherShares[loss] = newValue == 0 ? nil : newValue }
    }

    package var furtherLosses: [FurtherLossKind] {
        FurtherLossKind.all.filter { self[share: $0.name] > 0 } + (usesGAN && !usesHead ? [.discriminator] : [])
    }

    package var featureShare: Double {
        get { self[share: FurtherLossKind.features.name] }
        set { self[share: FurtherLossKind.features.name] = newValue }
    }

    /// The ONNX file of the network whose features are matched. Empty: the ResNet that comes with the programs.
    package var features = ""
    /// The tiny autoencoder that turns latents into pictures for it. Empty: that of the data.
    package var featureDecoder = ""
    /// The real examples whose features are computed, in the first steps of the stage.
    package var featureExamples = 4000

    /// Weight of the GAN loss in the critic's loss: L_fake + criticGanWeight · L_D.
    package var criticGanWeight = 0.01

    /// Weight of DMD's regression loss in the student's loss (arXiv 2311.18828, section 3.3): the distance between the
    /// student's image and the teacher's for the same noise. 0, as in DMD2: no such loss, and no pairs.
    package var regressionWeight = 0.0

    /// Pairs of noise and the teacher's image that the regression loss draws in all.
    package var pairs = 2000

    /// Heun steps of the sampler that draws the images of the pairs.
    package var pairHeunSteps = 18

    /// Noise levels of the images that the head judges: indices below this one (the paper: 1000, all of them). 1 leaves
    /// the lowest, 0.002, at which images are clean to the eye.
    package var ganMaxIndex = 1000

    /// Groups of the head's normalisations (the paper: 32).
    ///
    /// The head's last norm reads a single pixel, so a group has channels / groups numbers. If these are only two, they
    /// always become ±1, and no gradient passes.
    package var headGroups = 8

    /// Gradient-norm clipping threshold.
    package var maxGradientNorm = 10.0

    /// Linear learning-rate warm-up, counted by each optimiser for itself.
    package var warmupUpdates = 20

    /// Final fraction of the student's updates over which both learning rates decay linearly to zero.
    package var decayFraction = 0.5

    /// EMA decay per student update. With 1, the average spans about the last twentieth of the updates.
    package var emaDecay = 0.98

    /// Critic updates between two checkpoints.
    package var checkpointEverySteps = 250

    /// DMD2's recipe, with weights for small images.
    package init() {}

    /// The noise levels at which the images of call `call` are compared. The next call's noise hides all that is finer.
    func matchingIndices(call: Int, _ schedule: NoiseSchedule) -> ClosedRange<Int> {
        guard !hasPaperCritic, call + 1 < studentSigmas.count else { return minIndex...maxIndex }
        let next = Float(studentSigmas[call + 1])
        let first = (minIndex...maxIndex).first { schedule.sigma($0) >= next }
        return (first ?? maxIndex)...maxIndex
    }

    /// The level at a quantile, from 0 to below 1, of the shifted distribution within a range.
    ///
    /// Index / 1000 is an even time, shifted by `levelShift`. With a flow schedule, this multiplies the schedule's own shift.
    package func shiftedIndex(in range: ClosedRange<Int>, at quantile: Float) -> Int {
        let levels = Double(NoiseSchedule.levels)
        let ends = [range.lowerBound, range.upperBound + 1].map { shiftedTime(Double($0) / levels, by: 1 / levelShift) }
        let index = Int(levels * shiftedTime(ends[0] + Double(quantile) * (ends[1] - ends[0]), by: levelShift))
        return min(max(index, range.lowerBound), range.upperBound)
    }

    package var usesGAN: Bool { ganWeight != .fixed(0) }
    package var usesHead: Bool { usesGAN && discriminator == .critic }

    /// True if a loss reads real images.
    package var usesRealExamples: Bool { usesGAN || !furtherLosses.isEmpty }

    /// The settings that depend on the number of the student's calls, as measured on digits and MNIST.
    ///
    /// The later calls start from images and learn most from the teacher's pairs, so these count more. One call would
    /// learn to blur from such a weight. Each call learns from a part of the batch, so its gradients are noisier and
    /// the learning rates lower.
    package struct CallDependentSettings: Sendable, Equatable {
        package let regressionWeight: Double
        package let studentLearningRate: Double
        package let criticLearningRate: Double
    }

    /// The settings for as many calls as `studentSigmas` has levels.
    package var callDependentSettings: CallDependentSettings {
        studentSigmas.count == 1
            ? .init(regressionWeight: 0.25, studentLearningRate: 4e-4, criticLearningRate: 8e-4)
            : .init(regressionWeight: 2, studentLearningRate: 2e-4, criticLearningRate: 4e-4)
    }

    /// The mean number of calls that the student makes without gradient before the trained one.
    package var meanRolloutCalls: Double {
        Double(trainedCallRange.lowerBound + studentSigmas.count - 1) / 2
    }

    /// The steps of the stage, if the ratio stays the same. Each updates the critic, and one in `ratio` also the
    /// student.
    package var steps: Int { criticWarmupUpdates + studentUpdates * ratio.typical }
}

/// `distil.ganWeight`.
package enum GANWeight: Sendable, Equatable, ExpressibleByFloatLiteral, ExpressibleByIntegerLiteral {
    case fixed(Double)
    /// Whatever gives its gradient the size of `distil.ganShare`.
    case byShare

    package init(floatLiteral value: Double) { self = .fixed(value) }
    package init(integerLiteral value: Int) { self = .fixed(Double(value)) }

    /// Nil if it changes during the run.
    package var number: Double? { if case .fixed(let weight) = self { weight } else { nil } }
}

/// `distil.ratio`: critic updates per student update.
package enum UpdateRatio: Sendable, Equatable, ExpressibleByIntegerLiteral {
    /// This number, unless the user changes it during the run.
    case fixed(Int)
    /// The run finds the smallest ratio at which the critic keeps up. It starts at 1.
    case automatic

    package init(integerLiteral value: Int) { self = .fixed(value) }

    /// The ratio of the first steps.
    package var first: Int {
        switch self {
        case .fixed(let ratio): ratio
        case .automatic: 1
        }
    }

    /// A single ratio for calculations, such as the length of a cycle. For an automatic ratio, it is that of the paper.
    package var typical: Int {
        switch self {
        case .fixed(let ratio): ratio
        case .automatic: 5
        }
    }
}
