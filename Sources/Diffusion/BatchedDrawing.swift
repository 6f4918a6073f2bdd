package import DMDTensors

/// Draws images a batch at a time, so that memory does not grow with their number.
///
/// The unit noise of image i is a function of the seed and i alone. So the size of a batch changes an image only by
/// rounding.
package struct BatchedDrawing {
    /// Makes an image for each entry of a condition. It asks for the unit noise of these images by its number, as
    /// ``StudentSampler`` and ``HeunSampler`` do. Shapes: noise and result `[N, H, W, C]`.
    package typealias Generator = (_ condition: Condition, _ noise: (Int) -> Tensor) -> Tensor

    private let imageShape: [Int]
    private let seed: UInt64
    private let purpose: RandomPurpose
    private let batch: Int
    private let first: Int

    /// Images of the shape that `denoiser` makes, at most `batch` at a time. The noise of the first has the number `first`.
    package init(_ denoiser: Denoiser, seed: UInt64, purpose: RandomPurpose, batch: Int, first: Int = 0) {
        precondition(batch >= 1, "BatchedDrawing: batches of \(batch)")
        imageShape = Array(denoiser.shape(1).list.dropFirst())
        (self.seed, self.purpose, self.batch, self.first) = (seed, purpose, batch, first)
    }

    /// Draws some of the images that `condition` describes, all at once.
    package func images(_ range: Range<Int>, of condition: Condition, _ generate: Generator) -> Tensor {
        generate(condition[range]) { number in
            RandomStream(seed: seed, purpose: purpose, draw: number)
                .normal(Shape([range.count] + imageShape), step: 0, firstSample: first + range.lowerBound)
        }
    }

    /// Draws all images that `condition` describes, and passes each batch to `use`.
    package func forEachBatch(
        of condition: Condition, _ generate: Generator, use: (_ range: Range<Int>, _ images: Tensor) throws -> Void
    ) rethrows {
        for start in stride(from: 0, to: condition.count, by: batch) {
            let range = start..<min(condition.count, start + batch)
            try use(range, images(range, of: condition, generate))
        }
    }
}
