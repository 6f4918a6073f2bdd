import DMDFiles
import DMDTensors
import Foundation

/// Brings the strong and the weak patterns of examples nearer to each other in size. Then a network has the noise of a picture,
/// or the small difference between two columns, before its eyes as clearly as the coarse shapes.
///
/// The patterns are products of the principal axes of each dimension, so time and size grow with the sides of an example, and
/// not with the square of its numbers. The result is turned back, and neighbours stay neighbours.
///
/// Formula: y = U diag(gains) Uᵀ (scales x + offsets), with U the Kronecker product of the bases, and gains ∝ variance^(-strength / 2).
///
/// Every rank learns it by itself and must get the same bits, so it uses no library that chooses its code by the processor.
package struct Whitening: Sendable, Equatable, Codable {
    /// The dimensions of an example, with long ones cut into blocks.
    private let sizes: [Int]
    /// For each dimension `[size, size]`, a pattern in each row; empty for one that stays as it is.
    private let bases: [Packed<Float>]
    private let scales: Packed<Float>, gains: Packed<Float>
    /// The part of the examples' mean that is chance. Without it, even a flat example would have a fine pattern.
    private let offsets: Packed<Float>

    private static let longestAxis = 256
    /// Weaker patterns than this share of the mean variance are not raised further.
    private static let leastVariance = 1e-4
    /// The standard errors up to which the mean of a pattern is taken for chance.
    private static let mostChance = 4.0
    /// The numbers from which the bases are learnt.
    private static let mostNumbers = 1 << 21

    /// Learns it from examples whose numbers have the mean 0. The results have a root mean square of 1.
    ///
    /// `scales` make the numbers of neighbouring places comparable, and `means` have been subtracted from them, in the same units.
    /// A `strength` of 1 makes all patterns equally strong.
    init(_ examples: [[Float]], sizes: [Int], scales: [Float], means: [Float], strength: Double) {
        let sizes = sizes.filter { $0 > 1 }.flatMap(Self.blocks)
        let scaled = examples.lazy.map { zip($0, scales).map(*) }
        let some = scaled.prefix(max(50, Self.mostNumbers / scales.count))
        let bases = sizes.indices.map { axis in
            sizes[axis] > Self.longestAxis ? [] : Self.principalAxes(Self.moments(some, sizes, axis), sizes[axis])
        }
        (self.sizes, self.bases, self.scales) = (sizes, bases.map(Packed.init), Packed(scales))
        var variances = [Double](repeating: 0, count: scales.count)
        for example in scaled {
            FileProgress.note()
            for (place, value) in Self.turned(example, sizes, bases, back: false).enumerated() {
                variances[place] += Double(value * value) / Double(examples.count)
            }
        }
        let chance = zip(Self.turned(means, sizes, bases, back: false), variances).map { mean, variance in
            Double(abs(mean)) < Self.mostChance * (variance / Double(examples.count)).squareRoot() ? mean : 0
        }
        offsets = Packed(Self.turned(chance, sizes, bases, back: true))
        let mean = variances.reduce(0, +) / Double(variances.count)
        let raised = variances.map { mean > 0 ? pow(max($0 / mean, Self.leastVariance), -strength / 2) : 1 }
        let square = zip(variances, raised).reduce(0) { $0 + $1.0 * $1.1 * $1.1 } / Double(variances.count)
        gains = Packed(raised.map { Float(square > 0 ? $0 / square.squareRoot() : 1) })
    }

    /// False in a damaged file.
    func fits(width: Int) -> Bool {
        sizes.allSatisfy { 1...width ~= $0 } && sizes.reduce(1) { $0 * Double($1) } == Double(width)
            && bases.count == sizes.count && zip(bases, sizes).allSatisfy { [0, $1 * $1].contains($0.numbers.count) }
            && offsets.numbers.count == width
            && [scales, gains].allSatisfy { $0.numbers.count == width && $0.numbers.allSatisfy { $0 > 0 } }
    }

    func whitened(_ example: [Float]) -> [Float] {
        filtered(zip(zip(example, scales.numbers).map(*), offsets.numbers).map(+), *)
    }

    func restored(_ whitened: [Float]) -> [Float] {
        zip(zip(filtered(whitened, /), offsets.numbers).lazy.map(-), scales.numbers).map(/)
    }

    /// The gradient by the whitened numbers, given that by the restored ones.
    func gradient(ofRestored gradient: [Float]) -> [Float] { filtered(zip(gradient, scales.numbers).map(/), /) }

    /// ``restored(_:)`` as operations that other programs do.
    func restored(_ whitened: GraphValue) -> GraphValue {
        func turned(_ x: GraphValue, back: Bool) -> GraphValue {
            // Each round turns the last dimension, and then makes it the first.
            zip(sizes, bases).reversed().reduce(x) { x, axis in
                let (size, basis) = (axis.0, axis.1.numbers)
                let matrix = back && !basis.isEmpty ? [size, size].transposition([1, 0]).map { basis[$0] } : basis
                let y = basis.isEmpty ? x : x.linear(weight: Tensor(matrix, Shape(size, size)))
                return size == x.count ? y : y[[x.count / size, size].transposition([1, 0])]
            }
        }
        let patterns = turned(whitened, back: false) / gains.numbers
        let scaled = turned(patterns, back: true) - offsets.numbers
        return scaled / scales.numbers
    }

    @inline(always)
    private func filtered(_ x: [Float], _ apply: (_ pattern: Float, _ gain: Float) -> Float) -> [Float] {
        let bases = bases.map(\.numbers)
        var patterns = Self.turned(x, sizes, bases, back: false)
        for (place, gain) in gains.numbers.enumerated() { patterns[place] = apply(patterns[place], gain) }
        return Self.turned(patterns, sizes, bases, back: true)
    }

    /// Uᵀ x, or U x on the way `back`.
    private static func turned(_ example: [Float], _ sizes: [Int], _ bases: [[Float]], back: Bool) -> [Float] {
        // Each round turns the first dimension, and then makes it the last. So the inner loop runs over neighbours in memory.
        zip(sizes, bases).reduce(example) { x, axis in
            let (size, basis, rest) = (axis.0, axis.1, example.count / axis.0)
            if rest < 8, size >= 8, !basis.isEmpty { return turnedSeries(x, size, basis, back: back) }
            var (result, row) = (x, [Float](repeating: 0, count: rest))
            x.withUnsafeBufferPointer { x in
                row.withUnsafeMutableBufferPointer { row in
                    for output in 0..<size {
                        row.update(repeating: 0)
                        for input in basis.isEmpty ? output..<output + 1 : 0..<size {
                            let factor = basis.isEmpty ? 1 : basis[back ? input * size + output : output * size + input]
                            for place in 0..<rest { row[place] += factor * x[input &* rest &+ place] }
                        }
                        for place in 0..<rest { result[place * size + output] = row[place] }
                    }
                }
            }
            return result
        }
    }

    /// A round of `turned` for a long dimension with few numbers beside it. Each sum has the same order, and so the same bits, but
    /// eight of them go side by side.
    private static func turnedSeries(_ x: [Float], _ size: Int, _ basis: [Float], back: Bool) -> [Float] {
        let (rest, inputStride, outputStride) = (x.count / size, back ? size : 1, back ? 1 : size)
        var result = x
        basis.withUnsafeBufferPointer { basis in
            for first in stride(from: 0, to: size, by: 8).lazy.map({ min($0, size - 8) }) {
                for place in 0..<rest {
                    var (sums, factors) = (SIMD8<Float>.zero, SIMD8<Float>.zero)
                    for input in 0..<size {
                        let start = input &* inputStride &+ first &* outputStride
                        for lane in 0..<8 { factors[lane] = basis[start &+ lane &* outputStride] }
                        sums += factors * x[input &* rest &+ place]
                    }
                    for lane in 0..<8 { result[place * size + first + lane] = sums[lane] }
                }
            }
        }
        return result
    }

    /// A long dimension as blocks and places in a block, if it can be divided evenly.
    private static func blocks(_ size: Int) -> [Int] {
        guard size > longestAxis, let length = (16...longestAxis).last(where: size.isMultiple) else { return [size] }
        return blocks(size / length) + [length]
    }

    /// The sums of the products of any two places along an axis, `[size, size]`.
    private static func moments(_ examples: some Sequence<[Float]>, _ sizes: [Int], _ axis: Int) -> [Double] {
        let (size, stride) = (sizes[axis], sizes[(axis + 1)...].reduce(1, *))
        var (sums, line) = ([Double](repeating: 0, count: size * size), [Double](repeating: 0, count: size))
        sums.withUnsafeMutableBufferPointer { sums in
            for example in examples {
                FileProgress.note()
                for number in 0..<example.count / size {
                    let first = number / stride * stride * size + number % stride
                    for place in 0..<size { line[place] = Double(example[first + place * stride]) }
                    for (row, factor) in line.enumerated() {
                        for column in 0..<size { sums[row &* size &+ column] += factor * line[column] }
                    }
                }
            }
        }
        return sums
    }

    /// The eigenvectors of a symmetric matrix as rows, by Jacobi's rotations.
    private static func principalAxes(_ matrix: [Double], _ order: Int) -> [Float] {
        var (a, vectors) = (matrix, (0..<order * order).map { $0.isMultiple(of: order + 1) ? 1.0 : 0 })
        for _ in 0..<8 {
            for p in 0..<order {
                for q in p + 1..<order {
                    let (pp, qq, pq) = (a[p * order + p], a[q * order + q], a[p * order + q])
                    guard pq * pq > 1e-8 * abs(pp * qq) else { continue }
                    let slope = (qq - pp) / (2 * pq)
                    let tangent = copysign(1, slope) / (abs(slope) + (slope * slope + 1).squareRoot())
                    let cosine = 1 / (tangent * tangent + 1).squareRoot()
                    func rotate(_ m: inout [Double], _ i: Int, _ j: Int) {
                        (m[i], m[j]) = (cosine * (m[i] - tangent * m[j]), cosine * (tangent * m[i] + m[j]))
                    }
                    for k in 0..<order { rotate(&a, k * order + p, k * order + q) }
                    for k in 0..<order {
                        rotate(&a, p * order + k, q * order + k)
                        rotate(&vectors, p * order + k, q * order + k)
                    }
                }
            }
        }
        return vectors.map { Float($0) }
    }
}
