package import DMDKernels
package import DMDTensors

/// A block of a diffusion transformer (Peebles and Xie 2023), with attention to a text as in PixArt (Chen et al. 2024). With
/// learned vectors it is the block of a vision transformer.
///
///     x += gate attn1(norm(x) (1 + scale) + shift)
///     x += attn2(x, text)
///     x += gate' ff(norm(x) (1 + scale') + shift')
package struct ModulatedBlock: Sendable {
    /// The vectors of a block's modulation: shift, scale, gate, shift', scale', gate'.
    package static let vectorCount = 6
    package static let epsilon: Float = 1e-6

    private let selfAttention: AttentionLayer
    private let textAttention: AttentionLayer?
    private let mlp: ModulatedMLP

    package init(_ selfAttention: AttentionLayer, _ mlp: ModulatedMLP) {
        (self.selfAttention, textAttention, self.mlp) = (selfAttention, nil, mlp)
    }

    /// With diffusers' names. `textChannels` is the width of a text's states; 0: it reads none.
    package init(
        _ layout: inout ParameterLayout, _ name: String, channels: Int, heads: Int, textChannels: Int,
        mlpEpsilon: Float = epsilon
    ) {
        selfAttention = AttentionLayer(
            &layout, name + ".attn1", .diffusers, channels: channels, heads: heads, hasBias: true)
        textAttention =
            textChannels == 0
            ? nil
            : AttentionLayer(
                &layout, name + ".attn2", .diffusers, channels: channels, contextChannels: textChannels, heads: heads,
                hasBias: true)
        mlp = ModulatedMLP(&layout, name + ".ff", channels: channels, epsilon: mlpEpsilon)
    }

    /// Shapes: x and the result `[N, T, channels]`, each vector `[N, channels]`, text `[N, S, textChannels]`, its lengths
    /// `[N]`.
    package func callAsFunction(
        _ x: Variable, _ vectors: [Variable], text: Variable? = nil, textLengths: Tensor? = nil, _ weights: BoundWeights
    ) -> Variable {
        var x = add(x, selfAttention(modulated(x, vectors), weights, adding: nil), gate: vectors[2])
        if let textAttention, let text { x = textAttention(x, to: text, lengths: textLengths, weights, adding: x) }
        return mlp(x, vectors, weights)
    }
}

/// norm(x) (1 + scale) + shift. `vectors` begin with shift and scale.
package func modulated(_ x: Variable, _ vectors: [Variable]) -> Variable {
    modulatedNormalization(x, shift: vectors[0], scale: vectors[1], epsilon: ModulatedBlock.epsilon)
}

/// The second half of a ``ModulatedBlock``.
package struct ModulatedMLP: Sendable {
    let hidden: LinearLayer, output: LinearLayer
    let activation: GELU
    let epsilon: Float

    package init(hidden: LinearLayer, output: LinearLayer, activation: GELU, epsilon: Float) {
        (self.hidden, self.output, self.activation, self.epsilon) = (hidden, output, activation, epsilon)
    }

    /// diffusers' `FeedForward`.
    package init(
        _ layout: inout ParameterLayout, _ name: String, channels: Int, epsilon: Float = ModulatedBlock.epsilon
    ) {
        hidden = LinearLayer(&layout, name + ".net.0.proj", inputs: channels, outputs: 4 * channels)
        output = LinearLayer(&layout, name + ".net.2", inputs: 4 * channels, outputs: channels)
        (activation, self.epsilon) = (.tanh, epsilon)
    }

    /// `vectors` are those of the whole block.
    package func callAsFunction(_ x: Variable, _ vectors: [Variable], _ weights: BoundWeights) -> Variable {
        let read = modulatedNormalization(x, shift: vectors[3], scale: vectors[4], epsilon: epsilon)
        return add(x, output(gelu(hidden(read, weights), activation), weights), gate: vectors[5])
    }
}

/// Cuts the numbers of each sample into equal vectors. Blocks share one, since its tables are large.
package struct VectorParts: Sendable {
    /// The numbers of all vectors together.
    package let total: Int
    private let vectors: [Selection]

    package init(_ count: Int, channels: Int) {
        total = count * channels
        vectors = (0..<count).map { Selection(Array($0 * channels..<($0 + 1) * channels), of: count * channels) }
    }

    /// Shapes: all `[N, ...]`, each vector `[N, channels]`.
    package func callAsFunction(_ all: Variable) -> [Variable] { vectors.map { $0(all) } }

    /// One of them.
    package func callAsFunction(_ index: Int, of all: Variable) -> Variable { vectors[index](all) }
}

/// A linear layer that makes several vectors of an embedding. It starts at zero, so that a block starts as the identity.
package struct ModulationLayer: Sendable {
    private let layer: LinearLayer
    private let parts: VectorParts

    package init(_ layout: inout ParameterLayout, _ name: String, embedding: Int, _ parts: VectorParts) {
        layer = LinearLayer(&layout, name, inputs: embedding, outputs: parts.total, initializer: .zeros)
        self.parts = parts
    }

    /// Shapes: embedding `[N, embedding]` or `[N, 1, embedding]`, each vector `[N, channels]`.
    package func callAsFunction(_ embedding: Variable, _ weights: BoundWeights) -> [Variable] {
        parts(layer(embedding, weights))
    }
}
