import DMDFiles
import DMDKernels
import DMDModels
import DMDPublished
import DMDTensors
import Glibc

/// The encoder of T5 v1.1 (Raffel et al. 2020), with the names of its weights in transformers. It is not trained here, and
/// computes on the host in float32.
struct T5Encoder: Sendable {
    /// The content of `config.json`.
    struct Configuration: Sendable {
        let vocabularySize: Int, layers: Int
        /// The channels of a token, and those inside an MLP.
        let width: Int, mlpWidth: Int
        let heads: Int, headChannels: Int
    }

    let layout: ParameterLayout
    private let configuration: Configuration
    private let tokens: Int
    /// `[32, heads]`. It is added to the scores of all layers.
    private let biasTable: Int
    private let layers: [Layer]
    private let norm: RMSNormalizationLayer

    private static let tokensName = "shared.weight", otherTokensName = "encoder.embed_tokens.weight"

    private struct Layer {
        let attentionNorm: RMSNormalizationLayer, mlpNorm: RMSNormalizationLayer
        /// Queries, keys and values.
        let projections: [LinearLayer], result: LinearLayer
        let gate: LinearLayer, hidden: LinearLayer, output: LinearLayer
    }

    init(_ configuration: Configuration) {
        var layout = ParameterLayout()
        let (width, inner) = (configuration.width, configuration.heads * configuration.headChannels)
        func norm(_ name: String) -> RMSNormalizationLayer {
            RMSNormalizationLayer(&layout, name, channels: width, epsilon: 1e-6)
        }
        func linear(_ name: String, _ inputs: Int, _ outputs: Int) -> LinearLayer {
            LinearLayer(&layout, name, inputs: inputs, outputs: outputs, hasBias: false)
        }
        tokens = layout.add(Self.tokensName, [configuration.vocabularySize, width], .zeros)
        biasTable = layout.add(
            "encoder.block.0.layer.0.SelfAttention.relative_attention_bias.weight", [32, configuration.heads], .zeros)
        layers = (0..<configuration.layers).map { index in
            let (first, second) = ("encoder.block.\(index).layer.0", "encoder.block.\(index).layer.1")
            return Layer(
                attentionNorm: norm(first + ".layer_norm"), mlpNorm: norm(second + ".layer_norm"),
                projections: ["q", "k", "v"].map { linear("\(first).SelfAttention.\($0)", width, inner) },
                result: linear(first + ".SelfAttention.o", inner, width),
                gate: linear(second + ".DenseReluDense.wi_0", width, configuration.mlpWidth),
                hidden: linear(second + ".DenseReluDense.wi_1", width, configuration.mlpWidth),
                output: linear(second + ".DenseReluDense.wo", configuration.mlpWidth, width))
        }
        self.norm = norm("encoder.final_layer_norm")
        (self.layout, self.configuration) = (layout, configuration)
    }

    /// Weights that stay in their files: memory holds one matrix at a time. The files may have a decoder too.
    func weights(in files: [SafetensorsFile]) throws(CheckpointError) -> NetworkWeights {
        let names = Set(files.flatMap(\.entries.keys))
        let unused = names.filter { $0.hasPrefix("decoder.") || $0.hasPrefix("lm_head.") || $0 == Self.otherTokensName }
        return try NetworkWeights(layout, precision: .float32, savesMemory: true, in: files, ignoring: unused) {
            $0 == Self.tokensName && !names.contains($0) ? Self.otherTokensName : $0
        }
    }

    /// The states of each text's tokens, `[tokens, width]`. All texts pass a layer together, so each weight is read once.
    ///
    /// Traps: if an id is not in the vocabulary.
    func callAsFunction(_ texts: [[Int]], _ weights: NetworkWeights) -> [[Float]] {
        let weights = BoundWeights.frozen(weights)
        let (ids, width) = (Array(texts.joined()), configuration.width)
        let ranges = texts.map(\.count).consecutiveRanges
        let bias = weights[biasTable].value.elements
        var x = reshape(rowSums(weights[tokens], ids.map { [$0] }), Shape(1, ids.count, width))
        for layer in layers {
            let read = layer.attentionNorm(x, weights)
            let operands = layer.projections.map { $0(read, weights).value }
            let found = ranges.flatMap { attend(operands, $0, bias: bias).elements }
            x = layer.result(Variable(Tensor(found, operands[0].shape)), weights, adding: x)
            let normalized = layer.mlpNorm(x, weights)
            let hidden = multiply(gelu(layer.gate(normalized, weights), .tanh), layer.hidden(normalized, weights))
            x = layer.output(hidden, weights, adding: x)
        }
        let states = norm(x, weights).value.reshaped(Shape(ids.count, width))
        return ranges.map { states.samples($0).elements }
    }

    /// softmax(Q Kᵀ + bias) V among some of the tokens. Shapes: each operand `[1, T, C]`, result `[1, range, heads, C / heads]`.
    private func attend(_ operands: [Tensor], _ range: Range<Int>, bias: [Float]) -> Tensor {
        let (count, heads, channels) = (range.count, configuration.heads, configuration.headChannels)
        let byHead = operands.map { all in
            let own = all.reshaped(Shape(all.shape[1], heads * channels)).samples(range)
            return reorderAxes(Variable(own.reshaped(Shape(1, count, heads, channels))), [1, 0, 2]).value
        }
        let buckets = (1 - count..<count).map(Self.bucket)
        let result = Tensor(uninitialized: byHead[0].shape)
        var scores = [Float](repeating: 0, count: count * count)
        for head in 0..<heads {
            let (q, k, v) = (byHead[0].pointer, byHead[1].pointer, byHead[2].pointer)
            let start = head * count * channels
            MatrixProduct.multiply(
                q + start, k + start, transposedB: true, into: &scores, rows: count, inner: channels, columns: count)
            for query in 0..<count {
                let row = query * count..<(query + 1) * count
                for key in 0..<count {
                    scores[query * count + key] += bias[buckets[key - query + count - 1] * heads + head]
                }
                let greatest = scores[row].max() ?? 0
                for index in row { scores[index] = exp(scores[index] - greatest) }
                let sum = scores[row].reduce(0, +)
                for index in row { scores[index] /= sum }
            }
            MatrixProduct.multiply(
                scores, v + start, into: result.pointer + start, rows: count, inner: count, columns: channels)
        }
        return withExtendedLifetime(byHead) { reorderAxes(Variable(result), [1, 0, 2]).value }
    }

    /// The row of the bias for a key's place minus the query's. Distances n from 8 on have 8 + ⌊8 ln(n/8) / ln 16⌋, which is
    /// 2 + ⌊log₂ n²⌋.
    static func bucket(_ distance: Int) -> Int {
        let n = abs(distance)
        return (n < 8 ? n : min(15, 1 + Int.bitWidth - (n * n).leadingZeroBitCount)) + (distance > 0 ? 16 : 0)
    }
}

extension T5Encoder.Configuration {
    init(_ file: JSONFile) throws(ModelFolderError) {
        try file.require(["feed_forward_proj": "gated-gelu"])
        try file.require(
            [
                "dense_act_fn": "gelu_new", "layer_norm_epsilon": 1e-6, "relative_attention_max_distance": 128,
                "relative_attention_num_buckets": 32,
            ], orAbsent: true)
        (vocabularySize, layers) = (try file.count("vocab_size"), try file.count("num_layers"))
        (width, mlpWidth) = (try file.count("d_model"), try file.count("d_ff"))
        (heads, headChannels) = (try file.count("num_heads"), try file.count("d_kv"))
    }
}

/// T5 and its tokenizer in the folder of a model.
struct T5Folder: Sendable {
    /// So many prompts pass the layers together. Those of T5 XXL then take about 3 GB.
    private static let batch = 64

    let folder: String
    private let files: ModelFiles
    private let tokenizerFolder: String
    private let configuration: T5Encoder.Configuration
    var width: Int { configuration.width }

    /// `suffix` ends the names of both folders, such as `_3`.
    init(_ files: ModelFiles, suffix: String) throws(ModelFolderError) {
        (self.files, folder, tokenizerFolder) = (files, "text_encoder" + suffix, "\(files.path)/tokenizer\(suffix)")
        configuration = try T5Encoder.Configuration(files.json("\(folder)/config.json"))
    }

    func tokenizer() throws(ModelFolderError) -> T5Tokenizer {
        let (tokenizer, known) = (try T5Tokenizer(folder: tokenizerFolder), configuration.vocabularySize)
        guard tokenizer.idCount <= known else {
            throw .damaged(
                path: tokenizerFolder, reason: "it has \(tokenizer.idCount) tokens, but \(folder) knows only \(known)")
        }
        return tokenizer
    }

    /// The states of each prompt's tokens, at most `length`. With `attendsToPadding` it is filled up to that many.
    func states(of prompts: [String], length: Int, attendsToPadding: Bool) throws(ModelFolderError) -> [[Float]] {
        let (tokenizer, encoder) = (try tokenizer(), T5Encoder(configuration))
        let weights = try files.reading(folder, encoder.weights)
        let ids = prompts.map { tokenizer.ids($0, length: length, isPadded: attendsToPadding) }
        return stride(from: 0, to: ids.count, by: Self.batch).flatMap {
            encoder(Array(ids[$0...].prefix(Self.batch)), weights)
        }
    }

    func check() throws(ModelFolderError) {
        _ = try tokenizer()
        _ = try files.reading(folder, T5Encoder(configuration).weights)
    }
}
