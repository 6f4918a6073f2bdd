import DMDDiffusion
import DMDKernels
import DMDModels
import DMDPublished

/// Stable Diffusion 3 and 3.5.
struct StableDiffusion3Pipeline: VariationalPipeline {
    static let classNames = ["StableDiffusion3Pipeline"]

    let files: ModelFiles
    let vae: AutoencoderConfiguration
    let denoiserFolder = "transformer"
    let denoiser: any NetworkFamily
    let latents: LatentShape
    let scheduler: any Scheduler
    let standardGuidance: Float = 7
    let configurationName: String? = "sd3"
    let doubt: (fact: String, advice: String)?
    private let encoders: StableDiffusion3TextEncoders
    var textEncoders: any TextEncoders { encoders }

    init(_ files: ModelFiles) throws(ModelFolderError) {
        self.files = files
        let clip: JSONValue = ["transformers", "CLIPTextModelWithProjection"]
        let index = try files.json("model_index.json")
        doubt =
            index.parts.contains("text_encoder_3") && !files.has("text_encoder_3")
            ? (
                "\(files.path) lacks text_encoder_3, so zeros take the place of T5",
                "download it first if you want it, since a student must be sampled as it was trained"
            ) : nil
        try index.require([
            "text_encoder": clip, "text_encoder_2": clip, "transformer": ["diffusers", "SD3Transformer2DModel"],
            "vae": ["diffusers", "AutoencoderKL"],
        ])
        vae = try AutoencoderConfiguration(files.json("vae/config.json"), isShifted: true)
        let file = try files.json("transformer/config.json")
        let shape = try TransformerShape(file, vae)
        let configuration = try StableDiffusion3Transformer.Configuration(file, shape)
        encoders = try StableDiffusion3TextEncoders(files, for: file)
        latents = shape.latents(vae, largestSide: configuration.positionSide * TransformerShape.patch)
        denoiser = LatentTransformerFamily(shape: shape, latents: latents) {
            StableDiffusion3Transformer($0, configuration)
        }
        scheduler = try FlowScheduler(
            files.json("scheduler/scheduler_config.json"), patchSide: latents.side / TransformerShape.patch)
    }

    /// Without these arguments, diffusers fails to read a folder that has no T5. Before 0.34 it takes Euler steps with a
    /// student, and before 0.36 it puts 77 tokens of zeros in the place of T5.
    var usage: DiffusersUsage {
        DiffusersUsage(
            loading: encoders.t5 == nil ? ["text_encoder_3=None", "tokenizer_3=None"] : [], leastVersion: "0.36")
    }
}

/// The states of both CLIP encoders side by side and filled up with zeros, then those of T5. Without T5 these are zeros too.
struct StableDiffusion3TextEncoders: TextEncoders {
    private static let t5Length = 256
    /// The tokens of an encoded text.
    static let length = CLIPTokenizer.length + t5Length

    private let clip: CLIPTextEncoders
    let t5: T5Folder?
    private let channels: Int
    let zerosForNoPrompt = false

    /// Their widths must fit the file of the transformer.
    init(_ files: ModelFiles, for transformer: JSONFile) throws(ModelFolderError) {
        let encoders = try ["text_encoder", "text_encoder_2"].map { folder throws(ModelFolderError) in
            try TextEncoderConfiguration(files.json("\(folder)/config.json"), hasProjection: true)
        }
        clip = CLIPTextEncoders(files: files, encoders: encoders, zerosForNoPrompt: false, readsSizes: false)
        let hasT5 = try files.json("model_index.json").parts.contains("text_encoder_3") && files.has("text_encoder_3")
        t5 = hasT5 ? try T5Folder(files, suffix: "_3") : nil
        channels = try transformer.count("joint_attention_dim")
        guard channels >= clip.width, channels == t5?.width ?? channels else {
            throw transformer.refusal("joint_attention_dim", supported: "the width of T5, and at least \(clip.width)")
        }
        try transformer.require(["pooled_projection_dim": .number(Double(clip.pooledStateCount))])
    }

    var folders: [String] { clip.folders + (t5.map { [$0.folder] } ?? []) }
    var tokenStateCount: Int { Self.length * channels }
    var pooledStateCount: Int { clip.pooledStateCount }
    var readableLength: String { t5 == nil ? clip.readableLength : "170 words or so" }

    func states(of prompts: [String], precision: ElementType) throws(ModelFolderError) -> [EncodedText.States] {
        let (short, width) = (try clip.states(of: prompts, precision: precision), clip.width)
        let long = try t5?.states(of: prompts, length: Self.t5Length, attendsToPadding: true)
        return short.enumerated().map { index, states in
            var tokens = [Float](repeating: 0, count: tokenStateCount)
            for token in 0..<CLIPTokenizer.length {
                tokens[token * channels..<token * channels + width] = states.tokens[token * width..<(token + 1) * width]
            }
            if let long { tokens[(CLIPTokenizer.length * channels)...] = long[index][...] }
            return EncodedText.States(tokens: tokens, pooled: states.pooled)
        }
    }

    func tooLong(_ prompts: [String]) throws(ModelFolderError) -> [String] {
        guard let tokenizer = try t5?.tokenizer() else { return try clip.tooLong(prompts) }
        return prompts.filter { tokenizer.ids($0).count > Self.t5Length }
    }

    func check() throws(ModelFolderError) {
        try clip.check()
        try t5?.check()
    }
}
