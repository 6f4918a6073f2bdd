package import DMDDiffusion
package import DMDKernels
import DMDModels
package import DMDPublished
import DMDRuns
package import DMDTensors
import Foundation

/// The settings of the `teacher` stage: EDM training (Karras et al. 2022, section 5 and table 1).
package struct TeacherConfiguration: Sendable, Equatable {
    /// A trained teacher: a safetensors or ONNX file, the name of shipped weights, or the folder of a published model. Empty: the
    /// run trains one.
    package var weights = ""

    /// The published model that `weights` names. Nil for files with the weights of a single network. Whoever reads the
    /// configuration opens the model, once.
    package var model: (any PublishedModel)? {
        get { opened?.model }
        set { opened = newValue.map(OpenedModel.init) }
    }
    private var opened: OpenedModel?

    private struct OpenedModel: Equatable {
        let model: any PublishedModel

        static func == (left: Self, right: Self) -> Bool { left.model.path == right.model.path }
    }

    /// SHA-256 of that file, lower-case hexadecimal. If it is empty, the first start fills it in, so that the run keeps
    /// its teacher.
    package var weightsSHA256 = ""

    /// True if a run does not begin with a teacher from an ONNX file that fails the ``ConventionCheck``.
    package var mustFitData = true

    /// True if a run may begin with weights that still have PEFT's adapters beside them, which it does not read.
    package var ignoresAdapters = false

    /// Updates.
    package var steps = 1500

    /// Images per update, over all ranks.
    package var batch = 64

    /// Logical microbatches of a batch: at least the number of ranks.
    package var microbatches = 4

    /// What updates the matrices.
    package var optimizer = MatrixOptimizer.adamW

    /// AdamW learning rate.
    package var learningRate = 1e-3

    /// Updates of linear learning-rate warm-up.
    package var warmupSteps = 100

    /// Final fraction of the updates over which the learning rate falls linearly to zero; 0 keeps it constant.
    package var decayFraction = 0.33

    /// Largest L2 norm of a gradient; a longer one is scaled down to it.
    package var maxGradientNorm: Double { optimizer == .muon ? 1 : 10 }

    /// Mean of ln sigma, the noise level drawn for each image on the `karras` schedule.
    package var logSigmaMean = -1.2

    /// Standard deviation of ln sigma.
    package var logSigmaDeviation = 1.2

    /// Probability that an image is trained without its label. Guidance needs this, because the teacher must also
    /// denoise without a label. For a teacher from a file, this is the value that it was trained with.
    package var labelDropout = 0.0

    /// Images after which a weight's share in the moving average has halved. With 0, the average spans about the last twentieth of the updates.
    package var emaHalfLifeImages = 9000

    /// Updates between two checkpoints.
    package var checkpointEverySteps = 500

    /// The path along which the teacher samples, for pairs and for the evaluation.
    package enum Sampler: String, Sendable, CaseIterable {
        case heun, trigFlow, ddim, multistep, dpmSolver, dpmSolverSDE, ancestral, predictorCorrector

        /// Itself, or a substitute if it adds noise on the way. A student cannot imitate that, and would learn the blurred mean.
        var deterministic: Self { [.dpmSolverSDE, .ancestral, .predictorCorrector].contains(self) ? .dpmSolver : self }
    }

    package var sampler = Sampler.heun
    /// A file with samples that the teacher's owner has drawn, for the evaluation. Empty: the run draws them.
    package var samples = ""

    fileprivate func makeSampler(_ sampler: Sampler, steps: Int, guidance: Float) -> any TeacherSampler {
        let logSigma = (mean: logSigmaMean, deviation: logSigmaDeviation)
        return switch sampler {
        case .heun: HeunSampler(steps: steps, guidance: guidance)
        case .trigFlow: TrigFlowSampler(steps: steps, guidance: guidance)
        case .ddim: EvenDDIMSampler(steps: steps, guidance: guidance)
        case .dpmSolver: DPMSolverSampler(steps: steps, guidance: guidance, logSigma: logSigma)
        case .multistep: MultistepSampler(steps: steps, guidance: guidance, logSigma: logSigma)
        case .dpmSolverSDE, .ancestral, .predictorCorrector:
            AncestralSampler(
                steps: steps, guidance: guidance, logSigma: logSigma, corrects: sampler == .predictorCorrector,
                extrapolates: sampler == .dpmSolverSDE)
        }
    }

    /// True if the teacher comes from a file. The run then has no `teacher` stage.
    package var isGiven: Bool { !weights.isEmpty }
    package var isONNX: Bool { weights.lowercased().hasSuffix(".onnx") }

    /// Decay per update of the moving-average weights: 0.5^(batch / half-life).
    package var emaDecay: Double { emaHalfLifeImages == 0 ? 1 : pow(0.5, Double(batch) / Double(emaHalfLifeImages)) }
}

/// The settings of the `classifier` stage: the small network that gives the Fréchet distance and the class agreement.
package struct ClassifierConfiguration: Sendable, Equatable {
    /// Updates.
    package var steps = 600

    /// Images per update, over all ranks.
    package var batch = 64

    /// Logical microbatches of a batch: at least the number of ranks.
    package var microbatches = 4

    /// AdamW learning rate.
    package var learningRate = 2e-3
}

/// The settings of the `imitate` stage. Batch, optimiser, checkpoints and the student's calls are those of `distil`.
package struct ImitationConfiguration: Sendable, Equatable {
    /// Updates. 0: no such stage, and the student starts as the teacher's denoiser.
    package var steps = 0

    package var learningRate = 1e-3

    /// Steps of the teacher's sampler for each pair.
    package var teacherSteps = 8

    /// The updates that each pair serves.
    package var reuse = 4

    package enum Distance: String, Sendable, CaseIterable { case squares, detail, relative }

    package var distance = Distance.squares
}

/// The settings of the `evaluate` stage.
package struct EvaluationConfiguration: Sendable, Equatable {
    /// Images generated by the teacher and by the student; their labels are all classes in turn.
    package var images = 5000

    /// Heun steps of the teacher's sampler: 2n - 1 network calls (Karras et al. 2022, algorithm 1).
    package var teacherHeunSteps = 18

    /// Scale of the guidance when the teacher draws, uncond + scale (cond - uncond). This takes two network calls
    /// instead of one. 1: no guidance.
    package var teacherGuidance = 1.0

    /// Images generated at a time by one rank.
    package var batch = 125

    /// The student's weights that draw the sample grids and are evaluated.
    package var student = ExportedValues.average

    /// The number of the student's updates between two evaluations during training. Each takes place at the next
    /// checkpoint, and one at the last checkpoint. 0: none.
    package var everyStudentUpdates = 0

    /// Images for such an evaluation. They are the first ones of the final evaluation.
    package var inLoopImages = 1000

    /// A DINOv2, in whose features a second Fréchet distance is measured: a folder, or a name in Hugging Face's cache. Empty:
    /// none.
    package var features = ""
}

/// The type of the activations inside each role's network. Weights, gradients of weights, optimiser state, statistics and
/// losses are float32 in any case.
package struct PrecisionConfiguration: Sendable, Equatable {
    /// The teacher, in its own training and afterwards.
    package var teacher = ElementType.float32
    package var student = ElementType.float32
    /// The critic's U-Net; its head computes in float32.
    package var critic = ElementType.float32

    package init() {}

    /// One type for all roles.
    package init(all type: ElementType) { (teacher, student, critic) = (type, type, type) }

    /// True if some role computes in bfloat16.
    package var usesBFloat16: Bool { [teacher, student, critic].contains(.bfloat16) }

    /// The types that a run of one rank would use here: float32 if neither the processor nor a device has bfloat16
    /// instructions.
    package var onThisProcessor: PrecisionConfiguration {
        usesBFloat16 && !NetworkDevice.hasBFloat16 ? PrecisionConfiguration() : self
    }
}

extension RunConfiguration {
    /// The configuration with the number types that a run of one rank would use here.
    package var onThisProcessor: RunConfiguration {
        var configuration = self
        if launch.usesOwnKernels { configuration.precision = precision.onThisProcessor }
        return configuration
    }

    package func sampler(_ kind: TeacherConfiguration.Sampler, steps: Int, guidance: Double) -> any TeacherSampler {
        let sampler = teacher.makeSampler(kind, steps: steps, guidance: Float(guidance))
        return network.guidedTimeRange.map { PartlyGuidedSampler(sampler, network.preconditioning, times: $0) }
            ?? sampler
    }

    /// True if the distillation compares its students with the data, and keeps one.
    package var keepsBestStudent: Bool { evaluate.student == .best }
    package var usesRealExamples: Bool { distil.usesRealExamples || keepsBestStudent }

    /// True if `ddim` suits the teacher best: multistep methods extrapolate the jump at either end of the guided times.
    package var needsSingleSteps: Bool { !network.guidedTimes.isEmpty && !network.prediction.magnifiesErrors }

    /// The sampler with which the teacher draws in the evaluation.
    package var teacherSampler: any TeacherSampler {
        sampler(teacher.sampler, steps: evaluate.teacherHeunSteps, guidance: evaluate.teacherGuidance)
    }

    /// The sampler whose images the student imitates.
    package var imitationSampler: any TeacherSampler {
        sampler(teacher.sampler.deterministic, steps: imitate.teacherSteps, guidance: distil.teacherGuidance)
    }

    /// The sampler that makes the images of the teacher's pairs.
    package var pairSampler: any TeacherSampler {
        sampler(teacher.sampler.deterministic, steps: distil.pairHeunSteps, guidance: distil.teacherGuidance)
    }
}
