import Glibc
import Synchronization

/// The list of kernels. ``KernelCase`` and the tests call each of them with random arguments.
package enum Kernel: String, Sendable, CaseIterable {
    // `dmd2 bench kernels` measures these, and its files have their names.
    case convolutionForward = "convolution forward"
    case convolutionBackwardData = "convolution backward data"
    case convolutionBackwardWeights = "convolution backward weights"
    case packingForward = "packing forward", packingBackward = "packing backward"
    case normalizationForward = "norm, modulation, SiLU forward"
    case normalizationBackward = "norm, modulation, SiLU backward"
    case attentionForward = "attention forward", attentionBackward = "attention backward"
    case matrixProduct = "matrix product"
    case add

    // These only read and write memory, like `add`.
    case fill, repeatRow, convert, scale, scaleSamples, blendSamples, multiply, addToPixels, sumOverPixels
    case scalePixels, sumOfPixelProducts
    case relu, reluBackward, maxPooling, maxPoolingBackward
    case logistic, logisticBackward, silu, siluBackward, gelu, geluBackward, gatedGELU, gatedGELUBackward
    case layerNormalization, layerNormalizationBackward
    case upsample, downsample, binomialUpsample, binomialDownsample
    case concatenate, slice, reorder, wrapColumns, foldColumns, gather
    case coordinateWaves, coordinateWavesBackward, rowSums, rowSumsBackward
    case strided, stridedBackward

    // These update weights. Devices have programs of their own for them: see ``OptimizerStep``.
    case adamW = "AdamW"
    case movingAverage, sumOfSquares
}

/// One call of a kernel, described by its sizes. They say how much work it is.
package enum KernelCall: Hashable, Sendable {
    /// Normalisation and attention have one backward pass, `backwardData`.
    package enum Direction: Sendable, CaseIterable { case forward, backwardData, backwardWeights }

    case convolution(Direction, ConvolutionShape, ElementType)
    /// Packs a convolution's weights into the layout for a direction. `byteCount` counts both forms of the weights.
    case packing(PackedLayout.Direction, ConvolutionShape, ElementType, byteCount: Int)
    case normalization(Direction, GroupNormalization, ElementType)
    case attention(Direction, Attention, ElementType)
    case matrixProduct(rows: Int, inner: Int, columns: Int)
    /// A kernel that does little more than read and write `byteCount` bytes.
    case elementwise(Kernel, byteCount: Int)

    package var kernel: Kernel {
        switch self {
        case .convolution(.forward, _, _): .convolutionForward
        case .convolution(.backwardData, _, _): .convolutionBackwardData
        case .convolution(.backwardWeights, _, _): .convolutionBackwardWeights
        case .packing(let direction, _, _, _): direction == .forward ? .packingForward : .packingBackward
        case .normalization(let direction, _, _):
            direction == .forward ? .normalizationForward : .normalizationBackward
        case .attention(let direction, _, _): direction == .forward ? .attentionForward : .attentionBackward
        case .matrixProduct: .matrixProduct
        case .elementwise(let kernel, _): kernel
        }
    }

    /// The type of the activations.
    package var elementType: ElementType {
        switch self {
        case .convolution(_, _, let type), .packing(_, _, let type, _), .normalization(_, _, let type),
            .attention(_, _, let type):
            type
        case .matrixProduct, .elementwise: .float32
        }
    }

    /// The floating-point operations of convolutions, matrix products and the two products of attention. A multiply-add
    /// counts as two. Zeros around an image count like pixels, and keys that a query cannot see count like others. All
    /// other calls are limited by memory and have 0.
    package var operations: Double {
        switch self {
        case .convolution(_, let shape, _):
            let outputs = shape.samples * shape.outputHeight * shape.outputWidth * shape.outputChannels
            return 2 * Double(outputs) * Double(shape.inputChannels * shape.kernel * shape.kernel)
        case .attention(let direction, let kernel, _):
            // The backward pass has four products. It also computes the first one again, which does not count.
            return (direction == .forward ? 4 : 8) * Double(kernel.samples * kernel.queries)
                * Double(kernel.keys * kernel.heads * kernel.headChannels)
        case .matrixProduct(let rows, let inner, let columns): return 2 * Double(rows * inner) * Double(columns)
        case .packing, .normalization, .elementwise: return 0
        }
    }

    /// The bytes that a call reads and writes, each array once. 0 for calls that memory does not limit.
    package var byteCount: Int {
        switch self {
        case .convolution, .attention, .matrixProduct: return 0
        case .packing(_, _, _, let byteCount), .elementwise(_, let byteCount): return byteCount
        case .normalization(let direction, let kernel, let type):
            // Forwards the image and the result; backwards the gradient too.
            let arrays = direction == .forward ? 2 : 3
            return arrays * kernel.samples * kernel.pixels * kernel.channels * type.byteCount
        }
    }
}

// MARK: - Two forms of a kernel

/// Every kernel is a call of this function. It has two forms: `computed` does the work, and `traced` writes the same down
/// as a program for a device. `kind` is for the profile.
///
/// On a thread whose calls are traced, the call is counted instead of made, and its arguments are not touched.
@inline(always)
func kernel(
    _ call: @autoclosure () -> KernelCall, _ kind: OperationProfile.Kind, traced: (TracedMemory) -> Void,
    computed: () -> Void
) {
    if KernelCall.areTraced { return KernelCall.note(call(), traced) }
    CoreTurns.ofProcess?.wait()
    let timer = OperationProfile.start(kind)
    defer { timer.stop() }
    computed()
}

/// The same for a kernel that does little more than read and write memory.
@inline(always)
func kernel(
    _ name: Kernel, byteCount: @autoclosure () -> Int, _ kind: OperationProfile.Kind = .elementwise,
    traced: (TracedMemory) -> Void, computed: () -> Void
) {
    kernel(.elementwise(name, byteCount: byteCount()), kind, traced: traced, computed: computed)
}

extension KernelCall {
    /// Held for the length of a trace.
    private static let tracing = Mutex(())
    /// The tracing thread; 0 while nothing is traced.
    private static let tracingThread = Atomic<UInt>(0)
    // These are read and written by the tracing thread only.
    nonisolated(unsafe) private static var counts: [KernelCall: Int] = [:]
    /// Nil if the calls are only counted.
    nonisolated(unsafe) private static var program: TracedMemory?
    nonisolated(unsafe) private static var observer: ((KernelCall) -> Void)?

    /// True on a thread whose calls are traced instead of made.
    package static var areTraced: Bool {
        let thread = tracingThread.load(ordering: .relaxed)
        return thread != 0 && thread == UInt(pthread_self())
    }

    /// The program that this thread's calls are written to; nil if they are made or only counted.
    package static var tracedMemory: TracedMemory? { areTraced ? program : nil }

    fileprivate static func note(_ call: KernelCall, _ traced: (TracedMemory) -> Void) {
        counts[call, default: 0] += 1
        observer?(call)
        if let program { traced(program) }
    }

    /// Runs `body`, and tells `observe` each call when it is traced.
    ///
    /// Traps: outside of a trace.
    package static func observing(_ observe: @escaping (KernelCall) -> Void, _ body: () throws -> Void) rethrows {
        precondition(areTraced, "KernelCall.observing: nothing is traced")
        observer = observe
        defer { observer = nil }
        try body()
    }

    /// Runs `body` while this thread's kernels compute nothing, and returns how often each was called.
    ///
    /// A trace inside another returns its own part. Threading: other threads compute as usual. Only one thread
    /// traces at a time, and the next one waits.
    package static func trace(_ body: () throws -> Void) rethrows -> [KernelCall: Int] {
        func part() throws -> [KernelCall: Int] {
            let before = counts
            counts = [:]
            defer { counts.merge(before, uniquingKeysWith: +) }
            try body()
            return counts
        }
        if areTraced { return try part() }
        return try tracing.withLock { _ in
            tracingThread.store(UInt(pthread_self()), ordering: .relaxed)
            defer {
                tracingThread.store(0, ordering: .relaxed)
                counts = [:]
            }
            return try part()
        }
    }

    /// The same, and writes the program down that the kernels would run.
    @discardableResult
    package static func trace(
        into memory: TracedMemory, _ body: () throws -> Void
    ) rethrows -> [KernelCall: Int] {
        try trace {
            let outer = program
            program = memory
            defer { program = outer }
            try body()
        }
    }
}
