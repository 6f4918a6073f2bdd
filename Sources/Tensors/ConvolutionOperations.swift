package import DMDKernels

/// The packed forms of one convolution's weights, one for each layout and direction, remade when the weights change.
package final class PackedWeights {
    /// The forms that stay from call to call. Others are remade for each, which takes time, but only the memory of one layer.
    package enum Keeping: Sendable {
        case all, nothing
        /// That of the forward pass. The backward pass makes its own from it, if it can.
        case forward
    }

    private struct Entry {
        var version: Int
        let storage: Storage
    }
    private var forms: [PackedLayout: Entry] = [:]
    private let keeping: Keeping

    package init(keeping: Keeping = .all) { self.keeping = keeping }

    /// Gives the memory of all forms back.
    package func removeAll() { forms.removeAll(keepingCapacity: true) }

    fileprivate func form(
        _ direction: PackedLayout.Direction, _ plan: Convolution, _ weight: ConvolutionWeight, _ order: ChannelOrder,
        version: Int
    ) -> Storage {
        let layout = plan.packedLayout(direction)
        // A program for a device must read the weights itself.
        let known = KernelCall.tracedMemory == nil ? forms[layout] : nil
        if let known, known.version == version { return known.storage }
        let storage = known?.storage ?? StoragePool.take((layout.byteCount + 3) / 4)
        if keeping == .forward, direction == .backward, plan.canRepack, KernelCall.tracedMemory == nil,
            let forward = forms[plan.packedLayout(.forward)], forward.version == version
        {
            plan.repack(forward.storage.pointer, into: storage.pointer)
            return storage
        }
        let ordered = order.applied(to: weight.values())
        withExtendedLifetime(ordered) { plan.pack(ordered.pointer, direction, into: storage.pointer) }
        if keeping != .nothing, KernelCall.tracedMemory == nil {
            forms[layout] = Entry(version: version, storage: storage)
        }
        return storage
    }
}

/// The weight of a convolution: `[K, C, k, k]`, or `[K, C]` for a kernel of 1.
package struct ConvolutionWeight {
    /// `[K, C, k, k]`.
    package let shape: Shape
    let slot: GradientSlot?
    /// Gives the values. Those of a frozen weight may lie in a file, and are read each time.
    let values: () -> Tensor

    package init(_ weight: Variable) {
        let value = weight.value.reshaped(Self.withKernel(weight.shape))
        (shape, slot, values) = (value.shape, weight.slot, { value })
    }

    /// A frozen weight of this shape, which `values` reads.
    package init(_ shape: Shape, values: @escaping () -> Tensor) {
        (self.shape, slot, self.values) = (Self.withKernel(shape), nil, values)
    }

    private static func withKernel(_ shape: Shape) -> Shape { shape.rank == 2 ? Shape(shape.list + [1, 1]) : shape }
}

/// The weights of one convolution and how they are applied; bias `[K]`.
package struct ConvolutionArguments {
    package let weight: ConvolutionWeight
    package let bias: Variable
    package let stride: Int
    package let padding: Int
    /// The padding below and to the right.
    package let endPadding: Int
    /// True if an image's last column touches the first. Then the image has no zeros to its left and right.
    package let wrapsColumns: Bool
    /// How the weight's output channels become the result's.
    package let order: ChannelOrder
    /// The layer's own forms of the weight, and a number that changes whenever its values do.
    package let packed: PackedWeights
    package let version: Int
    /// True if they never do, and there is memory for Winograd's form of them.
    var isFrozen = false

    package init(
        weight: ConvolutionWeight, bias: Variable, stride: Int, padding: Int, endPadding: Int? = nil,
        wrapsColumns: Bool = false, order: ChannelOrder = .unchanged, packed: PackedWeights, version: Int
    ) {
        (self.weight, self.bias) = (weight, bias)
        (self.stride, self.padding, self.endPadding) = (stride, padding, endPadding ?? padding)
        (self.wrapsColumns, self.order, self.packed, self.version) = (wrapsColumns, order, packed, version)
    }

    /// The primitives for an image of this shape and type.
    fileprivate func plan(_ image: Shape, _ type: ElementType, result: ElementType) -> Convolution {
        precondition(weight.shape[1] == image[3], "convolution: input \(image), weight \(weight.shape)")
        let shape = shape(image, type, result)
        return Convolution.plan(
            shape, image: type, result: result, method: isFrozen ? ConvolutionMethod(forFrozen: shape) : nil)
    }

    private func shape(_ image: Shape, _ type: ElementType, _ result: ElementType) -> ConvolutionShape {
        func shape(isWidened: Bool) -> ConvolutionShape {
            ConvolutionShape(
                samples: image[0], height: image[1], width: image[2] + (isWidened ? 2 * padding : 0),
                inputChannels: image[3], outputChannels: weight.shape[0], kernel: weight.shape[2], stride: stride,
                padding: padding, endPadding: endPadding, padsColumns: !isWidened)
        }
        guard wrapsColumns else { return shape(isWidened: false) }
        return (type == result ? shape(isWidened: false).wrapped : nil) ?? shape(isWidened: true)
    }

    /// Overwrites `addend` if nothing else uses its storage, and otherwise copies it.
    fileprivate func forward(_ x: Tensor, adding addend: consuming Tensor?, result type: ElementType) -> Tensor {
        let shape = shape(x.shape, x.elementType, type)
        let resultShape = Shape(x.shape[0], shape.outputHeight, shape.outputWidth, weight.shape[0])
        let adds = addend != nil
        var y = addend ?? Tensor(uninitialized: resultShape, type)
        precondition(
            y.shape == resultShape && y.elementType == type,
            "convolution: \(y.elementType) \(y.shape) added to \(type) \(resultShape)")
        y.makeUnique()
        let plan = plan(x.shape, x.elementType, result: type)
        let bias = order.applied(to: bias.value)
        let packed = packed.form(.forward, plan, weight, order, version: version)
        let image = shape.padsColumns ? x : x.withWrappedColumns(padding)
        withExtendedLifetime((image, bias, packed)) {
            plan.forward(
                image.activations, packed: packed.pointer, bias: bias.pointer, into: y.activations, addsToResult: adds)
        }
        return y
    }

    /// The gradient of the image, given that of the result in the image's type.
    fileprivate func backwardData(_ gradient: Tensor, image: Shape) -> Tensor {
        let shape = shape(image, gradient.elementType, gradient.elementType)
        let dx = Tensor(uninitialized: Shape(image[0], image[1], shape.width, image[3]), gradient.elementType)
        let plan = plan(image, gradient.elementType, result: gradient.elementType)
        let packed = packed.form(.backward, plan, weight, order, version: version)
        withExtendedLifetime(packed) {
            plan.backwardData(gradient.activations, packed: packed.pointer, into: dx.activations)
        }
        return shape.padsColumns ? dx : dx.withFoldedColumns(padding)
    }

    /// Adds to the gradients of weight and bias if they are tracked.
    fileprivate func backwardWeights(_ x: Tensor, gradient: Tensor) {
        guard let slot = weight.slot else { return }
        let plan = plan(x.shape, x.elementType, result: x.elementType)
        let scratch = StoragePool.take(plan.gradientScratchCount)
        let image = shape(x.shape, x.elementType, x.elementType).padsColumns ? x : x.withWrappedColumns(padding)
        func add(weights: UnsafeMutablePointer<Float>, bias: UnsafeMutablePointer<Float>?) {
            withExtendedLifetime((image, scratch)) {
                plan.backwardWeights(
                    image.activations, gradient: gradient.activations, weights: weights, bias: bias,
                    scratch: scratch.pointer)
            }
        }
        if order == .unchanged {
            add(weights: slot.accumulator, bias: bias.slot?.accumulator)
        } else {
            let weightGradient = Tensor(repeating: 0, weight.shape)
            let biasGradient = Tensor(repeating: 0, bias.shape)
            withExtendedLifetime((weightGradient, biasGradient)) {
                add(weights: weightGradient.pointer, bias: biasGradient.pointer)
            }
            order.addReversed(weightGradient, to: slot.accumulator)
            if let slot = bias.slot { order.addReversed(biasGradient, to: slot.accumulator) }
        }
    }
}

/// Two-dimensional convolution, plus `addend` if there is one.
///
/// Shapes: x `[N, H, W, C]`, addend and result `[N, OH, OW, K]`. The result has the element type `type`, by default
/// that of x; the addend has the result's.
package func convolution(
    _ x: Variable, _ arguments: ConvolutionArguments, adding addend: consuming Variable? = nil,
    as type: ElementType? = nil
) -> Variable {
    let addendSlot = addend?.slot
    let addend = addend?.value
    let y = arguments.forward(x.value, adding: addend, result: type ?? x.value.elementType)
    let slots = [x.slot, arguments.weight.slot, arguments.bias.slot, addendSlot]
    return result(ofSlots: slots, y) { gradient in
        addendSlot?.add(gradient)
        let gradient = gradient.converted(to: x.value.elementType)
        arguments.backwardWeights(x.value, gradient: gradient)
        x.slot?.add(arguments.backwardData(gradient, image: x.shape))
    }
}

/// A group normalisation's weights and what follows it: gamma and beta `[C]`, modulation `[N, 2C]` (scale, then shift).
package struct NormalizationArguments {
    package let gamma: Variable
    package let beta: Variable
    package let modulation: Variable?
    package let groups: Int
    package let epsilon: Float
    /// True if SiLU follows.
    package let activates: Bool

    package init(
        gamma: Variable, beta: Variable, modulation: Variable?, groups: Int, epsilon: Float, activates: Bool
    ) {
        (self.gamma, self.beta, self.modulation) = (gamma, beta, modulation)
        (self.groups, self.epsilon, self.activates) = (groups, epsilon, activates)
    }

    fileprivate var inputs: [Variable] { [gamma, beta] + (modulation.map { [$0] } ?? []) }

    fileprivate var affine: GroupNormalization.Affine {
        .init(gamma: gamma.value.pointer, beta: beta.value.pointer)
    }

    fileprivate func kernel(_ x: Tensor) -> GroupNormalization {
        if let modulation {
            precondition(
                modulation.shape == Shape(x.shape[0], 2 * x.shape[3]),
                "groupNormalization: modulation \(modulation.shape) of \(x.shape)")
        }
        return GroupNormalization(
            samples: x.shape[0], pixels: x.shape[1] * x.shape[2], channels: x.shape[3], groups: groups,
            epsilon: epsilon, activates: activates)
    }

    fileprivate func forward(_ x: Tensor) -> (result: Tensor, statistics: Tensor) {
        let y = Tensor(uninitialized: x.shape, x.elementType)
        let statistics = Tensor(uninitialized: Shape(2, x.shape[0], groups))
        kernel(x).forward(
            x.activations, affine, modulation: modulation.map { UnsafePointer($0.value.pointer) },
            into: y.activations, statistics: Self.pointers(statistics))
        return (y, statistics)
    }

    /// Adds to the gradients of x and of the weights. With `restoresResult`, `gradient` then holds the forward pass's
    /// result.
    fileprivate func backward(_ x: Variable, _ statistics: Tensor, gradient: Tensor, restoresResult: Bool) {
        let dx = Tensor(uninitialized: x.shape, x.value.elementType)
        let addend = x.slot?.take()
        let modulationGradient = modulation?.slot.map { _ in
            Tensor(uninitialized: Shape(x.shape[0], 2 * x.shape[3]))
        }
        withExtendedLifetime(addend) {
            kernel(x.value).backward(
                x.value.activations, affine, modulation: modulation.map { UnsafePointer($0.value.pointer) },
                statistics: Self.pointers(statistics), gradient: gradient.activations, adding: addend?.activations,
                into: dx.activations, restoring: restoresResult ? gradient.activations : nil,
                .init(
                    gamma: gamma.slot?.accumulator, beta: beta.slot?.accumulator,
                    modulation: modulationGradient?.pointer))
        }
        x.slot?.add(dx)
        if let modulationGradient { modulation?.slot?.add(modulationGradient) }
    }

    private static func pointers(_ statistics: Tensor) -> GroupNormalization.Statistics {
        .init(mean: statistics.pointer, rstd: statistics.pointer + statistics.count / 2)
    }
}

/// Group normalisation, modulation and SiLU in one: see `Kernels.GroupNormalization` for the formula.
///
/// Shapes: x and result `[N, H, W, C]`.
package func groupNormalization(_ x: Variable, _ arguments: NormalizationArguments) -> Variable {
    let (y, statistics) = arguments.forward(x.value)
    return result(of: [x] + arguments.inputs, y) { gradient in
        arguments.backward(x, statistics, gradient: gradient, restoresResult: false)
    }
}

/// Group normalisation with what follows it. Then a change of resolution, if `resampling` is given, and a convolution.
///
/// This is one operation, so that the result of the normalisation need not be kept. The backward pass computes it again
/// in the memory of its gradient. It then takes the gradient of the convolution's weight.
/// Shapes: x `[N, H, W, C]`, addend and result `[N, OH, OW, K]`; types as in ``convolution(_:_:adding:as:)``.
package func normalizedConvolution(
    _ x: Variable, _ normalization: NormalizationArguments, resampling: ResolutionChange? = nil,
    _ arguments: ConvolutionArguments, adding addend: consuming Variable? = nil, as type: ElementType? = nil
) -> Variable {
    let addendSlot = addend?.slot
    let addend = addend?.value
    let elementType = x.value.elementType
    let (normalized, statistics) = normalization.forward(x.value)
    let read = resampling?.applied(to: normalized) ?? normalized
    let readShape = read.shape
    let y = arguments.forward(read, adding: addend, result: type ?? elementType)
    let slots = [x.slot, arguments.weight.slot, arguments.bias.slot, addendSlot] + normalization.inputs.map(\.slot)
    return result(ofSlots: slots, y) { gradient in
        addendSlot?.add(gradient)
        let gradient = gradient.converted(to: elementType)
        var between = arguments.backwardData(gradient, image: readShape)
        if let resampling { between = resampling.gradient(between) }
        let tracksWeight = arguments.weight.slot != nil
        normalization.backward(x, statistics, gradient: between, restoresResult: tracksWeight)
        if tracksWeight {
            if let resampling { between = resampling.applied(to: between) }
            arguments.backwardWeights(between, gradient: gradient)
        }
    }
}

/// How the first axis of a weight, its output channels, becomes the channels of a result.
package enum ChannelOrder: Sendable, Equatable {
    case unchanged
    /// Channels that alternate between `count` kinds (q, k, v, q, k, v, ...) come out kind after kind, so that each
    /// kind is one contiguous run per pixel.
    case separated(kinds: Int)

    /// The weight, or bias, with its rows in the result's order.
    func applied(to weight: Tensor) -> Tensor {
        guard case .separated(let kinds) = self else { return weight }
        return reordered(weight, perKind(weight, kinds), kinds)
    }

    /// Adds a gradient in the result's order to one in the weight's.
    func addReversed(_ gradient: Tensor, to sum: UnsafeMutablePointer<Float>) {
        guard case .separated(let kinds) = self else {
            return Elementwise.add(sum, gradient.pointer, into: sum, count: gradient.count)
        }
        let ordered = reordered(gradient, kinds, perKind(gradient, kinds))
        withExtendedLifetime(ordered) { Elementwise.add(sum, $0.pointer, into: sum, count: $0.count) }
    }

    private func perKind(_ weight: Tensor, _ kinds: Int) -> Int {
        precondition(
            weight.shape[0].isMultiple(of: kinds), "ChannelOrder: \(weight.shape[0]) channels of \(kinds) kinds")
        return weight.shape[0] / kinds
    }

    /// Reads the rows as a table of `rows` and `columns`, and turns it.
    private func reordered(_ weight: Tensor, _ rows: Int, _ columns: Int) -> Tensor {
        let result = Tensor(uninitialized: weight.shape)
        ImageAxes.reorder(
            weight.activations, sizes: [rows, columns, weight.shape.countPerSample], order: [1, 0, 2],
            into: result.activations, samples: 1)
        return result
    }
}
