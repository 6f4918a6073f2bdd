package import DMDConfiguration
import DMDDiffusion
import DMDKernels
import DMDModels
import DMDRuns
import DMDTensors
import DMDTraining

/// Times each kernel at the shapes of a configuration's network, against the machine's peaks.
package struct KernelBenchmark {
    /// One kernel at one shape.
    package struct Row: Codable, Sendable {
        /// The computation, such as `convolution forward`.
        package let kernel: String
        /// Sizes, such as `3x3 64->64 at 32x32`.
        package let shape: String
        /// The element type of the operands.
        package let precision: String
        /// Median over the calls.
        package let milliseconds: Double
        /// Billions of operations or of bytes a second.
        package let rate: Double
        /// The unit of `rate`: `GFLOP/s` or `GB/s`.
        package let unit: String
        /// `rate` as a share of the peak of its kind. A kernel whose arrays fit into a cache may exceed the peak of the
        /// memory.
        package let share_of_peak: Double
        /// For a convolution: the side and the channels of its kernel. For all kernels that read images: the side of an
        /// image in pixels.
        package let kernel_side: Int?, inputs: Int?, outputs: Int?, side: Int?
    }

    /// A whole pass of a run. It takes longer than its kernels alone, above all in small networks.
    package struct PassRow: Codable, Sendable {
        package let pass: Pass
        package let precision: String
        /// The images that it computed at once, and the floating-point operations.
        package let images: Int
        package let gigaflop: Double
        /// Median over the calls.
        package let milliseconds: Double
    }

    /// What was measured.
    package struct Measurement: Codable, Sendable {
        package let threads: Int
        package let batch: Int
        package let peak: MachinePeak
        package let kernels: [Row]
        /// Nil if an earlier version measured. Passes that take long are left out.
        package let passes: [PassRow]?
    }

    private let configuration: RunConfiguration
    private let work: StepWork
    /// The calls of a step's two updates. They decide which shapes are measured.
    private let calls: StepWork.Calls
    private let secondsPerKernel: Double
    private let callsPerKernel: Int
    private let triadMebibytes: Int
    private let batch: Int

    /// Prepares measurements for a training step on `batch` images, by default the configured batch. For each kernel
    /// size and resolution, it measures the shape with the most work. It uses `launch.threadsPerRank` threads. Each
    /// kernel is called for `secondsPerKernel` and at least `callsPerKernel` times. The three arrays for the peak of
    /// the memory have `triadMebibytes` each. They must be far larger than the caches.
    package init(
        _ configuration: RunConfiguration, batch: Int? = nil, secondsPerKernel: Double = 0.2, callsPerKernel: Int = 7,
        triadMebibytes: Int = 256
    ) {
        self.batch = batch ?? configuration.distil.batch
        var whole = configuration
        (whole.distil.batch, whole.distil.microbatches) = (self.batch, 1)
        let work = StepWork(whole)
        (self.configuration, self.work) = (whole, work)
        let ofStep = work.needs(of: .distil).networks.reduce(into: StepWork.Calls()) { calls, network in
            calls.merge(work.passes[.update(of: network.name), default: [:]], uniquingKeysWith: +)
        }
        // Only the classifier may have convolutions.
        let known = Set(ofStep.keys.map(\.kernelName))
        calls = ofStep.merging(
            work.passes[.classifierUpdate, default: [:]].filter { !known.contains($0.key.kernelName) },
            uniquingKeysWith: +)
        (self.secondsPerKernel, self.callsPerKernel) = (secondsPerKernel, callsPerKernel)
        self.triadMebibytes = triadMebibytes
    }

    /// Measures every kernel, and the peaks before and after them.
    ///
    /// Throws: if the files of a given teacher cannot be read.
    package func run() throws -> Measurement {
        ThreadPool.configure(threadCount: configuration.launch.threadsPerRank)
        let peakBefore = MachinePeak.measure(triadMebibytes: triadMebibytes)
        var timed: [Timed] = []
        for type in Processor.hasBFloat16 ? ElementType.allCases : [.float32] {
            for shape in convolutions { timed += times { KernelCase.convolution(shape, type, $0) } }
            for kernel in normalizations { timed += times { KernelCase.normalization(kernel, type, $0) } }
            for kernel in attentions { timed += times { KernelCase.attention(kernel, type, $0) } }
            guard type == .float32 else { continue }
            timed += times { [KernelCase.matrixProduct(rows: 1024, inner: 1024, columns: 1024, $0)] }
            timed += times { [KernelCase.add(count: addedCount, type, $0)] }
            timed.append(timeOfOptimizer())
        }
        let peak = peakBefore.merged(with: .measure())
        let kernels = timed.map { $0.row(peak) }
        func measurement(_ passes: [PassRow]) -> Measurement {
            Measurement(
                threads: ThreadPool.threadCount, batch: batch, peak: peak, kernels: kernels, passes: passes)
        }
        return measurement(try measurePasses(KernelRates(measurement([]), for: work)))
    }

    /// Measures the passes that take less than half a second each, by the speeds of their kernels. In longer ones, little
    /// besides the kernels takes time.
    private func measurePasses(_ rates: KernelRates) throws -> [PassRow] {
        let here = configuration.onThisProcessor
        let short = work.passes.filter { $0.value.sum(rates.seconds) < 0.5 }
        // All stages together hold 20 numbers for each weight.
        guard !short.isEmpty, Denoiser(here.network).layout.elementCount <= 1 << 24 else { return [] }
        let passes = try RunPasses(here)
        return try passes.all.compactMap { work in
            guard let calls = short[work.pass] else { return nil }
            return PassRow(
                pass: work.pass, precision: work.precision.rawValue, images: work.images,
                gigaflop: calls.sum(\.operations) / 1e9, milliseconds: 1e3 * (try medianSeconds(work.body)))
        }
    }

    /// Finds the kernel with the most work for each key, among the calls that `select` knows, in the order of the keys.
    private func largest<Sizes>(_ select: (KernelCall) -> (key: [Int], sizes: Sizes)?) -> [Sizes] {
        var found: [[Int]: (work: Double, sizes: Sizes)] = [:]
        for (call, count) in calls {
            guard let (key, sizes) = select(call) else { continue }
            let work = Double(count) * max(call.operations, Double(call.byteCount))
            if work > found[key]?.work ?? 0 { found[key] = (work, sizes) }
        }
        return found.sorted { $0.key.lexicographicallyPrecedes($1.key) }.map(\.value.sizes)
    }

    private var convolutions: [ConvolutionShape] {
        largest { call in
            guard case .convolution(.forward, let shape, _) = call else { return nil }
            return ([-shape.kernel, -shape.outputWidth, shape.stride], shape)
        }
    }

    private var normalizations: [GroupNormalization] {
        largest { call in
            guard case .normalization(.forward, let kernel, _) = call else { return nil }
            return ([-kernel.pixels], kernel)
        }
    }

    private var attentions: [Attention] {
        largest { call in
            guard case .attention(.forward, let kernel, _) = call else { return nil }
            return ([-kernel.queries, -kernel.keys], kernel)
        }
    }

    /// The length of the largest arrays that a step adds. Two are read, one is written.
    private var addedCount: Int {
        let byteCounts = calls.keys.map { call in if case .elementwise(_, let byteCount) = call { byteCount } else { 0 }
        }
        return max(1, (byteCounts.max() ?? 0) / 12)
    }

    /// Measures kernels with arguments that they get from `cases`.
    private func times(_ cases: (KernelCase.NewArray) -> [KernelCase]) -> [Timed] {
        var arrays: [Tensor] = []
        let cases = cases { count, type in
            let array = values(count).converted(to: type)
            arrays.append(array)
            return array.activations
        }
        return withExtendedLifetime(arrays) {
            cases.flatMap { kernel in
                kernel.prepare()
                let seconds = medianSeconds(kernel.run)
                return kernel.calls.map { call in
                    Timed(
                        kernel: call.kernelName, shape: call.sizes, place: call.place, type: call.elementType,
                        operations: call.multipliedOperations, byteCount: call.byteCount, seconds: seconds)
                }
            }
        }
    }

    /// The number of pixels that a kernel covers along one side of an image, over all its places. The zeros around the
    /// image are not multiplied and do not count. Kernels of even size, which change the resolution, do count them.
    static func coveredPixels(kernel: Int, side: Int) -> Int {
        kernel.isMultiple(of: 2) ? kernel * side : kernel * side - (kernel / 2) * (kernel / 2 + 1)
    }

    private func timeOfOptimizer() -> Timed {
        // More weights than this do not change the speed, but those of Stable Diffusion would fill the memory.
        let count = min(Denoiser(configuration.network).layout.elementCount, 1 << 26)
        let (weights, gradient) = (Tensor(repeating: 0.5, Shape(count)), Tensor(repeating: 0.1, Shape(count)))
        let (first, second) = (Tensor(repeating: 0, Shape(count)), Tensor(repeating: 0, Shape(count)))
        let step = OptimizerStep.AdamW(
            learningRate: 1e-6, beta1: 0.9, beta2: 0.999, epsilon: 1e-8, weightDecay: 0.01, gradientScale: 1, update: 1)
        let seconds = medianSeconds {
            OptimizerStep.adamW(
                weights.pointer, gradient: gradient.pointer, firstMoment: first.pointer, secondMoment: second.pointer,
                average: nil, averageKeep: 0, count: count, step)
        }
        // Weights and both moments are read and written, the gradient is read.
        return Timed(
            kernel: KernelRates.optimizer, shape: "\(count) weights", place: KernelPlace(), type: .float32,
            operations: 0, byteCount: 7 * 4 * count, seconds: seconds)
    }

    private func values(_ count: Int) -> Tensor {
        RandomStream(seed: 1, purpose: .dataOrder).normal(Shape(1, count), step: 0, firstSample: 0)
            .reshaped(Shape(count))
    }

    /// A kernel's time, before it is compared with the peak.
    private struct Timed {
        let kernel: String, shape: String, place: KernelPlace, type: ElementType
        /// What a call computes; 0 if memory limits it.
        let operations: Double
        /// What it reads and writes at least, each array once.
        let byteCount: Int
        let seconds: Double

        func row(_ peak: MachinePeak) -> Row {
            let (amount, unit, limit) =
                operations == 0
                ? (Double(byteCount), "GB/s", peak.memory_gigabytes_per_second ?? .nan)
                : (operations, "GFLOP/s", type == .float32 ? peak.float32_gflops : peak.bfloat16_gflops ?? .nan)
            let rate = amount / seconds / 1e9
            return Row(
                kernel: kernel, shape: shape, precision: type.rawValue, milliseconds: seconds * 1e3, rate: rate,
                unit: unit, share_of_peak: rate / limit, kernel_side: place.kernelSide, inputs: place.inputs,
                outputs: place.outputs, side: place.side)
        }
    }

    /// Calls `body` for the time of a kernel and at least `callsPerKernel` times, after one call that is not timed.
    private func medianSeconds(_ body: () throws -> Void) rethrows -> Double {
        try body()
        var seconds: [Double] = []
        let end = monotonicSeconds() + secondsPerKernel
        while seconds.count < callsPerKernel || monotonicSeconds() < end {
            seconds.append(try elapsedSeconds(body))
        }
        return median(seconds)
    }
}

extension KernelCall {
    /// Sizes for people, such as `3x3 64->64 at 32x32`.
    fileprivate var sizes: String {
        switch self {
        case .convolution(_, let shape, _), .packing(_, let shape, _, _):
            return "\(shape.kernel)x\(shape.kernel) \(shape.inputChannels)->\(shape.outputChannels) at "
                + "\(shape.outputHeight)x\(shape.outputWidth)"
        case .normalization(_, let kernel, _):
            return "\(kernel.channels) channels, \(kernel.groups) groups at \(kernel.side)x\(kernel.side)"
        case .attention(_, let kernel, _):
            let keys = kernel.keys == kernel.queries ? "" : ", \(kernel.keys) keys"
            return "\(kernel.heads) heads of \(kernel.headChannels) at \(kernel.side)x\(kernel.side)" + keys
        case .matrixProduct(let rows, let inner, let columns): return "\(rows) x \(inner) x \(columns)"
        case .elementwise(_, let byteCount): return "\(byteCount / 12) elements"
        }
    }

    /// The operations without those on the zeros around an image, which a convolution leaves out.
    fileprivate var multipliedOperations: Double {
        guard case .convolution(_, let shape, _) = self else { return operations }
        let covered = [shape.outputHeight, shape.outputWidth].reduce(1) {
            $0 * KernelBenchmark.coveredPixels(kernel: shape.kernel, side: $1)
        }
        return 2 * Double(shape.samples * shape.inputChannels * shape.outputChannels * covered)
    }
}
