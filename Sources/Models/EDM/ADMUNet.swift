package import DMDDiffusion
package import DMDTensors

/// The ADM U-Net (Dhariwal and Nichol 2021) as EDM uses it: `DhariwalUNet`, with its weights' names. It can also read
/// captions; then its blocks attend to their words.
package struct ADMUNet: UNet {
    package let layout: ParameterLayout
    package let features: [Feature]
    package var embeddingChannels: Int { map.channels }
    private let channels: Int
    private let map: EmbeddingMap
    private let captions: CaptionEncoder?
    private let inputConvolution: ConvolutionLayer
    /// The blocks of each level.
    private let encoder: [[ResidualBlock]]
    private let decoder: SkipDecoder<ResidualBlock>

    package init(_ configuration: NetworkConfiguration) {
        var layout = ParameterLayout()
        channels = configuration.channels
        features = Self.features(resolution: configuration.resolution, channels: configuration.levelChannels)
        map = EmbeddingMap(&layout, configuration)
        let embedding = map.channels
        let textChannels = configuration.textChannels
        captions =
            textChannels == 0
            ? nil
            : CaptionEncoder(
                &layout, channels: textChannels, mostWords: configuration.textWords, embedding: embedding)

        let (resolution, wrapsColumns) = (configuration.resolution, configuration.wrapsColumns)
        let first = configuration.levelChannels[0]
        inputConvolution = ConvolutionLayer(
            &layout, "model.enc.\(resolution)x\(resolution)_conv", inputs: configuration.imageChannels, outputs: first,
            kernel: 3, padding: 1, wrapsColumns: wrapsColumns)
        func makeBlock(_ layout: inout ParameterLayout, _ place: BlockPlace) -> ResidualBlock {
            ResidualBlock(
                &layout, place.name, inputs: place.inputs, outputs: place.outputs, embedding: embedding,
                attends: place.attends, textChannels: place.resampling == nil ? textChannels : 0,
                resampling: place.resampling, wrapsColumns: wrapsColumns)
        }
        let places = configuration.encoderPlaces(inputs: first, filter: .box)
        encoder = places.map { $0.map { makeBlock(&layout, $0) } }
        let blocks = SkipDecoder.blocks(
            &layout, configuration, skips: [first] + places.joined().map(\.outputs), filter: .box, makeBlock: makeBlock)
        let outputChannels = configuration.levelChannels[0]
        let outputNorm = NormalizationLayer(&layout, "model.out_norm", channels: outputChannels)
        let outputConvolution = ConvolutionLayer(
            &layout, "model.out_conv", inputs: outputChannels, outputs: configuration.imageChannels, kernel: 3,
            padding: 1,
            wrapsColumns: wrapsColumns, startsAtZero: true)
        decoder = SkipDecoder(entries: blocks, norm: outputNorm, convolution: outputConvolution)
        self.layout = layout
    }

    package func encode(_ x: Variable, _ embedding: Embedding, levels: Int, _ weights: BoundWeights) -> [Variable] {
        var stream = inputConvolution(x, weights)
        var outputs = [stream]
        for block in encoder.prefix(levels).joined() {
            stream = block(stream, embedding, weights)
            outputs.append(stream)
        }
        return outputs
    }

    package func decode(_ outputs: consuming [Variable], _ embedding: Embedding, _ weights: BoundWeights) -> Variable {
        decoder(outputs, embedding, weights)
    }

    package func embed(_ noiseLevels: [Float], _ condition: Condition, _ weights: BoundWeights) -> Embedding {
        let sum = map(positionalWaves(noiseLevels, channels: channels), condition, weights)
        guard let captions else { return Embedding(silu(sum)) }
        let text = captions(condition.captions, weights)
        return Embedding(silu(add(sum, text.summary)), text: text.states)
    }
}

/// norm0, SiLU, (resampling), conv0; norm1 modulated by the embedding, SiLU, conv1; plus the skip; then attention to
/// itself, and to a caption.
struct ResidualBlock: EmbeddedBlock {
    private let norm0: NormalizationLayer
    private let conv0: ConvolutionLayer
    private let affine: LinearLayer
    private let norm1: NormalizationLayer
    private let conv1: ConvolutionLayer
    private let skip: ConvolutionLayer?
    private let resampling: ResolutionChange?
    private let attention: AttentionBlock?
    private let captionAttention: CaptionAttentionBlock?

    /// The usual width of an attention head. If the channels are not a multiple of it, all heads are a little wider.
    private static let channelsPerHead = 64

    init(
        _ layout: inout ParameterLayout, _ name: String, inputs: Int, outputs: Int, embedding: Int,
        attends: Bool = false, textChannels: Int = 0, resampling: ResolutionChange? = nil,
        wrapsColumns: Bool = false
    ) {
        norm0 = NormalizationLayer(&layout, name + ".norm0", channels: inputs)
        conv0 = ConvolutionLayer(
            &layout, name + ".conv0", inputs: inputs, outputs: outputs, kernel: 3, padding: 1,
            wrapsColumns: wrapsColumns)
        affine = LinearLayer(&layout, name + ".affine", inputs: embedding, outputs: 2 * outputs)
        norm1 = NormalizationLayer(&layout, name + ".norm1", channels: outputs)
        conv1 = ConvolutionLayer(
            &layout, name + ".conv1", inputs: outputs, outputs: outputs, kernel: 3, padding: 1,
            wrapsColumns: wrapsColumns, startsAtZero: true)
        skip =
            inputs == outputs
            ? nil : ConvolutionLayer(&layout, name + ".skip", inputs: inputs, outputs: outputs, kernel: 1, padding: 0)
        self.resampling = resampling
        // As in EDM, a level that is narrower than one head has no attention.
        let heads = attends ? outputs / Self.channelsPerHead : 0
        precondition(
            heads == 0 || outputs.isMultiple(of: heads),
            "ResidualBlock: attention over \(outputs) channels, which do not fall into heads of \(Self.channelsPerHead)"
        )
        attention = heads > 0 ? AttentionBlock(&layout, name, channels: outputs, heads: heads) : nil
        captionAttention =
            textChannels == 0
            ? nil
            : CaptionAttentionBlock(
                &layout, name, channels: outputs, textChannels: textChannels,
                heads: max(1, outputs / Self.channelsPerHead))
    }

    /// Shapes: x `[N, H, W, inputs]`, embedding `[N, E]`; result `[N, H', W', outputs]`.
    func callAsFunction(_ x: Variable, _ embedding: Embedding, _ weights: BoundWeights) -> Variable {
        let h = conv0(x, after: norm0.arguments(weights, activates: true), resampling: resampling, weights)
        let straight = resampling.map { resample(x, $0) } ?? x
        let residual = skip.map { $0(straight, weights) } ?? straight
        let modulation = affine(embedding.vector, weights)
        var stream = conv1(
            h, after: norm1.arguments(weights, modulation: modulation, activates: true), weights, adding: residual)
        if let attention { stream = attention(stream, weights) }
        if let captionAttention, let states = embedding.text {
            stream = captionAttention(stream, states: states, weights)
        }
        return stream
    }
}
