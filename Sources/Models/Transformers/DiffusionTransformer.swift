import DMDDiffusion
import DMDKernels
import DMDTensors

/// A diffusion transformer (Peebles and Xie 2023) for pictures and arrays: `network.type: dit`.
///
///     patches (``PatchGrid``) → linear + positions → `blocks` x ``ModulatedBlock`` → norm → offset + gain x
///
/// Offset and gain are linear in a token, for each number of its patch. The gain leads the input's noise to the output, so a
/// token can have fewer channels than its patch has numbers.
struct DiffusionTransformer: Backbone {
    let layout: ParameterLayout
    /// The tokens after each block: as an image if they form a square, otherwise their mean.
    let features: [Feature]
    var headFeature: Feature? { features[(features.count - 1) / 2] }
    var embeddingChannels: Int { map.channels }

    static let channelsPerHead = 32

    private let channels: Int, tokenCount: Int
    private let timeScale: Float
    private let patches: Selection, values: Selection
    private let map: EmbeddingMap
    private let captions: CaptionEncoder?
    private let input: LinearLayer
    private let positions: Int
    private let blocks: [(modulation: ModulationLayer, block: ModulatedBlock)]
    private let lastModulation: ModulationLayer
    private let offset: LinearLayer, gain: LinearLayer

    init(_ configuration: NetworkConfiguration) {
        var layout = ParameterLayout()
        let (grid, channels) = (PatchGrid(configuration), configuration.channels)
        (self.channels, tokenCount) = (channels, grid.tokenCount)
        timeScale = configuration.slowWaveScale
        patches = Selection(grid.readPlaces, of: grid.valueCount)
        values = Selection(grid.writtenPlaces, of: grid.tokenCount * grid.writtenCount)
        let side = configuration.arraySizes.isEmpty && grid.counts[0] == grid.counts[1] ? grid.counts[0] : 1
        features = (0..<configuration.blocks).map {
            Feature(name: "block\($0)", channels: channels, height: side, width: side)
        }
        map = EmbeddingMap(&layout, configuration)
        let embedding = map.channels
        captions = CaptionEncoder(&layout, configuration, embedding: embedding)
        input = LinearLayer(&layout, "model.input", inputs: grid.readCount, outputs: channels)
        positions = layout.add("model.positions", [grid.tokenCount, channels], .normal(deviation: 0.1))
        let parts = VectorParts(ModulatedBlock.vectorCount, channels: channels)
        blocks = (0..<configuration.blocks).map { index in
            let name = "model.transformer_blocks.\(index)"
            return (
                ModulationLayer(&layout, name + ".norm1.linear", embedding: embedding, parts),
                ModulatedBlock(
                    &layout, name, channels: channels, heads: channels / Self.channelsPerHead,
                    textChannels: configuration.textChannels)
            )
        }
        lastModulation = ModulationLayer(
            &layout, "model.norm_out.linear", embedding: embedding, VectorParts(2, channels: channels))
        offset = LinearLayer(&layout, "model.offset", inputs: channels, outputs: grid.writtenCount, initializer: .zeros)
        gain = LinearLayer(&layout, "model.gain", inputs: channels, outputs: grid.writtenCount, initializer: .zeros)
        self.layout = layout
    }

    func embed(_ noiseLevels: [Float], _ condition: Condition, _ weights: BoundWeights) -> Embedding {
        let sum = map(slowWaves(noiseLevels.map { $0 * timeScale }, channels: channels), condition, weights)
        guard let captions else { return Embedding(silu(sum)) }
        let text = captions(condition.captions, weights)
        return Embedding(silu(add(sum, text.summary)), text: convert(text.states, to: weights.precision))
    }

    func callAsFunction(
        _ x: Variable, _ embedding: Embedding, features wanted: [Feature], wantsOutput: Bool, _ weights: BoundWeights
    ) -> [Variable] {
        let count = x.shape[0]
        let read = patches(x)
        var tokens = input(
            reshape(read, Shape(count, tokenCount, read.shape[1] / tokenCount)), weights,
            adding: convert(eachSample(weights[positions], count: count), to: weights.precision))
        var states: [String: Variable] = [:]
        for (feature, (modulation, block)) in zip(features, blocks).prefix(
            wantsOutput ? .max : featureCount(for: wanted))
        {
            tokens = block(tokens, modulation(embedding.vector, weights), text: embedding.text, weights)
            guard wanted.contains(feature) else { continue }
            let image = reshape(tokens, Shape(count, feature.height, tokenCount / feature.height, channels))
            states[feature.name] = feature.height > 1 ? image : meanOfPixels(image)
        }
        let found = wanted.compactMap { states[$0.name] }
        guard wantsOutput else { return found }
        let last = modulated(tokens, lastModulation(embedding.vector, weights))
        func written(_ layer: LinearLayer) -> Variable {
            reshape(convert(values(layer(last, weights)), to: .float32), x.shape)
        }
        return found + [add(written(offset), multiply(written(gain), convert(x, to: .float32)))]
    }
}

struct DiTFamily: NetworkFamily {
    let name = "dit"
    let readsArrays = true, readsPatches = true

    /// Attention takes time in proportion to the square of the tokens.
    private static let mostTokens = 1 << 14

    func faults(in configuration: NetworkConfiguration) -> [NetworkFault] {
        var faults = configuration.textWidthFaults
        let width = DiffusionTransformer.channelsPerHead
        if !configuration.channels.isMultiple(of: width) {
            faults.append(
                NetworkFault(
                    "network.channels",
                    "\(configuration.channels) channels are not whole attention heads; use a multiple of \(width), such as 128"
                ))
        }
        faults += configuration.multiplierFaults("a dit has no levels; write [1], and choose network.channels")
        faults += configuration.attentionFaults(because: "every block of a dit attends")
        return faults + configuration.patchFaults(mostTokens: Self.mostTokens)
    }

    func makeBackbone(_ configuration: NetworkConfiguration) -> any Backbone { DiffusionTransformer(configuration) }
}
