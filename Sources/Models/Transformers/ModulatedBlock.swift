import DMDKernels
import DMDTensors

/// A block of a diffusion transformer (Peebles and Xie 2023), with attention to a text as in PixArt (Chen et al. 2024). Its
/// weights have diffusers' names.
///
///     x += gate attn1(norm(x) (1 + scale) + shift)
///     x += attn2(x, text)
///     x += gate' ff(norm(x) (1 + scale') + shift')
struct ModulatedBlock: Sendable {
    /// The vectors of a block's modulation: shift, scale, gate, shift', scale', gate'.
    static let vectorCount = 6
    static let epsilon: Float = 1e-6

    private let selfAttention: AttentionLayer
    private let textAttention: AttentionLayer?
    private let hidden: LinearLayer, output: LinearLayer

    /// `textChannels` is the width of a text's states; 0: it reads none.
    init(_ layout: inout ParameterLayout, _ name: String, channels: Int, heads: Int, textChannels: Int) {
        selfAttention = AttentionLayer(
            &layout, name + ".attn1", .diffusers, channels: channels, heads: heads, hasBias: true)
        textAttention =
            textChannels == 0
            ? nil
            : AttentionLayer(
                &layout, name + ".attn2", .diffusers, channels: channels, contextChannels: textChannels, heads: heads,
                hasBias: true)
        hidden = LinearLayer(&layout, name + ".ff.net.0.proj", inputs: channels, outputs: 4 * channels)
        output = LinearLayer(&layout, name + ".ff.net.2", inputs: 4 * channels, outputs: channels)
    }

    /// Shapes: x and the result `[N, T, channels]`, each vector `[N, channels]`, text `[N, S, textChannels]`.
    func callAsFunction(_ x: Variable, _ vectors: [Variable], text: Variable?, _ weights: BoundWeights) -> Variable {
        let first = modulatedNormalization(x, shift: vectors[0], scale: vectors[1], epsilon: Self.epsilon)
        var x = add(x, selfAttention(first, weights, adding: nil), gate: vectors[2])
        if let textAttention, let text { x = textAttention(x, to: text, weights, adding: x) }
        let second = modulatedNormalization(x, shift: vectors[3], scale: vectors[4], epsilon: Self.epsilon)
        return add(x, output(gelu(hidden(second, weights), .tanh), weights), gate: vectors[5])
    }
}

/// A linear layer that makes several vectors of an embedding. It starts at zero, so that a block starts as the identity.
struct ModulationLayer: Sendable {
    private let layer: LinearLayer
    private let vectors: [Selection]

    init(_ layout: inout ParameterLayout, _ name: String, embedding: Int, vectors count: Int, channels: Int) {
        layer = LinearLayer(&layout, name, inputs: embedding, outputs: count * channels, initializer: .zeros)
        vectors = (0..<count).map { Selection(Array($0 * channels..<($0 + 1) * channels), of: count * channels) }
    }

    /// Shapes: embedding `[N, embedding]`, each vector `[N, channels]`.
    func callAsFunction(_ embedding: Variable, _ weights: BoundWeights) -> [Variable] {
        let all = layer(embedding, weights)
        return vectors.map { $0(all) }
    }
}
