import DMDDiffusion
import DMDModels
import DMDPublished
import DMDTensors

/// The transformer of Stable Diffusion 3 and 3.5 (Esser et al. 2024, MMDiT): diffusers' `SD3Transformer2DModel`. A noise level
/// is 1000 t, and need not be whole.
struct StableDiffusion3Transformer: LatentTransformer {
    /// What `transformer/config.json` says beside the ``TransformerShape``.
    struct Configuration: Sendable {
        /// The width of a text's states, and of its pooled state.
        let textChannels: Int, pooledChannels: Int
        /// Patches along a side of the stored table of positions.
        let positionSide: Int
        /// True if queries and keys have an RMS normalisation, as in 3.5.
        let normalizesHeads: Bool
        /// The blocks in which the image has a second attention, to itself alone.
        let dualBlocks: Set<Int>
    }

    let layout: ParameterLayout
    let shape: TransformerShape
    let patches: PatchEmbedding
    let textShape: (tokens: Int, channels: Int, pooled: Int)
    var embeddingChannels: Int { shape.channels }

    private let positionTable: Int, positionSide: Int
    private let time: TimestepEmbedding
    private let pooledText: EmbeddingLayers
    private let text: LinearLayer
    private let blocks: [JointBlock]
    private let lastModulation: ModulationLayer
    private let output: LinearLayer

    init(_ shape: TransformerShape, _ configuration: Configuration) {
        var layout = ParameterLayout()
        let channels = shape.channels
        (self.shape, positionSide) = (shape, configuration.positionSide)
        textShape = (StableDiffusion3TextEncoders.length, configuration.textChannels, configuration.pooledChannels)
        positionTable = layout.add(
            "pos_embed.pos_embed", [1, positionSide * positionSide, channels], .zeros, isTrained: false)
        patches = PatchEmbedding(&layout, shape)
        time = TimestepEmbedding(&layout, "time_text_embed", channels: channels)
        pooledText = EmbeddingLayers(
            &layout, "time_text_embed.text_embedder", inputs: configuration.pooledChannels, outputs: channels)
        text = LinearLayer(&layout, "context_embedder", inputs: configuration.textChannels, outputs: channels)
        let parts = JointBlock.Parts(channels: channels)
        blocks = (0..<shape.blocks).map { JointBlock(&layout, $0, shape, configuration, parts) }
        lastModulation = ModulationLayer(&layout, "norm_out.linear", embedding: channels, parts.two)
        output = LinearLayer(&layout, "proj_out", inputs: channels, outputs: shape.writtenCount)
        self.layout = layout
    }

    func embed(_ timesteps: [Float], text states: Variable, pooled: Variable, _ weights: BoundWeights) -> Embedding {
        Embedding(
            silu(add(time(timesteps, weights), pooledText(pooled.asToken, weights))).asVector,
            text: text(convert(states, to: weights.precision), weights))
    }

    /// The middle of the stored table.
    ///
    /// Traps: if the image is larger than the table.
    func positions(rows: Int, columns: Int, _ weights: BoundWeights) -> Variable {
        precondition(max(rows, columns) <= positionSide, "StableDiffusion3Transformer: \(rows) x \(columns) patches")
        let (top, left) = ((positionSide - rows) / 2, (positionSide - columns) / 2)
        let table = reshape(weights[positionTable].detached, Shape(positionSide * positionSide, shape.channels))
        return rowSums(table, (0..<rows * columns).map { [(top + $0 / columns) * positionSide + left + $0 % columns] })
    }

    func block(_ index: Int, _ x: Variable, _ embedding: Embedding, _ weights: BoundWeights) -> [Variable] {
        guard let text = embedding.text else { preconditionFailure("StableDiffusion3Transformer: no text") }
        return blocks[index](x, text: text, embedding.vector.asToken, weights)
    }

    func end(_ x: Variable, _ vector: Variable, _ weights: BoundWeights) -> Variable {
        // Where a modulation has only shift and scale, it stores them the other way round.
        output(modulated(x, lastModulation(vector.asToken, weights).reversed()), weights)
    }
}

/// Image and text each have the layers of a ``ModulatedBlock``, and attend to the tokens of both. The last block makes no new
/// text.
private struct JointBlock: Sendable {
    struct Parts {
        let two: VectorParts, six: VectorParts, nine: VectorParts

        init(channels: Int) {
            (two, six, nine) = (
                .init(2, channels: channels), .init(6, channels: channels), .init(9, channels: channels)
            )
        }
    }

    private let heads: Int
    private let modulation: ModulationLayer, textModulation: ModulationLayer
    private let image: Projections, text: Projections
    private let result: LinearLayer
    private let mlp: ModulatedMLP
    private let newText: (result: LinearLayer, mlp: ModulatedMLP)?
    private let dual: (projections: Projections, result: LinearLayer)?

    init(
        _ layout: inout ParameterLayout, _ index: Int, _ shape: TransformerShape,
        _ configuration: StableDiffusion3Transformer.Configuration, _ parts: Parts
    ) {
        let (name, channels) = ("transformer_blocks.\(index)", shape.channels)
        let (isDual, isLast) = (configuration.dualBlocks.contains(index), index == shape.blocks - 1)
        func linear(_ layer: String) -> LinearLayer {
            LinearLayer(&layout, "\(name).\(layer)", inputs: channels, outputs: channels)
        }
        func projections(_ layer: (String) -> String, norm: String) -> Projections {
            let layers = ["q", "k", "v"].map { linear(layer($0)) }
            let norms = (configuration.normalizesHeads ? ["q", "k"] : []).map {
                RMSNormalizationLayer(&layout, "\(name).\(norm)_\($0)", channels: channels / shape.heads, epsilon: 1e-6)
            }
            return Projections(layers: layers, norms: norms)
        }
        heads = shape.heads
        modulation = ModulationLayer(
            &layout, name + ".norm1.linear", embedding: channels, isDual ? parts.nine : parts.six)
        textModulation = ModulationLayer(
            &layout, name + ".norm1_context.linear", embedding: channels, isLast ? parts.two : parts.six)
        image = projections({ "attn.to_\($0)" }, norm: "attn.norm")
        text = projections({ "attn.add_\($0)_proj" }, norm: "attn.norm_added")
        result = linear("attn.to_out.0")
        dual = isDual ? (projections({ "attn2.to_\($0)" }, norm: "attn2.norm"), linear("attn2.to_out.0")) : nil
        mlp = ModulatedMLP(&layout, name + ".ff", channels: channels)
        newText =
            isLast ? nil : (linear("attn.to_add_out"), ModulatedMLP(&layout, name + ".ff_context", channels: channels))
    }

    /// Returns the new x, and the new y if there is one. Shapes: x `[N, T, D]`, y `[N, S, D]`, embedding `[N, 1, D]`.
    func callAsFunction(_ x: Variable, text y: Variable, _ embedding: Variable, _ weights: BoundWeights) -> [Variable] {
        let (vectors, textVectors) = (modulation(embedding, weights), textModulation(embedding, weights))
        let readImage = modulated(x, vectors)
        let readText = modulated(y, newText == nil ? textVectors.reversed() : textVectors)
        let keys = joinTokens(image(.keys, readImage, weights), text(.keys, readText, weights))
        let values = joinTokens(image(.values, readImage, weights), text(.values, readText, weights))

        let found = attention(image(.queries, readImage, weights), keys: keys, values: values, heads: heads)
        var stream = add(x, result(found, weights), gate: vectors[2])
        if let (own, result) = dual {
            let read = modulated(x, Array(vectors[6...]))
            let found = attention(
                own(.queries, read, weights), keys: own(.keys, read, weights), values: own(.values, read, weights),
                heads: heads)
            stream = add(stream, result(found, weights), gate: vectors[8])
        }
        stream = mlp(stream, vectors, weights)
        guard let newText else { return [stream] }
        let foundByText = attention(text(.queries, readText, weights), keys: keys, values: values, heads: heads)
        let attended = add(y, newText.result(foundByText, weights), gate: textVectors[2])
        return [stream, newText.mlp(attended, textVectors, weights)]
    }
}

/// The layers that make queries, keys and values of a sequence.
private struct Projections: Sendable {
    enum Part: Int { case queries, keys, values }

    let layers: [LinearLayer]
    /// Of each head of queries and keys; or none.
    let norms: [RMSNormalizationLayer]

    func callAsFunction(_ part: Part, _ x: Variable, _ weights: BoundWeights) -> Variable {
        let projected = layers[part.rawValue](x, weights)
        return part.rawValue < norms.count ? norms[part.rawValue](projected, weights) : projected
    }
}

extension StableDiffusion3Transformer.Configuration {
    init(_ file: JSONFile, _ shape: TransformerShape) throws(ModelFolderError) {
        try file.require(["caption_projection_dim": .number(Double(shape.channels))])
        textChannels = try file.count("joint_attention_dim")
        pooledChannels = try file.count("pooled_projection_dim")
        positionSide = try file.count("pos_embed_max_size")
        guard positionSide * TransformerShape.patch >= shape.trainedResolution else {
            throw file.refusal("pos_embed_max_size", supported: "at least half of sample_size")
        }
        normalizesHeads = file.has("qk_norm")
        if normalizesHeads { try file.require(["qk_norm": "rms_norm"]) }
        let dual = file["dual_attention_layers"]?.elements ?? []
        dualBlocks = Set((0..<shape.blocks).filter { dual.contains(.number(Double($0))) })
    }
}
