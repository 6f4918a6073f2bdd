import DMDTensors
import Glibc

/// Draws the numbers of a shower's layers one after the other, each from a normal distribution that depends on those before.
///
/// The numbers of ``PartQuantiles`` are normal one by one, but not together: a late start shifts the whole profile, and an empty
/// layer is likely to be followed by another. So a small MLP, the same for all layers, gives each its mean and deviation.
///
/// It reads the *past*, the last numbers and some weighted sums of all, and what is *given*: the layer's limit and depth, and
/// numbers about the whole shower. An empty layer enters as a fixed step below its limit.
struct LayerChain: Sendable, Equatable, Codable {
    private let layers: Int, givenCount: Int
    /// In the ``Network``'s layout.
    private let weights: Packed<Float>

    private static let lastCount = 4, sumCount = 8, channels = 32
    private static let emptyStep: Float = 0.7, mostNumber: Float = 6

    /// What is known about a shower before its layers: numbers of deviation 1, and each layer's limit.
    struct Whole {
        let known: [Float], limits: [Float]

        /// `[layers, givenCount]`.
        var given: [Float] {
            limits.indices.flatMap { [max(-3, limits[$0]) / 2 + 1, depth($0, of: limits.count)] + known }
        }

        func entering(_ z: Float, layer: Int) -> Float { z < limits[layer] ? limits[layer] - emptyStep : z }
    }

    private static func depth(_ layer: Int, of count: Int) -> Float { 3.4 * (Float(layer) + 0.5) / Float(count) - 1.7 }

    private struct Network {
        var layout = ParameterLayout()
        /// `[sumCount, layers]` and `[layers, channels]`.
        let shares: Int, biases: Int
        /// The places of weights `[outputs, inputs]`, and of biases.
        let given: Int, past: Int, hidden: Int, hiddenBias: Int, output: Int, outputBias: Int

        init(layers: Int, givenCount: Int) {
            shares = layout.add("shares", [sumCount, layers], .normal(deviation: 0.1))
            biases = layout.add("biases", [layers, channels], .zeros)
            given = layout.add("given", [channels, givenCount], .uniform(bound: 0.25))
            past = layout.add("past", [channels, lastCount + sumCount], .uniform(bound: 0.25))
            hidden = layout.add("hidden", [channels, channels], .uniform(bound: 0.18))
            hiddenBias = layout.add("hidden.bias", [channels], .zeros)
            output = layout.add("output", [2, channels], .zeros)
            outputBias = layout.add("output.bias", [2], .zeros)
        }
    }

    /// False in a damaged file.
    func fits(layers: Int, knownCount: Int) -> Bool {
        self.layers == layers && givenCount == 2 + knownCount
            && weights.numbers.count == Network(layers: layers, givenCount: givenCount).layout.elementCount
    }
}

// MARK: - Learning

extension LayerChain {
    private static let mostSteps = 2000, batch = 64
    /// The weights decay within this many passes over the showers, so that few showers give a plainer chain.
    private static let decayEpochs: Float = 10, peakRate: Float = 1e-2
    /// Bounds 1 / deviation in the gradient by a mean. A layer that the others determine would otherwise drown them.
    private static let mostFactor: Float = 4

    /// Maximises the likelihood of the showers' numbers. That of an empty layer is the share below its limit (Tobin 1958).
    init(_ showers: [(whole: Whole, numbers: [Float])]) {
        (layers, givenCount) = (showers[0].numbers.count, 2 + showers[0].whole.known.count)
        let (network, steps) = (Network(layers: layers, givenCount: givenCount), min(Self.mostSteps, showers.count))
        let own = NetworkWeights(network.layout, seed: 0)
        own.device = nil
        var constants = AdamWConfiguration()
        constants.weightDecay = min(2, Float(Self.batch) / (Self.peakRate * Self.decayEpochs * Float(showers.count)))
        let optimizer = NetworkOptimizer(own, constants, keepsAverage: false)
        let schedule = LearningRateSchedule(
            peak: Self.peakRate, warmupUpdates: steps / 30, totalUpdates: steps, decayFraction: 0.95)
        let choice = RandomStream(seed: 0, purpose: .dataOrder)
        let rows = showers.map { whole, z in (whole.given, z.indices.map { whole.entering(z[$0], layer: $0) }) }
        let pasts = Pasts(layers: layers)
        for step in 0..<steps {
            let batch = (0..<Self.batch).map { choice.integer(in: 0...showers.count - 1, step: step, sample: $0) }
            let (tape, gradient) = (Tape(), Tensor(repeating: 0, Shape(network.layout.elementCount)))
            let weights = BoundWeights.tracked(own, on: tape, gradient: gradient)
            let given = Variable(Tensor(batch.flatMap { rows[$0].0 }, Shape(batch.count * layers, givenCount)))
            let past = pasts(batch.map { rows[$0].1 }, shares: weights[network.shares])
            let read = add(
                linear(given, weight: weights[network.given], bias: nil),
                linear(past, weight: weights[network.past], bias: nil))
            let first = add(read, reshape(eachSample(weights[network.biases], count: batch.count), read.shape))
            let second = linear(silu(first), weight: weights[network.hidden], bias: weights[network.hiddenBias])
            let output = linear(silu(second), weight: weights[network.output], bias: weights[network.outputBias])
            tape.backward([(output, Self.gradient(output.value, batch.map { showers[$0] }))])
            _ = optimizer.update(
                gradient: gradient.pointer, scale: 1 / Float(batch.count), learningRate: schedule.rate(update: step),
                averageKeep: 0)
        }
        weights = Packed(own.values.elements)
    }

    /// The pasts of all layers at once, `[showers layers, lastCount + sumCount]`.
    private struct Pasts {
        private let triangle: Variable, byLayer: Selection

        init(layers: Int) {
            let ones = (0..<layers * layers).map { Float($0 % layers < $0 / layers ? 1 : 0) }
            triangle = Variable(Tensor(ones, Shape(layers, layers)))
            let places = (0..<layers).flatMap { layer -> [Int?] in
                (1...lastCount).map { layer < $0 ? nil : layer - $0 } + (1...sumCount).map { $0 * layers + layer }
            }
            byLayer = Selection(places, of: (1 + sumCount) * layers)
        }

        func callAsFunction(_ numbers: [[Float]], shares: Variable) -> Variable {
            let (count, layers) = (numbers.count, numbers[0].count)
            let repeated = numbers.flatMap { repeatElement($0, count: sumCount).joined() }
            let parts = multiply(
                eachSample(shares, count: count), Variable(Tensor(repeated, Shape(count, sumCount, layers))))
            let sums = linear(reshape(parts, Shape(count * sumCount, layers)), weight: triangle, bias: nil)
            let all = concatenate(
                Variable(Tensor(Array(numbers.joined()), Shape(count, 1, 1, layers))),
                reshape(sums, Shape(count, 1, 1, sumCount * layers)))
            return reshape(byLayer(all), Shape(count * layers, lastCount + sumCount))
        }
    }

    /// The gradient of the loss by each mean and ln(deviation).
    ///
    /// Formula: with u = (max(z, limit) - mean) / deviation, the loss is u² / 2 + ln(deviation), and -ln Φ(u) if z is below the limit.
    private static func gradient(_ outputs: Tensor, _ showers: [(whole: Whole, numbers: [Float])]) -> Tensor {
        var (values, place) = (outputs.elements, 0)
        for (whole, numbers) in showers {
            for (z, limit) in zip(numbers, whole.limits) {
                let factor = exp(-max(-5, values[place + 1]))
                let u = min(12, max(-12, (max(z, limit) - values[place]) * factor))
                let slope =
                    z < limit ? -exp(-u * u / 2) * (2 / .pi).squareRoot() / erfc(-u * Float(0.5).squareRoot()) : u
                (values[place], values[place + 1]) = (-slope * min(mostFactor, factor), (z < limit ? 0 : 1) - slope * u)
                place += 2
            }
        }
        return Tensor(values, outputs.shape)
    }
}

// MARK: - Drawing

extension LayerChain {
    /// The weights with each index of the ``Network``.
    private func parts(_ network: Network) -> [ArraySlice<Float>] {
        network.layout.entries.map { weights.numbers[$0.elements] }
    }

    /// The numbers of the layers for standard normal `noise`.
    func numbers(_ noise: ArraySlice<Float>, _ whole: Whole) -> [Float] {
        let network = Network(layers: layers, givenCount: givenCount)
        let (parts, given) = (parts(network), whole.given)
        func linear(_ x: [Float], _ weight: Int, _ bias: some Sequence<Float>) -> [Float] {
            bias.enumerated().map { row, start in
                let first = parts[weight].startIndex + row * x.count
                return x.indices.reduce(start) { $0 + weights.numbers[first + $1] * x[$1] }
            }
        }
        func silu(_ x: [Float]) -> [Float] { x.map { $0 / (1 + exp(-$0)) } }
        var past = [Float](repeating: 0, count: Self.lastCount + Self.sumCount)
        return noise.enumerated().map { layer, noise in
            let known = linear(
                Array(given[layer * givenCount..<(layer + 1) * givenCount]), network.given,
                parts[network.biases].dropFirst(layer * Self.channels).prefix(Self.channels))
            let second = linear(silu(linear(past, network.past, known)), network.hidden, parts[network.hiddenBias])
            let output = linear(silu(second), network.output, parts[network.outputBias])
            let z = min(Self.mostNumber, max(-Self.mostNumber, output[0] + exp(output[1]) * noise))
            let (entering, shares) = (whole.entering(z, layer: layer), parts[network.shares])
            past =
                [entering] + past[..<(Self.lastCount - 1)]
                + (0..<Self.sumCount).map {
                    past[Self.lastCount + $0] + shares[shares.startIndex + $0 * layers + layer] * entering
                }
            return z
        }
    }

    /// ``numbers(_:_:)`` as operations that other programs do.
    func numbers(
        _ noise: StudentGraph.Value, known wholes: StudentGraph.Value,
        limits: StudentGraph.Value, _ graph: inout StudentGraph
    ) -> StudentGraph.Value {
        let network = Network(layers: layers, givenCount: givenCount)
        let tensors = zip(parts(network), network.layout.entries).map { Tensor(Array($0), Shape($1.shape)) }
        let all = graph.joined([
            graph(.add, graph(.divide, graph(.maximum, limits, -3), 2), 1),
            graph.constant((0..<layers).map { Self.depth($0, of: layers) }), wholes,
        ])
        let given = graph.picked(all, (0..<layers).flatMap { [$0, layers + $0] + Array(2 * layers..<all.count) })
        let known = graph(
            .add, graph.linear(given, weight: tensors[network.given], bias: nil),
            graph.constant(tensors[network.biases].elements))
        let (empties, shares) = (graph(.subtract, limits, Self.emptyStep), tensors[network.shares].elements)
        let width = Self.lastCount + Self.sumCount
        var past = graph.repeated(graph(.multiply, graph.part(wholes, 0..<1), 0), each: width, times: 1)
        let numbers = (0..<layers).map { layer in
            let own = layer..<layer + 1
            let first = graph(
                .add, graph.linear(past, weight: tensors[network.past], bias: nil),
                graph.part(known, layer * Self.channels..<(layer + 1) * Self.channels))
            let second = graph.linear(
                graph.silu(first), weight: tensors[network.hidden], bias: tensors[network.hiddenBias])
            let output = graph.linear(
                graph.silu(second), weight: tensors[network.output], bias: tensors[network.outputBias])
            let spread = graph(.multiply, graph(.exponential, graph.part(output, 1..<2)), graph.part(noise, own))
            let z = graph(
                .minimum, graph(.maximum, graph(.add, graph.part(output, 0..<1), spread), -Self.mostNumber),
                Self.mostNumber)
            let entering = graph.chosen(
                graph(.step, graph(.subtract, z, graph.part(limits, own))), z, graph.part(empties, own))
            // The next past is linear in this one and the number that enters.
            var step = [Float](repeating: 0, count: width * (width + 1))
            for row in 0..<width {
                step[row * (width + 1) + (row == 0 ? width : row < Self.lastCount ? row - 1 : row)] = 1
                if row >= Self.lastCount {
                    step[row * (width + 1) + width] = shares[(row - Self.lastCount) * layers + layer]
                }
            }
            past = graph.linear(
                graph.joined([past, entering]), weight: Tensor(step, Shape(width, width + 1)), bias: nil)
            return z
        }
        return graph.joined(numbers)
    }
}
