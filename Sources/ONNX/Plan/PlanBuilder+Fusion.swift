import DMDKernels

extension PlanBuilder {
    /// The steps for some results, where each has taken in the one before it, if one kernel does both and nothing else reads
    /// the value between them: norm, gamma, beta, SiLU, convolution, bias, residual.
    func fused(keeping results: [View]) -> [Step] {
        var steps = steps.needed(for: results)
        let readers = (steps.flatMap(\.operands) + results).reduce(into: [:]) { $0[$1.buffer, default: 0] += 1 }
        let producers = Dictionary(uniqueKeysWithValues: steps.indices.map { (steps[$0].result.buffer, $0) })
        for (index, step) in steps.enumerated() {
            // A residual's main branch usually comes last.
            for (place, operand) in step.operands.enumerated().reversed()
            where readers[operand.buffer] == 1 && isWhole(operand) {
                guard let first = producers[operand.buffer], let both = fusing(steps[first], into: step, at: place)
                else { continue }
                steps[index] = both
                break
            }
        }
        return steps.needed(for: results)
    }

    private func fusing(_ first: Step, into second: Step, at place: Int) -> Step? {
        var both = first
        both.result = second.result.with(first.result.strides)
        let other = second.operands[second.operands.count - 1 - place]
        let vector = channelVector(other, of: first.result)
        switch (first.operation, second.operation, vector) {
        case (.groupNorm(let norm), .map(.multiply, _, .replace), let gamma?)
        where !norm.activates && uniform(first.operands[1]) == 1 && uniform(first.operands[2]) == 0:
            both.operands[1] = gamma
        case (.groupNorm(let norm), .map(.add, _, .replace), let beta?)
        where !norm.activates && uniform(first.operands[2]) == 0:
            both.operands[2] = beta
        case (.groupNorm(var norm), .silu, _) where !norm.activates:
            norm.activates = true
            both.operation = .groupNorm(norm)
        case (.groupNorm(let norm), .convolution(var convolution), _)
        where place == 0 && first.result.sizes == second.operands[0].sizes:
            convolution.norm = norm
            let operands = [first.operands[0]] + second.operands[1...] + first.operands[1...]
            both = Step(operation: .convolution(convolution), operands: operands, result: second.result)
        // The kernel finds the gradient of the bias only together with that of the weight.
        case (.convolution, .map(.add, _, .replace), let bias?)
        where uniform(first.operands[2]) == 0 && dependence(first.operands[1]) == .weights
            && dependence(bias).isSubset(of: .weights):
            both.operands[2] = bias
        case (.convolution(var convolution), .map(.add, _, .replace), _) where !convolution.hasAddend && isWhole(other):
            convolution.hasAddend = true
            (both.operation, both.operands) = (.convolution(convolution), first.operands + [other])
        default: return nil
        }
        return both
    }

    /// The buffer of `x`, if `x` repeats all of it for each pixel of an image.
    private func channelVector(_ x: View, of image: View) -> View? {
        guard let channels = image.sizes.last, x.count == image.count, buffers[x.buffer].count == channels,
            let rows = x.strides.reshaped([x.count / channels, channels]),
            rows.sliced(axis: 0, from: 0, count: 1).isDense, rows.storedCount == channels
        else { return nil }
        return x.with(Strides([channels]))
    }
}
