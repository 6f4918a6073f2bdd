import DMDCommunication
package import DMDConfiguration
import DMDCoordination
import DMDDiffusion
import DMDFiles
import DMDForecasts
package import DMDKernels
import DMDRuns
import DMDTensors
import DMDTraining
import Foundation

/// The method for each convolution of a run, chosen by measurement: the content of `kernels.json`. The bits of the weights depend
/// on it, so all ranks of all launches use the same.
package struct KernelChoices: Codable, Equatable, Sendable {
    package struct Row: Codable, Equatable, Sendable {
        let shape: ConvolutionShape
        let precision: ElementType
        package let method: ConvolutionMethod
        /// What each method took for all calls of this shape in a cycle of one microbatch.
        let milliseconds: [String: Double]

        /// Chooses the usual method, unless another takes less than nine tenths of its time. Measurements vary by as much.
        package init(_ shape: ConvolutionShape, _ precision: ElementType, seconds: [ConvolutionMethod: Double]) {
            let usual = ConvolutionMethod(usualFor: shape, precision)
            let limit = 0.9 * seconds[usual, default: 0]
            (self.shape, self.precision) = (shape, precision)
            method = seconds.filter { $0.value < limit }.min { $0.value < $1.value }?.key ?? usual
            milliseconds = Dictionary(uniqueKeysWithValues: seconds.map { ($0.rawValue, ($1 * 1e6).rounded() / 1e3) })
        }
    }

    package let convolutions: [Row]

    /// Times all methods on this machine, for the shapes at which a configuration trains.
    package init(measuring configuration: RunConfiguration) {
        var calls: [ConvolutionShape: [ElementType: [Kernel: Int]]] = [:]
        for (pass, ofPass) in StepWork(configuration.onThisProcessor).passes where pass != .teacherCall {
            let repeats = [.update(of: "critic"), .studentCall].contains(pass) ? configuration.distil.ratio.typical : 1
            for (call, count) in ofPass {
                switch call {
                case .convolution(_, let shape, let type), .packing(_, let shape, let type, _):
                    calls[shape, default: [:]][type, default: [:]][call.kernel, default: 0] += repeats * count
                default: break
                }
            }
        }
        convolutions = calls.filter { WinogradConvolution.supports($0.key) }.sorted { "\($0.key)" < "\($1.key)" }
            .flatMap { shape, types in
                types.map { type, counts in
                    let seconds = ConvolutionMethod.allCases.map { ($0, Self.seconds($0, shape, type, counts)) }
                    return Row(shape, type, seconds: Dictionary(uniqueKeysWithValues: seconds))
                }
            }
    }

    /// The time of so many calls of each kernel. Each counts with the best of three.
    private static func seconds(
        _ method: ConvolutionMethod, _ shape: ConvolutionShape, _ type: ElementType, _ counts: [Kernel: Int]
    ) -> Double {
        var arrays: [Tensor] = []
        defer {
            arrays = []
            StoragePool.releaseUnused()
        }
        let cases = KernelCase.convolution(shape, type, method: method) { count, type in
            let array = Tensor(repeating: 1, Shape(count)).converted(to: type)
            arrays.append(array)
            return array.activations
        }
        return cases.reduce(0) { sum, kernel in
            guard let count = kernel.calls.first.flatMap({ counts[$0.kernel] }) else { return sum }
            kernel.prepare()
            let seconds = (0..<3).map { _ in elapsedSeconds(kernel.run) }
            return sum + Double(count) * (seconds.min() ?? 0)
        }
    }

    /// Lets this process compute with the run's choices, if `launch.measuresKernels` asks for them. Rank 0 reads them, or
    /// measures and records them. Collective.
    static func apply(_ configuration: RunConfiguration, _ communicator: any Communicator, _ control: any ControlLink)
        throws
    {
        guard configuration.launch.measuresKernels, configuration.launch.usesOwnKernels else { return }
        let path = RunFolderLayout(configuration.run.folder).kernels
        var bytes: [UInt8] = []
        if let lead = control.lead {
            if !FileManager.default.fileExists(atPath: path) {
                let measured = KernelChoices(measuring: configuration)
                try AtomicFile.write(Array(JSONEncoder.sorted(.prettyPrinted).encode(measured)), to: path)
                let unusual = measured.convolutions.count {
                    $0.method != ConvolutionMethod(usualFor: $0.shape, $0.precision)
                }
                try lead.notice(
                    "measured \(counted(measured.convolutions.count, "convolution")), and chose another method than the "
                        + "usual one for \(unusual): \(path)")
            }
            bytes = Array(FileManager.default.contents(atPath: path) ?? Data())
        }
        let message = Data(try communicator.broadcast(message: bytes, from: 0))
        guard let choices = try? JSONDecoder().decode(KernelChoices.self, from: message) else {
            throw CommandFailure(
                .badData, "\(path) is damaged: restore it, or remove it to measure again, which may change the rounding"
            )
        }
        for row in choices.convolutions { Convolution.choose(row.method, for: row.shape, row.precision) }
    }
}
