import CDMDOneDNN
import DMDDevices
import Synchronization

/// A convolution of one shape and one type of image. It uses our own code (Winograd's algorithm,
/// ``PointwiseGradient``) if that applies, and otherwise oneDNN. Each has its own layout of the weights. Packing into it
/// is a separate call, so that weights that do not change are packed once.
///
/// Weights, bias and their gradients are float32 outside, whatever the type of the images; sums are float32 inside.
/// Threading: any thread may call it. Calls of oneDNN's primitives take the object's lock, because a primitive's
/// arguments are bound to it.
///
/// The output and the image's gradient do not depend on the number of threads. With oneDNN, the gradients of weights
/// and bias do, in their last bits, because each thread sums its own samples. The same number of threads always gives
/// the same bits.
package final class Convolution {
    /// The properties that distinguish one set of primitives from another.
    private struct Key: Hashable {
        let shape: ConvolutionShape
        let image: ElementType
        let result: ElementType
        var method: ConvolutionMethod?
    }
    private struct Cache: ~Copyable {
        var plans: [Key: Convolution] = [:]
    }
    private static let cache = Mutex(Cache())

    /// The primitives for `shape`, made at the first call.
    ///
    /// `image` is the type of the image, its gradient and the result's gradient. `result` is the type of the result, by
    /// default the same. Without a `method`, it is the usual one. Shapes that it does not support are direct.
    package static func plan(
        _ shape: ConvolutionShape, image: ElementType = .float32, result: ElementType? = nil,
        method: ConvolutionMethod? = nil
    ) -> Convolution {
        let key = Key(shape: shape, image: image, result: result ?? image, method: method)
        return cache.withLock { cache in
            if let plan = cache.plans[key] { return plan }
            let plan = Convolution(key, method ?? ConvolutionMethod(usualFor: shape, image))
            cache.plans[key] = plan
            return plan
        }
    }

    private let lock = Mutex(())
    private let key: Key
    private let winograd: WinogradConvolution?
    private let lean: LeanWinogradConvolution?
    /// What computes the gradient of the weights, if oneDNN does not.
    private let winogradGradient: WinogradConvolution?, pointwise: PointwiseGradient?
    private lazy var layouts = Layouts(key.shape, image: key.image, result: key.result)
    private lazy var forwardDescription = PrimitiveDescription(forward: layouts, adds: false)
    private lazy var forwardPass = ForwardPass(forwardDescription, layouts)
    private lazy var addingForwardPass = ForwardPass(
        PrimitiveDescription(forward: layouts, adds: true), layouts)
    private lazy var dataPass = DataPass(layouts, hint: forwardDescription)
    private lazy var transposedPass = TransposedPass(key.shape, key.image)
    private lazy var weightsPass = WeightsPass(layouts, hint: forwardDescription)
    private lazy var repacking = Packing(
        packing(.backward).target, from: forwardPass.packing.target, swapsChannels: transposedPass != nil)

    private init(_ key: Key, _ method: ConvolutionMethod) {
        self.key = key
        let method = key.shape.wrapsColumns ? .winograd : method
        winograd = method == .winograd && key.image == key.result ? WinogradConvolution(key.shape) : nil
        lean = method == .leanWinograd && key.image == key.result ? LeanWinogradConvolution(key.shape) : nil
        winogradGradient = winograd ?? lean.flatMap { $0.winograd.hasManyTiles ? $0.winograd : nil }
        pointwise = key.image == .float32 ? PointwiseGradient(key.shape) : nil
    }

    /// The layout of packed weights. Plans can share packed weights if their layouts are equal.
    package func packedLayout(_ direction: PackedLayout.Direction) -> PackedLayout {
        if let winograd { return PackedLayout(transformed: winograd.transformedWeightsCount, direction) }
        if let lean { return PackedLayout(transformed: lean.weightsCount, direction) }
        if KernelCall.areTraced { return PackedLayout(estimatedBytes: estimatedByteCount(key.image), direction) }
        return lock.withLock { _ in
            let layout = packing(direction).layout
            return direction == .backward && transposedPass != nil ? layout.transposed : layout
        }
    }

    private func packing(_ direction: PackedLayout.Direction) -> Packing {
        direction == .forward ? forwardPass.packing : transposedPass?.forward.packing ?? dataPass.packing
    }

    /// Packs OIHW weights for ``forward(_:packed:bias:into:addsToResult:)`` or ``backwardData(_:packed:into:)``.
    package func pack(
        _ weights: UnsafePointer<Float>, _ direction: PackedLayout.Direction, into packed: UnsafeMutableRawPointer
    ) {
        let shape = key.shape
        func byteCount() -> Int { 4 * shape.weightSizes.reduce(1, *) + packedLayout(direction).byteCount }
        kernel(.packing(direction, shape, key.image, byteCount: byteCount()), .packing) { memory in
            memory.pack(memory.read(weights, shape.weightSizes), into: packed)
        } computed: {
            if let winograd {
                winograd.transform(weights, direction, into: floats(packed))
            } else if let lean {
                lean.pack(weights, direction, into: floats(packed))
            } else {
                lock.withLock { _ in packing(direction)(weights, into: packed) }
            }
        }
    }

    /// True if ``repack(_:into:)`` works. Winograd's transforms of the two directions have other values.
    package var canRepack: Bool { winograd == nil }

    /// Packs weights for the backward pass that are packed for the forward pass already.
    package func repack(_ forward: UnsafeMutableRawPointer, into packed: UnsafeMutableRawPointer) {
        precondition(canRepack, "Convolution.repack: the weights of \(key.shape) are transformed")
        kernel(.packing(.backward, key.shape, key.image, byteCount: 2 * packedLayout(.backward).byteCount), .packing) {
            memory in
            memory.pack(memory.weights(packedInto: forward), into: packed)
        } computed: {
            if let lean {
                lean.repack(floats(forward), into: floats(packed))
            } else {
                lock.withLock { _ in repacking(forward, into: packed) }
            }
        }
    }

    /// Writes the output `[N, OH, OW, K]` for the image `[N, H, W, C]`; `bias` `[K]`.
    ///
    /// If `addsToResult` is true, the old content of the result is added to the sum before it is rounded and stored.
    package func forward(
        _ x: ActivationPointer, packed: UnsafeMutableRawPointer, bias: UnsafePointer<Float>,
        into result: ActivationPointer, addsToResult: Bool = false
    ) {
        kernel(.convolution(.forward, key.shape, key.image), .convolutionForward) { memory in
            var y = key.shape.forward(memory.read(x, key.shape.imageSizes), memory.weights(packedInto: packed))
            y = y + memory.read(bias, [key.shape.outputChannels]).broadcastInDim(y.shape, axes: [3])
            memory.write(addsToResult ? memory.readFloats(result, y.shape) + y : y, to: result)
        } computed: {
            if let winograd {
                winograd.forward(x, weights: floats(packed), bias: bias, into: result, addsToResult: addsToResult)
            } else if let lean {
                lean.convolve(x, .forward, weights: floats(packed), bias: bias, into: result, adds: addsToResult)
            } else {
                lock.withLock { _ in (addsToResult ? addingForwardPass : forwardPass).run(x, packed, bias, result) }
            }
        }
    }

    /// Writes the gradient of the image, given that of the output, both of the image's type.
    package func backwardData(
        _ gradient: ActivationPointer, packed: UnsafeMutableRawPointer, into result: ActivationPointer
    ) {
        kernel(.convolution(.backwardData, key.shape, key.image), .convolutionBackwardData) { memory in
            let gradient = memory.read(gradient, key.shape.resultSizes)
            memory.write(key.shape.backwardData(gradient, memory.weights(packedInto: packed)), to: result)
        } computed: {
            if let winograd {
                winograd.backwardData(gradient, weights: floats(packed), into: result)
            } else if let lean {
                lean.convolve(gradient, .backward, weights: floats(packed), bias: nil, into: result, adds: false)
            } else {
                lock.withLock { _ in
                    guard let transposedPass else { return dataPass.run(gradient, packed, result) }
                    transposedPass.forward.run(gradient, packed, transposedPass.noBias, result)
                }
            }
        }
    }

    /// The floats of scratch memory that ``backwardWeights(_:gradient:weights:bias:scratch:)`` needs.
    package var gradientScratchCount: Int {
        if winogradGradient != nil || pointwise != nil { return 0 }
        if KernelCall.areTraced { return estimatedByteCount(.float32) / 4 + key.shape.outputChannels }
        return lock.withLock { _ in weightsPass.scratchCount }
    }

    /// Adds the gradients of the weights (OIHW) and of the bias, given the image and the output's gradient, both of the
    /// image's type.
    package func backwardWeights(
        _ x: ActivationPointer, gradient: ActivationPointer, weights: UnsafeMutablePointer<Float>,
        bias biasGradient: UnsafeMutablePointer<Float>?, scratch: UnsafeMutablePointer<Float>
    ) {
        kernel(.convolution(.backwardWeights, key.shape, key.image), .convolutionBackwardWeights) { memory in
            let gradient = memory.read(gradient, key.shape.resultSizes)
            memory.add(key.shape.backwardWeights(memory.read(x, key.shape.imageSizes), gradient), to: weights)
            if let biasGradient {
                memory.add(gradient.convert(.float32).reduce(.add, over: [0, 1, 2]), to: biasGradient)
            }
        } computed: {
            if let winogradGradient {
                winogradGradient.backwardWeights(x, gradient: gradient, weights: weights, bias: biasGradient)
            } else if let pointwise {
                pointwise.add(x.floats, gradient: gradient.floats, weights: weights, bias: biasGradient)
            } else {
                lock.withLock { _ in weightsPass.run(x, gradient, weights, biasGradient, scratch) }
            }
        }
    }

    private func floats(_ packed: UnsafeMutableRawPointer) -> UnsafeMutablePointer<Float> {
        packed.assumingMemoryBound(to: Float.self)
    }

    /// Estimates the bytes of weights in a layout of oneDNN, which fills channels up to multiples of 16. To ask oneDNN
    /// itself, we would have to make primitives, which takes milliseconds for each shape.
    private func estimatedByteCount(_ type: ElementType) -> Int {
        func filled(_ channels: Int) -> Int { channels < 16 ? channels : (channels + 15) / 16 * 16 }
        let shape = key.shape
        return filled(shape.inputChannels) * filled(shape.outputChannels) * shape.kernel * shape.kernel * type.byteCount
    }
}

/// The layouts in which we store a convolution's arguments.
private struct Layouts {
    /// The image and its gradient.
    let image: dnnl_memory_desc_t
    let result: dnnl_memory_desc_t, resultGradient: dnnl_memory_desc_t
    /// Our OIHW layout, and those that oneDNN chooses itself: in the image's type, and in float32 for the gradient.
    let plainWeights: dnnl_memory_desc_t, anyWeights: dnnl_memory_desc_t, anyGradient: dnnl_memory_desc_t
    let bias: dnnl_memory_desc_t
    let strides: [Int64], padding: [Int64], endPadding: [Int64]

    /// With `transposesWeights`, our weights are IOHW.
    init(
        _ shape: ConvolutionShape, image imageType: ElementType, result resultType: ElementType,
        transposesWeights: Bool = false
    ) {
        let imageSizes = [shape.samples, shape.inputChannels, shape.height, shape.width].map(Int64.init)
        let resultSizes = [shape.samples, shape.outputChannels, shape.outputHeight, shape.outputWidth].map(Int64.init)
        let kernel = [shape.outputChannels, shape.inputChannels, shape.kernel, shape.kernel].map(Int64.init)
        image = OneDNN.layout(imageSizes, dnnl_nhwc, imageType)
        result = OneDNN.layout(resultSizes, dnnl_nhwc, resultType)
        resultGradient = OneDNN.layout(resultSizes, dnnl_nhwc, imageType)
        plainWeights = OneDNN.layout(kernel, transposesWeights ? dnnl_iohw : dnnl_oihw)
        anyWeights = OneDNN.layout(kernel, dnnl_format_tag_any, imageType)
        anyGradient = OneDNN.layout(kernel, dnnl_format_tag_any)
        bias = OneDNN.layout([Int64(shape.outputChannels)], dnnl_x)
        strides = [Int64(shape.stride), Int64(shape.stride)]
        padding = [Int64(shape.padding), shape.padsColumns ? Int64(shape.padding) : 0]
        endPadding = [Int64(shape.endPadding), shape.padsColumns ? Int64(shape.endPadding) : 0]
    }
}

extension PrimitiveDescription {
    /// Describes the forward pass. With `adds`, it adds to the old content of the result.
    fileprivate convenience init(forward layouts: Layouts, adds: Bool) {
        // oneDNN makes a primitive for the number of threads that is set at this moment.
        ThreadPool.applyToCallingThread()
        var operation = dnnl_convolution_desc_t()
        var (image, weights, bias, result) = (layouts.image, layouts.anyWeights, layouts.bias, layouts.result)
        OneDNN.check(
            dnnl_convolution_forward_desc_init(
                &operation, dnnl_forward_training, dnnl_convolution_direct, &image, &weights, &bias, &result,
                layouts.strides, layouts.padding, layouts.endPadding), "convolution forward")
        self.init(&operation, hint: nil, adding: adds)
    }
}

/// Copies weights into the layout that oneDNN has chosen for a pass.
private struct Packing {
    let layout: PackedLayout
    let target: dnnl_memory_desc_t
    private let primitive: Primitive
    private let source: Memory, packed: Memory

    /// With `swapsChannels`, the inputs of `target` are the outputs of `source`.
    init(_ target: dnnl_memory_desc_t, from source: dnnl_memory_desc_t, swapsChannels: Bool = false) {
        (layout, self.target) = (PackedLayout(target), target)
        var (given, target) = (target, target)
        if swapsChannels {
            OneDNN.check(dnnl_memory_desc_permute_axes(&target, &given, [1, 0, 2, 3]), "transposed weights")
        }
        primitive = Primitive(PrimitiveDescription(reorderFrom: source, to: target, adding: false))
        (self.source, packed) = (Memory(source), Memory(target))
    }

    func callAsFunction(_ weights: UnsafeRawPointer, into target: UnsafeMutableRawPointer) {
        primitive.execute(
            (DNNL_ARG_FROM, source, UnsafeMutableRawPointer(mutating: weights)), (DNNL_ARG_TO, packed, target))
    }
}

private struct ForwardPass {
    let packing: Packing
    private let primitive: Primitive
    private let image: Memory, weights: Memory, bias: Memory, result: Memory

    init(_ description: PrimitiveDescription, _ layouts: Layouts) {
        ThreadPool.applyToCallingThread()
        let packed = description.layout(dnnl_query_weights_md)
        (primitive, packing) = (Primitive(description), Packing(packed, from: layouts.plainWeights))
        (image, weights) = (Memory(layouts.image), Memory(packed))
        (bias, result) = (Memory(layouts.bias), Memory(layouts.result))
    }

    func run(
        _ x: ActivationPointer, _ packed: UnsafeMutableRawPointer, _ bias: UnsafePointer<Float>,
        _ result: ActivationPointer
    ) {
        primitive.execute(
            (DNNL_ARG_SRC, image, x.address), (DNNL_ARG_WEIGHTS, weights, packed),
            (DNNL_ARG_BIAS, self.bias, UnsafeMutableRawPointer(mutating: bias)),
            (DNNL_ARG_DST, self.result, result.address))
    }
}

private struct DataPass {
    let packing: Packing
    private let primitive: Primitive
    private let gradient: Memory, weights: Memory, result: Memory

    init(_ layouts: Layouts, hint: PrimitiveDescription) {
        ThreadPool.applyToCallingThread()
        var operation = dnnl_convolution_desc_t()
        var (image, weights, gradient) = (layouts.image, layouts.anyWeights, layouts.resultGradient)
        OneDNN.check(
            dnnl_convolution_backward_data_desc_init(
                &operation, dnnl_convolution_direct, &image, &weights, &gradient, layouts.strides, layouts.padding,
                layouts.endPadding), "convolution backward data")
        let description = PrimitiveDescription(&operation, hint: hint)
        let packed = description.layout(dnnl_query_weights_md)
        (primitive, packing) = (Primitive(description), Packing(packed, from: layouts.plainWeights))
        (self.gradient, self.weights, result) = (Memory(gradient), Memory(packed), Memory(image))
    }

    func run(_ gradient: ActivationPointer, _ packed: UnsafeMutableRawPointer, _ result: ActivationPointer) {
        primitive.execute(
            (DNNL_ARG_DIFF_DST, self.gradient, gradient.address), (DNNL_ARG_WEIGHTS, weights, packed),
            (DNNL_ARG_DIFF_SRC, self.result, result.address))
    }
}

/// The image's gradient of a wide linear layer, as the forward pass of its transposed weights. oneDNN's own ``DataPass`` takes
/// up to three times as long for those of a transformer.
private struct TransposedPass {
    private static let fewestChannels = 512

    let forward: ForwardPass
    let noBias: [Float]

    /// Nil for other convolutions.
    init?(_ shape: ConvolutionShape, _ type: ElementType) {
        guard shape.isProduct, min(shape.inputChannels, shape.outputChannels) >= Self.fewestChannels else { return nil }
        let transposed = ConvolutionShape(
            samples: shape.samples, height: shape.height, width: shape.width, inputChannels: shape.outputChannels,
            outputChannels: shape.inputChannels, kernel: 1, stride: 1, padding: 0)
        let layouts = Layouts(transposed, image: type, result: type, transposesWeights: true)
        forward = ForwardPass(PrimitiveDescription(forward: layouts, adds: false), layouts)
        noBias = [Float](repeating: 0, count: shape.inputChannels)
    }
}

private struct WeightsPass {
    private let primitive: Primitive, unpacking: Primitive
    private let image: Memory, gradient: Memory, packedGradient: Memory, plainWeights: Memory, bias: Memory

    init(_ layouts: Layouts, hint: PrimitiveDescription) {
        ThreadPool.applyToCallingThread()
        var operation = dnnl_convolution_desc_t()
        var (image, weights, bias) = (layouts.image, layouts.anyGradient, layouts.bias)
        var gradient = layouts.resultGradient
        OneDNN.check(
            dnnl_convolution_backward_weights_desc_init(
                &operation, dnnl_convolution_direct, &image, &weights, &bias, &gradient, layouts.strides,
                layouts.padding, layouts.endPadding), "convolution backward weights")
        let description = PrimitiveDescription(&operation, hint: hint)
        let packed = description.layout(dnnl_query_diff_weights_md)
        primitive = Primitive(description)
        unpacking = Primitive(PrimitiveDescription(reorderFrom: packed, to: layouts.plainWeights, adding: true))
        (self.image, self.gradient) = (Memory(image), Memory(gradient))
        (packedGradient, plainWeights) = (Memory(packed), Memory(layouts.plainWeights))
        self.bias = Memory(bias)
    }

    var scratchCount: Int { (packedGradient.byteCount + bias.byteCount) / 4 }

    func run(
        _ x: ActivationPointer, _ gradient: ActivationPointer, _ weights: UnsafeMutablePointer<Float>,
        _ biasGradient: UnsafeMutablePointer<Float>?, _ scratch: UnsafeMutablePointer<Float>
    ) {
        let biasScratch = scratch + packedGradient.byteCount / 4
        primitive.execute(
            (DNNL_ARG_SRC, image, x.address), (DNNL_ARG_DIFF_DST, self.gradient, gradient.address),
            (DNNL_ARG_DIFF_WEIGHTS, packedGradient, UnsafeMutableRawPointer(scratch)),
            (DNNL_ARG_DIFF_BIAS, bias, UnsafeMutableRawPointer(biasScratch)))
        unpacking.execute(
            (DNNL_ARG_FROM, packedGradient, UnsafeMutableRawPointer(scratch)),
            (DNNL_ARG_TO, plainWeights, UnsafeMutableRawPointer(weights)))
        if let biasGradient {
            Elementwise.add(biasGradient, biasScratch, into: biasGradient, count: bias.byteCount / 4)
        }
    }
}
