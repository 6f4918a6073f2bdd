import DMDKernels

/// The purposes of random numbers. Each purpose has a stream of its own, so a new purpose never shifts another.
package enum RandomPurpose: UInt32, Sendable, CaseIterable {
    case initialWeights = 1, dataOrder
    case teacherSigma = 4, teacherNoise
    case studentNoise, studentLabel
    case matchingIndex, matchingNoise
    case studentGANIndex, studentGANNoise
    case criticIndex, criticNoise
    case realGANIndex, realGANNoise
    case fakeGANIndex, fakeGANNoise
    case evaluationNoise, gridNoise, classifierShift
    case exportExample
    case teacherLabelDropout
    case studentCall, rolloutNoise
    case imitationNoise, regressionNoise
    case mixtureComponent, mixturePosition
    case checkNoise
    case latentNoise
    case observableIndex, observableNoise
    case featureView
    case samplerNoise
    case calibrationNoise
    case viewPart, viewNoise
}

/// Random numbers as a function of the run's seed, a purpose, a step, a global sample index and a draw. They do not
/// depend on earlier numbers, ranks or threads. So any machine can make the numbers of any sample at any time.
///
/// Formula: Philox 4x32 with 10 rounds (Salmon et al. 2011). Normal numbers by Box and Muller 1958, with our own log
/// and sine, so that all machines agree to the last bit.
package struct RandomStream: Sendable {
    private let key: SIMD2<UInt32>

    /// `draw` distinguishes streams of one purpose, for a sample that needs several tensors in one step.
    package init(seed: UInt64, purpose: RandomPurpose, draw: Int = 0) {
        // SplitMix64's finaliser spreads (seed, purpose, draw) over the 64 bits of the key.
        let place = UInt64(purpose.rawValue) | UInt64(draw) << 32
        var h = seed &+ place &* 0x9E37_79B9_7F4A_7C15
        h = (h ^ (h >> 30)) &* 0xBF58_476D_1CE4_E5B9
        h = (h ^ (h >> 27)) &* 0x94D0_49BB_1331_11EB
        h ^= h >> 31
        key = SIMD2(UInt32(truncatingIfNeeded: h), UInt32(truncatingIfNeeded: h >> 32))
    }

    /// Four words for a counter of 128 bits.
    package func words(_ counter: SIMD4<UInt32>) -> SIMD4<UInt32> { Self.philox(counter, key: key) }

    /// Philox 4x32 with 10 rounds.
    @inline(always)
    package static func philox(_ counter: SIMD4<UInt32>, key: SIMD2<UInt32>) -> SIMD4<UInt32> {
        // With scalars, the compiler can vectorise a loop around this function.
        var (x, y, z, w) = (counter.x, counter.y, counter.z, counter.w)
        var (k0, k1) = (key.x, key.y)
        for _ in 0..<10 {
            let (a, b) = (UInt64(x) &* 0xD251_1F53, UInt64(z) &* 0xCD9E_8D57)
            (x, y) = (UInt32(truncatingIfNeeded: b >> 32) ^ y ^ k0, UInt32(truncatingIfNeeded: b))
            (z, w) = (UInt32(truncatingIfNeeded: a >> 32) ^ w ^ k1, UInt32(truncatingIfNeeded: a))
            (k0, k1) = (k0 &+ 0x9E37_79B9, k1 &+ 0xBB67_AE85)
        }
        return SIMD4(x, y, z, w)
    }

    private func counter(step: Int, sample: Int, block: Int) -> SIMD4<UInt32> {
        SIMD4(
            UInt32(truncatingIfNeeded: block), UInt32(truncatingIfNeeded: sample),
            UInt32(truncatingIfNeeded: step),
            UInt32(truncatingIfNeeded: (step >> 32) << 16 ^ (sample >> 32)))
    }

    /// A number uniform in `0..<1`, in steps of 2^-24.
    package func uniform(step: Int, sample: Int) -> Float {
        Float(words(counter(step: step, sample: sample, block: 0)).x >> 8) * 0x1p-24
    }

    /// An integer uniform in `range`. Its bias is below range / 2^64, which is too small to matter.
    ///
    /// Traps: if the range is empty.
    package func integer(in range: ClosedRange<Int>, step: Int, sample: Int) -> Int {
        let w = words(counter(step: step, sample: sample, block: 0))
        let word = UInt64(w.x) << 32 | UInt64(w.y)
        return range.lowerBound + Int(word.multipliedFullWidth(by: UInt64(range.count)).high)
    }

    /// Fills `result` with standard normal numbers for one sample.
    package func normal(into result: UnsafeMutableBufferPointer<Float>, step: Int, sample: Int) {
        let (key, start) = (key, counter(step: step, sample: sample, block: 0))
        // Eight blocks give sixteen pairs, and with them thirty-two numbers: first the cosines, then the sines.
        let groups = (result.count + 31) / 32
        withUnsafeTemporaryAllocation(of: Float.self, capacity: 512) { buffer in
            guard let numbers = buffer.baseAddress else { return }
            for first in stride(from: 0, to: groups, by: 16) {
                let count = min(16, groups - first)
                for block in 0..<8 * count {
                    let number = UInt32(truncatingIfNeeded: 8 &* first &+ block)
                    let w = Self.philox(SIMD4(number, start.y, start.z, start.w), key: key)
                    numbers[2 &* block] = (Float(w.x >> 9) + 0.5) * 0x1p-23
                    numbers[2 &* block &+ 1] = (Float(w.y >> 9) + 0.5) * 0x1p-23
                    numbers[256 &+ 2 &* block] = Float(w.z >> 8) * 0x1p-24
                    numbers[257 &+ 2 &* block] = Float(w.w >> 8) * 0x1p-24
                }
                VectorMath.boxMuller(
                    numbers, turns: numbers + 256,
                    into: .init(rebasing: result[32 * first..<min(result.count, 32 * (first + count))]))
            }
        }
    }

    /// Standard normal numbers `shape`, whose first axis counts samples from `firstSample` on.
    package func normal(_ shape: Shape, step: Int, firstSample: Int) -> Tensor {
        let tensor = Tensor(uninitialized: shape)
        if KernelCall.areTraced { return tensor }
        let count = shape.countPerSample
        for n in 0..<shape[0] {
            normal(
                into: UnsafeMutableBufferPointer(rebasing: tensor.buffer[n * count..<(n + 1) * count]), step: step,
                sample: firstSample + n)
        }
        return tensor
    }
}
