import DMDDiffusion
import DMDKernels
import DMDModels
import DMDTensors
import Glibc

/// A network that the project does not know: convolutions at one resolution, with names of its own.
///
///     conv_in → `blocks` x body (the feature) → norm, SiLU, conv_out
///     body: x + convolution(SiLU(norm(x))) + linear(embedding)
///     embedding: SiLU(linear(noise level) + linear(label) + linear(numbers))
struct PlainNetwork: Backbone {
    let layout: ParameterLayout
    /// What a discriminator reads.
    let features: [Feature]
    let embeddingChannels: Int

    private struct Block {
        let norm: NormalizationLayer
        let convolution: ConvolutionLayer
        let shift: LinearLayer
    }

    private let mapNoise: LinearLayer
    private let mapCondition: ConditionMap
    private let input: ConvolutionLayer
    private let body: [Block]
    private let norm: NormalizationLayer
    private let output: ConvolutionLayer
    /// Numbers that say what the noise level is.
    private static let noiseFeatures = 4

    init(_ configuration: NetworkConfiguration) {
        var layout = ParameterLayout()
        let channels = configuration.channels
        let embedding = channels * configuration.channelMultiplierEmbedding
        features = [Feature(channels: channels, resolution: configuration.resolution)]
        embeddingChannels = embedding
        mapNoise = LinearLayer(&layout, "map_noise", inputs: Self.noiseFeatures, outputs: embedding)
        mapCondition = ConditionMap(&layout, configuration, outputs: embedding, hasBias: false, labelScale: 1)
        input = ConvolutionLayer(&layout, "conv_in", inputs: configuration.imageChannels, outputs: channels, kernel: 3)
        body = (0..<configuration.blocks).map { index in
            Block(
                norm: NormalizationLayer(&layout, "body.\(index).norm", channels: channels),
                convolution: ConvolutionLayer(&layout, "body.\(index)", inputs: channels, outputs: channels, kernel: 3),
                shift: LinearLayer(&layout, "body.\(index).shift", inputs: embedding, outputs: channels))
        }
        norm = NormalizationLayer(&layout, "norm_out", channels: channels)
        output = ConvolutionLayer(
            &layout, "conv_out", inputs: channels, outputs: configuration.imageChannels, kernel: 3, startsAtZero: true)
        self.layout = layout
    }

    func embed(_ noiseLevels: [Float], _ condition: Condition, _ weights: BoundWeights) -> Embedding {
        let features = noiseLevels.flatMap { [sin($0), cos($0), sin(4 * $0), cos(4 * $0)] }
        let noise = mapNoise(Variable(Tensor(features, Shape(noiseLevels.count, Self.noiseFeatures))), weights)
        return Embedding(silu(mapCondition.add(condition, to: noise, weights)))
    }

    func callAsFunction(
        _ x: Variable, _ embedding: Embedding, features wanted: [Feature], wantsOutput: Bool, _ weights: BoundWeights
    ) -> [Variable] {
        var stream = input(x, weights)
        for block in body {
            let changed = block.convolution(
                stream, after: block.norm.arguments(weights, activates: true), weights, adding: stream)
            stream = addToPixels(changed, block.shift(embedding.vector, weights))
        }
        let found = wanted.map { _ in stream }
        guard wantsOutput else { return found }
        return found + [output(stream, after: norm.arguments(weights, activates: true), weights, as: .float32)]
    }
}

struct PlainFamily: NetworkFamily {
    let name = "plain"

    func faults(in configuration: NetworkConfiguration) -> [NetworkFault] {
        var faults = configuration.timeFaults
        if !configuration.attentionResolutions.isEmpty {
            faults.append(NetworkFault("network.attentionResolutions", "a plain network has no attention; write []"))
        }
        if configuration.channelMultipliers != [1] {
            faults.append(NetworkFault("network.channelMultipliers", "a plain network has one level; write [1]"))
        }
        let (channels, groups) = (
            configuration.channels, NormalizationLayer.groupCount(channels: configuration.channels)
        )
        if !channels.isMultiple(of: groups) {
            faults.append(
                NetworkFault(
                    "network.channels",
                    "group norm cannot split \(channels) channels into \(groups) groups; use a multiple of \(groups)"))
        }
        return faults
    }

    func makeBackbone(_ configuration: NetworkConfiguration) -> any Backbone { PlainNetwork(configuration) }

    /// Makes the family known, once in a process.
    static let registration: Void = NetworkConfiguration.NetworkType.register(PlainFamily())
}
