import DMDDiffusion
import DMDKernels
import DMDModels
import DMDPipelines
import DMDPublished

/// A kind of model that the project does not know: Stable Diffusion's networks with a text encoder that counts letters.
struct LetterPipeline: Pipeline {
    static let classNames = ["LetterPipeline"]

    private let other: StableDiffusionPipeline
    let textEncoders: any TextEncoders = LetterCounter()

    init(_ files: ModelFiles) throws(ModelFolderError) { other = try StableDiffusionPipeline(files) }

    var denoiserFolder: String { other.denoiserFolder }
    var denoiser: any NetworkFamily { other.denoiser }
    var latents: LatentShape { other.latents }
    var scheduler: any Scheduler { other.scheduler }

    func autoencoder(precision: ElementType) throws(ModelFolderError) -> any Autoencoder {
        try other.autoencoder(precision: precision)
    }
    func checkAutoencoder() throws(ModelFolderError) { try other.checkAutoencoder() }

    /// Makes the kind known, once in a process.
    static let registration: Void = Pipelines.register(LetterPipeline.self)
}

/// A text is a single token: the share of each letter from a to x. It needs neither a tokenizer nor weights.
private struct LetterCounter: TextEncoders {
    private static let letters = Array("abcdefghijklmnopqrstuvwx")

    let folders: [String] = []
    let tokenStateCount = letters.count
    let pooledStateCount = 0
    let zerosForNoPrompt = true
    let readableLength = "100 letters"

    func states(of prompts: [String], precision: ElementType) -> [EncodedText.States] {
        prompts.map { prompt in
            EncodedText.States(
                tokens: Self.letters.map { letter in
                    Float(prompt.count { $0 == letter }) / Float(max(1, prompt.count))
                })
        }
    }

    func sizes(height: Int, width: Int) -> [Float] { [] }
    func tooLong(_ prompts: [String]) -> [String] { prompts.filter { $0.count > 100 } }
    func check() {}
}
