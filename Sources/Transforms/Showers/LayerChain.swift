import DMDModels
import DMDTensors
import Glibc

/// Draws a number for each layer of a shower, one after the other. A layer is empty if its number is below its limit.
///
/// A late start shifts the whole profile, and an empty layer is likely to be followed by another. So a small MLP gives each number a
/// mixture of three normal distributions. It reads what is *given*: the layer's limit and depth, and numbers about the whole shower.
/// And it reads the *past*: the last numbers, and the cosine transform of all so far. No weight belongs to one layer, where it would
/// learn the noise of the data.
struct LayerChain: Sendable, Equatable, Codable {
    private let layers: Int, knownCount: Int
    /// In the ``Network``'s layout.
    private let weights: Packed<Float>

    /// The standard normal numbers that a layer takes: two choose the component, and one the place in it.
    static let noiseCount = 3
    /// An empty layer enters the past as a number this far below its limit.
    static let emptyStep: Float = 0.7
    private static let lastCount = 4, sumCount = 8, pastCount = lastCount + sumCount, channels = 32
    private static let mostNumber: Float = 12

    /// What is known about a shower before its layers: numbers of deviation 1, and each layer's limit.
    struct Whole {
        let known: [Float], limits: [Float]

        fileprivate func given(_ layer: Int) -> [Float] {
            [3 * limits[layer] / (2 + abs(limits[layer])) + 1.5] + LayerNumbers.depth(layer, of: limits.count) + known
        }

        fileprivate func entering(_ z: Float, layer: Int) -> Float { z < limits[layer] ? limits[layer] - emptyStep : z }
    }

    /// The weight of a layer's number in each sum of the past, `[layers][sumCount]`.
    private static func waves(layers: Int) -> [[Float]] {
        (0..<layers).map { layer in
            let angle = Float.pi * (Float(layer) + 0.5) / Float(layers)
            return (0..<sumCount).map { cos(Float($0) * angle) / Float(layers).squareRoot() }
        }
    }

    private static func past(_ past: [Float], after z: Float, waves: [Float]) -> [Float] {
        past.indices.map { $0 == 0 ? z : $0 < lastCount ? past[$0 - 1] : past[$0] + waves[$0 - lastCount] * z }
    }

    /// Its outputs are three means, the logarithms of three deviations, and two thresholds t. The components have the weights Φ(t₀),
    /// Φ(-t₀) Φ(t₁) and Φ(-t₀) Φ(-t₁), so normal numbers choose between them by comparison.
    private struct Network {
        static let outputCount = 8
        private(set) var layout = ParameterLayout()
        private(set) var layers: [LinearLayer] = []
        let inputCount: Int

        init(knownCount: Int) {
            inputCount = pastCount + 1 + LayerNumbers.depthCount + knownCount
            let widths = [inputCount, channels, channels, Self.outputCount]
            for index in 0..<3 {
                layers.append(LinearLayer(&layout, "\(index)", inputs: widths[index], outputs: widths[index + 1]))
            }
        }
    }

    /// False in a damaged file.
    func fits(layers: Int, knownCount: Int) -> Bool {
        (self.layers, self.knownCount) == (layers, knownCount)
            && weights.numbers.count == Network(knownCount: knownCount).layout.elementCount
    }
}

// MARK: - Learning

extension LayerChain {
    private static let mostSteps = 8000
    /// The weights decay within this many passes over the showers, so that few showers give a plainer chain.
    private static let decayEpochs: Float = 10, peakRate: Float = 1e-2
    /// Bounds 1 / deviation in the gradient by a mean. A layer that the others determine would otherwise drown them.
    private static let mostFactor = 8.0
    /// Below it, a deviation is only pushed up. That of a determined layer would fall without end, and take the hidden units with it.
    private static let leastLogDeviation: Float = -3.5

    /// Maximises the likelihood of the showers' numbers.
    init(_ showers: [(whole: Whole, numbers: [Float])]) {
        (layers, knownCount) = (showers[0].numbers.count, showers[0].whole.known.count)
        let (network, waves) = (Network(knownCount: knownCount), Self.waves(layers: layers))
        var (inputs, targets) = ([Float](), [(z: Float, limit: Float)]())
        for (whole, numbers) in showers {
            var past = [Float](repeating: 0, count: Self.pastCount)
            for (layer, z) in numbers.enumerated() {
                inputs += past + whole.given(layer)
                targets.append((z, whole.limits[layer]))
                past = Self.past(past, after: whole.entering(z, layer: layer), waves: waves[layer])
            }
        }
        let (steps, batch) = (min(Self.mostSteps, showers.count), min(768, max(128, 16 * layers)))
        let (own, width) = (NetworkWeights(network.layout, seed: 0), network.inputCount)
        own.device = nil
        var constants = AdamWConfiguration()
        constants.weightDecay = min(2, Float(batch) / (Self.peakRate * Self.decayEpochs * Float(targets.count)))
        constants.maxGradientNorm = 0.3
        let optimizer = NetworkOptimizer(own, constants, keepsAverage: false)
        let schedule = LearningRateSchedule(
            peak: Self.peakRate, warmupUpdates: steps / 30, totalUpdates: steps, decayFraction: 0.95)
        let choice = RandomStream(seed: 0, purpose: .dataOrder)
        for step in 0..<steps {
            let rows = (0..<batch).map { choice.integer(in: 0...targets.count - 1, step: step, sample: $0) }
            let (tape, gradient) = (Tape(), Tensor(repeating: 0, Shape(network.layout.elementCount)))
            let weights = BoundWeights.tracked(own, on: tape, gradient: gradient)
            let input = Variable(Tensor(rows.flatMap { inputs[$0 * width..<($0 + 1) * width] }, Shape(batch, width)))
            let output = network.layers.dropFirst().reduce(network.layers[0](input, weights)) { $1(silu($0), weights) }
            let slopes = output.value.copied()
            for (place, row) in rows.enumerated() {
                Self.differentiate(slopes.pointer + place * Network.outputCount, targets[row].z, targets[row].limit)
            }
            tape.backward([(output, slopes)])
            _ = optimizer.update(
                gradient: gradient.pointer, scale: 1 / Float(batch), learningRate: schedule.rate(update: step),
                averageKeep: 0)
        }
        weights = Packed(own.values.elements)
    }

    /// Replaces the network's outputs for a layer by the gradient of -ln Σ weight p.
    ///
    /// Formula: with u = (max(z, limit) - mean) / deviation, a component has p = φ(u) / deviation, and p = Φ(u) if z is below the
    /// limit (Tobin 1958).
    private static func differentiate(_ outputs: UnsafeMutablePointer<Float>, _ z: Float, _ limit: Float) {
        func density(_ u: Double) -> Double { exp(-u * u / 2) / (2 * .pi).squareRoot() }
        func component(_ index: Int) -> (p: Double, byMean: Double, byDeviation: Double) {
            let factor = exp(-Double(max(leastLogDeviation, outputs[3 + index])))
            let u = min(12, max(-12, Double(max(z, limit) - outputs[index]) * factor))
            let p = z < limit ? NormalDistribution.share(below: u) : density(u) * factor
            let slope = z < limit ? -density(u) / p : u
            let byDeviation = (z < limit ? 0 : 1) - slope * u
            let mayFall = outputs[3 + index] > leastLogDeviation
            return (p, -slope * min(mostFactor, factor), mayFall ? byDeviation : min(0, byDeviation))
        }
        func threshold(_ index: Int) -> (share: Double, density: Double) {
            let t = Double(min(6, max(-6, outputs[6 + index])))
            return (NormalDistribution.share(below: t), density(t))
        }
        let (a, b, c, first, second) = (component(0), component(1), component(2), threshold(0), threshold(1))
        let others = second.share * b.p + (1 - second.share) * c.p
        let total = first.share * a.p + (1 - first.share) * others
        func write(_ index: Int, _ own: (p: Double, byMean: Double, byDeviation: Double), weight: Double) {
            let share = weight * own.p / total
            (outputs[index], outputs[3 + index]) = (Float(share * own.byMean), Float(share * own.byDeviation))
        }
        write(0, a, weight: first.share)
        write(1, b, weight: (1 - first.share) * second.share)
        write(2, c, weight: (1 - first.share) * (1 - second.share))
        outputs[6] = Float(first.density * (others - a.p) / total)
        outputs[7] = Float(second.density * (1 - first.share) * (c.p - b.p) / total)
    }
}

// MARK: - Drawing

extension LayerChain {
    /// The numbers of the layers for standard normal noise, `[layers, noiseCount]`.
    func numbers(_ noise: [Float], _ whole: Whole) -> [Float] {
        let entries = Network(knownCount: knownCount).layout.entries
        // A sum's terms wait for each other, so eight rows are summed side by side. `channels` and `outputCount` are multiples of 8.
        let bundles = entries.map { entry in
            let (first, width) = (entry.offset, entry.elements.count / entry.shape[0])
            return (0..<entry.elements.count / 8).map { place in
                SIMD8((0..<8).lazy.map { weights.numbers[first + (place / width * 8 + $0) * width + place % width] })
            }
        }
        func linear(_ layer: Int, _ x: [Float]) -> [Float] {
            let matrix = bundles[2 * layer]
            let sums = bundles[2 * layer + 1].enumerated().map { rows, bias in
                x.indices.reduce(bias) { $0 + matrix[rows * x.count + $1] * x[$1] }
            }
            return (0..<8 * sums.count).map { sums[$0 / 8][$0 % 8] }
        }
        func silu(_ x: [Float]) -> [Float] { x.map { $0 / (1 + exp(-$0)) } }
        var past = [Float](repeating: 0, count: Self.pastCount)
        return Self.waves(layers: layers).enumerated().map { layer, waves in
            let output = linear(2, silu(linear(1, silu(linear(0, past + whole.given(layer))))))
            let first = layer * Self.noiseCount
            let component = noise[first] <= output[6] ? 0 : noise[first + 1] <= output[7] ? 1 : 2
            let z = min(Self.mostNumber, output[component] + exp(output[3 + component]) * noise[first + 2])
            past = Self.past(past, after: whole.entering(z, layer: layer), waves: waves)
            return z
        }
    }

    /// ``numbers(_:_:)`` as operations that other programs do.
    func numbers(_ noise: GraphValue, known: GraphValue, limits: GraphValue) -> GraphValue {
        let tensors = Network(knownCount: knownCount).layout.entries.map {
            Tensor(weights.numbers[$0.elements], Shape($0.shape))
        }
        func linear(_ layer: Int, _ x: GraphValue) -> GraphValue {
            x.linear(weight: tensors[2 * layer], bias: tensors[2 * layer + 1])
        }
        let depthCount = LayerNumbers.depthCount
        let all = [
            limits * 3 / (limits.absolute + 2) + 1.5,
            noise.graph.constant((0..<layers).flatMap { LayerNumbers.depth($0, of: layers) }), known,
        ].joined()
        var past = noise.graph.constant([Float](repeating: 0, count: Self.pastCount))
        let numbers = Self.waves(layers: layers).enumerated().map { layer, waves -> GraphValue in
            let depths = (0..<depthCount).map { layers + layer * depthCount + $0 }
            let given = all[[layer] + depths + Array(all.count - knownCount..<all.count)]
            let output = linear(2, linear(1, linear(0, [past, given].joined()).silu).silu)
            let own = (0..<Self.noiseCount).map { noise[layer * Self.noiseCount + $0] }
            let drawn = (0..<3).map { output[$0] + output[3 + $0].exponential * own[2] }
            let other = (output[7] - own[1]).step.choosing(drawn[1], else: drawn[2])
            let z = (output[6] - own[0]).step.choosing(drawn[0], else: other).atMost(Self.mostNumber)
            if layer < layers - 1 {
                let limit = limits[layer]
                let empty = limit - Self.emptyStep
                let entering = (z - limit).step.choosing(z, else: empty)
                let sums = past[Self.lastCount..<Self.pastCount] + entering * waves
                past = [entering, past[0..<Self.lastCount - 1], sums].joined()
            }
            return z
        }
        return numbers.joined()
    }
}
