package import DMDTensors
import Glibc

/// A network with one logit, which learns from scratch to tell two sets apart. Its owner chooses the batches and learning rates.
package final class SmallNetwork {
    private var convolutions: [(layer: ConvolutionLayer, norm: NormalizationLayer)] = []
    private let layers: [LinearLayer], activation: (Variable) -> Variable
    private let window: [Int]?
    private let optimizer: NetworkOptimizer

    /// `widths` are those of the linear layers' inputs. If the rows are windows of a height, width and channels, three
    /// convolutions and the mean over all places come before them.
    package init(
        widths: [Int], window: [Int]? = nil, activation: @escaping (Variable) -> Variable = { silu($0) },
        adam: AdamWConfiguration = AdamWConfiguration(), seed: UInt64
    ) {
        var layout = ParameterLayout()
        let channels = window.map { [3 * $0[2], 16, 32, widths[0]] } ?? []
        for index in channels.indices.dropLast() {
            let (name, outputs) = ("block\(index)", channels[index + 1])
            let layer = ConvolutionLayer(&layout, name, inputs: channels[index], outputs: outputs, kernel: 3, stride: 2)
            convolutions.append((layer, NormalizationLayer(&layout, name + ".norm", channels: outputs)))
        }
        layers = zip(widths, widths.dropFirst() + [1]).enumerated().map {
            LinearLayer(&layout, "layer\($0)", inputs: $1.0, outputs: $1.1)
        }
        (self.window, self.activation) = (window, activation)
        let weights = NetworkWeights(layout, seed: seed)
        // It is too small to be worth a program for a device.
        weights.device = nil
        optimizer = NetworkOptimizer(weights, adam, keepsAverage: false)
    }

    /// One update on the mean binary cross-entropy. Each label is 0 or 1.
    package func learn(_ rows: [[Float]], labels: [Int], learningRate: Float) {
        let (tape, gradient) = (Tape(), Tensor(repeating: 0, Shape(optimizer.weights.layout.elementCount)))
        let output = logits(rows, .tracked(optimizer.weights, on: tape, gradient: gradient))
        let slopes = zip(output.value.elements, labels).map { (logit: Float, label: Int) -> Float in
            (1 / (1 + exp(-logit)) - Float(label)) / Float(rows.count)
        }
        tape.backward([(output, Tensor(slopes, output.shape))])
        _ = optimizer.update(gradient: gradient.pointer, scale: 1, learningRate: learningRate, averageKeep: 0)
    }

    /// The logit of the label 1 for each row.
    package func scores(_ rows: [[Float]], batch: Int) -> [Float] {
        stride(from: 0, to: rows.count, by: batch).flatMap {
            logits(Array(rows[$0...].prefix(batch)), .frozen(optimizer.weights)).value.elements
        }
    }

    private func logits(_ rows: [[Float]], _ weights: BoundWeights) -> Variable {
        var x = Variable(window.map { Self.withDifferences(rows, $0) } ?? rows.matrix)
        for (layer, norm) in convolutions { x = norm(layer(x, weights), weights, activates: true) }
        if window != nil { x = reshape(meanOfPixels(x), Shape(rows.count, x.shape.channels)) }
        for layer in layers.dropLast() { x = activation(layer(x, weights)) }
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
