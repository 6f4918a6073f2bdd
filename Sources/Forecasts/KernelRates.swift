import DMDCoordination
import DMDKernels
import DMDRuns
import Glibc

/// Predicts how long calls of kernels take, from the speeds that ``KernelBenchmark`` measured. Each call has the speed
/// of the measured shape that is nearest.
struct KernelRates {
    private let rows: [KernelBenchmark.Row]
    /// Bytes a second between the cores and the memory.
    let memoryBytesPerSecond: Double
    /// The name of the optimiser's update. No pass of a network calls it.
    static let optimizer = Kernel.adamW.rawValue

    /// Throws `CommandFailure` if a kernel is missing that the work needs.
    init(_ measured: KernelBenchmark.Measurement, for work: StepWork) throws(CommandFailure) {
        rows = measured.kernels.filter { $0.rate > 0 }
        memoryBytesPerSecond = (measured.peak.memory_gigabytes_per_second ?? 0) * 1e9
        let calls = work.passes.values.flatMap(\.keys)
        let known = Set(rows.map(\.kernel))
        let missing = Set(calls.map(\.kernelName) + [Self.optimizer]).subtracting(known)
        guard missing.isEmpty, memoryBytesPerSecond > 0 else {
            let names = missing.isEmpty ? "the memory's peak" : missing.sorted().joined(separator: ", ")
            throw CommandFailure(.badData, "the rates lack \(names): measure them with dmd2 bench kernels --json")
        }
    }

    /// The seconds of one call.
    func seconds(_ call: KernelCall) -> Double {
        let seconds = amount(call) / rate(call.kernelName, call.elementType, call.place)
        guard case .matrixProduct(_, let inner, let columns) = call else { return seconds }
        // A product with few rows mostly waits until the matrix is read.
        return max(seconds, Double(4 * inner * columns) / memoryBytesPerSecond)
    }

    /// The work that a kernel's rate counts: operations, or bytes if memory bounds the kernel.
    private func amount(_ call: KernelCall) -> Double { max(call.operations, Double(call.byteCount)) }

    /// The seconds of an update that reads and writes so many bytes: norm of the gradient, AdamW, and moving averages.
    func updateSeconds(byteCount: Int) -> Double { Double(byteCount) / rate(Self.optimizer, .float32) }

    /// The operations or bytes per second of the measured kernel with the nearest shape. It has the same type if
    /// possible.
    private func rate(_ kernel: String, _ type: ElementType, _ place: KernelPlace = KernelPlace()) -> Double {
        let named = rows.filter { $0.kernel == kernel }
        let typed = named.filter { $0.precision == type.rawValue }
        let nearest = (typed.isEmpty ? named : typed).min { place.distance(to: $0) < place.distance(to: $1) }
        guard let nearest else { preconditionFailure("KernelRates: no \(kernel)") }
        return nearest.rate * 1e9 * Self.countedByMultiplied(nearest)
    }

    /// The operations of a convolution as `KernelCall` counts them, divided by those that the measurement counted.
    /// `KernelCall` counts the zeros around an image like pixels, and the measurement does not. 1 for everything else.
    private static func countedByMultiplied(_ row: KernelBenchmark.Row) -> Double {
        guard row.unit == "GFLOP/s", let kernel = row.kernel_side, let side = row.side else { return 1 }
        let ratio = Double(kernel * side) / Double(KernelBenchmark.coveredPixels(kernel: kernel, side: side))
        return ratio * ratio
    }

}

/// The sizes that tell kernels of one name apart. Those that a kernel does not have are nil.
struct KernelPlace {
    var kernelSide: Int?, inputs: Int?, outputs: Int?, side: Int?

    /// Another kernel size means another algorithm. Another resolution changes the speed more than other channels do.
    fileprivate func distance(to row: KernelBenchmark.Row) -> Double {
        func product(_ inputs: Int?, _ outputs: Int?) -> Int? { inputs.flatMap { a in outputs.map { a * $0 } } }
        return 100 * Self.octaves(row.kernel_side, kernelSide) + 2 * Self.octaves(row.side, side)
            + Self.octaves(product(row.inputs, row.outputs), product(inputs, outputs))
    }

    /// The number of doublings between two sizes. 0 if one of them is unknown.
    private static func octaves(_ a: Int?, _ b: Int?) -> Double {
        guard let a, let b, a > 0, b > 0 else { return 0 }
        return abs(log2(Double(a) / Double(b)))
    }
}

extension KernelCall {
    /// The kernel whose speed tells the call's. All that only read and write memory are as fast as `add`.
    var kernelName: String { if case .elementwise = self { Kernel.add.rawValue } else { kernel.rawValue } }

    var place: KernelPlace {
        switch self {
        case .convolution(_, let shape, _), .packing(_, let shape, _, _):
            KernelPlace(
                kernelSide: shape.kernel, inputs: shape.inputChannels, outputs: shape.outputChannels,
                side: shape.outputWidth)
        case .normalization(_, let kernel, _): KernelPlace(side: kernel.side)
        case .attention(_, let kernel, _): KernelPlace(side: kernel.side)
        case .matrixProduct, .elementwise: KernelPlace()
        }
    }

    /// True if the call packs the weights of a convolution. This happens once for all microbatches.
    var isPacking: Bool { if case .packing = self { true } else { false } }
}

extension GroupNormalization {
    /// The side of a square image with `pixels` pixels.
    var side: Int { Int(Double(pixels).squareRoot()) }
}

extension Attention {
    /// The side of a square image with a query for each pixel.
    var side: Int { Int(Double(queries).squareRoot()) }
}
