package import DMDFiles
import DMDKernels
package import DMDTensors
import Foundation

/// A series, a picture or a volume as the ``Discriminator`` reads it: a part, with its values and their first and second differences.
///
/// Formula: asinh(d / u) of each, where u is its usual size in real examples. So a plain shows as much as a mountain.
package struct DetailView: DiscriminatorView {
    package let lattice: Lattice
    private let decode: (Variable) -> Variable
    private let neighbourhood: Neighbourhood, valueCount: Int
    /// From the numbers of a neighbourhood to d / u.
    private let matrix: Tensor
    /// Nil unless all real values are whole steps from the least.
    private let levels: (least: Float, step: Float)?

    /// Detail is local, and a part of about so many cells costs the same in an example of any size.
    private static let mostCells = 256.0
    /// Parts begin at multiples of this. So the seams between a network's patches lie at the same places in each, and are easy to learn.
    private static let period = 4
    /// Noise of this many steps lets the discriminator see a slope between two levels.
    private static let noiseSteps: Float = 0.3
    /// More levels than these are as good as none.
    private static let mostLevels: Float = 4096

    package var channelCount: Int { neighbourhood.channelCount * neighbourhood.count }

    /// `decode` leads from the networks' numbers to examples of this shape, `[N, numbers]`. `sample` has some real ones.
    package init(_ shape: ExampleShape, sample: Tensor, decode: @escaping (Variable) -> Variable) {
        let (real, neighbourhood) = (decode(Variable(sample)).value, Neighbourhood(shape))
        let (examples, sizes) = (real.rows, neighbourhood.lattice.sizes)
        let value = (0..<neighbourhood.count).map { Float($0 == 0 ? 1 : 0) }
        matrix =
            ([value] + neighbourhood.differences).map { weights in
                let unit = neighbourhood.usualSize(of: weights, in: examples) ?? 1
                return weights.map { $0 / unit }
            }.matrix
        lattice = Lattice(sizes: sizes.map { min($0, Int(pow(Self.mostCells, 1 / Double(sizes.count)).rounded())) })
        (self.decode, self.neighbourhood, valueCount) = (decode, neighbourhood, shape.count)
        levels = Self.levels(of: real.elements)
    }

    /// The steps of a file's whole numbers. They have come through a transform and its inverse, so they are not exact.
    static func levels(of values: [Float]) -> (least: Float, step: Float)? {
        let sorted = values.sorted()
        guard let least = sorted.first, let most = sorted.last else { return nil }
        let gaps = zip(sorted.dropFirst(), sorted).map(-).filter { $0 > (most - least) / mostLevels }.sorted()
        guard !gaps.isEmpty else { return nil }
        let step = (most - least) / ((most - least) / gaps[gaps.count / 4]).rounded()
        let areWhole = sorted.allSatisfy { abs((($0 - least) / step).remainder(dividingBy: 1)) < 0.1 }
        return areWhole ? (least, step) : nil
    }

    /// A random part of the examples. Parts at the edges are more frequent, or the edges would hardly be seen.
    private func part(_ choose: (ClosedRange<Int>, Int) -> Int) -> Selection {
        let ranges = lattice.sizes.enumerated().map { axis, side in
            let (last, margin) = (neighbourhood.lattice.sizes[axis] - side, side / 4)
            let drawn = max(choose(0...last + 2 * margin, axis) - margin, 0)
            let first = min((drawn + Self.period / 2) / Self.period * Self.period, last)
            return first..<first + side
        }
        return Selection(Lattice.points(ranges).flatMap(neighbourhood.places), of: valueCount)
    }

    package func callAsFunction(
        _ examples: Variable, _: Condition, choose: (ClosedRange<Int>, Int) -> Int, noise: (Shape) -> Variable
    ) -> Variable {
        var values = decode(examples)
        // A student that is not rounded here learns to add the data's errors of rounding, and its file would have them twice.
        if let (least, step) = levels {
            let errors = values.value.elements.map { -(($0 - least) / step).remainder(dividingBy: 1) }
            let steps = add(Variable(Tensor(errors, values.shape)), scale(noise(values.shape), by: Self.noiseSteps))
            values = add(values, scale(steps, by: step))
        }
        let around = part(choose)(values)
        let rows = reshape(around, Shape(around.value.count / neighbourhood.count, neighbourhood.count))
        let x = linear(rows, weight: Variable(matrix), bias: nil)
        let y = Tensor(x.value.elements, Shape(examples.shape[0], lattice.cellCount * channelCount))
        VectorMath.inverseHyperbolicSines(y.pointer, count: y.count)
        return result(of: [x], y) { slopes in
            x.slot?.add(Tensor(zip(slopes.buffer, x.value.buffer).map { $0 / (1 + $1 * $1).squareRoot() }, x.shape))
        }
    }
}
