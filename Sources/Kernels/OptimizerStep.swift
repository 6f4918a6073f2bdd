package import DMDDevices
import Glibc

/// The updates of trained weights, each one pass over flat buffers.
package enum OptimizerStep {
    /// The coefficients of one AdamW step.
    ///
    /// Formula (Loshchilov and Hutter 2019, algorithm 2): w -= lr decay w; m = b1 m + (1 - b1) g;
    /// v = b2 v + (1 - b2) g²; w -= lr m / (1 - b1^t) / (sqrt(v / (1 - b2^t)) + epsilon).
    package struct AdamW {
        /// Learning rate, decay rates of the moments, and the term that keeps the quotient finite.
        package let learningRate: Float, beta1: Float, beta2: Float, epsilon: Float
        /// Decoupled weight decay, a share of the weight per unit of learning rate.
        package let weightDecay: Float
        /// The factor for each gradient: the mean over microbatches and the clipping together.
        package let gradientScale: Float
        /// The number of this update of this network, from 1.
        package let update: Int

        package init(
            learningRate: Float, beta1: Float, beta2: Float, epsilon: Float, weightDecay: Float, gradientScale: Float,
            update: Int
        ) {
            precondition(update >= 1, "OptimizerStep.AdamW: update \(update) is less than 1")
            (self.learningRate, self.beta1, self.beta2, self.epsilon) = (learningRate, beta1, beta2, epsilon)
            (self.weightDecay, self.gradientScale, self.update) = (weightDecay, gradientScale, update)
        }

        /// lr / (1 - b1^t).
        var stepSize: Float { Float(Double(learningRate) / (1 - pow(Double(beta1), Double(update)))) }
        /// 1 / √(1 - b2^t).
        var rootScale: Float { Float(1 / (1 - pow(Double(beta2), Double(update))).squareRoot()) }
        /// The share of a weight that weight decay leaves.
        var weightKeep: Float { 1 - learningRate * weightDecay }
    }

    /// A pass that reads or writes `arrays` arrays. Devices have programs of their own, see below.
    @inline(always)
    private static func pass(_ name: Kernel, arrays: Int, count: Int, _ computed: () -> Void) {
        kernel(name, byteCount: 4 * arrays * count, .optimizer) { _ in
            preconditionFailure("OptimizerStep: a device calls its own form")
        } computed: {
            computed()
        }
    }

    /// Updates weights and moments in place, and also the moving average of the weights if there is one.
    ///
    /// Formula of the average: a = keep a + (1 - keep) w, keep being `averageKeep`.
    package static func adamW(
        _ weights: UnsafeMutablePointer<Float>, gradient: UnsafePointer<Float>,
        firstMoment: UnsafeMutablePointer<Float>, secondMoment: UnsafeMutablePointer<Float>,
        average: UnsafeMutablePointer<Float>?, averageKeep: Float, count: Int, _ step: AdamW
    ) {
        // Weights and moments are read and written, like an average. The gradient is read.
        pass(.adamW, arrays: average == nil ? 7 : 9, count: count) {
            let (stepSize, rootScale, keep) = (step.stepSize, step.rootScale, step.weightKeep)
            let (beta1, beta2, epsilon, scale) = (step.beta1, step.beta2, step.epsilon, step.gradientScale)
            ThreadPool.forRanges(count, grain: 65_536) { range in
                Chunk.forEach(range.count) { offset, lanes in
                    let index = range.lowerBound + offset
                    let g = Chunk.load(gradient + index, lanes) * scale
                    let m = Chunk.load(firstMoment + index, lanes) * beta1 + g * (1 - beta1)
                    let v = Chunk.load(secondMoment + index, lanes) * beta2 + (g * g) * (1 - beta2)
                    let denominator = VectorMath.squareRoot(v) * rootScale + epsilon
                    let w = Chunk.load(weights + index, lanes) * keep - m * stepSize / denominator
                    Chunk.store(m, firstMoment + index, lanes)
                    Chunk.store(v, secondMoment + index, lanes)
                    Chunk.store(w, weights + index, lanes)
                    if let average {
                        let a = Chunk.load(average + index, lanes)
                        Chunk.store(w + (a - w) * averageKeep, average + index, lanes)
                    }
                }
            }
        }
    }

    /// Moves a moving average towards the weights: a = keep a + (1 - keep) w. It gives the same bits as the pass above.
    package static func average(
        _ average: UnsafeMutablePointer<Float>, towards weights: UnsafePointer<Float>, keep: Float, count: Int
    ) {
        pass(.movingAverage, arrays: 3, count: count) {
            ThreadPool.forRanges(count, grain: 65_536) { range in
                Chunk.forEach(range.count) { offset, lanes in
                    let index = range.lowerBound + offset
                    let w = Chunk.load(weights + index, lanes)
                    let a = Chunk.load(average + index, lanes)
                    Chunk.store(w + (a - w) * keep, average + index, lanes)
                }
            }
        }
    }

    /// The sum of squares. It adds fixed pieces in double precision, so it depends only on the values.
    package static func sumOfSquares(_ x: UnsafePointer<Float>, count: Int) -> Double {
        sumsOfSquares(x, in: pieces(of: 0..<count)).reduce(0, +)
    }

    /// The pieces of a tensor whose squares are summed by one thread each.
    package static func pieces(of tensor: Range<Int>) -> [Range<Int>] {
        let length = 65_536
        return stride(from: tensor.lowerBound, to: tensor.upperBound, by: length).map {
            $0..<min($0 + length, tensor.upperBound)
        }
    }

    /// The sum of squares of each piece.
    package static func sumsOfSquares(_ x: UnsafePointer<Float>, in pieces: [Range<Int>]) -> [Double] {
        withUnsafeTemporaryAllocation(of: Double.self, capacity: pieces.count) { sums in
            sums.initialize(repeating: 0)
            pass(.sumOfSquares, arrays: 1, count: pieces.reduce(0) { $0 + $1.count }) {
                ThreadPool.forEach(pieces.count) { index in
                    var total = SIMD16<Double>.zero
                    let piece = pieces[index]
                    Chunk.forEach(piece.count) { offset, lanes in
                        let value = SIMD16<Double>(Chunk.load(x + piece.lowerBound + offset, lanes))
                        total += value * value
                    }
                    sums[index] = total.sum()
                }
            }
            return Array(sums.prefix(pieces.count))
        }
    }
}

// MARK: - For devices

extension OptimizerStep {
    package typealias Value = StableHLOModule.Value

    /// The numbers of a step that ``adamW(_:gradient:firstMoment:secondMoment:average:numbers:)`` reads. They are an
    /// argument, so one program serves all steps.
    package static func numbers(_ step: AdamW, averageKeep: Float) -> [Float] {
        [
            step.gradientScale, step.beta1, 1 - step.beta1, step.beta2, 1 - step.beta2, step.rootScale, step.epsilon,
            step.stepSize, step.weightKeep, averageKeep,
        ]
    }

    /// The same update as a program. Returns the new weights, moments and average.
    package static func adamW(
        _ weights: Value, gradient: Value, firstMoment: Value, secondMoment: Value, average: Value?, numbers: Value
    ) -> [Value] {
        let numbers = (0..<10).map { numbers.number($0, for: weights) }
        let g = gradient * numbers[0]
        let m = firstMoment * numbers[1] + g * numbers[2]
        let v = secondMoment * numbers[3] + g * g * numbers[4]
        let w = weights * numbers[8] - m * numbers[7] / (v.sqrt() * numbers[5] + numbers[6])
        return [w, m, v] + (average.map { [w + ($0 - w) * numbers[9]] } ?? [])
    }

    /// The same move of a moving average as a program. `keep` has one element.
    package static func average(_ average: Value, towards weights: Value, keep: Value) -> Value {
        weights + (average - weights) * keep.number(0, for: weights)
    }
}

extension StableHLOModule.Value {
    /// An element of a list, for each element of another array.
    fileprivate func number(_ index: Int, for other: Self) -> Self {
        slice(index..<index + 1, axis: 0).reshape([]).broadcastInDim(other.shape, axes: [])
    }
}
