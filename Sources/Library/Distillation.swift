import DMDDiffusion
import DMDModels
import DMDTensors

/// Distils a teacher into a student with DMD2 (Yin et al. 2024). The caller writes the loop and provides the data.
///
///     let distillation = try Distillation(of: teacher)
///     for step in 0..<1000 {
///         let gradients = try distillation.gradients(
///             step: step, images: images, labels: labels, updatesStudent: step % 5 == 4)
///         try distillation.update(by: gradients, studentLearningRate: 4e-4, criticLearningRate: 8e-4)
///     }
///     try distillation.student.write(to: "student.safetensors")
///
/// The student learns where the teacher and a critic disagree. The critic learns on every step what the student draws,
/// and its discriminator head learns to tell those images from real ones.
public final class Distillation {
    /// The settings of a step. The defaults suit images of 8 x 8 pixels.
    public struct Recipe: Sendable, Equatable {
        /// The noise levels of the student's calls, descending. One level makes a student that needs one call.
        public var studentSigmas: [Float] = [2.5]
        /// The noise levels at which teacher and critic are compared, as places in ``NoiseSchedule/sigmas``.
        public var comparedLevels = 20...800
        /// The guidance of the teacher; 1 means none.
        public var teacherGuidance: Float = 1
        /// The weight of the discriminator in the student's loss. 0 means no discriminator. Larger images need less:
        /// 3e-3 at 64 x 64 x 3.
        public var discriminatorWeight: Float = 0.04
        /// The share of the student's moving average that is kept at each update.
        public var averageDecay: Float = 0.98
        /// The seed of everything random.
        public var seed: UInt64 = 0

        /// The recipe for images of 8 x 8 pixels.
        public init() {}
    }

    /// The gradients of one step, and the losses that they lower.
    public struct Gradients: Sendable {
        /// The gradient of the student's loss by its weights; nil on a step that trains the critic alone.
        ///
        /// If several machines share a batch, replace this and ``critic`` by their means over the machines.
        public var student: [Float]?
        /// The gradient of the critic's loss by its weights.
        public var critic: [Float]
        /// How far teacher and critic are apart on the student's images; nil on a step that trains the critic alone.
        public let matchingLoss: Float?
        /// How well the critic denoises the student's images.
        public let denoisingLoss: Float
    }

    private let network: Network
    private let configuration: DistillationConfiguration, seed: UInt64
    private let step: DistillationStep
    private let networks: DistillationStep.Networks
    private let studentOptimizer: NetworkOptimizer
    private let criticOptimizer: NetworkOptimizer

    /// Prepares a student and a critic, which both start as copies of the teacher.
    ///
    /// Throws: if a value of the recipe cannot be used with this teacher.
    public init(of teacher: Teacher, _ recipe: Recipe = Recipe()) throws(DMDError) {
        guard !teacher.network.readsCaptions else {
            throw .argument("this teacher draws captions: distil it with dmd2 run, which has the pictures and captions")
        }
        guard teacher.decoder == nil else {
            throw .argument("this teacher makes latents: distil it with dmd2 run, which has the autoencoder")
        }
        network = teacher.network
        (configuration, seed) = (try recipe.configuration(for: network), recipe.seed)
        step = DistillationStep(network.denoiser, configuration)
        networks = DistillationStep.Networks(
            teacher: teacher.weights, student: teacher.weights.copied(),
            critic: step.critic.weights(from: teacher.weights, seed: recipe.seed))
        var constants = AdamWConfiguration()
        constants.beta1 = Float(configuration.beta1)
        constants.beta2 = Float(configuration.beta2)
        constants.maxGradientNorm = Float(configuration.maxGradientNorm)
        studentOptimizer = NetworkOptimizer(networks.student, constants, keepsAverage: true)
        criticOptimizer = NetworkOptimizer(networks.critic, constants, keepsAverage: false)
    }

    /// Computes the gradients of one step on a batch of real images. It changes no weights.
    ///
    /// `step` is the number of the step: with the seed, it decides all that is random. The paper updates the student on
    /// one step of five. If several machines share a batch, `firstImage` says where this machine's part of it begins.
    /// Then the student draws other images on each machine.
    ///
    /// Throws: if the images, the labels or the numbers do not fit the network or each other.
    public func gradients(
        step index: Int, firstImage: Int = 0, images: Images, labels: [Int], numbers: [[Float]] = [],
        updatesStudent: Bool
    ) throws(DMDError) -> Gradients {
        let known = try network.condition(labels: labels, numbers: numbers)
        let pictures = try network.tensor(images, count: labels.count)
        let real = network.configuration.learntShades?.numbers(of: pictures) ?? pictures
        guard index >= 0 else { throw .argument("step \(index) is not valid; steps count from 0") }
        guard firstImage >= 0 else { throw .argument("image \(firstImage) is not valid; images count from 0") }
        return try Threads.compute {
            let condition = step.denoiser.condition(
                known, ofExamples: real, networks.teacher, seed: seed, step: index,
                firstSample: firstImage)
            let draws = DistillationDraws(
                configuration, schedule: step.denoiser.schedule, imageShape: real.shape,
                classes: network.configuration.trainedLabelCount,
                seed: seed, step: index, firstSample: firstImage, realExamples: real,
                realCondition: condition, updatesStudent: updatesStudent)
            var studentGradient: Tensor?
            var matchingLoss: Float?
            let generated: Tensor
            if updatesStudent {
                let gradient = Tensor(repeating: 0, networks.student.values.shape)
                let result = step.studentGradient(draws, networks, gradient: gradient)
                (studentGradient, matchingLoss, generated) = (gradient, result.matching?.loss, result.images)
            } else {
                generated = step.images(draws, networks)
            }
            let criticGradient = Tensor(repeating: 0, networks.critic.values.shape)
            let result = step.criticGradient(draws, images: generated, networks, gradient: criticGradient)
            return Gradients(
                student: studentGradient?.elements, critic: criticGradient.elements, matchingLoss: matchingLoss,
                denoisingLoss: result.denoisingLoss ?? 0)
        }
    }

    /// Takes one step of AdamW on the critic, and on the student if there is a gradient for it.
    ///
    /// Throws: if a gradient has another length than
    /// ``gradients(step:firstImage:images:labels:numbers:updatesStudent:)`` gave it.
    public func update(
        by gradients: Gradients, studentLearningRate: Float, criticLearningRate: Float
    ) throws(DMDError) {
        let lengths = (networks.student.layout.elementCount, networks.critic.layout.elementCount)
        guard gradients.student?.count ?? lengths.0 == lengths.0, gradients.critic.count == lengths.1 else {
            throw .argument("a gradient has the wrong length; use the gradients of this distillation")
        }
        try Threads.compute {
            if let gradient = gradients.student {
                _ = studentOptimizer.update(
                    gradient: gradient, scale: 1, learningRate: studentLearningRate,
                    averageKeep: Float(configuration.emaDecay))
            }
            _ = criticOptimizer.update(
                gradient: gradients.critic, scale: 1, learningRate: criticLearningRate, averageKeep: 0)
        }
    }

    /// The student as it is now: a copy of the moving average of its weights.
    public var student: Student {
        Student(
            network, sigmas: step.sampler.sigmas, (studentOptimizer.average?.whole ?? studentOptimizer.weights).copied()
        )
    }
}

extension Distillation.Recipe {
    /// Throws: if a value cannot be used with this network.
    fileprivate func configuration(for network: Network) throws(DMDError) -> DistillationConfiguration {
        guard Student.areCalls(studentSigmas) else {
            throw .argument("studentSigmas \(studentSigmas): they must descend and stay above 0")
        }
        guard comparedLevels.lowerBound >= 0, comparedLevels.upperBound < DMDDiffusion.NoiseSchedule.levels else {
            throw .argument("comparedLevels \(comparedLevels): the levels are 0 to 999")
        }
        guard discriminatorWeight >= 0, discriminatorWeight.isFinite, teacherGuidance.isFinite else {
            throw .argument(
                "discriminatorWeight \(discriminatorWeight), teacherGuidance \(teacherGuidance): both must be finite, and "
                    + "the weight at least 0")
        }
        guard (0..<1).contains(averageDecay) else {
            throw .argument("averageDecay \(averageDecay): it must be at least 0 and less than 1")
        }
        var configuration = DistillationConfiguration()
        let channels = network.configuration.makeBackbone().headFeature?.channels ?? 0
        guard discriminatorWeight == 0 || channels.isMultiple(of: configuration.headGroups) else {
            throw .argument(
                "the network's coarsest level has \(channels) channels; the discriminator needs a multiple "
                    + "of \(configuration.headGroups), or discriminatorWeight 0")
        }
        configuration.studentSigmas = studentSigmas.map(Double.init)
        (configuration.minIndex, configuration.maxIndex) = (comparedLevels.lowerBound, comparedLevels.upperBound)
        configuration.teacherGuidance = Double(teacherGuidance)
        configuration.ganWeight = .fixed(Double(discriminatorWeight))
        configuration.emaDecay = Double(averageDecay)
        return configuration
    }
}
