import DMDTensors
import Glibc

/// A small network that learns from scratch to tell samples from real examples.
struct NetworkJudge {
    private var layout = ParameterLayout()
    private var convolutions: [(layer: ConvolutionLayer, norm: NormalizationLayer)] = []
    private var layers: [LinearLayer] = []
    /// Height, width and channels of a window; nil for rows.
    private let window: [Int]?
    private let batch: Int, epochs: Int

    /// Two hidden layers for standardised rows.
    init(rowWidth: Int) {
        (window, batch, epochs) = (nil, 128, rowWidth > 150 ? 10 : 30)
        addLayers([rowWidth, 128, 128, 1])
    }

    /// Three convolutions for windows of this shape, and the mean over all places.
    init(window: [Int]) {
        (self.window, batch, epochs) = (window, 32, window[0] == 1 ? 16 : 6)
        let widths = [3 * window[2], 16, 32, 32]
        for index in 0..<3 {
            let (name, outputs) = ("block\(index)", widths[index + 1])
            let layer = ConvolutionLayer(&layout, name, inputs: widths[index], outputs: outputs, kernel: 3, stride: 2)
            convolutions.append((layer, NormalizationLayer(&layout, name + ".norm", channels: outputs)))
        }
        addLayers([widths[3], 1])
    }

    private mutating func addLayers(_ widths: [Int]) {
        for index in widths.indices.dropLast() {
            layers.append(LinearLayer(&layout, "layer\(index)", inputs: widths[index], outputs: widths[index + 1]))
        }
    }

    /// The sum of the logits after each third of the training. Early ones are better if the network learns its rows by heart.
    func scores(_ input: JudgeInput, seed: UInt64) -> [Float] {
        let weights = NetworkWeights(layout, seed: seed)
        weights.device = nil
        let optimizer = NetworkOptimizer(weights, AdamWConfiguration(), keepsAverage: false)
        let third = max(2, min(2000, epochs * input.learnt.count / (3 * batch)))
        let schedule = LearningRateSchedule(
            peak: 5e-3, warmupUpdates: 1 + third / 10, totalUpdates: 3 * third, decayFraction: 0.7)
        let choice = RandomStream(seed: seed, purpose: .dataOrder)
        var scores = input.tested.map { _ in Float(0) }
        for step in 0..<3 * third {
            // A sample stays beside the real example whose conditions it has.
            let rows = (0..<batch / 2).flatMap { place in
                let pair = choice.integer(in: 0...input.learnt.count / 2 - 1, step: step, sample: place)
                return input.learnt[2 * pair...2 * pair + 1]
            }
            let (tape, gradient) = (Tape(), Tensor(repeating: 0, Shape(layout.elementCount)))
            let output = logits(rows, .tracked(weights, on: tape, gradient: gradient))
            // Of the mean binary cross-entropy.
            let slopes = output.value.elements.enumerated().map { (place: Int, logit: Float) -> Float in
                (1 / (1 + exp(-logit)) - Float(place % 2)) / Float(batch)
            }
            tape.backward([(output, Tensor(slopes, output.shape))])
            _ = optimizer.update(
                gradient: gradient.pointer, scale: 1, learningRate: schedule.rate(update: step), averageKeep: 0)
            guard (step + 1).isMultiple(of: third) else { continue }
            let own = stride(from: 0, to: scores.count, by: batch).flatMap {
                logits(Array(input.tested[$0...].prefix(batch)), .frozen(weights)).value.elements
            }
            scores = zip(scores, own).map(+)
        }
        return scores
    }

    private func logits(_ rows: [[Float]], _ weights: BoundWeights) -> Variable {
        var x = Variable(window.map { Self.withDifferences(rows, $0) } ?? rows.matrix)
        for (layer, norm) in convolutions { x = norm(layer(x, weights), weights, activates: true) }
        if window != nil { x = reshape(meanOfPixels(x), Shape(rows.count, x.shape.channels)) }
        for layer in layers.dropLast() { x = silu(layer(x, weights)) }
        return layers[layers.count - 1](x, weights)
    }

    /// Windows with two more channels for each: the differences from the number before and from that above, which are too small
    /// to see in a smooth map. In a series, the second is that from two places before.
    private static func withDifferences(_ windows: [[Float]], _ shape: [Int]) -> Tensor {
        /// About sign(x) log2(1 + 50 |x|) / 3: the bits of a float are nearly its logarithm.
        func magnified(_ x: Float) -> Float {
            let bits = Int32(bitPattern: (1 + 50 * abs(x)).bitPattern &- Float(1).bitPattern)
            return Float(signOf: x, magnitudeOf: Float(bits) * (0x1p-23 / 3))
        }
        let (left, above) = (shape[2], shape[2] * (shape[0] == 1 ? 2 : shape[1]))
        let result = Tensor(repeating: 0, Shape(windows.count, shape[0], shape[1], 3 * shape[2]))
        for (index, window) in windows.enumerated() {
            let target = result.pointer + 3 * index * window.count
            window.withUnsafeBufferPointer { x in
                for place in min(above, x.count)..<x.count {
                    target[3 &* place] = x[place]
                    target[3 &* place &+ 1] = magnified(x[place] - x[place &- left])
                    target[3 &* place &+ 2] = magnified(x[place] - x[place &- above])
                }
                for place in 0..<min(above, x.count) { target[3 * place] = x[place] }
            }
        }
        return result
    }
}
