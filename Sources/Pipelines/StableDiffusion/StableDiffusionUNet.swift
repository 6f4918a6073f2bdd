package import DMDDiffusion
import DMDKernels
import DMDModels
package import DMDTensors

/// The U-Net of Stable Diffusion v1.5 and SDXL (Rombach et al. 2022, Podell et al. 2023): diffusers'
/// `UNet2DConditionModel`, with its weights' names.
///
/// Its images are latents, and a noise level is a timestep, 0...999. It reads the encoded texts of the condition.
package struct StableDiffusionUNet: UNet {
    package let layout: ParameterLayout
    package let features: [Feature]
    package let embeddingChannels: Int
    private let configuration: UNetConfiguration
    private let recomputesBlocks: Bool
    private let timeEmbedding: EmbeddingLayers
    private let addedEmbedding: EmbeddingLayers?
    private let inputConvolution: ConvolutionLayer
    private let blocks: UNetBlocks<Block>
    private let outputLayers: OutputLayers

    /// With `recomputesBlocks`, the backward pass computes each block again, and keeps only what lies between them.
    /// This saves most of the memory, and takes a third more time. `resolution` is the side length of the latents that
    /// heads read, if it is not that of the model's training.
    package init(_ configuration: UNetConfiguration, resolution: Int? = nil, recomputesBlocks: Bool = false) {
        (self.configuration, self.recomputesBlocks) = (configuration, recomputesBlocks)
        let levels = configuration.levels
        let first = levels[0].channels
        features = Self.features(
            resolution: resolution ?? configuration.resolution, channels: levels.map(\.channels))

        var layout = ParameterLayout()
        let embedding = 4 * first
        embeddingChannels = embedding
        timeEmbedding = EmbeddingLayers(&layout, "time_embedding", inputs: first, outputs: embedding)
        addedEmbedding = configuration.addedCondition.map {
            EmbeddingLayers(
                &layout, "add_embedding", inputs: $0.pooledTextWidth + Self.sizeCount * $0.sizeWaves,
                outputs: embedding)
        }
        inputConvolution = ConvolutionLayer(
            &layout, "conv_in", inputs: configuration.latentChannels, outputs: first, kernel: 3)

        blocks = UNetBlocks(
            &layout, channels: levels.map(\.channels), attends: levels.map(\.hasAttention),
            blocks: configuration.blocks
        ) { Block(&$0, $1, embedding: embedding, configuration) }
        outputLayers = OutputLayers(
            &layout, inputs: first, outputs: configuration.latentChannels, groups: configuration.normGroups,
            epsilon: 1e-5)
        self.layout = layout
    }

    package func exampleCondition(count: Int) -> Condition {
        let states = EncodedText.States(
            tokens: [Float](repeating: 0, count: CLIPTokenizer.length * configuration.textWidth),
            pooled: [Float](repeating: 0, count: configuration.addedCondition?.pooledTextWidth ?? 0))
        let sizes = [Float](repeating: 0, count: configuration.addedCondition == nil ? 0 : Self.sizeCount)
        return Condition(texts: (0..<count).map { _ in EncodedText(states, nothing: states, sizes: sizes) })
    }

    /// All convolutions and linear layers, except those at the ends of the network and in its embeddings.
    package func isAdaptable(_ layer: String) -> Bool {
        Self.adaptableLayers.contains { layer.hasSuffix(".\($0)") }
    }

    private static let adaptableLayers = [
        "to_q", "to_k", "to_v", "to_out.0", "proj_in", "proj_out", "ff.net.0.proj", "ff.net.2", "conv1", "conv2",
        "conv_shortcut", "downsamplers.0.conv", "upsamplers.0.conv", "time_emb_proj",
    ]

    /// The numbers in `EncodedText.sizes`.
    private static let sizeCount = 6

    /// Traps: if an image has no encoded text, or one of another width.
    package func embed(_ noiseLevels: [Float], _ condition: Condition, _ weights: BoundWeights) -> Embedding {
        let texts = condition.texts.map { text in
            guard let text else { preconditionFailure("StableDiffusionUNet: an image without encoded text") }
            return text
        }
        let pooled = configuration.addedCondition.map {
            Variable(Tensor(texts.flatMap(\.states.pooled), Shape(texts.count, 1, 1, $0.pooledTextWidth)))
        }
        let vectors = embeddings(noiseLevels, pooledTexts: pooled, sizes: texts.flatMap(\.sizes), weights)
        let states = texts.flatMap(\.states.tokens)
        let tokens = states.count / (texts.count * configuration.textWidth)
        let text = Variable(Tensor(states, Shape(texts.count, tokens, configuration.textWidth)))
        return Embedding(
            silu(vectors.dropFirst().reduce(vectors[0]) { add($0, $1) }), text: convert(text, to: weights.precision))
    }

    /// The embedding of the noise levels and, in SDXL, that of pooled texts and sizes, each `[N, E]`. Blocks read the
    /// SiLU of their sum.
    ///
    /// Shape: pooledTexts `[N, 1, 1, K]`.
    func embeddings(
        _ noiseLevels: [Float], pooledTexts: Variable?, sizes: [Float], _ weights: BoundWeights
    ) -> [Variable] {
        let times = positionalWaves(noiseLevels, channels: configuration.levels[0].channels)
        let embedded = timeEmbedding(Variable(times), weights)
        guard let addedEmbedding, let pooledTexts, let added = configuration.addedCondition else { return [embedded] }
        let (count, channels) = (noiseLevels.count, Self.sizeCount * added.sizeWaves)
        let waves = positionalWaves(sizes, channels: added.sizeWaves).reshaped(Shape(count, 1, 1, channels))
        let joined = concatenate(pooledTexts, Variable(waves))
        return [embedded, addedEmbedding(reshape(joined, Shape(count, joined.shape.channels)), weights)]
    }

    /// The last output of all is that of the middle, which heads read.
    ///
    /// Traps: if a side of x cannot be halved between all levels.
    func encode(_ x: Variable, _ embedding: Embedding, levels: Int, _ weights: BoundWeights) -> [Variable] {
        let unit = 1 << (configuration.levels.count - 1)
        precondition(
            x.shape[1].isMultiple(of: unit) && x.shape[2].isMultiple(of: unit),
            "StableDiffusionUNet: latents \(x.shape), but sides must be multiples of \(unit)")
        return blocks.encode(inputConvolution(x, weights), levels: levels, weights) {
            output(of: $0, $1, embedding, weights)
        }
    }

    private func output(
        of block: Block, _ x: Variable, _ embedding: Embedding, _ weights: BoundWeights
    ) -> Variable {
        guard recomputesBlocks, let text = embedding.text else { return block(x, embedding, weights) }
        return recomputed([x, embedding.vector, text], on: weights.tape) { inputs, tape in
            block(inputs[0], Embedding(inputs[1], text: inputs[2]), weights.recorded(on: tape))
        }
    }

    func decode(_ outputs: consuming [Variable], _ embedding: Embedding, _ weights: BoundWeights) -> Variable {
        for stage in blocks.decoderStages { decode(stage: stage, &outputs, embedding, weights) }
        return outputLayers(outputs.removeLast(), weights, as: .float32)
    }

    /// Computes a stage of the decoder; 0 is the coarsest. Its output takes the place of those that it reads.
    func decode(stage: Int, _ outputs: inout [Variable], _ embedding: Embedding, _ weights: BoundWeights) {
        blocks.decode(stage: stage, &outputs, weights) { output(of: $0, $1, embedding, weights) }
    }
}

/// A residual block and, if it has attention, a transformer.
private struct Block: Sendable {
    private let resnet: ResnetBlock
    private let transformer: SpatialTransformer?

    init(
        _ layout: inout ParameterLayout, _ place: UNetBlocks<Block>.Place, embedding: Int,
        _ configuration: UNetConfiguration
    ) {
        let level = configuration.levels[place.level]
        resnet = ResnetBlock(
            &layout, "\(place.stage).resnets.\(place.index)", inputs: place.inputs, outputs: level.channels,
            embedding: embedding, groups: configuration.normGroups, epsilon: 1e-5)
        transformer =
            place.attends
            ? SpatialTransformer(
                &layout, "\(place.stage).attentions.\(place.index)", channels: level.channels, heads: level.heads,
                blocks: level.transformerBlocks, textChannels: configuration.textWidth,
                groups: configuration.normGroups, hasMatrices: configuration.hasLinearProjections) : nil
    }

    /// Shapes: x `[N, H, W, inputs]`, result `[N, H, W, channels]`.
    func callAsFunction(_ x: Variable, _ embedding: Embedding, _ weights: BoundWeights) -> Variable {
        let stream = resnet(x, embedding: embedding.vector, weights)
        guard let transformer, let text = embedding.text else { return stream }
        return transformer(stream, text: text, weights)
    }
}

/// diffusers' `Transformer2DModel`: x plus the output of transformer blocks. Their tokens are the pixels of x, and they
/// also read a text.
struct SpatialTransformer: Sendable {
    private let norm: NormalizationLayer
    private let input: ConvolutionLayer
    private let blocks: [TransformerBlock]
    private let output: ConvolutionLayer

    /// `groups` are those of the first norm. `hasMatrices` says how the first and the last layer are stored.
    init(
        _ layout: inout ParameterLayout, _ name: String, channels: Int, heads: Int, blocks: Int, textChannels: Int,
        groups: Int, hasMatrices: Bool
    ) {
        norm = NormalizationLayer(&layout, name + ".norm", channels: channels, groups: groups, epsilon: 1e-6)
        input = ConvolutionLayer(
            &layout, name + ".proj_in", inputs: channels, outputs: channels, kernel: 1, isMatrix: hasMatrices)
        self.blocks = (0..<blocks).map {
            TransformerBlock(
                &layout, "\(name).transformer_blocks.\($0)", channels: channels, heads: heads,
                textChannels: textChannels)
        }
        output = ConvolutionLayer(
            &layout, name + ".proj_out", inputs: channels, outputs: channels, kernel: 1, isMatrix: hasMatrices)
    }

    /// Shapes: x and the result `[N, H, W, channels]`, text `[N, T, textChannels]`, of one type.
    func callAsFunction(_ x: consuming Variable, text: Variable, _ weights: BoundWeights) -> Variable {
        var tokens = input(x, after: norm.arguments(weights, activates: false), weights)
        for block in blocks { tokens = block(consume tokens, text: text, weights) }
        return output(tokens, weights, adding: x)
    }
}

/// x + attention to itself, then to the text, then an MLP with a gate, each after a layer normalisation.
private struct TransformerBlock: Sendable {
    private let norm1: LayerNormalizationLayer
    private let selfAttention: AttentionLayer
    private let norm2: LayerNormalizationLayer
    private let textAttention: AttentionLayer
    private let norm3: LayerNormalizationLayer
    private let mlp1: LinearLayer
    private let mlp2: LinearLayer

    init(_ layout: inout ParameterLayout, _ name: String, channels: Int, heads: Int, textChannels: Int) {
        norm1 = LayerNormalizationLayer(&layout, name + ".norm1", channels: channels)
        selfAttention = AttentionLayer(
            &layout, name + ".attn1", .diffusers, channels: channels, heads: heads, hasBias: false)
        norm2 = LayerNormalizationLayer(&layout, name + ".norm2", channels: channels)
        textAttention = AttentionLayer(
            &layout, name + ".attn2", .diffusers, channels: channels, contextChannels: textChannels, heads: heads,
            hasBias: false)
        norm3 = LayerNormalizationLayer(&layout, name + ".norm3", channels: channels)
        mlp1 = LinearLayer(&layout, name + ".ff.net.0.proj", inputs: channels, outputs: 8 * channels)
        mlp2 = LinearLayer(&layout, name + ".ff.net.2", inputs: 4 * channels, outputs: channels)
    }

    /// Shapes: x and the result `[N, H, W, channels]`, text `[N, T, textChannels]`. Overwrites x if nothing else uses
    /// it.
    func callAsFunction(_ x: consuming Variable, text: Variable, _ weights: BoundWeights) -> Variable {
        x = selfAttention(norm1(x, weights), weights, adding: consume x)
        x = textAttention(norm2(x, weights), to: text, weights, adding: consume x)
        return mlp2(gatedGELU(mlp1(norm3(x, weights), weights)), weights, adding: x)
    }
}
