package import DMDDiffusion
import DMDFiles
package import DMDKernels
package import DMDModels
package import DMDPublished

/// A kind of model that draws pictures of texts, as diffusers publishes it: text encoders, a denoiser of latents, an
/// autoencoder and a scheduler.
///
/// Each kind has a folder in this module, and its place in ``Pipelines``. It reads the configurations of a model.
/// ``ModelFolder`` does the rest, so no other code asks which kind a model is.
package protocol Pipeline: Sendable {
    /// The values of `_class_name` in `model_index.json` that this kind reads.
    static var classNames: [String] { get }

    /// Reads the files with the configurations, but neither tokenizers nor weights.
    init(_ files: ModelFiles) throws(ModelFolderError)

    var textEncoders: any TextEncoders { get }
    /// The folder of the denoiser, which a student replaces: `unet` or `transformer`.
    var denoiserFolder: String { get }
    /// Builds the denoiser.
    var denoiser: any NetworkFamily { get }
    /// The images that the denoiser was trained on.
    var latents: LatentShape { get }
    var scheduler: any Scheduler { get }

    /// Reads the autoencoder with its weights.
    func autoencoder(precision: DMDKernels.ElementType) throws(ModelFolderError) -> any Autoencoder
    /// Throws the same errors, but reads no weights.
    func checkAutoencoder() throws(ModelFolderError)

    /// The guidance with which a teacher draws unless somebody asks for another: that of diffusers.
    var standardGuidance: Float { get }
    /// What changes in the denoiser's `config.json` for a student of latents with this side.
    func studentConfiguration(resolution: Int) -> [String: JSONValue]
    var adapterNames: AdapterNames { get }
    var usage: DiffusersUsage { get }
    /// The configuration that comes with the programs for this kind, if there is just one.
    var configurationName: String? { get }
    /// What people should know about a folder that works, but may not be what they meant.
    var doubt: (fact: String, advice: String)? { get }
    /// Nil unless the model draws classes, which its prompts then name.
    var classes: ModelClasses? { get }
}

extension Pipeline {
    package var standardGuidance: Float { 7.5 }
    package func studentConfiguration(resolution: Int) -> [String: JSONValue] {
        ["sample_size": .number(Double(resolution))]
    }
    package var adapterNames: AdapterNames { .peft(prefix: denoiserFolder + ".") }
    package var usage: DiffusersUsage { DiffusersUsage() }
    package var configurationName: String? { nil }
    package var doubt: (fact: String, advice: String)? { nil }
    package var classes: ModelClasses? { nil }
}

/// A pipeline with an `AutoencoderKL` in its folder `vae`.
package protocol VariationalPipeline: Pipeline {
    var files: ModelFiles { get }
    var vae: AutoencoderConfiguration { get }
}

extension VariationalPipeline {
    package func autoencoder(precision: DMDKernels.ElementType) throws(ModelFolderError) -> any Autoencoder {
        let network = VariationalAutoencoder(vae)
        let weights = try files.reading("vae") { files throws(CheckpointError) in
            try network.loadWeights(files, precision: precision)
        }
        return LoadedVariationalAutoencoder(network, weights)
    }

    package func checkAutoencoder() throws(ModelFolderError) {
        try files.reading("vae", VariationalAutoencoder(vae).checkWeights)
    }
}

/// How other programs name the adapters of a layer NAME in a LoRA file.
package enum AdapterNames: Sendable {
    /// `PREFIX NAME.lora_down.weight`, `.lora_up.weight` and a scalar `.alpha`, with `_` for each point in NAME.
    case kohya(prefix: String)
    /// `PREFIX NAME.lora_A.weight` and `.lora_B.weight`. There is no alpha, so B includes the scale.
    case peft(prefix: String)
}

/// How people draw with a student in diffusers.
package struct DiffusersUsage: Sendable {
    /// A prompt that the model understands, and the same in Python.
    package var prompt = "a red fox in the snow", argument = "\"a red fox in the snow\""
    /// Further arguments of `from_pretrained`, and of the call.
    package var loading: [String] = [], drawing: [String] = []
    /// The first version of diffusers that draws as the student was trained, if earlier ones read its folder too.
    package var leastVersion: String?
}

/// The sizes of a model's latents.
package struct LatentShape: Sendable, Equatable {
    /// Height and width, and the channels.
    package let side: Int, channels: Int
    /// How many pixels of a picture a latent has along a side.
    package let pixelsPerLatent: Int
    /// The denoiser can only read sides that are multiples of this.
    package let unit: Int
    /// The longest side that the denoiser has positions for.
    var positionSide = Int.max
    /// True if diffusers cannot run a student of another side.
    var studentsKeepSide = false

    /// The longest side for a denoiser that was trained at `side`. It is limited, since somebody may give pixels for latents
    /// by mistake.
    func largestSide(trainedAt side: Int) -> Int { min(positionSide, 4 * side) }

    /// Why a student cannot learn latents of this side.
    func faults(ofResolution resolution: Int) -> [NetworkFault] {
        let trained = "the model was trained with \(side) latents, which are \(pixelsPerLatent * side) pixels"
        let problem: String? =
            if studentsKeepSide, resolution != side {
                "\(resolution) latents along a side are not \(side), the only size at which diffusers runs this model"
            } else if !resolution.isMultiple(of: unit) {
                "\(resolution) latents along a side are not a multiple of \(unit); the model was trained with \(side)"
            } else if resolution > largestSide(trainedAt: side) {
                "\(resolution) latents along a side are \(pixelsPerLatent * resolution) pixels; \(trained); use at most "
                    + "\(largestSide(trainedAt: side))"
            } else {
                nil
            }
        return problem.map { [NetworkFault("data.resolution", $0)] } ?? []
    }
}

/// The text encoders of a pipeline, with their tokenizers. Each is in memory only while it encodes.
package protocol TextEncoders: Sendable {
    /// The folders with their weights.
    var folders: [String] { get }
    /// How many numbers the tokens of an encoded text have together, and how many its pooled state.
    var tokenStateCount: Int { get }
    var pooledStateCount: Int { get }
    /// True if zeros stand for a missing prompt, false if the encoding of an empty prompt does.
    var zerosForNoPrompt: Bool { get }
    /// How much of a prompt the encoders read, for people.
    var readableLength: String { get }

    func states(
        of prompts: [String], precision: DMDKernels.ElementType
    ) throws(ModelFolderError) -> [EncodedText.States]
    /// `EncodedText.sizes` of whole pictures of this size in pixels.
    func sizes(height: Int, width: Int) -> [Float]
    /// The prompts of which the encoders read only the beginning. Throws if they cannot read one at all.
    func tooLong(_ prompts: [String]) throws(ModelFolderError) -> [String]
    /// Finds files that are missing, cut off or of another model. Reads the tokenizers, but no weights.
    func check() throws(ModelFolderError)
}

extension TextEncoders {
    package func sizes(height: Int, width: Int) -> [Float] { [] }
}
