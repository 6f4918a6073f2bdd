import DMDDiffusion
import DMDModels
import DMDTensors

/// The shape of a network: which images it makes, and how it is built.
public struct Network: Sendable, Equatable {
    /// A family of networks.
    public struct Kind: Sendable, Equatable {
        let backbone: NetworkConfiguration.NetworkType

        /// The U-Net of Dhariwal and Nichol 2021, as EDM builds it.
        public static let adm = Kind(backbone: .adm)
        /// The U-Net of Song et al. 2021 in its variant DDPM++.
        public static let ddpmpp = Kind(backbone: .ddpmpp)
        /// The U-Net of Song et al. 2021 in its variant NCSN++.
        public static let ncsnpp = Kind(backbone: .ncsnpp)
        /// Linear layers, for points and tiny images.
        public static let mlp = Kind(backbone: .mlp)
        /// The diffusion transformer of Peebles and Xie 2023. It has `blocks` blocks, and a single channel multiplier, 1.
        public static let dit = Kind(backbone: .dit)
    }

    /// The meaning of a network's output.
    public struct Prediction: Sendable, Equatable {
        let prediction: DMDDiffusion.Prediction

        /// The clean image, mixed with the noisy one (Karras et al. 2022).
        public static let edm = Prediction(prediction: .edm)
        /// The noise (Ho et al. 2020).
        public static let epsilon = Prediction(prediction: .epsilon)
        /// The velocity v of a process that keeps the variance (Salimans and Ho 2022).
        public static let v = Prediction(prediction: .v)
        /// The velocity from the image to the noise (Lipman et al. 2023).
        public static let flow = Prediction(prediction: .flow)
    }

    let configuration: NetworkConfiguration

    /// Describes a network. It has no weights yet.
    ///
    /// - Parameters:
    ///   - kind: the family.
    ///   - resolution: the height and the width of an image in pixels.
    ///   - imageChannels: the numbers of a pixel: 1 in a grey image, 3 in a colour image.
    ///   - classes: the number of labels.
    ///   - usesLabels: false for a network that ignores the labels.
    ///   - numberCount: the numbers that describe an image besides its label, such as an energy and an angle.
    ///   - channels: the channels of the finest level, before its multiplier. A multiple of 8.
    ///   - channelMultipliers: one number for each level, finest first. Each level halves the resolution.
    ///   - embeddingMultiplier: the width of the embedding of noise level and label, in multiples of `channels`.
    ///   - blocks: the residual blocks of each level.
    ///   - attentionResolutions: the resolutions that have self-attention.
    ///   - dataDeviation: the standard deviation of the images, whose values lie in -1...1.
    ///   - prediction: what the output means.
    ///   - schedule: the noise levels that the network knows.
    /// - Throws: if such a network cannot be built. The error says what to change.
    public init(
        _ kind: Kind = .adm, resolution: Int, imageChannels: Int, classes: Int, usesLabels: Bool = true,
        numberCount: Int = 0, channels: Int, channelMultipliers: [Int], embeddingMultiplier: Int = 4, blocks: Int,
        attentionResolutions: [Int] = [], dataDeviation: Double = 0.5, prediction: Prediction = .edm,
        schedule: NoiseSchedule = .karras
    ) throws(DMDError) {
        try self.init(
            NetworkConfiguration(
                backbone: kind.backbone, resolution: resolution, imageChannels: imageChannels, classes: classes,
                conditional: usesLabels, numberCount: numberCount, channels: channels,
                channelMultipliers: channelMultipliers, channelMultiplierEmbedding: embeddingMultiplier, blocks: blocks,
                attentionResolutions: attentionResolutions, sigmaData: dataDeviation,
                prediction: prediction.prediction, noiseSchedule: schedule.schedule))
    }

    /// Throws: if such a network cannot be built.
    init(_ configuration: NetworkConfiguration) throws(DMDError) {
        let mostNumbers = 1 << 16
        guard (0...mostNumbers).contains(configuration.numberCount) else {
            throw .argument("numberCount is \(configuration.numberCount); it must be 0 to \(mostNumbers)")
        }
        guard !configuration.channelMultipliers.isEmpty, configuration.channels.isMultiple(of: 8) else {
            throw .argument("a network needs a channel multiplier, and a multiple of 8 channels")
        }
        guard configuration.sigmaData > 0, configuration.sigmaData.isFinite else {
            throw .argument("the data's standard deviation is \(configuration.sigmaData); it must be above 0")
        }
        if let fault = configuration.faults.first { throw .argument("\(fault.key): \(fault.problem)") }
        self.configuration = configuration
    }

    /// The height of its images in pixels.
    public var resolution: Int { configuration.resolution }
    /// Their width, which is the same unless the run had `data.width`.
    public var width: Int { configuration.imageWidth }
    /// The numbers of a pixel: 1 in a grey image, 3 in a colour image.
    public var imageChannels: Int { configuration.imageChannels }
    /// The number of labels that its images can have.
    public var classes: Int { configuration.classes }
    /// The numbers that describe an image besides its label; 0 in most networks.
    public var numberCount: Int { configuration.numberCount }
    /// True if it draws what a caption says.
    public var readsCaptions: Bool { configuration.textChannels > 0 }
    /// The number of words that it reads of a caption; 0 if it reads none.
    public var captionWords: Int { readsCaptions ? configuration.textWords : 0 }
    /// The noise levels that it knows.
    public var schedule: NoiseSchedule { NoiseSchedule(schedule: configuration.noiseSchedule) }
    /// The number of its weights.
    public var parameterCount: Int { denoiser.layout.parameterCount }

    /// The captions that are too long: the network reads only their first ``captionWords`` words.
    public func tooLong(_ captions: [String]) -> [String] { configuration.tooLong(captions) }

    /// The network with its preconditioning.
    var denoiser: Denoiser { Denoiser(configuration) }

    /// Returns the condition for images with these labels and numbers.
    ///
    /// Throws: if there is no label, or if the network does not know a label or such numbers.
    func condition(labels: [Int], numbers: [[Float]]) throws(DMDError) -> Condition {
        guard !labels.isEmpty else { throw .argument("no labels: name one for each image") }
        if let unknown = labels.first(where: { !(0..<classes).contains($0) }) {
            throw .argument("label \(unknown): this network knows the labels 0 to \(classes - 1)")
        }
        if numbers.isEmpty { return Condition(labels: labels) }
        guard numbers.count == labels.count, numbers.allSatisfy({ $0.count == numberCount }) else {
            throw .argument("numbers: this network needs \(numberCount) for each of the \(labels.count) images")
        }
        return Condition(labels: labels, numbers: numbers)
    }

    /// Returns the condition for images with these captions.
    ///
    /// Throws: if there is no caption, or if the network does not read captions.
    func condition(captions: [String]) throws(DMDError) -> Condition {
        guard !captions.isEmpty else { throw .argument("no captions: write one for each image") }
        guard readsCaptions else { throw .argument("this network draws labels, not captions") }
        return Condition(captions: captions)
    }

    /// Converts images to the form that the network reads, `[N, H, W, C]`.
    ///
    /// Throws: if there is not one for each of `count` labels, or if they have another size than the network's.
    func tensor(_ images: Images, count: Int) throws(DMDError) -> Tensor {
        guard images.count == count else { throw .argument("there are \(images.count) images, but \(count) labels") }
        guard images.height == resolution, images.width == width, images.channels == imageChannels else {
            throw .argument(
                "the images have \(images.height) x \(images.width) x \(images.channels) values; this network needs "
                    + "\(resolution) x \(width) x \(imageChannels)")
        }
        return Tensor(images.values, denoiser.shape(count))
    }
}

/// The noise levels that a network knows: 1000, from the smallest up.
///
/// A noise level is the sigma in x + sigma noise, where the values of the image x lie in -1...1.
public struct NoiseSchedule: Sendable, Equatable {
    let schedule: DMDDiffusion.NoiseSchedule

    /// From 0.002 to 80 (Karras et al. 2022).
    public static let karras = NoiseSchedule(schedule: .karras)
    /// The levels of Stable Diffusion v1.5 and XL.
    public static let stableDiffusion = NoiseSchedule(schedule: .stableDiffusion)
    /// The levels of Ho et al. 2020.
    public static let ddpm = NoiseSchedule(schedule: .ddpm)
    /// The straight path of flow matching.
    public static let flow = NoiseSchedule(schedule: .flow)

    /// All 1000 levels, ascending.
    public var sigmas: [Float] { (0..<DMDDiffusion.NoiseSchedule.levels).map(schedule.sigma) }

    /// The levels at which a sampler of `steps` steps denoises, descending.
    ///
    /// Throws: with fewer than two steps.
    public func samplingSigmas(steps: Int) throws(DMDError) -> [Float] {
        guard steps >= 2 else { throw .argument("\(steps) steps are too few; a sampler needs at least 2") }
        return schedule.samplingSigmas(steps)
    }
}
