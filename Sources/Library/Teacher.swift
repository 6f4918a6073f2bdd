import DMDDiffusion
import DMDModels
import DMDPipelines
import DMDPublished
package import DMDTensors
package import DMDTransforms

/// A diffusion network: it removes noise, and makes an image in many calls. A student learns from it.
public struct Teacher: Sendable {
    /// The shape of the network.
    public let network: Network

    // Read inside Threads.compute only, which runs one computation at a time.
    nonisolated(unsafe) let weights: NetworkWeights
    nonisolated(unsafe) let decoder: PictureDecoder?
    /// The number of the noise from which its first image starts.
    package var firstImage = 0

    /// Reads a teacher from a file that `dmd2 checkpoint export --role teacher` wrote, or from a folder with a
    /// `UNet2DModel` of diffusers. One in Hugging Face's cache may be given by its name.
    ///
    /// Throws: if the file cannot be read, is damaged, or holds something else.
    public init(contentsOf path: String) throws(DMDError) {
        let source: ModelSource?
        do { source = try ModelSource(path: path) } catch { throw .file("\(error)") }
        if case .weights(_, let folder?) = source {
            var configuration = NetworkConfiguration(classes: folder.unet.classes ?? 1)
            configuration.use(folder)
            network = try Network(configuration)
            (weights, decoder) = (try NetworkFile.weights(of: network, path: folder.weights), nil)
            return
        }
        let file = try NetworkFile(path: path)
        guard file.studentSigmas == nil, file.transform == nil else {
            throw .file(
                "\(path) does not hold a teacher of images; write one with dmd2 checkpoint export --role teacher")
        }
        (network, weights, decoder) = (file.network, file.weights, file.decoder)
    }

    /// Reads the weights of a network from a safetensors file, such as one that `scripts/convert-edm-pickle.py` wrote.
    ///
    /// Throws: if the file cannot be read, or does not hold exactly the weights of this network.
    public init(_ network: Network, contentsOf path: String) throws(DMDError) {
        (self.network, weights, decoder) = (network, try NetworkFile.weights(of: network, path: path), nil)
    }

    /// Creates the teacher of a description. Throws: if the autoencoder's file cannot be read.
    package init(_ description: NetworkDescription, _ weights: NetworkWeights) throws(DMDError) {
        (network, self.weights) = (try Network(description.network), weights)
        decoder = try description.autoencoder.map(PictureDecoder.init)
    }

    /// Makes one image for each label with the sampler of Karras et al. 2022 (Heun's method). A `UNet2DModel` whose
    /// schedule ends in nearly pure noise gets DPM-Solver++, with as many calls.
    ///
    /// `guidance` above 1 follows the label more strictly; it needs a teacher that was also trained without labels.
    /// After each batch, `progress` gets the number of images so far.
    /// `numbers` and `seed` are those of ``Student/images(labels:numbers:seed:)``: both start from the same noise.
    /// Throws: with fewer than two steps, or if the network does not know a label or such numbers.
    public func images(
        labels: [Int], numbers: [[Float]] = [], seed: UInt64 = 0, steps: Int = 18, guidance: Float = 1,
        progress: (Int) -> Void = { _ in }
    ) throws(DMDError) -> Images {
        try images(
            of: network.condition(labels: labels, numbers: numbers), seed: seed, steps: steps, guidance: guidance,
            progress: progress)
    }

    /// Makes one picture for each caption with the same sampler.
    ///
    /// After each batch, `progress` gets the number of pictures so far.
    /// Throws: if `steps` is less than 2, or if there is no caption. Also if the network was trained without captions.
    public func images(
        captions: [String], seed: UInt64 = 0, steps: Int = 18, guidance: Float = 2,
        progress: (Int) -> Void = { _ in }
    ) throws(DMDError) -> Images {
        try images(
            of: network.condition(captions: captions), seed: seed, steps: steps, guidance: guidance, progress: progress)
    }

    /// The same for pictures that may become useless. `isWanted` is asked before each step, and after a no the pictures
    /// stay unfinished.
    package func images(
        captions: [String], seed: UInt64, steps: Int, guidance: Float, while isWanted: @escaping @Sendable () -> Bool
    ) throws(DMDError) -> Images {
        try images(
            of: network.condition(captions: captions), seed: seed, steps: steps, guidance: guidance, while: isWanted)
    }

    private func images(
        of condition: Condition, seed: UInt64, steps: Int, guidance: Float, progress: (Int) -> Void = { _ in },
        while isWanted: @escaping @Sendable () -> Bool = { true }
    ) throws(DMDError) -> Images {
        guard steps >= 2 else { throw .argument("\(steps) steps are too few; a sampler needs at least 2") }
        guard guidance.isFinite else { throw .argument("guidance is \(guidance); it must be a number") }
        var heun = HeunSampler(steps: steps, guidance: guidance)
        heun.isWanted = isWanted
        // The last levels of a cosine schedule or a flow are in the thousands. From there, 18 steps of Heun's method make
        // pictures up to 70% too wide. The solver's levels are those of DDPM, from 157 down to 0.01.
        let endsFarUp =
            network.configuration.unet2D != nil && network.configuration.noiseSchedule.range.upperBound > 200
        let sampler: any TeacherSampler =
            endsFarUp ? DPMSolverSampler(steps: 2 * steps - 1, guidance: guidance, logSigma: (0.6, 1.486)) : heun
        return try Threads.compute {
            let denoiser = network.denoiser
            return makeImages(network, condition, seed: seed, first: firstImage, decoder, progress: progress) {
                condition, noise in
                sampler.sample(denoiser, weights, noise: noise(0), condition: condition)
            }
        }.checked()
    }

    /// Removes the noise from images. `sigmas` are the noise levels, one for each image. The images are in the network's own numbers,
    /// which differ from pictures if it has an autoencoder or `network.shades`.
    ///
    /// Throws: if the images, the labels or the noise levels do not fit the network or each other.
    public func denoised(
        _ images: Images, sigmas: [Float], labels: [Int], numbers: [[Float]] = []
    ) throws(DMDError) -> Images {
        let condition = try network.condition(labels: labels, numbers: numbers)
        let noisy = try network.tensor(images, count: labels.count)
        guard sigmas.count == labels.count, sigmas.allSatisfy({ $0 > 0 && $0.isFinite }) else {
            throw .argument("noise levels \(sigmas): each of the \(labels.count) images needs one above 0")
        }
        return try Threads.compute {
            let denoiser = network.denoiser
            let clean = denoiser(Variable(noisy), sigma: sigmas, condition: condition, .frozen(weights))
            return Images(shape: denoiser.imageShape, clean.value.elements)
        }.checked()
    }
}
