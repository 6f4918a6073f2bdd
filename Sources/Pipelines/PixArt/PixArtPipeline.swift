import DMDDiffusion
import DMDKernels
import DMDModels
import DMDPublished

/// PixArt-Σ.
struct PixArtPipeline: VariationalPipeline {
    static let classNames = ["PixArtSigmaPipeline"]

    let files: ModelFiles
    let vae: AutoencoderConfiguration
    let textEncoders: any TextEncoders
    let denoiserFolder = "transformer"
    let denoiser: any NetworkFamily
    let latents: LatentShape
    let scheduler: any Scheduler
    private let interpolationScale: Double

    /// With some optional packages, diffusers would rewrite a prompt; and it would choose a size of its own lists.
    let usage = DiffusersUsage(drawing: ["clean_caption=False", "use_resolution_binning=False"])
    let standardGuidance: Float = 4.5
    let configurationName: String? = "pixart-sigma"

    init(_ files: ModelFiles) throws(ModelFolderError) {
        self.files = files
        try files.json("model_index.json").require([
            "text_encoder": ["transformers", "T5EncoderModel"], "vae": ["diffusers", "AutoencoderKL"],
        ])
        vae = try AutoencoderConfiguration(files.json("vae/config.json"))
        let t5 = try T5Folder(files, suffix: "")
        textEncoders = PixArtTextEncoder(t5: t5)
        let file = try files.json("transformer/config.json")
        let shape = try TransformerShape(ofModulatedBlocks: file, vae)
        try file.require([
            "caption_channels": .number(Double(t5.width)), "cross_attention_dim": .number(Double(shape.channels)),
            "norm_eps": 1e-6, "norm_type": "ada_norm_single",
        ])
        // PixArt-α reads the picture's size too. Without the key, diffusers takes a model of this size for one of that kind.
        if file.has("use_additional_conditions") || shape.trainedResolution == 128 {
            try file.require(["use_additional_conditions": false])
        }
        let scale =
            try file.number("interpolation_scale", in: 0.001...1000) ?? Double(max(shape.trainedResolution / 64, 1))
        (interpolationScale, latents) = (scale, shape.latents(vae))
        denoiser = LatentTransformerFamily(shape: shape, latents: latents) {
            PixArtTransformer($0, textChannels: t5.width, interpolationScale: scale)
        }
        scheduler = try SchedulerConfiguration(files.json("scheduler/scheduler_config.json"), .ddpm)
    }

    /// The positions depend on size / scale, and must stay those of the teacher.
    func studentConfiguration(resolution: Int) -> [String: JSONValue] {
        [
            "sample_size": .number(Double(resolution)), "use_additional_conditions": false,
            "interpolation_scale": .number(interpolationScale * Double(resolution) / Double(latents.side)),
        ]
    }
}

/// T5's states of a prompt in lower case. Nothing reads those of the padding, so they are zeros and cost no time.
struct PixArtTextEncoder: TextEncoders {
    /// The tokens of an encoded text.
    static let length = 300

    let t5: T5Folder
    let pooledStateCount = 1
    let zerosForNoPrompt = false
    let readableLength = "200 words or so"

    var folders: [String] { [t5.folder] }
    var tokenStateCount: Int { Self.length * t5.width }

    func states(of prompts: [String], precision: ElementType) throws(ModelFolderError) -> [EncodedText.States] {
        try t5.states(of: prompts.map(Self.lowercased), length: Self.length, attendsToPadding: false).map { states in
            EncodedText.States(
                tokens: states + [Float](repeating: 0, count: tokenStateCount - states.count),
                pooled: [Float(states.count / t5.width)])
        }
    }

    /// As Python does it, which ends a Greek word with ς.
    static func lowercased(_ prompt: String) -> String {
        let scalars = Array(prompt.unicodeScalars)
        func beginsWithLetter(_ others: some Sequence<Unicode.Scalar>) -> Bool {
            others.first { !$0.properties.isCaseIgnorable }?.properties.isCased ?? false
        }
        return scalars.enumerated().map { index, scalar in
            scalar == "Σ" && beginsWithLetter(scalars[..<index].reversed())
                && !beginsWithLetter(scalars[(index + 1)...])
                ? "ς" : scalar.properties.lowercaseMapping
        }.joined()
    }

    func tooLong(_ prompts: [String]) throws(ModelFolderError) -> [String] {
        let tokenizer = try t5.tokenizer()
        return prompts.filter { tokenizer.ids(Self.lowercased($0)).count > Self.length }
    }

    func check() throws(ModelFolderError) { try t5.check() }
}
