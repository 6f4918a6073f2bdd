import DMDDiffusion
import DMDModels
import DMDTensors

/// The published transformer of Peebles and Xie 2023, for classes: diffusers' `DiTTransformer2DModel`. There each block has an
/// embedding of its own; the vector has them one after the other. The pooled number of a text is its class.
struct DiTTransformer: LatentTransformer {
    let layout: ParameterLayout
    let shape: TransformerShape
    let patches: PatchEmbedding
    let textShape = (tokens: 0, channels: 0, pooled: 1)
    var embeddingChannels: Int { embeddings.total }

    private let embeddings: VectorParts
    private let blocks: [(time: TimestepEmbedding, classTable: Int, modulation: ModulationLayer, block: ModulatedBlock)]
    private let lastModulation: ModulationLayer
    private let output: LinearLayer

    /// The number after the last class stands for none.
    init(_ shape: TransformerShape, classes: Int, mlpEpsilon: Float) {
        var layout = ParameterLayout()
        let channels = shape.channels
        self.shape = shape
        embeddings = VectorParts(shape.blocks, channels: channels)
        patches = PatchEmbedding(&layout, shape)
        let parts = VectorParts(ModulatedBlock.vectorCount, channels: channels)
        blocks = (0..<shape.blocks).map { index in
            let name = "transformer_blocks.\(index)"
            return (
                TimestepEmbedding(&layout, name + ".norm1.emb", channels: channels, frequencyShift: 1),
                layout.add(name + ".norm1.emb.class_embedder.embedding_table.weight", [classes + 1, channels], .zeros),
                ModulationLayer(&layout, name + ".norm1.linear", embedding: channels, parts),
                ModulatedBlock(
                    &layout, name, channels: channels, heads: shape.heads, textChannels: 0, mlpEpsilon: mlpEpsilon)
            )
        }
        lastModulation = ModulationLayer(&layout, "proj_out_1", embedding: channels, VectorParts(2, channels: channels))
        output = LinearLayer(&layout, "proj_out_2", inputs: channels, outputs: shape.writtenCount)
        self.layout = layout
    }

    func embed(_ timesteps: [Float], text: Variable, pooled: Variable, _ weights: BoundWeights) -> Embedding {
        let classes = pooled.value.elements.map { [Int($0)] }
        let vectors = blocks.map { add($0.time(timesteps, weights), rowSums(weights[$0.classTable], classes).asToken) }
        return Embedding(silu(vectors.dropFirst().reduce(vectors[0], joinTokens)).asVector)
    }

    func positions(rows: Int, columns: Int, _ weights: BoundWeights) -> Variable {
        patches.waves(rows: rows, columns: columns, interpolationScale: 1)
    }

    func block(_ index: Int, _ x: Variable, _ embedding: Embedding, _ weights: BoundWeights) -> [Variable] {
        let vectors = blocks[index].modulation(embeddings(index, of: embedding.vector).asToken, weights)
        return [blocks[index].block(x, vectors, weights)]
    }

    func end(_ x: Variable, _ vector: Variable, _ weights: BoundWeights) -> Variable {
        let vectors = lastModulation(embeddings(0, of: vector).asToken, weights)
        return output(modulated(x, vectors), weights)
    }
}
