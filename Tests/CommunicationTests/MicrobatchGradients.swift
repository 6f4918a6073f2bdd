import DMDCommunication
import DMDCoordination
import DMDTensors

/// Made-up gradients whose sum depends on the order of its additions.
enum MicrobatchGradients {
    /// Values of either sign over twelve binary orders of magnitude.
    static func value(step: Int, microbatch: Int, element: Int) -> Float {
        var bits =
            UInt64(truncatingIfNeeded: (step &* 1009 &+ microbatch) &* 1_000_003 &+ element) &* 0x9E37_79B9_7F4A_7C15
        bits ^= bits >> 29
        bits &*= 0xBF58_476D_1CE4_E5B9
        bits ^= bits >> 32
        let mantissa = Float(Int32(truncatingIfNeeded: bits)) / Float(Int32.max)
        return mantissa * Float(1 << (bits >> 60 & 0xF))
    }

    /// The sum in tree order, by recursion.
    static func naiveSum(step: Int, microbatches: Range<Int>, elementCount: Int) -> [Float] {
        guard microbatches.count > 1 else {
            return (0..<elementCount).map { value(step: step, microbatch: microbatches.lowerBound, element: $0) }
        }
        let middle = (microbatches.lowerBound + microbatches.upperBound) / 2
        let left = naiveSum(step: step, microbatches: microbatches.lowerBound..<middle, elementCount: elementCount)
        let right = naiveSum(step: step, microbatches: middle..<microbatches.upperBound, elementCount: elementCount)
        return zip(left, right).map { $0 + $1 }
    }

    /// A network with tensors of these sizes.
    static func layout(_ sizes: [Int]) -> ParameterLayout {
        var layout = ParameterLayout()
        for (index, size) in sizes.enumerated() { _ = layout.add("\(index)", [size], .zeros) }
        return layout
    }

    /// A reduction of one network with one metric, of which every rank gets the whole sum.
    static func reduction(
        _ mode: ReductionMode, of layout: ParameterLayout, microbatchCount: Int, _ link: any Link
    ) -> GradientReduction {
        GradientReduction(
            mode, of: [SummedNetwork(layout, rankCount: link.machines.rankCount, metricCount: 1)],
            microbatchCount: microbatchCount, link: link)
    }

    /// One step of a worker's life: adds every own microbatch, with one metric, and returns the total. With `isEarly`, the
    /// gradient is announced from its end on, as in a backward pass, and the link works in the background.
    static func reduce(step: Int, with reduction: GradientReduction, isEarly: Bool = false) throws -> [Float] {
        var total: [Float] = []
        try reduction.sum(0) { microbatch, gradient in
            for element in (0..<gradient.count).reversed() {
                gradient.buffer[element] += value(step: step, microbatch: microbatch, element: element)
                guard isEarly else { continue }
                reduction.gradientIsComplete(of: 0, except: RangeSet(0..<element))
                reduction.agenda.advance()
            }
            return [value(step: step, microbatch: microbatch, element: gradient.count)]
        } then: {
            total = $0.gradient.onHost.elements + $0.metrics
        }
        try reduction.agenda.finish()
        return total
    }
}
