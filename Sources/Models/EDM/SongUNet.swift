package import DMDDiffusion
package import DMDTensors
import Glibc

/// The U-Net of Song et al. 2021 (arXiv 2011.13456) as EDM uses it: `SongUNet`, with its weights' names.
package struct SongUNet: UNet {
    /// The differences between DDPM++ and NCSN++. Any mixture of them is a network too.
    package struct Variant: Sendable, Equatable {
        /// The first embedding of a noise level.
        package enum Embedding: Sendable {
            /// Waves of fixed frequencies 10000^(-i / (C/2 - 1)).
            case positional
            /// Waves of 2π times random frequencies, normal with deviation 16, drawn once.
            case fourier
        }
        /// What the encoder reads.
        package enum Encoder: Sendable {
            /// The level above.
            case standard
            /// Also a pyramid: the image itself at lower resolutions. Each is added to the stream of its level.
            case residual
        }

        package var embedding: Embedding
        /// Width of the noise level's embedding, in multiples of the configuration's channels.
        package var noiseChannelMultiplier: Int
        package var encoder: Encoder
        package var filter: ResamplingFilter

        package init(embedding: Embedding, noiseChannelMultiplier: Int, encoder: Encoder, filter: ResamplingFilter) {
            (self.embedding, self.noiseChannelMultiplier) = (embedding, noiseChannelMultiplier)
            (self.encoder, self.filter) = (encoder, filter)
        }

        package static let ddpmpp = Variant(
            embedding: .positional, noiseChannelMultiplier: 1, encoder: .standard, filter: .box)
        package static let ncsnpp = Variant(
            embedding: .fourier, noiseChannelMultiplier: 2, encoder: .residual, filter: .binomial)
    }

    package let layout: ParameterLayout
    package let features: [Feature]
    package let embeddingChannels: Int

    private let filter: ResamplingFilter
    private let frequencies: Frequencies
    private let mapCondition: ConditionMap
    private let map0: LinearLayer
    private let map1: LinearLayer
    private let inputConvolution: ConvolutionLayer
    /// The blocks of each level.
    private let encoder: [[EncoderBlock]]
    private let decoder: SkipDecoder<SongBlock>

    private enum Frequencies {
        case fixed([Double])
        /// A weight that is not trained.
        case drawn(index: Int)
    }

    private struct EncoderBlock {
        let block: SongBlock
        /// The pyramid's step to this level. Its result is added to the block's.
        let pyramid: ConvolutionLayer?
    }

    package init(_ configuration: NetworkConfiguration, _ variant: Variant) {
        var layout = ParameterLayout()
        let channels = configuration.channels
        features = Self.features(resolution: configuration.resolution, channels: configuration.levelChannels)
        filter = variant.filter
        let noiseChannels = channels * variant.noiseChannelMultiplier
        let embedding = channels * configuration.channelMultiplierEmbedding
        embeddingChannels = embedding
        let waves = noiseChannels / 2
        frequencies =
            switch variant.embedding {
            case .positional: .fixed((0..<waves).map { pow(10_000, -Double($0) / Double(waves - 1)) })
            case .fourier:
                .drawn(index: layout.add("model.map_noise.freqs", [waves], .normal(deviation: 16), isTrained: false))
            }
        mapCondition = ConditionMap(
            &layout, configuration, outputs: noiseChannels, hasBias: true,
            labelScale: Float(configuration.labelCount).squareRoot())
        map0 = LinearLayer(&layout, "model.map_layer0", inputs: noiseChannels, outputs: embedding)
        map1 = LinearLayer(&layout, "model.map_layer1", inputs: embedding, outputs: embedding)

        let (resolution, wrapsColumns) = (configuration.resolution, configuration.wrapsColumns)
        inputConvolution = ConvolutionLayer(
            &layout, "model.enc.\(resolution)x\(resolution)_conv", inputs: configuration.imageChannels,
            outputs: channels, kernel: 3, padding: 1, wrapsColumns: wrapsColumns)
        func makeBlock(_ layout: inout ParameterLayout, _ place: BlockPlace) -> SongBlock {
            SongBlock(
                &layout, place.name, inputs: place.inputs, outputs: place.outputs, embedding: embedding,
                attends: place.attends, resampling: place.resampling, wrapsColumns: wrapsColumns)
        }
        let places = configuration.encoderPlaces(inputs: channels, filter: filter)
        var pyramidChannels = configuration.imageChannels
        encoder = places.map { level in
            level.map { place in
                let block = makeBlock(&layout, place)
                guard variant.encoder == .residual, place.resampling != nil else {
                    return EncoderBlock(block: block, pyramid: nil)
                }
                defer { pyramidChannels = place.outputs }
                // Computed with a margin, for the filter that follows.
                return EncoderBlock(
                    block: block,
                    pyramid: ConvolutionLayer(
                        &layout, place.name.replacing("_down", with: "_aux_residual"), inputs: pyramidChannels,
                        outputs: place.outputs, kernel: 3, padding: 1 + variant.filter.reach))
            }
        }
        let blocks = SkipDecoder.blocks(
            &layout, configuration, skips: [channels] + places.joined().map(\.outputs), filter: filter,
            attendsOncePerLevel: true, makeBlock: makeBlock)
        let outputChannels = configuration.levelChannels[0]
        let prefix = "model.dec.\(resolution)x\(resolution)"
        let outputNorm = NormalizationLayer(
            &layout, prefix + "_aux_norm", channels: outputChannels, epsilon: SongBlock.epsilon)
        let outputConvolution = ConvolutionLayer(
            &layout, prefix + "_aux_conv", inputs: outputChannels, outputs: configuration.imageChannels, kernel: 3,
            padding: 1,
            wrapsColumns: wrapsColumns, startsAtZero: true)
        decoder = SkipDecoder(entries: blocks, norm: outputNorm, convolution: outputConvolution)
        self.layout = layout
    }

    package func encode(_ x: Variable, _ embedding: Embedding, levels: Int, _ weights: BoundWeights) -> [Variable] {
        var stream = inputConvolution(x, weights)
        var pyramid = x
        var outputs = [stream]
        for entry in encoder.prefix(levels).joined() {
            stream = entry.block(stream, embedding, weights)
            if let convolution = entry.pyramid {
                let level = downsampleWithMargin(convolution(pyramid, weights), filter)
                stream = scale(add(stream, level), by: SongBlock.halfPower)
                pyramid = stream
            }
            outputs.append(stream)
        }
        return outputs
    }

    package func decode(_ outputs: consuming [Variable], _ embedding: Embedding, _ weights: BoundWeights) -> Variable {
        decoder(outputs, embedding, weights)
    }

    package func embed(_ noiseLevels: [Float], _ condition: Condition, _ weights: BoundWeights) -> Embedding {
        let waves = Variable(noiseFeatures(noiseLevels, weights))
        let noise = mapCondition.add(condition, to: waves, weights)
        return Embedding(silu(map1(silu(map0(noise, weights)), weights)))
    }

    /// sin then cos of c_noise times each frequency, `[N, waves]`.
    private func noiseFeatures(_ conditioning: [Float], _ weights: BoundWeights) -> Tensor {
        switch frequencies {
        case .fixed(let values):
            return noiseWaves(of: conditioning, waves: values.count, order: .sineFirst) { Double($0) * values[$1] }
        case .drawn(let index):
            // In float32, as in PyTorch: the angles reach hundreds, and rounding changes them visibly.
            let values = weights[index].value.elements.map { Float(2 * Double.pi) * $0 }
            return noiseWaves(of: conditioning, waves: values.count, order: .sineFirst) { Double($0 * values[$1]) }
        }
    }
}

/// norm0, SiLU, (resampling), conv0; plus the embedding; norm1, SiLU, conv1; plus the skip, times √½; then attention
/// with one head, times √½.
private struct SongBlock: EmbeddedBlock {
    /// √½ keeps the variance of a sum of two.
    static let halfPower = Float(0.5).squareRoot()
    static let epsilon: Float = 1e-6

    private let norm0: NormalizationLayer
    private let conv0: ConvolutionLayer
    private let affine: LinearLayer
    private let norm1: NormalizationLayer
    private let conv1: ConvolutionLayer
    private let skip: ConvolutionLayer?
    private let resampling: ResolutionChange?
    private let attention: AttentionBlock?

    init(
        _ layout: inout ParameterLayout, _ name: String, inputs: Int, outputs: Int, embedding: Int,
        attends: Bool = false, resampling: ResolutionChange? = nil, wrapsColumns: Bool = false
    ) {
        norm0 = NormalizationLayer(&layout, name + ".norm0", channels: inputs, epsilon: Self.epsilon)
        conv0 = ConvolutionLayer(
            &layout, name + ".conv0", inputs: inputs, outputs: outputs, kernel: 3, padding: 1,
            wrapsColumns: wrapsColumns)
        affine = LinearLayer(&layout, name + ".affine", inputs: embedding, outputs: outputs)
        norm1 = NormalizationLayer(&layout, name + ".norm1", channels: outputs, epsilon: Self.epsilon)
        conv1 = ConvolutionLayer(
            &layout, name + ".conv1", inputs: outputs, outputs: outputs, kernel: 3, padding: 1,
            wrapsColumns: wrapsColumns, startsAtZero: true)
        // A block that resamples projects its skip even between equal channels.
        skip =
            inputs == outputs && resampling == nil
            ? nil : ConvolutionLayer(&layout, name + ".skip", inputs: inputs, outputs: outputs, kernel: 1, padding: 0)
        self.resampling = resampling
        attention =
            attends ? AttentionBlock(&layout, name, channels: outputs, heads: 1, epsilon: Self.epsilon) : nil
    }

    /// Shapes: x `[N, H, W, inputs]`, embedding `[N, E]`; result `[N, H', W', outputs]`.
    func callAsFunction(_ x: Variable, _ embedding: Embedding, _ weights: BoundWeights) -> Variable {
        let h = addToPixels(
            conv0(x, after: norm0.arguments(weights, activates: true), resampling: resampling, weights),
            affine(embedding.vector, weights))
        let straight = resampling.map { resample(x, $0) } ?? x
        let residual = skip.map { $0(straight, weights) } ?? straight
        let sum = scale(
            conv1(h, after: norm1.arguments(weights, activates: true), weights, adding: residual), by: Self.halfPower)
        guard let attention else { return sum }
        return scale(attention(sum, weights), by: Self.halfPower)
    }
}
