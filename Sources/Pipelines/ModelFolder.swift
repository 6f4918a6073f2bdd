package import DMDDiffusion
import DMDFiles
package import DMDKernels
package import DMDModels
package import DMDPublished
package import DMDTensors
import Foundation

/// A folder with a published model that draws pictures of texts, as diffusers writes it.
///
/// Only the configurations are in memory. Each function reads the weights that it needs, so that a caller can let them
/// go.
package struct ModelFolder: PublishedModel {
    package let files: ModelFiles
    package let pipeline: any Pipeline
    package private(set) var scheduler: any Scheduler
    /// The side length of the latents that the denoiser was trained on.
    package private(set) var resolution: Int
    /// Makes the weights of the denoiser from those in the folder.
    private var distilled: @Sendable (NetworkWeights) -> NetworkWeights = { $0 }

    /// Opens a folder, or a model in Hugging Face's cache by its name.
    package init(path: String) throws(ModelFolderError) {
        let path = try HuggingFaceCache().place(of: path)
        guard ModelFiles.exists(path) else { throw .notModel(path: path) }
        files = ModelFiles(path: path)
        let index = try files.json("model_index.json")
        guard let kind = Pipelines.all.first(where: { $0.classNames.contains(index.pipelineName) }) else {
            let known = Pipelines.all.flatMap { $0.classNames }.joined(separator: " or ")
            throw index.refusal("_class_name", supported: known)
        }
        pipeline = try kind.init(files)
        (scheduler, resolution) = (pipeline.scheduler, pipeline.latents.side)
    }

    /// The same model with a student in place of the denoiser. It draws latents of this resolution at the scheduler's noise
    /// levels. `weights` makes the student's weights from the frozen ones in the folder.
    package func distilled(
        resolution: Int, _ scheduler: any Scheduler,
        _ weights: @escaping @Sendable (_ teacher: NetworkWeights) -> NetworkWeights
    ) -> ModelFolder {
        var student = self
        (student.resolution, student.scheduler, student.distilled) = (resolution, scheduler, weights)
        return student
    }

    package var path: String { files.path }
    package var configurationName: String? { pipeline.configurationName }

    /// What people call the model: its name on Hugging Face if it lies in the cache, or else that of its folder.
    package var name: String {
        HuggingFaceCache.name(at: path) ?? URL(filePath: path).standardizedFileURL.lastPathComponent
    }

    /// The paths of the weights of denoiser, text encoders and autoencoder, as far as they are found.
    package var weightPaths: [String] {
        ([pipeline.denoiserFolder, "vae"] + pipeline.textEncoders.folders).flatMap {
            (try? files.weights(of: $0).paths) ?? []
        }
    }

    /// What people should know about a folder that works, but may not be what they meant.
    package var doubts: [(fact: String, advice: String)] { [pipeline.doubt, doubtAboutAdapters].compactMap(\.self) }

    package var doubtAboutAdapters: (fact: String, advice: String)? {
        weightPaths.lazy.compactMap { try? SafetensorsFile(weights: $0).doubtAboutAdapters }.first
    }

    /// The sides of pictures, in pixels: usually this, and always a multiple of `pictureUnit`.
    package var pictureSide: Int { resolution * pipeline.latents.pixelsPerLatent }
    package var pictureUnit: Int { pipeline.latents.unit * pipeline.latents.pixelsPerLatent }
    package var largestPictureSide: Int {
        pipeline.latents.largestSide(trainedAt: resolution) * pipeline.latents.pixelsPerLatent
    }

    /// Prompts as the denoiser reads them, for pictures of this size in pixels.
    package func encode(
        _ prompts: [String], height: Int, width: Int, precision: DMDKernels.ElementType = .float32
    ) throws(ModelFolderError) -> [EncodedText] {
        let encoders = pipeline.textEncoders
        // The first one may stand for no prompt.
        let texts = try encoders.states(of: [""] + prompts, precision: precision)
        let nothing =
            encoders.zerosForNoPrompt
            ? EncodedText.States(tokens: texts[0].tokens.map { _ in 0 }, pooled: texts[0].pooled.map { _ in 0 })
            : texts[0]
        let sizes = encoders.sizes(height: height, width: width)
        return texts.dropFirst().map { EncodedText($0, nothing: nothing, sizes: sizes) }
    }

    /// The denoiser's configuration, for latents of the model's resolution.
    package var network: NetworkConfiguration {
        var network = NetworkConfiguration()
        network.use(self)
        network.resolution = resolution
        return network
    }

    /// The denoiser of the latents of pictures of this size in pixels, and its weights.
    package func denoiser(
        height: Int, width: Int, precision: DMDKernels.ElementType = .float32
    ) throws(ModelFolderError) -> (Denoiser, NetworkWeights) {
        let (network, unit) = (network.makeBackbone(), pipeline.latents.pixelsPerLatent)
        let denoiser = Denoiser(
            network, Preconditioning(prediction: scheduler.prediction, schedule: scheduler.schedule, sigmaData: 1),
            imageShape: (height / unit, width / unit, pipeline.latents.channels))
        return (denoiser, try denoiserWeights(network.layout, precision: precision))
    }

    /// The weights of the denoiser, frozen. They stay in their files, which must remain as they are.
    ///
    /// With `savesMemory`, each computation reads them again. Throws if the folder has other weights than `layout`.
    package func denoiserWeights(
        _ layout: ParameterLayout, precision: DMDKernels.ElementType, savesMemory: Bool = false
    ) throws(ModelFolderError) -> NetworkWeights {
        try files.reading(pipeline.denoiserFolder) { files throws(CheckpointError) in
            try distilled(NetworkWeights(layout, precision: precision, savesMemory: savesMemory, in: files))
        }
    }

    /// Reads all weights of the denoiser, which are otherwise read while it computes. Throws if one is not finite.
    package func checkWeightsAreFinite() throws(ModelFolderError) {
        try files.reading(pipeline.denoiserFolder) { files throws(CheckpointError) in
            for file in files {
                for (name, entry) in file.entries.sorted(by: { $0.key < $1.key }) {
                    let value = Tensor(uninitialized: Shape(entry.shape.reduce(1, *)))
                    // Tables of positions are no weights, and no floats.
                    guard
                        (try? file.read(TensorDestination(name: name, shape: entry.shape, elements: value.buffer)))
                            != nil
                    else { continue }
                    try value.checkIsFinite(name, in: file.path)
                }
            }
        }
    }

    /// Latents that the denoiser draws in `steps` steps, as the scheduler says; a student adds new noise after
    /// each. Then `progress` is called.
    ///
    /// `guidance` is the scale of `Denoiser.guided`. `noise` returns the noise for a call by its number, as for a
    /// `StudentSampler`. Shapes: noise and result `[N, h, w, C]`. Traps: with more than `scheduler.maximumSteps`.
    package func latents(
        _ denoiser: Denoiser, _ weights: NetworkWeights, condition: Condition, steps: Int, guidance: Float,
        noise: (Int) -> Tensor, progress: () -> Void = {}
    ) -> Tensor {
        if scheduler.isStudent {
            return StudentSampler(denoiser: denoiser, sigmas: scheduler.sigmas(steps), guidance: guidance)
                .sample(weights, condition: condition, noise: noise, progress: progress)
        }
        return scheduler.teacherSampler(steps: steps, guidance: guidance)
            .sample(denoiser, weights, noise: noise(0), condition: condition) { _, _ in progress() }
    }

    package func autoencoder(
        precision: DMDKernels.ElementType = .float32
    ) throws(ModelFolderError) -> any Autoencoder {
        try pipeline.autoencoder(precision: precision)
    }

    /// Finds files that are missing, cut off or of another model. Reads the tokenizers, but no weights.
    package func checkFiles() throws(ModelFolderError) {
        try pipeline.textEncoders.check()
        let layout = network.makeBackbone().layout
        try files.reading(pipeline.denoiserFolder) { files throws(CheckpointError) in
            _ = try NetworkWeights.places(of: layout, in: files)
        }
        try pipeline.checkAutoencoder()
    }

    /// Identifies the weights of the denoiser.
    package func denoiserSHA256() throws(ModelFolderError) -> String { try files.sha256(of: pipeline.denoiserFolder) }

    /// Why the model is a poor teacher: it draws in a few steps already. Nil if nothing speaks for that.
    ///
    /// Schedulers of such models look like those of others. So only its name, and those that its files
    /// remember, can tell.
    package var signOfStudent: String? {
        if scheduler.isStudent { return "is itself a student, which draws in a few steps (\(scheduler.className))" }
        let remembered = ["model_index.json", "\(pipeline.denoiserFolder)/config.json"].compactMap {
            (try? files.json($0))?["_name_or_path"]?.string
        }
        // The name of its owner says nothing about a model.
        let own = name.firstIndex(of: "/").map { String(name[$0...]) } ?? name
        let names = [own, URL(filePath: path).resolvingSymlinksInPath().lastPathComponent] + remembered
        let words = names.flatMap { $0.lowercased().split { !$0.isLetter } }
        return ["turbo", "lightning", "lcm", "hyper", "dmd"].first { words.contains(Substring($0)) }
            .map { "seems to be made for a few steps, because it is called \($0)" }
    }
}

extension NetworkConfiguration {
    /// Takes over what a model's folder says about its denoiser. The resolution stays: a model can draw other sizes than
    /// it was trained with.
    package mutating func use(_ folder: ModelFolder) {
        backbone = NetworkType(family: folder.pipeline.denoiser)
        imageChannels = folder.pipeline.latents.channels
        (prediction, noiseSchedule) = (folder.scheduler.prediction, folder.scheduler.schedule)
    }
}

/// Opens an autoencoder that comes with the programs, a file or folder of TAESD, or that of a model's folder.
package func openAutoencoder(_ place: String) throws -> any Autoencoder {
    try openTinyAutoencoder(place) ?? ModelFolder(path: autoencoderPath(place)).autoencoder()
}
