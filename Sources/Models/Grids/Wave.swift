package import DMDDiffusion
import DMDFiles
import DMDKernels
import Foundation

/// A basis function of the orthonormal DCT-II over all axes of an example, with the statistics of the data along it.
///
/// The principal components of pictures are nearly such waves, also along the colours. Unlike them, waves fit into a configuration.
package struct Wave: Sendable, Equatable, Codable {
    /// Half periods along each axis.
    package var frequencies: [Int]
    package var mean: Double, deviation: Double

    /// Each takes the memory of an example.
    fileprivate static let mostCount = 256

    package init(frequencies: [Int], mean: Double, deviation: Double) {
        (self.frequencies, self.mean, self.deviation) = (frequencies, mean, deviation)
    }

    /// Those with the largest mean square, in that order, among the frequencies below `count`.
    package static func strongest(_ count: Int, in examples: [[Float]], sizes: [Int]) -> [Wave] {
        Array(all(below: count, in: examples, sizes: sizes).sorted { $0.meanSquare > $1.meanSquare }.prefix(count))
    }

    var meanSquare: Double { mean * mean + deviation * deviation }

    /// Those whose frequencies are all below the limit.
    static func all(below limit: Int = .max, in examples: [[Float]], sizes: [Int]) -> [Wave] {
        let bases = sizes.map { size in (0..<min(size, limit)).flatMap { cosine($0, size: size) } }
        let frequencies = Self.frequencies(below: sizes.map { min($0, limit) })
        var moments = frequencies.map { _ in (mean: 0.0, square: 0.0) }
        for example in examples {
            // Each round transforms the first axis, and makes it the last.
            let coefficients = zip(sizes, bases).reduce(example) { x, axis in
                let (size, basis) = axis
                let (rows, columns) = (x.count / size, basis.count / size)
                var y = [Float](repeating: 0, count: rows * columns)
                MatrixProduct.multiply(
                    x, transposedA: true, basis, transposedB: true, into: &y, rows: rows, inner: size, columns: columns)
                return y
            }
            for (place, value) in coefficients.lazy.map(Double.init).enumerated() {
                moments[place].mean += value / Double(examples.count)
                moments[place].square += value * value / Double(examples.count)
            }
        }
        return zip(frequencies, moments).map {
            Wave(frequencies: $0, mean: $1.mean, deviation: max(0, $1.square - $1.mean * $1.mean).squareRoot())
        }
    }

    package func pattern(sizes: [Int]) -> Denoiser.Pattern {
        Denoiser.Pattern(
            direction: Self.direction(of: frequencies, sizes: sizes), mean: Float(mean), deviation: Float(deviation))
    }

    /// The last axis is the fastest.
    static func frequencies(below limits: [Int]) -> [[Int]] {
        limits.reduce([[]]) { before, limit in before.flatMap { first in (0..<limit).map { first + [$0] } } }
    }

    static func direction(of frequencies: [Int], sizes: [Int]) -> [Float] {
        zip(frequencies, sizes).map(cosine).reduce([1]) { before, axis in
            before.flatMap { factor in axis.map { factor * $0 } }
        }
    }

    private static func cosine(_ frequency: Int, size: Int) -> [Float] {
        let (amplitude, step) = (sqrt((frequency == 0 ? 1 : 2) / Double(size)), .pi * Double(frequency) / Double(size))
        return (0..<size).map { Float(amplitude * cos(step * (Double($0) + 0.5))) }
    }
}

extension NetworkConfiguration {
    var startWavesFault: NetworkFault? {
        guard !startWaves.isEmpty else { return nil }
        let (sizes, frequencies) = (exampleShape.sizes, startWaves.map(\.frequencies))
        guard frequencies.allSatisfy({ $0.count == sizes.count && zip($0, sizes).allSatisfy { 0 <= $0 && $0 < $1 } })
        else {
            return NetworkFault("network.startWaves", "needs a frequency for each axis, from 0 to below \(sizes)")
        }
        return frequencies.count <= Wave.mostCount && Set(frequencies).count == frequencies.count
            ? nil : NetworkFault("network.startWaves", "takes up to \(Wave.mostCount) waves, each once")
    }
}
