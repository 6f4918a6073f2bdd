import DMDArrays
package import DMDConfiguration
import DMDDiffusion
package import DMDFiles
package import DMDLibrary
import DMDModels
package import DMDPipelines
package import DMDPublished
import DMDRuns
import DMDTensors
import DMDTraining
import DMDTransforms

/// Inputs of an exported network and its results, in float32. They are a test for another implementation.
package struct ExportExample {
    var tensors: [(name: String, value: Tensor)]
    var metadata: [String: String] = [:]

    /// Writes the file, whole or not at all.
    package func write(to path: String) throws(CheckpointError) {
        _ = try SafetensorsFile.replace(path, by: tensors, metadata: metadata)
    }
}

extension ExportExample {
    /// Noise levels from nearly clean to the noise that sampling begins with; one image for each.
    private static let sigma: [Float] = [0.01, 0.2, 1, 2.5, 10, 80]

    /// For a denoiser. Images are `[N, C, H, W]`. The inputs are `x`, `sigma` `[N]` and `labels` `[N]`. The results are `denoised`
    /// and, as `bottleneck`, the feature that a discriminator reads. A critic with a head also has `logits` `[N, 1]`. The student of a
    /// `UNet2DModel` also has the `noise.K` of each call, and the `examples` that it draws from them.
    ///
    /// Throws `CheckpointError.mismatch` if the weights are not those of the configured network.
    package init(_ export: WeightsExport, configuration: RunConfiguration) throws(CheckpointError) {
        let denoiser = Denoiser(configuration.network)
        let critic =
            export.role == .critic && configuration.distil.usesHead
            ? CriticNetwork(denoiser, configuration.distil) : nil
        let weights = try export.network(critic?.layout ?? denoiser.layout)
        let sigma = Self.sigma
        let labels = sigma.indices.map { $0 % configuration.network.classes }
        let condition = Condition(labels: labels)
        let sigmaData = Float(configuration.network.sigmaData)
        let noise = RandomStream(seed: configuration.run.seed, purpose: .exportExample)
            .normal(denoiser.shape(sigma.count), step: 0, firstSample: 0)
        // The standard deviation is that of noised data.
        let x = scale(Variable(noise), bySample: sigma.map { ($0 * $0 + sigmaData * sigmaData).squareRoot() })
        tensors = [
            ("x", channelsFirst(x.value)), ("sigma", Tensor(sigma, Shape(sigma.count))),
            ("labels", Tensor(labels.map(Float.init), Shape(labels.count))),
        ]
        let features = [denoiser.backbone.headFeature].compactMap(\.self)
        for feature in denoiser.features(features, x, sigma: sigma, condition: condition, .frozen(weights)) {
            tensors.append(("bottleneck", channelsFirst(feature.value)))
        }
        let denoised = denoiser(x, sigma: sigma, condition: condition, .frozen(weights))
        tensors.append(("denoised", channelsFirst(denoised.value)))
        if let critic {
            tensors.append(("logits", critic.logits(x, sigma: sigma, condition: condition, .frozen(weights)).value))
        }
        if export.role == .student, configuration.network.unet2D != nil {
            let sampler = StudentSampler(
                denoiser: denoiser, sigmas: configuration.distil.studentSigmas.map { Float($0) })
            let noises = noiseOfCalls(sampler.sigmas.count, noise.shape, seed: configuration.run.seed)
            tensors += noises.enumerated().map { ("noise.\($0)", channelsFirst($1)) }
            tensors.append(("examples", channelsFirst(sampler.sample(weights, condition: condition) { noises[$0] })))
        }
        metadata = export.metadata
    }

    /// For the student of a published model. All tensors are `[1, C, h, w]`. Drawing starts from `noise.0`, and `noise.K` is added
    /// before step K. `latents` is the result of the last step. The metadata have the `prompt`.
    package init(_ student: ModelFolder, seed: UInt64) throws(ModelFolderError) {
        let side = student.pictureSide
        let prompt = student.pipeline.usage.prompt
        metadata = ["prompt": prompt]
        let texts = try student.encode([prompt], height: side, width: side)
        let (denoiser, weights) = try student.denoiser(height: side, width: side)
        let noise = noiseOfCalls(student.scheduler.maximumSteps, denoiser.shape(1), seed: seed, purpose: .exportExample)
        let latents = student.latents(
            denoiser, weights, condition: Condition(texts: texts), steps: noise.count, guidance: 1
        ) { noise[$0] }
        tensors = noise.enumerated().map { ("noise.\($0)", channelsFirst($1)) } + [("latents", channelsFirst(latents))]
    }

    /// For a student of arrays: `conditions`, `noise` and `examples`, with a row for each example. A student with more calls also
    /// needs `noise1`, `noise2` and so on. Throws: if float32 cannot hold the student's numbers.
    package init(_ student: Student, conditions wide: [[Double]], seed: UInt64) throws(DMDError) {
        let conditions = wide.map { $0.map { Float($0) } }
        let examples = try student.examples(conditions: conditions, seed: seed)
        let noise = noiseOfCalls(student.sigmas.count, Shape(conditions.count, student.noiseCount), seed: seed)
        tensors = [("conditions", conditions.matrix)]
        tensors += noise.enumerated().map { ($0 == 0 ? "noise" : "noise\($0)", $1) }
        tensors.append(("examples", examples.matrix))
    }
}

extension WeightsExport {
    /// Conditions of the data for an ``ExportExample``; nil for pictures.
    package func exampleConditions(count: Int, _ configuration: RunConfiguration) throws -> [[Double]]? {
        try description.transform.map {
            try PlainArrayKind(configuration).conditionsOfData($0, neededFor: "--example")(0..<count)
        }
    }
}

/// Unit noise of a shape for each of `count` calls of a student, from the first sample of the seed on.
func noiseOfCalls(_ count: Int, _ shape: Shape, seed: UInt64, purpose: RandomPurpose = .evaluationNoise) -> [Tensor] {
    (0..<count).map { RandomStream(seed: seed, purpose: purpose, draw: $0).normal(shape, step: 0, firstSample: 0) }
}

/// Changes images from `[N, H, W, C]` to `[N, C, H, W]`, the order in files for other programs.
func channelsFirst(_ images: Tensor) -> Tensor { reorderAxes(Variable(images), [2, 0, 1]).value }
