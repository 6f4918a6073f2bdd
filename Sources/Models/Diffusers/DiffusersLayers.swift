package import DMDFiles
package import DMDTensors

/// Attention with four linear layers, as published networks store them: for queries, keys, values and the result.
package struct AttentionLayer: Sendable {
    /// The names of the four layers in a library.
    package struct Names {
        let queries: String, keys: String, values: String, result: String

        package init(queries: String, keys: String, values: String, result: String) {
            (self.queries, self.keys, self.values, self.result) = (queries, keys, values, result)
        }

        package static let transformers = Names(queries: "q_proj", keys: "k_proj", values: "v_proj", result: "out_proj")
        package static let diffusers = Names(queries: "to_q", keys: "to_k", values: "to_v", result: "to_out.0")
        /// The names in networks without text that older versions of diffusers wrote.
        static let oldDiffusers = Names(queries: "query", keys: "key", values: "value", result: "proj_attn")

        /// The name of a weight with these names replaced by others.
        func renamed(_ weight: String, to names: Names) -> String {
            for (old, new) in [
                (queries, names.queries), (keys, names.keys), (values, names.values), (result, names.result),
            ] {
                for part in ["weight", "bias"] where weight.hasSuffix(".\(old).\(part)") {
                    return weight.dropLast(old.count + part.count + 1) + "\(new).\(part)"
                }
            }
            return weight
        }

        /// Returns the name that a weight of diffusers has in these files.
        package static func stored(in files: [SafetensorsFile]) -> (String) -> String {
            let hasOldNames = files.contains { file in
                file.entries.keys.contains { $0.contains(".\(oldDiffusers.result).") }
            }
            return { hasOldNames ? diffusers.renamed($0, to: .oldDiffusers) : $0 }
        }
    }

    private let queries: LinearLayer, keys: LinearLayer, values: LinearLayer, result: LinearLayer
    private let heads: Int

    /// Adds the four layers to the layout. Their names begin with `name` and a dot.
    ///
    /// `contextChannels` is the width of the other sequence if the queries attend to one. Without `hasBias`, only the
    /// result has a bias.
    package init(
        _ layout: inout ParameterLayout, _ name: String, _ names: Names, channels: Int, contextChannels: Int? = nil,
        heads: Int, hasBias: Bool
    ) {
        let context = contextChannels ?? channels
        queries = LinearLayer(
            &layout, "\(name).\(names.queries)", inputs: channels, outputs: channels, hasBias: hasBias)
        keys = LinearLayer(&layout, "\(name).\(names.keys)", inputs: context, outputs: channels, hasBias: hasBias)
        values = LinearLayer(&layout, "\(name).\(names.values)", inputs: context, outputs: channels, hasBias: hasBias)
        result = LinearLayer(&layout, "\(name).\(names.result)", inputs: channels, outputs: channels)
        self.heads = heads
    }

    /// Attention of x to itself or to `context`, plus `addend`. With `isCausal`, a token sees only itself and those
    /// before. `lengths` `[N]` says how many tokens of the context come before its padding.
    ///
    /// Shapes: x, addend and result `[N, ..., channels]`, context `[N, ..., contextChannels]`.
    package func callAsFunction(
        _ x: Variable, to context: Variable? = nil, lengths: Tensor? = nil, isCausal: Bool = false,
        _ weights: BoundWeights,
        adding addend: consuming Variable?
    ) -> Variable {
        let context = context ?? x
        let found = attention(
            queries(x, weights), keys: keys(context, weights), values: values(context, weights), heads: heads,
            isCausal: isCausal, keyCounts: lengths)
        return result(found, weights, adding: addend)
    }
}

extension SafetensorsFile {
    /// Gives the name that a network's weight has in this file. Old files of diffusers have other names for attention.
    package var storedName: (String) -> String { AttentionLayer.Names.stored(in: [self]) }
}

/// diffusers' `Attention` in networks without text: x plus the attention of its pixels to each other, after a group
/// normalisation, if it has `groups`.
package struct PixelAttention: Sendable {
    private let norm: NormalizationLayer?
    private let attention: AttentionLayer

    package init(
        _ layout: inout ParameterLayout, _ name: String, channels: Int, heads: Int, groups: Int?, epsilon: Float
    ) {
        norm = groups.map {
            NormalizationLayer(&layout, name + ".group_norm", channels: channels, groups: $0, epsilon: epsilon)
        }
        attention = AttentionLayer(&layout, name, .diffusers, channels: channels, heads: heads, hasBias: true)
    }

    /// Shapes: x and the result `[N, H, W, channels]`.
    package func callAsFunction(_ x: Variable, _ weights: BoundWeights) -> Variable {
        attention(norm?(x, weights, activates: false) ?? x, weights, adding: x)
    }
}

/// diffusers' `ResnetBlock2D`: norm1, SiLU, conv1; plus the embedding, if there is one; norm2, SiLU, conv2; plus x.
/// With `scale_shift`, the embedding modulates norm2 instead.
package struct ResnetBlock: Sendable {
    private let norm1: NormalizationLayer
    private let conv1: ConvolutionLayer
    private let timeProjection: LinearLayer?
    private let norm2: NormalizationLayer
    private let conv2: ConvolutionLayer
    private let shortcut: ConvolutionLayer?
    private let modulates: Bool

    /// `groups` and `epsilon` are those of both norms. `embedding` is the width of the embedding; nil for none.
    package init(
        _ layout: inout ParameterLayout, _ name: String, inputs: Int, outputs: Int, embedding: Int?, groups: Int,
        epsilon: Float, modulates: Bool = false
    ) {
        self.modulates = modulates
        norm1 = NormalizationLayer(&layout, name + ".norm1", channels: inputs, groups: groups, epsilon: epsilon)
        conv1 = ConvolutionLayer(&layout, name + ".conv1", inputs: inputs, outputs: outputs, kernel: 3)
        timeProjection = embedding.map {
            LinearLayer(&layout, name + ".time_emb_proj", inputs: $0, outputs: modulates ? 2 * outputs : outputs)
        }
        norm2 = NormalizationLayer(&layout, name + ".norm2", channels: outputs, groups: groups, epsilon: epsilon)
        conv2 = ConvolutionLayer(&layout, name + ".conv2", inputs: outputs, outputs: outputs, kernel: 3)
        shortcut =
            inputs == outputs
            ? nil
            : ConvolutionLayer(&layout, name + ".conv_shortcut", inputs: inputs, outputs: outputs, kernel: 1)
    }

    /// Shapes: x `[N, H, W, inputs]`, embedding `[N, E]`, after its SiLU; result `[N, H, W, outputs]`.
    package func callAsFunction(_ x: Variable, embedding: Variable? = nil, _ weights: BoundWeights) -> Variable {
        var h = conv1(x, after: norm1.arguments(weights, activates: true), weights)
        let time = embedding.flatMap { timeProjection?($0, weights) }
        if let time, !modulates { h = addToPixels(consume h, time) }
        return conv2(
            h, after: norm2.arguments(weights, modulation: modulates ? time : nil, activates: true), weights,
            adding: shortcut.map { $0(x, weights) } ?? x)
    }
}
