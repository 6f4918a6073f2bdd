import DMDDiffusion
import DMDForecasts
package import DMDKernels
package import DMDPipelines
package import DMDPublished
import DMDTensors
import Glibc

/// Times the networks of a published model on one image of its own size.
package struct ModelBenchmark {
    /// What is timed.
    package enum Part: String, CaseIterable, Sendable {
        /// One call of the denoiser.
        case forward
        /// The same, and the gradients of adapters with rank 64.
        case lora
        /// The same, and the gradients of all weights.
        case train
        /// The autoencoder, from latents to pixels.
        case decode
    }

    /// One part. It has the same name as in `scripts/compare/torch_sd.py`, if that prints the same figure.
    package struct Row: Encodable, Sendable {
        package let part: String
        package let precision: String
        package let threads: Int
        /// The median.
        package let seconds: Double
        package let tflops_per_second: Double
        package let share_of_peak: Double
        /// The most memory that the process has held so far.
        package let peak_mib: Int
    }

    private let folder: ModelFolder
    private let precision: ElementType
    private let repeats: Int

    /// Each part is called `repeats` times after one call that is not timed.
    package init(_ folder: ModelFolder, precision: ElementType, repeats: Int) {
        (self.folder, self.precision, self.repeats) = (folder, precision, repeats)
    }

    package func run(_ part: Part) throws(ModelFolderError) -> Row {
        let call = part == .decode ? try decoderCall() : try networkCall(part)
        call()
        let seconds = median((0..<repeats).map { _ in elapsedSeconds(call) })
        // Not before: the weights would keep packed forms that a dry run has never written.
        let operations = DryRun.calls(call).sum(\.operations)
        let peaks = MachinePeak.measure()
        let peak = precision == .bfloat16 ? peaks.bfloat16_gflops ?? .nan : peaks.float32_gflops
        return Row(
            part: part.rawValue, precision: precision.rawValue, threads: ThreadPool.threadCount, seconds: seconds,
            tflops_per_second: operations / seconds / 1e12, share_of_peak: operations / seconds / 1e9 / peak,
            peak_mib: ProcessMemory.peakResidentMebibytes)
    }

    private func decoderCall() throws(ModelFolderError) -> () -> Void {
        let (autoencoder, latents) = (try folder.autoencoder(precision: precision), latents)
        return { _ = autoencoder.decode(latents) }
    }

    private func networkCall(_ part: Part) throws(ModelFolderError) -> () -> Void {
        let side = folder.pictureSide
        let (denoiser, frozen) = try folder.denoiser(height: side, width: side, precision: precision)
        let (network, latents) = (denoiser.backbone, Variable(latents))
        let condition = network.exampleCondition(count: 1)
        let sigma = [denoiser.schedule.sigma(NoiseSchedule.levels - 1)]
        func output(_ weights: BoundWeights) -> Variable {
            denoiser(latents, sigma: sigma, condition: condition, weights)
        }
        let weights: NetworkWeights
        switch part {
        case .forward, .decode: return { _ = output(.frozen(frozen)) }
        case .train: weights = frozen.copied()
        case .lora:
            let adapters = LowRankAdapters(of: network.layout, rank: 64, alpha: 8, where: network.isAdaptable)
            weights = NetworkWeights(adapting: frozen, by: adapters, adapters.layout, seed: 0)
        }
        let gradient = Tensor(repeating: 0, Shape(weights.layout.elementCount))
        return {
            let tape = Tape()
            let result = output(.tracked(weights, on: tape, gradient: gradient))
            tape.backward([(result, result.value)])
        }
    }

    private var latents: Tensor {
        let (side, channels) = (folder.resolution, folder.pipeline.latents.channels)
        return RandomStream(seed: 0, purpose: .evaluationNoise)
            .normal(Shape(1, side, side, channels), step: 0, firstSample: 0)
    }
}
