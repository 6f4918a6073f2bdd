package import DMDDiffusion
package import DMDTensors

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

    private let noiseChannels: Int
    /// The weight with the random frequencies, which is not trained; nil if they are fixed.
    private let frequencies: Int?
    private let mapCondition: ConditionMap
    private let map0: LinearLayer
    private let map1: LinearLayer
    private let blocks: EDMBlocks

    package init(_ configuration: NetworkConfiguration, _ variant: Variant) {
        var layout = ParameterLayout()
        let channels = configuration.channels
        features = Self.features(resolution: configuration.resolution, channels: configuration.levelChannels)
        noiseChannels = channels * variant.noiseChannelMultiplier
        let embedding = channels * configuration.channelMultiplierEmbedding
        embeddingChannels = embedding
        frequencies =
            variant.embedding == .fourier
            ? layout.add("model.map_noise.freqs", [noiseChannels / 2], .normal(deviation: 16), isTrained: false) : nil
        mapCondition = ConditionMap(
            &layout, configuration, outputs: noiseChannels, hasBias: true,
            labelScale: Float(configuration.labelCount).squareRoot())
        map0 = LinearLayer(&layout, "model.map_layer0", inputs: noiseChannels, outputs: embedding)
        map1 = LinearLayer(&layout, "model.map_layer1", inputs: embedding, outputs: embedding)

        blocks = EDMBlocks(
            &layout, configuration, .song, filter: variant.filter, hasPyramid: variant.encoder == .residual)
        self.layout = layout
    }

    package func encode(_ x: Variable, _ embedding: Embedding, levels: Int, _ weights: BoundWeights) -> [Variable] {
        blocks.encode(x, embedding, levels: levels, weights)
    }

    package func decode(_ outputs: consuming [Variable], _ embedding: Embedding, _ weights: BoundWeights) -> Variable {
        blocks.decode(outputs, embedding, weights)
    }

    package func embed(_ noiseLevels: [Float], _ condition: Condition, _ weights: BoundWeights) -> Embedding {
        let waves = Variable(noiseFeatures(noiseLevels, weights))
        let noise = mapCondition.add(condition, to: waves, weights)
        return Embedding(silu(map1(silu(map0(noise, weights)), weights)))
    }

    /// sin then cos of c_noise times each frequency, `[N, waves]`.
    private func noiseFeatures(_ conditioning: [Float], _ weights: BoundWeights) -> Tensor {
        guard let frequencies else {
            return positionalWaves(conditioning, channels: noiseChannels, shift: 1, order: .sineFirst)
        }
        // In float32, as in PyTorch: the angles reach hundreds, and rounding changes them visibly.
        let values = weights[frequencies].value.elements.map { Float(2 * Double.pi) * $0 }
        return noiseWaves(of: conditioning, waves: values.count, order: .sineFirst) { Double($0 * values[$1]) }
    }
}
