import DMDModels
import DMDPublished

/// The published DiT. It draws classes, so a prompt or caption is the number of a class or one of its names.
struct DiTPipeline: VariationalPipeline {
    static let classNames = ["DiTPipeline"]

    let files: ModelFiles
    let vae: AutoencoderConfiguration
    private let names: ModelClasses
    var textEncoders: any TextEncoders { names }
    var classes: ModelClasses? { names }
    let denoiserFolder = "transformer"
    let denoiser: any NetworkFamily
    let latents: LatentShape
    let scheduler: any Scheduler
    let usage = DiffusersUsage(prompt: "0", argument: "[0]")
    let standardGuidance: Float = 4
    let configurationName: String? = "dit"

    init(_ files: ModelFiles) throws(ModelFolderError) {
        self.files = files
        let index = try files.json("model_index.json")
        try index.require(["vae": ["diffusers", "AutoencoderKL"]])
        vae = try AutoencoderConfiguration(files.json("vae/config.json"))
        let file = try files.json("transformer/config.json")
        let shape = try TransformerShape(ofModulatedBlocks: file, vae)
        try file.require(["norm_type": "ada_norm_zero"])
        try file.require(["cross_attention_dim": .null], orAbsent: true)
        let classes = try file.count("num_embeds_ada_norm")
        let epsilon = Float(try file.number("norm_eps", in: 0...1) ?? 1e-5)
        names = ModelClasses(path: files.path, count: classes, labels: index["id2label"])
        var latents = shape.latents(vae)
        latents.studentsKeepSide = true
        self.latents = latents
        denoiser = LatentTransformerFamily(shape: shape, latents: latents) {
            DiTTransformer($0, classes: classes, mlpEpsilon: epsilon)
        }
        scheduler = try SchedulerConfiguration(files.json("scheduler/scheduler_config.json"), .ddpm)
    }
}
