import DMDDiffusion
import DMDKernels
import DMDModels
import DMDTensors

/// The transformer of PixArt-Σ (Chen et al. 2024): diffusers' `PixArtTransformer2DModel`. One modulation serves all blocks, and
/// each adds a table of its own. The pooled number of a text is its count of tokens.
struct PixArtTransformer: LatentTransformer {
    let layout: ParameterLayout
    let shape: TransformerShape
    let patches: PatchEmbedding
    let textShape: (tokens: Int, channels: Int, pooled: Int)
    var embeddingChannels: Int { shape.channels }

    private let interpolationScale: Double
    private let time: TimestepEmbedding
    private let modulation: LinearLayer
    private let text: (first: LinearLayer, second: LinearLayer)
    private let blocks: [(table: Int, block: ModulatedBlock)]
    private let lastTable: Int
    private let output: LinearLayer
    private let six: VectorParts, two: VectorParts

    init(_ shape: TransformerShape, textChannels: Int, interpolationScale: Double) {
        var layout = ParameterLayout()
        let (channels, count) = (shape.channels, ModulatedBlock.vectorCount)
        (self.shape, self.interpolationScale) = (shape, interpolationScale)
        textShape = (PixArtTextEncoder.length, textChannels, 1)
        (six, two) = (VectorParts(count, channels: channels), VectorParts(2, channels: channels))
        patches = PatchEmbedding(&layout, shape)
        time = TimestepEmbedding(&layout, "adaln_single.emb", channels: channels)
        modulation = LinearLayer(&layout, "adaln_single.linear", inputs: channels, outputs: count * channels)
        text = (
            LinearLayer(&layout, "caption_projection.linear_1", inputs: textChannels, outputs: channels),
            LinearLayer(&layout, "caption_projection.linear_2", inputs: channels, outputs: channels)
        )
        blocks = (0..<shape.blocks).map { index in
            let name = "transformer_blocks.\(index)"
            return (
                layout.add(name + ".scale_shift_table", [count, channels], .zeros),
                ModulatedBlock(&layout, name, channels: channels, heads: shape.heads, textChannels: channels)
            )
        }
        lastTable = layout.add("scale_shift_table", [2, channels], .zeros)
        output = LinearLayer(&layout, "proj_out", inputs: channels, outputs: shape.writtenCount)
        self.layout = layout
    }

    func embed(_ timesteps: [Float], text states: Variable, pooled: Variable, _ weights: BoundWeights) -> Embedding {
        let hidden = gelu(text.first(convert(states, to: weights.precision), weights), .tanh)
        // The copy makes the lengths an argument of a device's program.
        return Embedding(
            time(timesteps, weights).asVector, text: text.second(hidden, weights), textLengths: pooled.value.copied())
    }

    func positions(rows: Int, columns: Int, _ weights: BoundWeights) -> Variable {
        patches.waves(rows: rows, columns: columns, interpolationScale: interpolationScale)
    }

    func vectorOfBlocks(_ vector: Variable, _ weights: BoundWeights) -> Variable {
        modulation(silu(vector).asToken, weights).asVector
    }

    func block(_ index: Int, _ x: Variable, _ embedding: Embedding, _ weights: BoundWeights) -> [Variable] {
        let (table, block) = blocks[index]
        let vectors = six(add(eachSample(weights[table], count: x.shape[0]).asVector, embedding.vector))
        return [block(x, vectors, text: embedding.text, textLengths: embedding.textLengths, weights)]
    }

    func end(_ x: Variable, _ vector: Variable, _ weights: BoundWeights) -> Variable {
        let vectors = two(eachSample(weights[lastTable], count: x.shape[0])).map { add($0, vector) }
        return output(modulated(x, vectors), weights)
    }
}
