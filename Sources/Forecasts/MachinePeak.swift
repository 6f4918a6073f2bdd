import DMDKernels
import DMDTensors
import Foundation

/// The memory of this process.
package enum ProcessMemory {
    /// The most that it ever held, MiB.
    package static var peakResidentMebibytes: Int {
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
            let seconds = elapsedSeconds {
                Elementwise.blendSamples(x.pointer, [1], y.pointer, [0.5], into: z.pointer, samples: 1, count: count)
            }
            best = max(best, Double(3 * 4 * count) / seconds)
        }
        return best
    }
}
