import DMDDiffusion
package import DMDFiles
import DMDModels
import DMDRuns
import DMDTensors
package import DMDTraining

/// A few inputs of an exported network and its results. They are a test for another implementation.
///
/// All tensors are float32, and images are `[N, C, H, W]`. The inputs are `x`, `sigma` `[N]` and `labels` `[N]`. The
/// results are `denoised` and, as `bottleneck`, the feature that a discriminator reads. A critic also has `logits`
/// `[N, heads]`. They are computed in float32, whatever the precision of the run.
package struct DenoisingExample {
    private var tensors: [(name: String, value: Tensor)]
    private let metadata: [String: String]

    /// Noise levels from nearly clean to the noise that sampling begins with; one image for each.
    private static let sigma: [Float] = [0.01, 0.2, 1, 2.5, 10, 80]

    /// Computes the example. Throws `CheckpointError.mismatch` if the weights are not those of the configured network.
    package init(_ export: WeightsExport, configuration: RunConfiguration) throws(CheckpointError) {
        let denoiser = Denoiser(configuration.network)
        let critic = CriticNetwork(denoiser, configuration.distil)
        let weights = try export.network(export.role == .critic ? critic.layout : denoiser.layout)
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
        if export.role == .critic {
            tensors.append(("logits", critic.logits(x, sigma: sigma, condition: condition, .frozen(weights)).value))
        }
        metadata = export.metadata
    }

    /// Writes the file, whole or not at all.
    package func write(to path: String) throws(CheckpointError) {
        _ = try SafetensorsFile.replace(path, by: tensors, metadata: metadata)
    }
}

/// Changes images from `[N, H, W, C]` to `[N, C, H, W]`, the order in files for other programs.
func channelsFirst(_ images: Tensor) -> Tensor { reorderAxes(Variable(images), [2, 0, 1]).value }
