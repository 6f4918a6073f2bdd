package import DMDDiffusion
package import DMDTensors

/// A small network for points, arrays and tiny images: residual blocks of linear layers, each told the noise level and
/// the condition.
///
///     x (of a point also waves of x) → linear → `blocks` x block (the feature) → `blocks` x block → SiLU → linear
///     block: x + linear(SiLU(linear(SiLU(x)) + affine(embedding)))
package struct TimeConditionedMLP: Backbone {
    package let layout: ParameterLayout
    package let features: [Feature]
    package var embeddingChannels: Int { map.channels }

    /// The frequencies of the input's waves. The input has unit variance. The slowest wave turns once over all of it,
    /// and the fastest turns a quarter over a fifth of its standard deviation.
    ///
    /// A point of a few numbers needs them, so that the network can tell small groups of points apart. An array has too
    /// many numbers for that, and has ``SingleValues`` instead.
    private static let frequencies: [Float] = [1, 2, 4, 8]
    private static let mostValuesWithWaves = 16
    /// So many channels tell the network of a table its noise level. As many as its blocks have would take a third of its time.
    private static let noiseChannelsOfTables = 32

    private let channels: Int, noiseChannels: Int
    private let resolution: Int
    private let imageChannels: Int
    package let frequencies: [Float]
    private let single: SingleValues?
    package var hasSingleValues: Bool { single != nil }
    private let hasConditions: Bool
    private let map: EmbeddingMap
    private let input: LinearLayer
    private let encoder: [Block]
    private let decoder: [Block]
    private let output: LinearLayer

    /// Leads each number of an array directly to its place in the output. So the blocks need not pass on facts about a
    /// single number, such as whether a cell of a detector is empty.
    ///
    ///     factor x + height / (1 + e^-(slope x + shift)), where all four are linear in the embedding
    ///
    /// The second term is bounded. With SiLU in its place, a few percent of the samples diverged.
    private struct SingleValues {
        private let factor: LinearLayer
        private let height: LinearLayer
        private let slope: LinearLayer
        private let shift: LinearLayer

        init(_ layout: inout ParameterLayout, _ name: String, values: Int, embedding: Int) {
            factor = LinearLayer(
                &layout, name + ".factor", inputs: embedding, outputs: values, initializer: .zeros)
            height = LinearLayer(
                &layout, name + ".height", inputs: embedding, outputs: values, initializer: .zeros)
            slope = LinearLayer(&layout, name + ".slope", inputs: embedding, outputs: values)
            shift = LinearLayer(&layout, name + ".shift", inputs: embedding, outputs: values)
        }

        /// Shapes: x and the result `[N, values]`.
        func callAsFunction(_ x: Variable, _ embedding: Embedding, _ weights: BoundWeights) -> Variable {
            func layer(_ layer: LinearLayer) -> Variable { embedding.rows(x.shape[0], through: layer, weights) }
            let step = logistic(add(multiply(x, layer(slope)), layer(shift)))
            return add(multiply(x, layer(factor)), multiply(step, layer(height)))
        }
    }

    private struct Block {
        private let first: LinearLayer
        private let affine: LinearLayer
        private let second: LinearLayer

        init(_ layout: inout ParameterLayout, _ name: String, channels: Int, embedding: Int) {
            first = LinearLayer(&layout, name + ".linear0", inputs: channels, outputs: channels)
            affine = LinearLayer(&layout, name + ".affine", inputs: embedding, outputs: channels)
            second = LinearLayer(&layout, name + ".linear1", inputs: channels, outputs: channels, initializer: .zeros)
        }

        /// Shapes: x and the result `[N, channels]`.
        func callAsFunction(_ x: Variable, _ embedding: Embedding, _ weights: BoundWeights) -> Variable {
            let h = first(features: silu(x), weights, adding: affine(embedding.vector, weights))
            return second(features: silu(h), weights, adding: x)
        }
    }

    package init(_ configuration: NetworkConfiguration) {
        var layout = ParameterLayout()
        channels = configuration.channels
        features = [Feature(channels: channels, resolution: 1)]
        (resolution, imageChannels) = (configuration.resolution, configuration.imageChannels)
        let values = configuration.resolution * configuration.resolution * configuration.imageChannels
        let isTable = configuration.classShares != nil
        frequencies = isTable || values > Self.mostValuesWithWaves ? [] : Self.frequencies
        hasConditions = configuration.labelCount + configuration.numberCount > 0
        noiseChannels = isTable && !hasConditions ? min(channels, Self.noiseChannelsOfTables) : channels
        map = EmbeddingMap(&layout, configuration, waves: noiseChannels)
        let embedding = map.channels
        input = LinearLayer(
            &layout, "model.input", inputs: values * (1 + 2 * frequencies.count), outputs: channels)
        func blocks(_ name: String) -> [Block] {
            (0..<configuration.blocks).map { index in
                Block(
                    &layout, "model.\(name).block\(index)", channels: configuration.channels, embedding: embedding)
            }
        }
        encoder = blocks("enc")
        decoder = blocks("dec")
        output = LinearLayer(&layout, "model.output", inputs: channels, outputs: values, initializer: .zeros)
        single =
            frequencies.isEmpty && !isTable
            ? SingleValues(&layout, "model.single", values: values, embedding: embedding) : nil
        self.layout = layout
    }

    package func callAsFunction(
        _ x: Variable, _ embedding: Embedding, features wanted: [Feature], wantsOutput: Bool, _ weights: BoundWeights
    ) -> [Variable] {
        let count = x.shape[0]
        let values = reshape(x, Shape(count, x.shape.countPerSample))
        var stream = input(withWaves(values, frequencies: frequencies), weights)
        for block in encoder { stream = block(stream, embedding, weights) }
        let found = wanted.map { _ in reshape(stream, Shape(count, 1, 1, channels)) }
        guard wantsOutput else { return found }
        for block in decoder { stream = block(stream, embedding, weights) }
        var result = output(silu(stream), weights)
        if let single { result = add(result, single(values, embedding, weights)) }
        return found + [reshape(result, Shape(count, resolution, resolution, imageChannels))]
    }

    package func embed(_ noiseLevels: [Float], _ condition: Condition, _ weights: BoundWeights) -> Embedding {
        // In a sampler's calls, one row serves all examples. A device has one program for all noise levels.
        let isShared = weights.weights.device == nil && noiseLevels.allSatisfy { $0 == noiseLevels[0] }
        let waves = slowWaves(isShared ? [noiseLevels[0]] : noiseLevels, channels: noiseChannels)
        return Embedding(silu(hasConditions ? map(waves, condition, weights) : map.noise(waves, weights)))
    }

    /// The part of the embedding that does not depend on the conditions.
    package func noiseEmbedding(_ noiseLevel: Float, _ weights: NetworkWeights) -> [Float] {
        map.noise(slowWaves([noiseLevel], channels: noiseChannels), .frozen(weights)).value.elements
    }

    package var blockNames: [String] {
        encoder.indices.map { "enc.block\($0)" } + decoder.indices.map { "dec.block\($0)" }
    }
}

extension Embedding {
    /// A layer's result for each of `count` examples, also if they share one row.
    fileprivate func rows(_ count: Int, through layer: LinearLayer, _ weights: BoundWeights) -> Variable {
        let rows = layer(vector, weights)
        return rows.shape[0] == count ? rows : eachSample(reshape(rows, Shape(rows.shape[1])), count: count)
    }
}

/// Residual blocks of linear layers. They have one level, of a single pixel.
struct MLPFamily: NetworkFamily {
    let name = "mlp"
    let hasBFloat16 = false

    func faults(in configuration: NetworkConfiguration) -> [NetworkFault] {
        configuration.timeFaults + configuration.captionFaults
            + configuration.attentionFaults(because: "an mlp has no attention")
            + configuration.multiplierFaults("an mlp has no levels; write [1], and choose network.channels")
    }

    func makeBackbone(_ configuration: NetworkConfiguration) -> any Backbone { TimeConditionedMLP(configuration) }
}
