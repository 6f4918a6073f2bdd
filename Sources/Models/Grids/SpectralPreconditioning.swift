import DMDDiffusion
package import DMDFiles
import DMDKernels
import DMDTensors
import Foundation

/// EDM's preconditioning with a deviation for each ``Wave``: `network.spectrum`.
///
/// A network errs about equally in all waves. In those that the data hardly have, this shows as grain, and as the grid of its patches.
/// Here each wave of the output is scaled to its own size, and so are the errors. Unlike a whitening of the data, this changes
/// nothing outside the network.
///
/// Formula: the denoiser is that of ``Preconditioning``, with g d in place of d = sigmaData in a wave of the gain g. So inside the usual
/// preconditioning, the network G becomes F(x) = b x + g a G(a x), with v = s² + g² d², a = √((s² + d²) / v) and b = s d (g² - 1) / v.
struct SpectralPreconditioning {
    private let sigmaData: Float
    /// The transforms of an example as a matrix: along its rows, and along its columns.
    private let across: Basis, down: Basis
    /// `[columns, rows]`, as the transforms leave the waves.
    private let gains: [Float]

    /// Nil without a spectrum. Traps: if the network has a fault.
    init?(_ network: NetworkConfiguration) {
        guard !network.spectrum.isEmpty else { return nil }
        let shape = network.exampleShape
        let split = (shape.areChannels.firstIndex(of: false) ?? 0) + 1
        let (across, down) = (Basis(sizes: shape.sizes[split...]), Basis(sizes: shape.sizes[..<split]))
        let inOrder = Wave.frequencies(below: shape.sizes).map { frequencies in
            let row = network.spectrum[Wave.colour(of: frequencies, in: shape)]
            let band = Wave.fineness(of: frequencies, in: shape) * Double(row.count - 1)
            let (lower, upper) = (row[Int(band)], row[Int(band.rounded(.up))])
            return Float(lower * pow(upper / lower, band - band.rounded(.down)))
        }
        (sigmaData, self.across, self.down) = (Float(network.sigmaData), across, down)
        gains = inOrder.indices.map { inOrder[$0 % down.size * across.size + $0 / down.size] }
    }

    /// The input of G, and the way from its output to F. `noiseLevels` are c_noise, and the output is float32.
    func callAsFunction(_ x: Variable, noiseLevels: [Float]) -> (input: Variable, output: (Variable) -> Variable) {
        let (a, b, size) = factors(at: noiseLevels)
        let given = waves(of: convert(x, to: .float32))
        func output(_ y: Variable) -> Variable {
            reshape(examples(of: add(multiply(given, b), multiply(waves(of: y), size))), x.shape)
        }
        return (convert(reshape(examples(of: multiply(given, a)), x.shape), to: x.value.elementType), output)
    }

    /// a, b and g a for each wave of each sample.
    private func factors(at noiseLevels: [Float]) -> (a: Variable, b: Variable, size: Variable) {
        let (shape, d) = (Shape(noiseLevels.count, across.size, down.size, 1), sigmaData)
        let (a, b, size) = (Tensor(uninitialized: shape), Tensor(uninitialized: shape), Tensor(uninitialized: shape))
        gains.withUnsafeBufferPointer { gains in
            for (sample, level) in noiseLevels.enumerated() {
                let (s, first) = (exp(4 * level), sample * gains.count)
                let (a, b, size) = (a.pointer + first, b.pointer + first, size.pointer + first)
                for (wave, g) in gains.enumerated() {
                    let v = s * s + g * g * d * d
                    (a[wave], b[wave]) = (((s * s + d * d) / v).squareRoot(), s * d * (g * g - 1) / v)
                    size[wave] = g * a[wave]
                }
            }
        }
        return (Variable(a), Variable(b), Variable(size))
    }

    private func waves(of examples: Variable) -> Variable {
        turned(examples, first: across.forward, then: down.forward)
    }

    private func examples(of waves: Variable) -> Variable { turned(waves, first: down.backward, then: across.backward) }

    /// Transforms the rows of each sample, transposes it, and transforms its rows again.
    private func turned(_ x: Variable, first: Tensor, then second: Tensor) -> Variable {
        let (count, rows, columns) = (x.shape[0], second.shape[0], first.shape[0])
        let half = linear(reshape(x, Shape(count * rows, columns)), weight: Variable(first), bias: nil)
        let flipped = reorderAxes(reshape(half, Shape(count, 1, rows, columns)), [0, 2, 1])
        let whole = linear(reshape(flipped, Shape(count * columns, rows)), weight: Variable(second), bias: nil)
        return reshape(whole, Shape(count, columns, rows, 1))
    }

    /// The DCT-II over some neighbouring axes, and its inverse.
    private struct Basis {
        let forward: Tensor, backward: Tensor
        var size: Int { forward.shape[0] }

        init(sizes: ArraySlice<Int>) {
            let waves = Wave.frequencies(below: Array(sizes)).map { Wave.direction(of: $0, sizes: Array(sizes)) }
            (forward, backward) = (waves.matrix, waves.transposed.matrix)
        }
    }
}

extension Wave {
    /// The row of `network.spectrum` for a wave: its frequency along the channels.
    fileprivate static func colour(of frequencies: [Int], in shape: ExampleShape) -> Int {
        frequencies.indices.filter { shape.areChannels[$0] }.reduce(0) { $0 * shape.sizes[$1] + frequencies[$1] }
    }

    /// From 0 for a flat wave to nearly 1 for a chessboard.
    fileprivate static func fineness(of frequencies: [Int], in shape: ExampleShape) -> Double {
        let own = frequencies.indices.filter { !shape.areChannels[$0] }.map {
            Double(frequencies[$0]) / Double(shape.sizes[$0])
        }
        return (own.reduce(0) { $0 + $1 * $1 } / Double(own.count)).squareRoot()
    }

    /// For each row and each of so many columns of a `network.spectrum`, the root mean square of the nearest waves in the examples.
    /// A column without waves repeats the one before.
    package static func spectrum(of examples: [[Float]], _ shape: ExampleShape, bands: Int) -> [[Double]] {
        var squares = [[[Double]]](repeating: Array(repeating: [], count: bands), count: shape.channelCount)
        for wave in all(in: examples, sizes: shape.sizes) {
            let band = Int((fineness(of: wave.frequencies, in: shape) * Double(bands - 1)).rounded())
            squares[colour(of: wave.frequencies, in: shape)][band].append(wave.meanSquare)
        }
        return squares.map { row in
            row.reduce(into: [Double]()) { sizes, own in
                sizes.append(own.isEmpty ? sizes.last ?? 0 : (own.reduce(0, +) / Double(own.count)).squareRoot())
            }
        }
    }
}

extension NetworkConfiguration {
    /// The transform's matrices have the square of a side times the channels.
    private static let mostTransformed = 2048
    private static let gainRange = 0.001...1000.0

    package var canHaveSpectrum: Bool {
        canHaveFinisher && exampleShape.gridSizes.allSatisfy { $0 * exampleShape.channelCount <= Self.mostTransformed }
    }

    var spectrumFault: NetworkFault? {
        guard !spectrum.isEmpty else { return nil }
        guard canHaveSpectrum else {
            return NetworkFault(
                "network.spectrum",
                "is for network.type grid, network.prediction edm, and pictures or maps whose side times their channels is "
                    + "at most \(Self.mostTransformed); leave it out")
        }
        let (rows, areSound) = (
            exampleShape.channelCount, spectrum.allSatisfy { !$0.isEmpty && $0.allSatisfy(Self.gainRange.contains) }
        )
        return spectrum.count == rows && areSound
            ? nil
            : NetworkFault(
                "network.spectrum", "needs a list of numbers from 0.001 to 1000 for each of \(rows) channels")
    }
}
