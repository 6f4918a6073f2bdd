import DMDDiffusion
import DMDFiles
import DMDKernels
package import DMDPipelines
import DMDPublished
import DMDTensors

/// A published model that draws pictures of texts, such as Stable Diffusion v1.5, SDXL, SD 3 or PixArt-Σ. For DiT, a prompt
/// is the number or name of a class.
///
/// It is a folder that diffusers wrote. Each call reads the networks one after the other, so that memory never holds
/// two.
public struct StableDiffusion: Sendable {
    private let folder: ModelFolder

    /// Opens the folder, or a model in Hugging Face's cache by its name.
    ///
    /// Throws: if a file is missing, or describes something that is not supported.
    public init(folder path: String) throws(DMDError) {
        folder = try withFolderErrors { () throws(ModelFolderError) in try ModelFolder(path: path) }
    }

    /// A model that was opened already.
    package init(_ folder: ModelFolder) { self.folder = folder }

    /// True for a distilled student, which draws in a few steps. Its scheduler adds new noise after each.
    public var isStudent: Bool { folder.scheduler.isStudent }

    /// The steps of a picture unless you ask for others: 20, and at most 4 for a student.
    public var standardSteps: Int { isStudent ? min(4, folder.scheduler.maximumSteps) : 20 }

    /// Height and width of a picture unless you ask for others, in pixels: those of the training.
    public var standardSize: Int { folder.pictureSide }

    /// How much of a prompt the model reads, for people.
    package var readableLength: String { folder.pipeline.textEncoders.readableLength }

    /// A prompt that the model understands.
    package var examplePrompt: String { folder.pipeline.usage.prompt }

    /// What people should know about the folder.
    package var notice: String? {
        let doubts = folder.doubts.map { "\($0.fact); \($0.advice)" }
        return doubts.isEmpty ? nil : doubts.joined(separator: "; ")
    }

    /// The prompts that are too long. Stable Diffusion reads only their first 75 tokens, which are about 60 words.
    ///
    /// Throws: if a file of the tokenizer is missing or damaged.
    public func tooLong(_ prompts: [String]) throws(DMDError) -> [String] {
        try withFolderErrors { () throws(ModelFolderError) in try folder.pipeline.textEncoders.tooLong(prompts) }
    }

    /// Makes one picture for each prompt, such as "a red fox in the snow".
    ///
    /// `guidance` says how strictly the pictures follow the prompts. The default is that of diffusers: 7.5, 5 for SDXL,
    /// 7 for SD 3, 4.5 for PixArt-Σ and 4 for DiT. It is 1 for a student.
    /// Values up to 1 turn guidance off, which halves the time. Height and width must be multiples
    /// of 64, of 16 for a transformer, and at most four times the size of the teacher's training.
    /// `decoder` is a file or folder of TAESD, a small network that can take the place of the model's decoder.
    /// It is much faster, and its pictures have less detail. The same seed gives the same pictures. `progress` gets the
    /// number of completed steps, and then that of completed pictures.
    ///
    /// Throws: if there is no prompt, or if a number is out of its range. Also if a file is missing or damaged.
    public func images(
        prompts: [String], seed: UInt64 = 0, steps: Int? = nil, guidance: Float? = nil, height: Int? = nil,
        width: Int? = nil, decoder: String? = nil,
        progress: (_ activity: String, _ count: Int, _ total: Int) -> Void = { _, _, _ in }
    ) throws(DMDError) -> Images {
        let (steps, guidance) = (steps ?? standardSteps, guidance ?? (isStudent ? 1 : folder.pipeline.standardGuidance))
        let (height, width) = (height ?? standardSize, width ?? standardSize)
        guard !prompts.isEmpty else { throw .argument("no prompt; name at least one") }
        let maximum = folder.scheduler.maximumSteps
        guard (1...maximum).contains(steps) else {
            throw .argument("this model cannot draw in \(steps) steps; use 1 to \(maximum)")
        }
        guard guidance.isFinite, guidance >= 0 else { throw .argument("guidance is \(guidance); it must be 0 or more") }
        let unit = folder.pictureUnit
        let largest = folder.largestPictureSide
        guard [height, width].allSatisfy({ (1...largest).contains($0) && $0.isMultiple(of: unit) }) else {
            throw .argument(
                "cannot draw \(width) x \(height) pixels; both must be multiples of \(unit), and at most \(largest)")
        }
        let smallDecoder = try decoder.map(openSmallDecoder)
        // Below 1, pictures would follow the prompts less than without guidance. In diffusers, 0 means no guidance too.
        let drawing = Drawing(
            folder: folder, height: height, width: width, steps: steps, guidance: max(1, guidance), seed: seed,
            smallDecoder: smallDecoder)
        return try Threads.compute {
            Result { () throws(DMDError) in
                try withFolderErrors { () throws(ModelFolderError) in try drawing.images(prompts, progress) }
            }
        }.get().checked()
    }
}

extension StableDiffusion {
    private func openSmallDecoder(_ path: String) throws(DMDError) -> TinyAutoencoder {
        let file = try withFolderErrors { () throws(ModelFolderError) in try autoencoderPath(path) }
        let network = try withFileErrors { () throws(CheckpointError) in
            try TinyAutoencoder(SafetensorsFile(weights: file))
        }
        let channels = folder.pipeline.latents.channels
        guard network.latentChannels == channels else {
            throw .file(
                "\(path) decodes latents with \(network.latentChannels) channels, but those of \(folder.path) have \(channels)"
            )
        }
        return network
    }
}

/// Draws pictures of one size with the same settings. Each function keeps only one kind of network in memory.
private struct Drawing {
    let folder: ModelFolder
    let height: Int, width: Int
    let steps: Int
    let guidance: Float
    let seed: UInt64
    /// Decodes in place of the folder's own autoencoder.
    let smallDecoder: TinyAutoencoder?

    private var precision: DMDKernels.ElementType { NetworkDevice.hasBFloat16 ? .bfloat16 : .float32 }

    func images(_ prompts: [String], _ progress: (String, Int, Int) -> Void) throws(ModelFolderError) -> Images {
        // Drawing takes minutes and reads the last file at the end. So a damaged file must be found now.
        try folder.checkFiles()
        defer { StoragePool.releaseUnused() }
        let texts = try folder.encode(prompts, height: height, width: width, precision: precision)
        StoragePool.releaseUnused()
        let latents = try latents(of: texts, progress)
        StoragePool.releaseUnused()
        if latents.contains(where: { !$0.buffer.allSatisfy(\.isFinite) }) { try folder.checkWeightsAreFinite() }
        return try images(of: latents, progress)
    }

    /// The latents of each picture, `[1, h, w, C]`. Picture i starts from noise that is a function of the seed and i.
    private func latents(
        of texts: [EncodedText], _ progress: (String, Int, Int) -> Void
    ) throws(ModelFolderError) -> [Tensor] {
        let (denoiser, weights) = try folder.denoiser(height: height, width: width, precision: precision)
        var stepsDone = 0
        return texts.enumerated().map { picture, text in
            folder.latents(
                denoiser, weights, condition: Condition(texts: [text]), steps: steps, guidance: guidance,
                noise: { number in
                    RandomStream(seed: seed, purpose: .evaluationNoise, draw: number)
                        .normal(denoiser.shape(1), step: 0, firstSample: picture)
                },
                progress: {
                    stepsDone += 1
                    progress("drawing", stepsDone, steps * texts.count)
                })
        }
    }

    private func images(
        of latents: [Tensor], _ progress: (String, Int, Int) -> Void
    ) throws(ModelFolderError) -> Images {
        // With `??`, the compiler forgets the type of the error.
        let autoencoder: any Autoencoder =
            if let smallDecoder { smallDecoder } else { try folder.autoencoder(precision: precision) }
        var values: [Float] = []
        for (index, latent) in latents.enumerated() {
            values += autoencoder.decode(latent).elements
            progress("decoding", index + 1, latents.count)
        }
        return Images(shape: (height, width, 3), values)
    }
}

/// Runs `body`, and turns an error about a model's folder into a public one.
private func withFolderErrors<Result>(_ body: () throws(ModelFolderError) -> Result) throws(DMDError) -> Result {
    do { return try body() } catch { throw .file(error.description) }
}
