package import DMDDiffusion
package import DMDTensors

/// The ADM U-Net (Dhariwal and Nichol 2021) as EDM uses it: `DhariwalUNet`, with its weights' names. It can also read
/// captions; then its blocks attend to their words.
package struct ADMUNet: UNet {
    package let layout: ParameterLayout
    package let features: [Feature]
    package var embeddingChannels: Int { map.channels }
    private let channels: Int
    private let map: EmbeddingMap
    private let captions: CaptionEncoder?
    private let blocks: EDMBlocks

    package init(_ configuration: NetworkConfiguration) {
        var layout = ParameterLayout()
        channels = configuration.channels
        features = Self.features(resolution: configuration.resolution, channels: configuration.levelChannels)
        map = EmbeddingMap(&layout, configuration)
        captions = CaptionEncoder(&layout, configuration, embedding: map.channels)

        blocks = EDMBlocks(&layout, configuration, .adm)
        self.layout = layout
    }

    package func encode(_ x: Variable, _ embedding: Embedding, levels: Int, _ weights: BoundWeights) -> [Variable] {
        blocks.encode(x, embedding, levels: levels, weights)
    }

    package func decode(_ outputs: consuming [Variable], _ embedding: Embedding, _ weights: BoundWeights) -> Variable {
        blocks.decode(outputs, embedding, weights)
    }

    package func embed(_ noiseLevels: [Float], _ condition: Condition, _ weights: BoundWeights) -> Embedding {
        let sum = map(positionalWaves(noiseLevels, channels: channels), condition, weights)
        guard let captions else { return Embedding(silu(sum)) }
        let text = captions(condition.captions, weights)
        return Embedding(silu(add(sum, text.summary)), text: text.states)
    }
}
