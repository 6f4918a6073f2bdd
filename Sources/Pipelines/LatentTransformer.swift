import DMDDiffusion
import DMDKernels
import DMDModels
import DMDPublished
import DMDTensors
import Glibc

/// A published diffusion transformer, with the names that diffusers gives its weights. It reads the encoded texts of a
/// condition.
///
///     patches of latents + positions → blocks → a linear layer for each patch
///
/// A kind has the parts; the way through them is the same for all.
protocol LatentTransformer: Backbone {
    var shape: TransformerShape { get }
    var patches: PatchEmbedding { get }
    /// The size of an encoded text: its tokens, their width, and its pooled numbers.
    var textShape: (tokens: Int, channels: Int, pooled: Int) { get }

    /// Shapes: timesteps `[N]`, text `[N, tokens, channels]`, pooled `[N, pooled]`, in float32.
    func embed(_ timesteps: [Float], text: Variable, pooled: Variable, _ weights: BoundWeights) -> Embedding

    /// `[rows columns, D]`, in float32.
    func positions(rows: Int, columns: Int, _ weights: BoundWeights) -> Variable

    /// What the blocks read of an embedding's vector; by default itself.
    func vectorOfBlocks(_ vector: Variable, _ weights: BoundWeights) -> Variable

    /// Returns the tokens of the image after a block, `[N, T, D]`, and then those of the text if it changes them.
    func block(_ index: Int, _ x: Variable, _ embedding: Embedding, _ weights: BoundWeights) -> [Variable]

    /// Shapes: x `[N, T, D]`, result `[N, T, 4 outputChannels]`.
    func end(_ x: Variable, _ vector: Variable, _ weights: BoundWeights) -> Variable
}

extension LatentTransformer {
    /// The tokens of the image after each block.
    var features: [Feature] {
        let side = shape.resolution / TransformerShape.patch
        return (0..<shape.blocks).map {
            Feature(name: "block\($0)", channels: shape.channels, height: side, width: side)
        }
    }

    var headFeature: Feature? { features[(shape.blocks - 1) / 2] }

    /// The linear layers of attention and MLP in the blocks.
    func isAdaptable(_ layer: String) -> Bool { layer.contains(".attn") || layer.contains(".ff") }

    func exampleCondition(count: Int) -> Condition {
        // The pooled number may be the count of tokens.
        let states = EncodedText.States(
            tokens: [Float](repeating: 0, count: textShape.tokens * textShape.channels),
            pooled: [Float](repeating: Float(textShape.tokens), count: textShape.pooled))
        return Condition(texts: (0..<count).map { _ in EncodedText(states, nothing: states) })
    }

    func vectorOfBlocks(_ vector: Variable, _ weights: BoundWeights) -> Variable { vector }

    /// Traps: if an image has no encoded text, or one of another size.
    func embed(_ noiseLevels: [Float], _ condition: Condition, _ weights: BoundWeights) -> Embedding {
        let texts = condition.texts.map { text in
            guard let text else { preconditionFailure("\(Self.self): an image without encoded text") }
            return text.states
        }
        let text = Tensor(texts.flatMap(\.tokens), Shape(texts.count, textShape.tokens, textShape.channels))
        let pooled = Tensor(texts.flatMap(\.pooled), Shape(texts.count, textShape.pooled))
        return embed(noiseLevels, text: Variable(text), pooled: Variable(pooled), weights)
    }

    func callAsFunction(
        _ x: Variable, _ embedding: Embedding, features wanted: [Feature], wantsOutput: Bool, _ weights: BoundWeights
    ) -> [Variable] {
        var results = withVariance(x, embedding, features: wanted, wantsOutput: wantsOutput, weights)
        if wantsOutput, shape.outputChannels > shape.latentChannels {
            let all = reshape(results.removeLast(), Shape(x.value.count / shape.latentChannels, shape.outputChannels))
            results.append(reshape(Selection(Array(0..<shape.latentChannels), of: shape.outputChannels)(all), x.shape))
        }
        return results
    }

    /// The same, but the output keeps the channels of a learned variance, which nothing here uses.
    ///
    /// Traps: if a side of x is no multiple of a patch.
    func withVariance(
        _ x: Variable, _ embedding: Embedding, features wanted: [Feature], wantsOutput: Bool, _ weights: BoundWeights
    ) -> [Variable] {
        let patch = TransformerShape.patch
        let (count, rows, columns) = (x.shape[0], x.shape[1] / patch, x.shape[2] / patch)
        precondition(x.shape[1] == patch * rows && x.shape[2] == patch * columns, "\(Self.self): latents \(x.shape)")
        var tokens = patches(x, positions: positions(rows: rows, columns: columns, weights), weights)
        var read = embedding
        read.vector = vectorOfBlocks(embedding.vector, weights)
        var states: [String: Variable] = [:]
        for (index, feature) in features.enumerated().prefix(wantsOutput ? .max : featureCount(for: wanted)) {
            let results = output(ofBlock: index, tokens, read, weights)
            tokens = results[0]
            if results.count > 1 { read.text = results[1] }
            if wanted.contains(feature) {
                states[feature.name] = reshape(tokens, Shape(count, rows, columns, shape.channels))
            }
        }
        let found = wanted.compactMap { states[$0.name] }
        guard wantsOutput else { return found }
        let written = convert(end(tokens, embedding.vector, weights), to: .float32)
        let lines = reshape(written, Shape(count * rows, columns, patch, patch * shape.outputChannels))
        return found + [
            reshape(reorderAxes(lines, [1, 0, 2]), Shape(count, x.shape[1], x.shape[2], shape.outputChannels))
        ]
    }

    private func output(ofBlock index: Int, _ x: Variable, _ embedding: Embedding, _ weights: BoundWeights)
        -> [Variable]
    {
        guard shape.recomputesBlocks else { return block(index, x, embedding, weights) }
        return recomputed(
            [x, embedding.vector] + (embedding.text.map { [$0] } ?? []), on: weights.tape,
            results: { inputs, tape in
                var embedding = embedding
                (embedding.vector, embedding.text) = (inputs[1], inputs.dropFirst(2).first)
                return block(index, inputs[0], embedding, weights.recorded(on: tape))
            })
    }
}

/// What `transformer/config.json` says of every kind.
struct TransformerShape: Sendable {
    /// Latents along a side of a token.
    static let patch = 2

    let blocks: Int, heads: Int
    /// D, the width of a token.
    let channels: Int
    /// The output has twice the channels of the latents if it includes a variance.
    let latentChannels: Int, outputChannels: Int
    /// The side of the latents that it was trained on.
    let trainedResolution: Int
    /// The side of those that a discriminator reads.
    var resolution: Int
    /// See ``NetworkConfiguration/savesMemory``.
    var recomputesBlocks = false

    /// The latents must fit the autoencoder.
    init(_ file: JSONFile, _ autoencoder: AutoencoderConfiguration) throws(ModelFolderError) {
        latentChannels = autoencoder.latentChannels
        try file.require(["patch_size": .number(Double(Self.patch)), "in_channels": .number(Double(latentChannels))])
        outputChannels = file.has("out_channels") ? try file.count("out_channels") : latentChannels
        guard [latentChannels, 2 * latentChannels].contains(outputChannels) else {
            throw file.refusal("out_channels", supported: "\(latentChannels) or \(2 * latentChannels)")
        }
        (blocks, heads) = (try file.count("num_layers"), try file.count("num_attention_heads"))
        channels = heads * (try file.count("attention_head_dim"))
        guard channels.isMultiple(of: 4) else {
            throw file.refusal("attention_head_dim", supported: "widths that all heads together make a multiple of 4")
        }
        trainedResolution = try file.count("sample_size")
        resolution = trainedResolution
        guard resolution.isMultiple(of: Self.patch) else {
            throw file.refusal("sample_size", supported: "even numbers")
        }
    }

    /// The same for a network that is made of ``ModulatedBlock``s.
    init(ofModulatedBlocks file: JSONFile, _ autoencoder: AutoencoderConfiguration) throws(ModelFolderError) {
        try file.require([
            "activation_fn": "gelu-approximate", "attention_bias": true, "norm_elementwise_affine": false,
        ])
        try file.require(
            ["attention_type": "default", "double_self_attention": false, "only_cross_attention": false], orAbsent: true
        )
        try self.init(file, autoencoder)
    }

    /// The numbers that a token writes.
    var writtenCount: Int { Self.patch * Self.patch * outputChannels }

    func latents(_ autoencoder: AutoencoderConfiguration, largestSide: Int = .max) -> LatentShape {
        LatentShape(
            side: trainedResolution, channels: latentChannels, pixelsPerLatent: autoencoder.pixelsPerLatent,
            unit: Self.patch, positionSide: largestSide)
    }
}

/// diffusers' `PatchEmbed`.
struct PatchEmbedding: Sendable {
    private let convolution: ConvolutionLayer
    private let shape: TransformerShape

    init(_ layout: inout ParameterLayout, _ shape: TransformerShape) {
        self.shape = shape
        convolution = ConvolutionLayer(
            &layout, "pos_embed.proj", inputs: shape.latentChannels, outputs: shape.channels,
            kernel: TransformerShape.patch, stride: TransformerShape.patch, padding: 0)
    }

    /// Shapes: x `[N, H, W, C]`, positions `[T, D]`, result `[N, T, D]` in the type of x, row by row.
    func callAsFunction(_ x: Variable, positions: Variable, _ weights: BoundWeights) -> Variable {
        let positions = convert(eachSample(positions, count: x.shape[0]), to: x.value.elementType)
        return add(reshape(convolution(x, weights), positions.shape), positions)
    }

    /// Sines and cosines of each patch's column, then those of its row, `[rows columns, D]`. An image of any size spans the
    /// coordinates from 0 to the patches of a side in the training, divided by `interpolationScale`.
    func waves(rows: Int, columns: Int, interpolationScale: Double) -> Variable {
        let half = shape.channels / 2
        func waves(_ count: Int) -> [Float] {
            let step = Double(shape.trainedResolution / TransformerShape.patch) / Double(count) / interpolationScale
            return positionalWaves((0..<count).map { Float(Double($0) * step) }, channels: half, order: .sineFirst)
                .elements
        }
        let (ofRows, ofColumns) = (waves(rows), waves(columns))
        var values: [Float] = []
        for token in 0..<rows * columns {
            values += ofColumns[token % columns * half..<(token % columns + 1) * half]
            values += ofRows[token / columns * half..<(token / columns + 1) * half]
        }
        return Variable(Tensor(values, Shape(rows * columns, shape.channels)))
    }
}

/// Two linear layers on the waves of a timestep.
struct TimestepEmbedding: Sendable {
    private static let waveCount = 128

    private let layers: EmbeddingLayers
    private let frequencies: [Float]

    /// The frequencies are 10000^(-i / (128 - shift)). They and the angles are rounded to float32 as in diffusers; exact ones
    /// move a network's output by 1e-5.
    init(_ layout: inout ParameterLayout, _ name: String, channels: Int, frequencyShift: Int = 0) {
        layers = EmbeddingLayers(&layout, name + ".timestep_embedder", inputs: 2 * Self.waveCount, outputs: channels)
        frequencies = (0..<Self.waveCount).map {
            exp(Float(-log(10_000.0)) * Float($0) / Float(Self.waveCount - frequencyShift))
        }
    }

    /// Result: `[N, 1, channels]`.
    func callAsFunction(_ timesteps: [Float], _ weights: BoundWeights) -> Variable {
        let waves = noiseWaves(of: timesteps, waves: Self.waveCount, order: .cosineFirst) {
            Double($0 * frequencies[$1])
        }
        return layers(Variable(waves).asToken, weights)
    }
}

extension Variable {
    /// `[N, K]` as `[N, 1, K]`. Linear layers keep their weights packed for tokens; for vectors they read them from their file
    /// in each call, and those of modulations are a third of a transformer.
    var asToken: Variable { reshape(self, Shape(shape[0], 1, shape.countPerSample)) }
    /// The reverse.
    var asVector: Variable { reshape(self, Shape(shape[0], shape.countPerSample)) }
}

/// The transformer of a folder that diffusers wrote. The folder gives its kind and shape, not the keys of the configuration.
struct LatentTransformerFamily: NetworkFamily {
    let name = NetworkConfiguration.NetworkType.transformer2D.rawValue
    let isReadFromFolder = true
    let readsEncodedTexts = true
    let shape: TransformerShape, latents: LatentShape
    let make: @Sendable (TransformerShape) -> any LatentTransformer

    func faults(in configuration: NetworkConfiguration) -> [NetworkFault] {
        latents.faults(ofResolution: configuration.resolution)
    }

    func makeBackbone(_ configuration: NetworkConfiguration) -> any Backbone {
        var shape = shape
        (shape.resolution, shape.recomputesBlocks) = (configuration.resolution, configuration.savesMemory)
        return make(shape)
    }
}
