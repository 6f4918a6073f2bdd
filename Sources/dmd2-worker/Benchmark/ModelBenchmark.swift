import DMDDiffusion
package import DMDKernels
package import DMDModels
import DMDRuns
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
        let seconds = median(
            (0..<repeats).map { _ in
                let start = monotonicSeconds()
                call()
                return monotonicSeconds() - start
            })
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

/// The memory of this process.
enum ProcessMemory {
    /// The most that it ever held, MiB.
    static var peakResidentMebibytes: Int {
        var usage = rusage()
        getrusage(__rusage_who_t(RUSAGE_SELF.rawValue), &usage)
        return usage.ru_maxrss / 1024
    }
}

/// The highest speeds of the machine. They are measured in the process whose speed is compared with them.
package struct MachinePeak: Codable, Sendable {
    /// Billions of float32 operations a second of all threads, from registers.
    package let float32_gflops: Double
    /// The same in bfloat16; nil if the processor has no instructions for it.
    package let bfloat16_gflops: Double?
    /// The source of the bfloat16 figure.
    package let bfloat16_source: String
    /// Billions of bytes that all threads move in a second, with arrays far larger than the caches. Nil if it was not
    /// measured.
    package let memory_gigabytes_per_second: Double?

    /// Measures the peaks with the pool's threads. Measures the memory too if the size of its three arrays is given.
    package static func measure(triadMebibytes: Int? = nil) -> MachinePeak {
        let float32 = ArithmeticPeak.float32() / 1e9
        let hasDot = Processor.hasBFloat16
        return MachinePeak(
            float32_gflops: float32, bfloat16_gflops: hasDot ? 2 * float32 : nil,
            bfloat16_source: hasDot
                ? "twice float32: AVX512-BF16 has half the operands' width" : "this processor has no AVX512-BF16",
            memory_gigabytes_per_second: triadMebibytes.map { triad(count: $0 << 18) / 1e9 })
    }

    /// Takes the better of two measurements for each figure, because other programs may have slowed one of them down.
    package func merged(with other: MachinePeak) -> MachinePeak {
        MachinePeak(
            float32_gflops: max(float32_gflops, other.float32_gflops),
            bfloat16_gflops: [bfloat16_gflops, other.bfloat16_gflops].compactMap(\.self).max(),
            bfloat16_source: bfloat16_source,
            memory_gigabytes_per_second: [memory_gigabytes_per_second, other.memory_gigabytes_per_second]
                .compactMap(\.self).max())
    }

    /// The bytes per second of z = x + s y, which reads two arrays and writes one. The processor also reads the lines
    /// that it writes, but these do not count.
    private static func triad(count: Int) -> Double {
        let x = Tensor(repeating: 1, Shape(count))
        let y = Tensor(repeating: 2, Shape(count))
        let z = Tensor(repeating: 0, Shape(count))
        var best = 0.0
        for _ in 0..<4 {
            let start = monotonicSeconds()
            Elementwise.blendSamples(
                x.pointer, [1], y.pointer, [0.5], into: z.pointer, samples: 1, count: count)
            best = max(best, Double(3 * 4 * count) / (monotonicSeconds() - start))
        }
        return best
    }
}
