/// A call of a kernel with random arguments. `dmd2 bench kernels` times it, and tests compare both forms of the kernel.
package struct KernelCase {
    /// Gives memory with random numbers, which must live as long as the case.
    package typealias NewArray = (_ count: Int, _ type: ElementType) -> ActivationPointer

    /// What the call writes.
    package let results: [(start: ActivationPointer, count: Int)]
    /// Must be called once before: it packs the weights of a convolution.
    package let prepare: () -> Void
    package let run: () -> Void

    package init(
        _ results: [(start: ActivationPointer, count: Int)], prepare: @escaping () -> Void = {},
        run: @escaping () -> Void
    ) {
        (self.results, self.prepare, self.run) = (results, prepare, run)
    }

    /// The kernels that it calls, with the sizes.
    package var calls: [KernelCall] { Array(KernelCall.trace(run).keys) }
}

extension KernelCase {
    /// The passes of a convolution, and the packing of its weights.
    package static func convolution(
        _ shape: ConvolutionShape, _ type: ElementType, addsToResult: Bool = false, method: ConvolutionMethod? = nil,
        _ new: NewArray
    ) -> [KernelCase] {
        let plan = Convolution.plan(shape, image: type, method: method)
        let (imageCount, resultCount) = (shape.imageSizes.reduce(1, *), shape.resultSizes.reduce(1, *))
        let weightCount = shape.weightSizes.reduce(1, *)
        let (x, y) = (new(imageCount, type), new(resultCount, type))
        let (weights, bias) = (new(weightCount, .float32), new(shape.outputChannels, .float32))
        let scratch = new(plan.gradientScratchCount, .float32).floats
        func packing(_ direction: PackedLayout.Direction) -> (packed: UnsafeMutableRawPointer, pack: () -> Void) {
            let packed = new((plan.packedLayout(direction).byteCount + 3) / 4, .float32).address
            return (packed, { plan.pack(weights.floats, direction, into: packed) })
        }
        let (forward, backward) = (packing(.forward), packing(.backward))
        return [
            KernelCase([(y, resultCount)], prepare: forward.pack) {
                plan.forward(x, packed: forward.packed, bias: bias.floats, into: y, addsToResult: addsToResult)
            },
            KernelCase([(x, imageCount)], prepare: backward.pack) {
                plan.backwardData(y, packed: backward.packed, into: x)
            },
            KernelCase([(weights, weightCount), (bias, shape.outputChannels)]) {
                plan.backwardWeights(x, gradient: y, weights: weights.floats, bias: bias.floats, scratch: scratch)
            },
            // A device needs no packing, so these have no results to compare.
            KernelCase([], run: forward.pack), KernelCase([], run: backward.pack),
        ]
    }

    /// Both passes in their order. With `isWhole`, the second one also adds the gradient of a residual path, and restores the result.
    package static func normalization(
        _ kernel: GroupNormalization, _ type: ElementType, isModulated: Bool = true, isWhole: Bool = false,
        _ new: NewArray
    ) -> [KernelCase] {
        let (count, channels) = (kernel.samples * kernel.pixels * kernel.channels, kernel.channels)
        let (x, y, dy, dx) = (new(count, type), new(count, type), new(count, type), new(count, type))
        func floats(_ count: Int) -> ActivationPointer { new(count, .float32) }
        let (gamma, beta, dGamma, dBeta) = (floats(channels), floats(channels), floats(channels), floats(channels))
        let modulationCount = 2 * kernel.samples * channels
        let modulation = isModulated ? (value: floats(modulationCount), gradient: floats(modulationCount)) : nil
        let affine = GroupNormalization.Affine(gamma: gamma.floats, beta: beta.floats)
        let statistics = GroupNormalization.Statistics(
            mean: floats(kernel.samples * kernel.groups).floats, rstd: floats(kernel.samples * kernel.groups).floats)
        let factors = modulation.map { UnsafePointer($0.value.floats) }
        return [
            KernelCase([(y, count)]) {
                kernel.forward(x, affine, modulation: factors, into: y, statistics: statistics)
            },
            KernelCase(
                [(dx, count), (dGamma, channels), (dBeta, channels)] + (isWhole ? [(y, count)] : [])
                    + (modulation.map { [($0.gradient, modulationCount)] } ?? [])
            ) {
                kernel.backward(
                    x, affine, modulation: factors, statistics: statistics, gradient: dy, adding: isWhole ? dy : nil,
                    into: dx, restoring: isWhole ? y : nil,
                    .init(gamma: dGamma.floats, beta: dBeta.floats, modulation: modulation?.gradient.floats))
            },
        ]
    }

    /// Both passes in their order. The operands lie in one array: first all queries, then keys and values side by side. With `isJoined`,
    /// all three are side by side.
    package static func attention(
        _ kernel: Attention, _ type: ElementType, isJoined: Bool = false, keyCounts: UnsafePointer<Float>? = nil,
        _ new: NewArray
    ) -> [KernelCase] {
        let (channels, queryCount) = (kernel.channels, kernel.samples * kernel.queries * kernel.channels)
        let count = queryCount + 2 * kernel.samples * kernel.keys * channels
        let (x, dx) = (new(count, type), new(count, type))
        let (y, dy) = (new(queryCount, type), new(queryCount, type))
        let logSums = new(kernel.logSumCount, .float32)
        func operands(_ x: ActivationPointer) -> Attention.Operands {
            let stride = (isJoined ? 3 : 2) * channels
            let keys = x + (isJoined ? channels : queryCount)
            return .init(
                queries: .init(x, stride: isJoined ? stride : channels), keys: .init(keys, stride: stride),
                values: .init(keys + channels, stride: stride), keyCounts: keyCounts)
        }
        return [
            KernelCase([(y, queryCount), (logSums, kernel.logSumCount)]) {
                kernel.forward(operands(x), into: y, logSums: logSums.floats)
            },
            KernelCase([(dx, count)]) {
                kernel.backward(operands(x), logSums: logSums.floats, gradient: dy, into: operands(dx))
            },
        ]
    }

    /// A product that is added to a part of the old content, unless `beta` is 0.
    package static func matrixProduct(
        rows: Int, inner: Int, columns: Int, transposedA: Bool = false, transposedB: Bool = false, alpha: Float = 1,
        beta: Float = 0, _ new: NewArray
    ) -> KernelCase {
        let (a, b) = (new(rows * inner, .float32).floats, new(inner * columns, .float32).floats)
        let c = new(rows * columns, .float32)
        return KernelCase([(c, rows * columns)]) {
            MatrixProduct.multiply(
                a, transposedA: transposedA, b, transposedB: transposedB, into: c.floats, rows: rows, inner: inner,
                columns: columns, alpha: alpha, beta: beta)
        }
    }

    package static func add(count: Int, _ type: ElementType, _ new: NewArray) -> KernelCase {
        let (x, y) = (new(count, type), new(count, type))
        return KernelCase([(y, count)]) { Elementwise.add(x, y, into: y, count: count) }
    }
}
