import DMDDiffusion
import DMDKernels
import DMDTensors

/// A lean U-Net for series, maps, pictures and volumes of any size: `network.type: grid`.
///
///     patches (``PatchGrid``) → linear + positions → levels down → summary → levels up → offset + gain x → any ``Finisher``
///     block: h + linear(SiLU(modulated norm(linear(neighbours of h))))
///
/// The summary of the coarsest level joins the embedding on the way up. So the whole example can decide what each place
/// gets. The gain leads the input's noise to the output, so a cell can have fewer channels than its patch has numbers.
struct GridNetwork: Backbone {
    let layout: ParameterLayout
    /// One: the mean and the mean square of each channel on the way down.
    let features: [Feature]
    var embeddingChannels: Int { map.channels }

    /// Slows the learning of the positions. Each has only one place of an example to learn from, so at the full rate it is mostly
    /// noise, which every sample then bears as the same fine pattern.
    private static let positionScale: Float = 0.06

    private let spectrum: SpectralPreconditioning?
    private let timeScale: Float
    private let waveCount: Int
    private let patches: Selection, values: Selection
    private let map: EmbeddingMap
    private let captions: CaptionEncoder?
    private let maps: MapConditions?
    private let input: LinearLayer
    private let positions: Int
    private let levels: [Level]
    /// Between each level and the next.
    private let descents: [(children: Selection, join: LinearLayer)], ascents: [(split: LinearLayer, cells: Selection)]
    private let encoder: [[Block]], decoder: [[Block]]
    private let summary: Summary
    private let offset: LinearLayer, gain: LinearLayer
    private let finisher: Finisher?

    private struct Level {
        let lattice: Lattice
        let channels: Int
        /// Nil in a plane.
        let neighbours: Selection?
        let tapCount: Int

        init(_ lattice: Lattice, channels: Int) {
            let places = lattice.isPlane ? nil : lattice.neighbours
            (self.lattice, self.channels, tapCount) = (lattice, channels, (places?.count ?? 0) / lattice.cellCount)
            neighbours = places.map { Selection($0, of: lattice.cellCount, width: channels) }
        }

        /// `x` as an image with a pixel for each cell.
        func image(_ x: Variable) -> Variable {
            let (rows, cells) = (lattice.isPlane ? lattice.sizes[0] : 1, lattice.cellCount)
            return reshape(x, Shape(x.shape[0], rows, cells / rows, x.shape.countPerSample / cells))
        }
    }

    private struct Block {
        private let mix: ConvolutionLayer, modulation: LinearLayer, norm: NormalizationLayer, output: ConvolutionLayer

        init(_ layout: inout ParameterLayout, _ name: String, _ level: Level, embedding: Int) {
            let channels = level.channels
            mix =
                level.lattice.isPlane
                ? ConvolutionLayer(&layout, name + ".mix", inputs: channels, outputs: channels, kernel: 3)
                : ConvolutionLayer(
                    &layout, name + ".mix", inputs: level.tapCount * channels, outputs: channels, kernel: 1,
                    isMatrix: true)
            modulation = LinearLayer(
                &layout, name + ".affine", inputs: embedding, outputs: 2 * channels, initializer: .zeros)
            norm = NormalizationLayer(&layout, name + ".norm", channels: channels, groups: 1)
            output = ConvolutionLayer(
                &layout, name + ".output", inputs: channels, outputs: channels, kernel: 1, startsAtZero: true,
                isMatrix: true)
        }

        func callAsFunction(_ x: Variable, _ level: Level, _ embedding: Variable, _ weights: BoundWeights) -> Variable {
            let mixed = mix(level.neighbours.map { level.image($0(x)) } ?? x, weights)
            return output(
                mixed, after: norm.arguments(weights, modulation: modulation(embedding, weights), activates: true),
                weights, adding: x)
        }
    }

    private struct Summary {
        private let input: LinearLayer, affine: LinearLayer, hidden: LinearLayer, output: LinearLayer

        init(_ layout: inout ParameterLayout, _ name: String, channels: Int, embedding: Int) {
            input = LinearLayer(&layout, name + ".input", inputs: channels, outputs: channels)
            affine = LinearLayer(&layout, name + ".affine", inputs: embedding, outputs: channels, hasBias: false)
            hidden = LinearLayer(&layout, name + ".hidden", inputs: channels, outputs: channels)
            output = LinearLayer(&layout, name + ".output", inputs: channels, outputs: embedding, initializer: .zeros)
        }

        /// The embedding for the way up.
        func callAsFunction(_ x: Variable, _ embedding: Variable, _ weights: BoundWeights) -> Variable {
            let mean = reshape(meanOfPixels(x), Shape(x.shape[0], x.shape[3]))
            let first = silu(add(input(mean, weights), affine(embedding, weights)))
            return add(embedding, output(silu(hidden(first, weights)), weights))
        }
    }

    init(_ configuration: NetworkConfiguration) {
        var layout = ParameterLayout()
        let grid = PatchGrid(configuration)
        var lattice = Lattice(sizes: grid.counts, arePeriodic: grid.counts.indices.map { $0 == grid.periodicAxis })
        let levels = configuration.levelChannels.map { channels in
            defer { lattice = lattice.coarser }
            return Level(lattice, channels: channels)
        }
        (self.levels, waveCount) = (levels, configuration.channels)
        (timeScale, spectrum) = (configuration.slowWaveScale, SpectralPreconditioning(configuration))
        features = [Feature(channels: 2 * configuration.levelChannels.reduce(0, +), resolution: 1)]
        patches = Selection(grid.readPlaces, of: grid.valueCount)
        values = Selection(grid.writtenPlaces, of: grid.tokenCount * grid.writtenCount)

        configuration.exampleClusters?.addScores(to: &layout)
        // The weights are added in the order in which a pass reads them.
        maps = MapConditions(&layout, configuration, grid, outputs: levels[0].channels)
        var embedded = configuration
        embedded.numberCount = maps?.otherPlaces.count ?? configuration.numberCount
        map = EmbeddingMap(&layout, embedded)
        let (embedding, first) = (map.channels, levels[0].channels)
        captions = CaptionEncoder(&layout, configuration, embedding: embedding)
        positions = layout.add("model.positions", [grid.tokenCount, first], .zeros)
        input = LinearLayer(&layout, "model.input", inputs: grid.readCount, outputs: first)
        func blocks(_ name: String, _ level: Level) -> [Block] {
            (0..<configuration.blocks).map { Block(&layout, "\(name).block\($0)", level, embedding: embedding) }
        }
        var (descents, encoder) = ([(children: Selection, join: LinearLayer)](), [blocks("model.enc.0", levels[0])])
        for (index, (fine, coarse)) in zip(1..., zip(levels, levels.dropFirst())) {
            let join = LinearLayer(
                &layout, "model.enc.\(index).join", inputs: fine.lattice.childCount * fine.channels,
                outputs: coarse.channels)
            descents.append((Selection(fine.lattice.children, of: fine.lattice.cellCount, width: fine.channels), join))
            encoder.append(blocks("model.enc.\(index)", coarse))
        }
        summary = Summary(&layout, "model.summary", channels: configuration.bottleneckChannels, embedding: embedding)
        var (ascents, decoder) = ([(split: LinearLayer, cells: Selection)](), [[Block]]())
        for (index, level) in levels.enumerated().reversed() {
            if index + 1 < levels.count {
                let (coarse, children) = (levels[index + 1], level.lattice.childCount)
                let split = LinearLayer(
                    &layout, "model.dec.\(index).split", inputs: coarse.channels, outputs: children * level.channels)
                let cells = Selection(
                    level.lattice.placesAmongChildren, of: children * coarse.lattice.cellCount, width: level.channels)
                ascents.insert((split, cells), at: 0)
            }
            decoder.insert(blocks("model.dec.\(index)", level), at: 0)
        }
        (self.descents, self.encoder, self.ascents, self.decoder) = (descents, encoder, ascents, decoder)
        // The output means something else with a spectrum. Another name keeps the two kinds of weights apart.
        let name = spectrum == nil ? "model.offset" : "model.spectral_offset"
        offset = LinearLayer(&layout, name, inputs: first, outputs: grid.writtenCount, initializer: .zeros)
        gain = LinearLayer(&layout, "model.gain", inputs: first, outputs: grid.writtenCount, initializer: .zeros)
        finisher = Finisher(&layout, configuration)
        self.layout = layout
    }

    func embed(_ noiseLevels: [Float], _ condition: Condition, _ weights: BoundWeights) -> Embedding {
        let others = maps?.others(of: condition) ?? condition
        let sum = map(slowWaves(noiseLevels.map { $0 * timeScale }, channels: waveCount), others, weights)
        return Embedding(
            silu(captions.map { add(sum, $0(condition.captions, weights).summary) } ?? sum),
            text: maps?(condition, weights), noiseLevels: noiseLevels)
    }

    func callAsFunction(
        _ x: Variable, _ embedding: Embedding, features wanted: [Feature], wantsOutput: Bool, _ weights: BoundWeights
    ) -> [Variable] {
        let given = x
        let (x, finished) = spectrum?(x, noiseLevels: embedding.noiseLevels) ?? (input: x, output: { $0 })
        let places = eachSample(scale(weights[positions], by: Self.positionScale), count: x.shape[0])
        let start = levels[0].image(convert(embedding.text.map { add(places, $0) } ?? places, to: weights.precision))
        var stream = input(levels[0].image(patches(x)), weights, adding: start)
        var states: [Variable] = []
        for (index, level) in levels.enumerated() {
            if index > 0 {
                let (children, join) = descents[index - 1]
                stream = join(level.image(children(stream)), weights)
            }
            for block in encoder[index] { stream = block(stream, level, embedding.vector, weights) }
            states.append(stream)
        }
        let found = wanted.map { _ in moments(of: states) }
        guard wantsOutput else { return found }

        let vector = summary(stream, embedding.vector, weights)
        for (index, level) in levels.enumerated().reversed() {
            if index < ascents.count {
                let (split, cells) = ascents[index]
                stream = add(states[index], level.image(cells(split(stream, weights))))
            }
            for block in decoder[index] { stream = block(stream, level, vector, weights) }
        }
        func written(_ layer: LinearLayer) -> Variable {
            reshape(convert(values(layer(stream, weights)), to: .float32), x.shape)
        }
        let rough = finished(add(written(offset), multiply(written(gain), convert(x, to: .float32))))
        return found + [finisher?(rough, input: given, noiseLevels: embedding.noiseLevels, weights) ?? rough]
    }
}

struct GridFamily: NetworkFamily {
    let name = "grid"
    let readsArrays = true, readsPatches = true

    private static let mostCells = 1 << 18

    func faults(in configuration: NetworkConfiguration) -> [NetworkFault] {
        var faults = configuration.textWidthFaults + configuration.attentionFaults(because: "a grid has no attention")
        if configuration.readsMaps, !configuration.hasMapConditions {
            faults.append(
                NetworkFault("network.readsMaps", "none of data.conditions has the axes of an example; leave it out"))
        }
        let patchFaults = configuration.patchFaults(mostTokens: Self.mostCells)
        if patchFaults.isEmpty, PatchGrid(configuration).leadingCount > 0 {
            faults.append(
                NetworkFault("network.type", "grid does not go with a data.transform that adds numbers; use mlp or dit")
            )
        }
        return faults + patchFaults
    }

    func makeBackbone(_ configuration: NetworkConfiguration) -> any Backbone { GridNetwork(configuration) }
}
