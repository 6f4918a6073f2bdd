import DMDDiffusion
import DMDKernels
import Foundation

/// The published DiT. It draws classes, so a prompt or caption is the number of a class or one of its names.
struct DiTPipeline: VariationalPipeline {
    static let classNames = ["DiTPipeline"]

    let files: ModelFiles
    let vae: AutoencoderConfiguration
    let textEncoders: any TextEncoders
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
        textEncoders = ClassNames(path: files.path, count: classes, labels: index["id2label"])
        var latents = shape.latents(vae)
        latents.studentsKeepSide = true
        self.latents = latents
        denoiser = LatentTransformerFamily(shape, latents) { DiTTransformer($0, classes: classes, mlpEpsilon: epsilon) }
        scheduler = try SchedulerConfiguration(files.json("scheduler/scheduler_config.json"), .ddpm)
    }
}

/// Finds the class that a prompt names. The empty prompt has none.
private struct ClassNames: TextEncoders {
    private let path: String
    private let count: Int
    /// The classes of each name, in lower case.
    private var classes: [String: Set<Int>] = [:]

    let folders: [String] = []
    let tokenStateCount = 0
    let pooledStateCount = 1
    let zerosForNoPrompt = false
    let readableLength = "class"

    /// `labels` has entries such as `"0": "tench, Tinca tinca"`.
    init(path: String, count: Int, labels: JSONValue?) {
        (self.path, self.count) = (path, count)
        guard case .object(let labels) = labels else { return }
        for case (let key, .text(let label)) in labels {
            guard let number = Int(key), (0..<count).contains(number) else { continue }
            for name in [label] + label.components(separatedBy: ",") {
                classes[Self.plain(name), default: []].insert(number)
            }
        }
    }

    private static func plain(_ name: String) -> String {
        name.trimmingCharacters(in: .whitespacesAndNewlines).lowercased()
    }

    private func number(of prompt: String) throws(ModelFolderError) -> Int {
        let name = Self.plain(prompt)
        if name.isEmpty { return count }
        if let number = Int(name), (0..<count).contains(number) { return number }
        let found = classes[name, default: []].sorted()
        if found.count == 1 { return found[0] }
        let cure =
            found.isEmpty
            ? "a number from 0 to \(count - 1)"
                + (classes.isEmpty ? "" : ", or a name from id2label in its model_index.json")
            : "one of the numbers \(found), which all have this name"
        throw .noClass(path: path, prompt: String(prompt.prefix(60)), cure: cure)
    }

    func states(of prompts: [String], precision: ElementType) throws(ModelFolderError) -> [EncodedText.States] {
        try prompts.map { prompt throws(ModelFolderError) in
            EncodedText.States(tokens: [], pooled: [Float(try number(of: prompt))])
        }
    }

    func tooLong(_ prompts: [String]) throws(ModelFolderError) -> [String] {
        _ = try states(of: prompts, precision: .float32)
        return []
    }

    func check() {}
}
