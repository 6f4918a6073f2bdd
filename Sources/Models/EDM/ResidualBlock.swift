import DMDDiffusion
import DMDTensors

/// norm0, SiLU, (resampling), conv0; norm1, SiLU, conv1; plus the skip; then attention to itself, and to a caption.
struct ResidualBlock: Sendable {
    enum Style {
        /// The embedding modulates norm1.
        case adm
        /// The embedding is added before norm1. Attention has one head. It and the skip are each followed by a factor √½.
        case song

        /// That of all norms.
        var epsilon: Float { self == .song ? 1e-6 : 1e-5 }
    }

    /// √½ keeps the variance of a sum of two.
    static let halfPower = Float(0.5).squareRoot()
    /// The usual width of ADM's attention heads. If the channels are not a multiple of it, all heads are a little wider.
    private static let channelsPerHead = 64

    private let style: Style
    private let norm0: NormalizationLayer
    private let conv0: ConvolutionLayer
    private let affine: LinearLayer
    private let norm1: NormalizationLayer
    private let conv1: ConvolutionLayer
    private let skip: ConvolutionLayer?
    private let resampling: ResolutionChange?
    private let attention: AttentionBlock?
    private let captionAttention: CaptionAttentionBlock?

    init(
        _ layout: inout ParameterLayout, _ name: String, _ configuration: NetworkConfiguration, _ style: Style,
        inputs: Int, outputs: Int, attends: Bool, resampling: ResolutionChange?
    ) {
        (self.style, self.resampling) = (style, resampling)
        let embedding = configuration.channels * configuration.channelMultiplierEmbedding
        let (epsilon, wrapsColumns) = (style.epsilon, configuration.wrapsColumns)
        norm0 = NormalizationLayer(&layout, name + ".norm0", channels: inputs, epsilon: epsilon)
        conv0 = ConvolutionLayer(
            &layout, name + ".conv0", inputs: inputs, outputs: outputs, kernel: 3, wrapsColumns: wrapsColumns)
        affine = LinearLayer(
            &layout, name + ".affine", inputs: embedding, outputs: style == .adm ? 2 * outputs : outputs)
        norm1 = NormalizationLayer(&layout, name + ".norm1", channels: outputs, epsilon: epsilon)
        conv1 = ConvolutionLayer(
            &layout, name + ".conv1", inputs: outputs, outputs: outputs, kernel: 3, wrapsColumns: wrapsColumns,
            startsAtZero: true)
        // A block of Song's that resamples projects its skip even between equal channels.
        let projects = inputs != outputs || (style == .song && resampling != nil)
        skip = projects ? ConvolutionLayer(&layout, name + ".skip", inputs: inputs, outputs: outputs, kernel: 1) : nil
        let heads = style == .song ? 1 : outputs / Self.channelsPerHead
        // As in EDM, a level that is narrower than one head has no attention.
        let hasHeads = attends && heads > 0
        precondition(
            !hasHeads || outputs.isMultiple(of: heads),
            "ResidualBlock: attention over \(outputs) channels, which do not fall into heads of \(Self.channelsPerHead)"
        )
        attention = hasHeads ? AttentionBlock(&layout, name, channels: outputs, heads: heads, epsilon: epsilon) : nil
        let textChannels = style == .adm && resampling == nil ? configuration.textChannels : 0
        captionAttention =
            textChannels == 0
            ? nil
            : CaptionAttentionBlock(&layout, name, channels: outputs, textChannels: textChannels, heads: max(1, heads))
    }

    /// Shapes: x `[N, H, W, inputs]`, embedding `[N, E]`; result `[N, H', W', outputs]`.
    func callAsFunction(_ x: Variable, _ embedding: Embedding, _ weights: BoundWeights) -> Variable {
        var h = conv0(x, after: norm0.arguments(weights, activates: true), resampling: resampling, weights)
        if style == .song { h = addToPixels(consume h, affine(embedding.vector, weights)) }
        let straight = resampling.map { resample(x, $0) } ?? x
        let residual = skip.map { $0(straight, weights) } ?? straight
        let modulation = style == .adm ? affine(embedding.vector, weights) : nil
        var stream = conv1(
            h, after: norm1.arguments(weights, modulation: modulation, activates: true), weights, adding: residual)
        if style == .song { stream = scale(consume stream, by: Self.halfPower) }
        if let attention {
            stream = attention(stream, weights)
            if style == .song { stream = scale(consume stream, by: Self.halfPower) }
        }
        if let captionAttention, let states = embedding.text {
            stream = captionAttention(stream, states: states, weights)
        }
        return stream
    }
}

/// x plus self-attention over its pixels: norm2, qkv, attention, proj. The output channels of qkv are ordered (head,
/// channel, q/k/v).
struct AttentionBlock: Sendable {
    private let norm: NormalizationLayer
    private let qkv: ConvolutionLayer
    private let projection: ConvolutionLayer
    private let heads: Int

    /// Adds `name.norm2`, `name.qkv` and `name.proj` to the layout.
    init(
        _ layout: inout ParameterLayout, _ name: String, channels: Int, heads: Int, epsilon: Float
    ) {
        norm = NormalizationLayer(&layout, name + ".norm2", channels: channels, epsilon: epsilon)
        qkv = ConvolutionLayer(
            &layout, name + ".qkv", inputs: channels, outputs: 3 * channels, kernel: 1, order: .separated(kinds: 3))
        projection = ConvolutionLayer(
            &layout, name + ".proj", inputs: channels, outputs: channels, kernel: 1, startsAtZero: true)
        self.heads = heads
    }

    /// Shapes: x and result `[N, H, W, channels]`. Overwrites x if nothing else uses it.
    func callAsFunction(_ x: consuming Variable, _ weights: BoundWeights) -> Variable {
        let qkv = qkv(x, after: norm.arguments(weights, activates: false), weights)
        return projection(selfAttention(qkv, heads: heads), weights, adding: x)
    }
}
