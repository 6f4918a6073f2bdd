import DMDKernels
import DMDTensors

/// How strong the patterns of some data are, in the networks' numbers. The noise levels of a run follow from it.
package struct Spectrum: Sendable, Equatable, Encodable {
    /// The root of the mean variance of a number.
    package let deviation: Double
    /// The deviation along the first principal component: the noise that hides it.
    package let leadingDeviation: Double

    package init(deviation: Double, leadingDeviation: Double) {
        (self.deviation, self.leadingDeviation) = (deviation, leadingDeviation)
    }

    /// Finds the first component by power iteration. Traps: without examples.
    package init(of examples: [[Float]]) {
        let (count, width) = (examples.count, examples[0].count)
        let rows = Variable(Tensor(examples.flatMap(\.self), Shape(1, 1, count, width)))
        let centred = addToPixels(rows, reshape(scale(meanOfPixels(rows), by: -1), Shape(1, width))).value
        func norm(_ x: Tensor) -> Double { OptimizerStep.sumOfSquares(x.pointer, count: x.count).squareRoot() }
        var direction = RandomStream(seed: 1, purpose: .checkNoise).normal(Shape(1, width), step: 0, firstSample: 0)
        let projections = Tensor(repeating: 0, Shape(count))
        for _ in 0..<20 where norm(direction) > 0 {
            direction = scale(Variable(direction), by: Float(1 / norm(direction))).value
            MatrixProduct.multiply(
                centred.pointer, direction.pointer, into: projections.pointer, rows: count, inner: width, columns: 1)
            MatrixProduct.multiply(
                projections.pointer, centred.pointer, into: direction.pointer, rows: 1, inner: count, columns: width)
        }
        deviation = norm(centred) / Double(count * width).squareRoot()
        leadingDeviation = norm(projections) / Double(count).squareRoot()
    }
}
