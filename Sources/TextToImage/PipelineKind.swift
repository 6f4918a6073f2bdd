package import DMDConfiguration
import DMDCoordination
package import DMDDatasets
import DMDDiffusion
import DMDFiles
import DMDKernels
import DMDModels
import DMDPictures
import DMDPipelines
import DMDPublished
import DMDRules
import DMDRuns
package import DMDTensors
package import DMDTraining

/// Texts and pictures for a published model that draws them. Its own encoders turn the texts into what the networks read.
package struct PipelineKind: PictureKind {
    package let configuration: RunConfiguration

    package init(_ configuration: RunConfiguration) { self.configuration = configuration }

    package static func matches(_ configuration: RunConfiguration) -> Bool { configuration.teacher.model != nil }

    package let isPrepared = true

    /// The texts are encoded too. The models are slow, so a file has few examples, and a killed run loses little work.
    package func preparation(of source: any ExampleSource) throws -> Preparation {
        guard let model = configuration.teacher.folder else { preconditionFailure("PipelineKind: no model") }
        let batch = 64
        let latents = try latents(of: source, batch: batch)
        let texts = BatchFiles(
            folder: RunFolderLayout(configuration.run.folder).texts,
            origin: [
                ModelFolder.encodersKey: try model.encodersSHA256(for: configuration),
                "captions.sha256": source.captionsSHA256,
            ], batch: batch, count: source.count + 1)
        let prompts = [""] + source.captions
        let encoding = Preparation.Part(files: texts) { range, _ in
            BatchFiles.Batch(try model.states(of: Array(prompts[range])))
        }
        return Preparation([encoding] + (latents.map { [$0] } ?? []), begin: { try recordScale(of: source) }) {
            try EncodedExamples(source, latents: latents?.files, texts: texts, model, configuration.network)
        }
    }

    /// A picture takes minutes, so there are few of them.
    package func sampleSheet(of examples: any ExampleSource) throws -> SampleSheet? {
        let columns = min(configuration.evaluate.images, SampleSheet.captionColumns)
        return try SampleSheet(captionsOf: examples, rowCount: 1, columns: columns)
    }

    package func pictures(of images: Tensor) throws -> Tensor {
        // Large pictures take memory that training needs.
        defer { StoragePool.releaseUnused() }
        return try configuration.loadAutoencoder()?.decode(images) ?? images
    }

    package func evaluatedCount(of examples: any ExampleSource) -> Int { 0 }

    /// Shows pictures by teacher and student side by side, and measures nothing.
    package func evaluate(_ stage: EvaluationStage) throws { try stage.compareDrawings() }
}

extension ModelFolder {
    fileprivate static let encodersKey = "text_encoder.sha256"

    fileprivate func encodersSHA256(for run: RunConfiguration) throws -> String {
        try RunCache(run).sha256(of: "text encoders", at: path) { try files.sha256(of: pipeline.textEncoders.folders) }
    }

    /// Throws if the captions of a run were encoded by other text encoders than the folder has now.
    package func checkTextEncoders(of run: RunConfiguration) throws {
        let texts = BatchFiles(folder: RunFolderLayout(run.run.folder).texts, origin: [:], batch: 1, count: 1)
        guard let used = (try? SafetensorsFile(path: texts.path(0)))?.metadata[Self.encodersKey],
            used != (try encodersSHA256(for: run))
        else { return }
        throw CommandFailure(
            .runFolderUnusable,
            "\(path) has other text encoders than the student of \(run.run.folder) was trained with; restore the folder as it was, "
                + "with or without text_encoder_3")
    }

    /// Returns the denoiser's input for each prompt, `[N, 1, 1, K]`: the states of its tokens, and then the pooled state.
    fileprivate func states(of prompts: [String]) throws(ModelFolderError) -> Tensor {
        let texts = try pipeline.textEncoders.states(of: prompts, precision: .float32)
        let values = texts.flatMap { $0.tokens + $0.pooled }
        return Tensor(values, Shape(prompts.count, 1, 1, values.count / prompts.count))
    }
}

/// Encoded captions, and the latents of their pictures if there are any. They stay in their files until somebody asks
/// for them. So memory does not grow with the data.
private struct EncodedExamples: ExampleSource {
    let shape: ExampleShape
    let captions: [String]
    let hasImages: Bool

    /// The places of the examples in the files.
    private let kept: [Int]
    private let latents: BatchFiles?
    private let texts: BatchFiles
    /// How many values an encoded text has.
    private let textCount: Int
    private let pooledCount: Int
    private let nothing: [Float]
    private let sizes: [Float]

    init(
        _ source: any ExampleSource, latents: BatchFiles?, texts: BatchFiles, _ model: ModelFolder,
        _ network: NetworkConfiguration
    ) throws(CheckpointError) {
        shape = network.imageShape
        kept = source.indices(leaving: try latents?.leftOut() ?? [])
        let all = source.captions
        captions = kept.map { all[$0] }
        hasImages = latents != nil
        (self.latents, self.texts) = (latents, texts)
        let encoders = model.pipeline.textEncoders
        pooledCount = encoders.pooledStateCount
        textCount = encoders.tokenStateCount + pooledCount
        nothing =
            encoders.zerosForNoPrompt
            ? [Float](repeating: 0, count: textCount) : try texts.values([0], elementCount: textCount)
        let side = network.resolution * model.pipeline.latents.pixelsPerLatent
        sizes = encoders.sizes(height: side, width: side)
    }

    var count: Int { kept.count }

    func examples(_ indices: [Int]) throws(DatasetError) -> LabelledExamples {
        let places = indices.map { kept[$0] }
        do throws(CheckpointError) {
            let pixels =
                try latents?.values(places, elementCount: elementCount)
                ?? [Float](repeating: 0, count: indices.count * elementCount)
            let states = try places.map { place throws(CheckpointError) in
                // The first text in the files is the empty one.
                try texts.values([place + 1], elementCount: textCount)
            }
            return LabelledExamples(
                pixels: pixels, labels: indices.map { _ in 0 }, captions: indices.map { captions[$0] },
                encodedCaptions: EncodedCaptions(
                    states: states, nothing: nothing, pooledCount: pooledCount, sizes: sizes),
                shape: shape, classCount: classCount)
        } catch {
            throw .readFailed(path: texts.folder, reason: "\(error)")
        }
    }
}
