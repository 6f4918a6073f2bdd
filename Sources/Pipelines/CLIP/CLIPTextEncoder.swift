package import DMDFiles
package import DMDKernels
import DMDModels
import DMDPublished
package import DMDTensors

/// The text encoder of CLIP (Radford et al. 2021) or OpenCLIP, with the names of its weights in transformers. It is not
/// trained here.
package struct CLIPTextEncoder: Sendable {
    /// The encoded prompts, in float32.
    package struct States {
        /// The tokens after the last layer and its normalisation, `[N, 77, width]`. SD v1.5 reads these.
        package let last: Tensor
        /// The tokens after the last layer but one, not normalised, `[N, 77, width]`. SDXL reads these.
        package let lastButOne: Tensor
        /// One state for each prompt, `[N, projectionWidth]`. Nil for an encoder without projection.
        package let pooled: Tensor?
    }

    package let layout: ParameterLayout
    private let tokens: Int
    private let places: Int
    private let layers: [TextLayer]
    private let norm: LayerNormalizationLayer
    private let projection: LinearLayer?

    package init(_ configuration: TextEncoderConfiguration) {
        var layout = ParameterLayout()
        let (name, width) = ("text_model", configuration.width)
        tokens = layout.add(
            name + ".embeddings.token_embedding.weight", [configuration.vocabularySize, width],
            .normal(deviation: 0.02))
        places = layout.add(
            name + ".embeddings.position_embedding.weight", [CLIPTokenizer.length, width], .normal(deviation: 0.02))
        layers = (0..<configuration.layers).map {
            TextLayer(&layout, "\(name).encoder.layers.\($0)", configuration)
        }
        norm = LayerNormalizationLayer(&layout, name + ".final_layer_norm", channels: width)
        projection = configuration.projectionWidth.map {
            LinearLayer(&layout, "text_projection", inputs: width, outputs: $0, hasBias: false)
        }
        self.layout = layout
    }

    /// The states of prompts, given as 77 ids each.
    ///
    /// Traps: if an id is not in the vocabulary.
    package func callAsFunction(_ ids: [[Int]], _ weights: NetworkWeights) -> States {
        precondition(
            ids.allSatisfy { $0.count == CLIPTokenizer.length }, "CLIPTextEncoder: \(ids.map(\.count)) ids, not 77")
        let weights = BoundWeights.frozen(weights)
        let words = rowSums(weights[tokens], ids.joined().map { [$0] })
        let shape = Shape(ids.count, CLIPTokenizer.length, words.shape[1])
        let embedded = add(reshape(words, shape), eachSample(weights[places], count: ids.count))
        var states = convert(embedded, to: weights.precision)
        var before = states
        for layer in layers { (before, states) = (states, layer(states, weights)) }
        let last = convert(norm(states, weights), to: .float32).value
        return States(
            last: last, lastButOne: convert(before, to: .float32).value,
            pooled: projection.map { $0(Variable(Self.ends(of: ids, in: last)), weights).value })
    }

    /// The states at the end of each text, `[N, width]`. The end has the largest id, and the first one counts.
    private static func ends(of ids: [[Int]], in states: Tensor) -> Tensor {
        let width = states.shape[2]
        let ends = Tensor(uninitialized: Shape(ids.count, width))
        for (n, ids) in ids.enumerated() {
            let end = ids.indices.reduce(0) { ids[$1] > ids[$0] ? $1 : $0 }
            (ends.pointer + n * width).update(from: states.pointer + (n * ids.count + end) * width, count: width)
        }
        return ends
    }
}

extension CLIPTextEncoder {
    /// Reads the weights from files that transformers wrote.
    ///
    /// Throws `mismatch` if they have other tensors than this encoder.
    package func loadWeights(
        _ files: [SafetensorsFile], precision: DMDKernels.ElementType = .float32
    ) throws(CheckpointError) -> NetworkWeights {
        try NetworkWeights(
            layout, precision: precision, files, ignoring: Self.unused(in: files),
            storedName: Self.storedName(in: files))
    }

    /// Throws the same errors as `loadWeights`, but reads no weights.
    func checkWeights(_ files: [SafetensorsFile]) throws(CheckpointError) {
        try NetworkWeights.places(
            of: layout, in: files, ignoring: Self.unused(in: files), storedName: Self.storedName(in: files))
    }

    private static let prefix = "text_model."

    /// Some versions store the numbers 0...76, and a file of a whole CLIP has more than this encoder.
    private static func unused(in files: [SafetensorsFile]) -> Set<String> {
        let others = ["text_projection.", "logit_scale", "vision_model.", "visual_projection."]
        return Set(
            files.flatMap(\.entries.keys).filter {
                $0.hasSuffix(".position_ids") || others.contains(where: $0.hasPrefix)
            })
    }

    /// Some versions leave out the first part of the names.
    private static func storedName(in files: [SafetensorsFile]) -> (String) -> String {
        let hasPrefix = files.contains { $0.entries.keys.contains { $0.hasPrefix(prefix) } }
        return { hasPrefix || !$0.hasPrefix(prefix) ? $0 : String($0.dropFirst(prefix.count)) }
    }
}

/// x + attention(norm1(x)), then x + fc2(gelu(fc1(norm2(x)))).
private struct TextLayer: Sendable {
    private let norm1: LayerNormalizationLayer
    private let attention: AttentionLayer
    private let norm2: LayerNormalizationLayer
    private let mlp1: LinearLayer
    private let mlp2: LinearLayer
    private let form: GELU

    init(_ layout: inout ParameterLayout, _ name: String, _ configuration: TextEncoderConfiguration) {
        let (width, mlpWidth) = (configuration.width, configuration.mlpWidth)
        norm1 = LayerNormalizationLayer(&layout, name + ".layer_norm1", channels: width)
        attention = AttentionLayer(
            &layout, name + ".self_attn", .transformers, channels: width, heads: configuration.heads, hasBias: true)
        norm2 = LayerNormalizationLayer(&layout, name + ".layer_norm2", channels: width)
        mlp1 = LinearLayer(&layout, name + ".mlp.fc1", inputs: width, outputs: mlpWidth)
        mlp2 = LinearLayer(&layout, name + ".mlp.fc2", inputs: mlpWidth, outputs: width)
        form = configuration.activation
    }

    /// Shapes: x and the result `[N, 77, width]`.
    func callAsFunction(_ x: Variable, _ weights: BoundWeights) -> Variable {
        let attended = attention(norm1(x, weights), isCausal: true, weights, adding: x)
        return mlp2(gelu(mlp1(norm2(attended, weights), weights), form), weights, adding: attended)
    }
}

/// The shape of one of CLIP's text encoders, as `text_encoder/config.json` or `text_encoder_2/config.json` has it.
package struct TextEncoderConfiguration: Sendable, Equatable {
    /// The number of tokens that it knows.
    package let vocabularySize: Int
    /// Channels of each token.
    package let width: Int
    package let layers: Int
    /// Attention heads of each layer.
    package let heads: Int
    /// Channels inside each MLP.
    package let mlpWidth: Int
    /// The function between the two layers of an MLP.
    package let activation: GELU
    /// Channels of the pooled text; nil for an encoder without projection.
    package let projectionWidth: Int?
}

extension TextEncoderConfiguration {
    init(_ file: JSONFile, hasProjection: Bool) throws(ModelFolderError) {
        try file.require(["layer_norm_eps": 1e-5, "max_position_embeddings": 77])
        vocabularySize = try file.count("vocab_size")
        width = try file.count("hidden_size")
        layers = try file.count("num_hidden_layers")
        heads = try file.divisor("num_attention_heads", of: [width])
        mlpWidth = try file.count("intermediate_size")
        switch file["hidden_act"] {
        case "quick_gelu": activation = .quick
        case "gelu": activation = .exact
        default: throw file.refusal("hidden_act", supported: "quick_gelu or gelu")
        }
        projectionWidth = hasProjection ? try file.count("projection_dim") : nil
    }
}
