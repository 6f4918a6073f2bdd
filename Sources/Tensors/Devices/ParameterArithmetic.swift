package import DMDKernels

/// Arithmetic on the flat vectors of a network: gradients, weights, moments and averages.
///
/// It has a form for the host and one for a device. ``NetworkWeights/arithmetic`` is that of the place where the network
/// computes. So whoever trains a network need not know where its numbers are.
package protocol ParameterArithmetic {
    /// Sets `sum` to zero, and then adds all gradients that `body` adds to the tensor it gets. On a device that tensor has only
    /// an address, and nothing but networks may add to it.
    func accumulate(in sum: ParameterValues, _ body: (_ gradient: Tensor) throws -> Void) rethrows

    /// Adds `other` to `sum`. Afterwards `other` is as after ``ParameterValues/forget()``.
    func add(_ other: ParameterValues, to sum: ParameterValues)

    /// The sum of squares of each range. A device holds the whole vector: it returns the total for the first, and zeros.
    func sumsOfSquares(of vector: ParameterValues, in ranges: [Range<Int>]) -> [Double]

    /// Takes a step of AdamW in these ranges, and moves the average if there is one: see ``OptimizerStep``.
    func adamW(
        _ weights: ParameterValues, gradient: ParameterValues, firstMoment: ParameterValues,
        secondMoment: ParameterValues, average: ParameterValues?, averageKeep: Float, in ranges: [Range<Int>],
        _ step: OptimizerStep.AdamW)

    /// a = keep a + (1 - keep) w for an average a of the weights w.
    func move(_ average: ParameterValues, towards weights: ParameterValues, keep: Float)
}

extension NetworkWeights {
    /// The arithmetic of the place where this network computes.
    package var arithmetic: any ParameterArithmetic {
        if let device { return device }
        return HostArithmetic()
    }
}

/// Works in the host's memory with our own kernels. It makes no copies.
package struct HostArithmetic: ParameterArithmetic {
    package init() {}

    package func accumulate(in sum: ParameterValues, _ body: (_ gradient: Tensor) throws -> Void) rethrows {
        sum.forget()
        let gradient = sum.onHost
        Elementwise.fill(gradient.pointer, with: 0, count: gradient.count)
        try body(gradient)
    }

    package func add(_ other: ParameterValues, to sum: ParameterValues) {
        let target = sum.onHost
        Elementwise.add(target.pointer, other.onHost.pointer, into: target.pointer, count: target.count)
        sum.hasChangedOnHost()
    }

    package func sumsOfSquares(of vector: ParameterValues, in ranges: [Range<Int>]) -> [Double] {
        OptimizerStep.sumsOfSquares(vector.onHost.pointer, in: ranges)
    }

    package func adamW(
        _ weights: ParameterValues, gradient: ParameterValues, firstMoment: ParameterValues,
        secondMoment: ParameterValues, average: ParameterValues?, averageKeep: Float, in ranges: [Range<Int>],
        _ step: OptimizerStep.AdamW
    ) {
        for range in ranges {
            func start(_ vector: ParameterValues) -> UnsafeMutablePointer<Float> {
                vector.onHost.pointer + range.lowerBound
            }
            OptimizerStep.adamW(
                start(weights), gradient: start(gradient), firstMoment: start(firstMoment),
                secondMoment: start(secondMoment), average: average.map(start), averageKeep: averageKeep,
                count: range.count, step)
        }
        for vector in [weights, firstMoment, secondMoment] { vector.hasChangedOnHost() }
        average?.hasChangedOnHost()
    }

    package func move(_ average: ParameterValues, towards weights: ParameterValues, keep: Float) {
        OptimizerStep.average(
            average.onHost.pointer, towards: weights.onHost.pointer, keep: keep, count: average.count)
        average.hasChangedOnHost()
    }
}
