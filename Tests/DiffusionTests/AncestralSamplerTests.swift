import DMDDiffusion
import DMDTensors
import Synchronization
import Testing

struct AncestralSamplerTests {
    private let backbone = GaussianBackbone(mean: 0.3, variance: 0.25)

    private func samples(_ range: Range<Int>, steps: Int = 300, corrects: Bool = false, extrapolates: Bool = false)
        -> [Float]
    {
        let sampler = AncestralSampler(
            steps: steps, logSigma: (-1, 1.2), corrects: corrects, extrapolates: extrapolates)
        let noise = RandomStream(seed: 1, purpose: .checkNoise).normal(
            Shape(range.count, 1, 1, 1), step: 0, firstSample: range.lowerBound)
        backbone.calls.withLock { $0 = 0 }
        let made = sampler.sample(
            backbone.denoiser, NetworkWeights(backbone.layout), noise: noise,
            condition: Condition(labels: range.map { _ in 0 }))
        #expect(backbone.calls.withLock { $0 } == sampler.networkCalls)
        return made.elements
    }

    @Test("Normal data come back, with a corrector too", arguments: [false, true])
    func moments(corrects: Bool) {
        let x = samples(0..<2000, corrects: corrects)
        let mean = x.reduce(0, +) / 2000
        let variance = x.reduce(0) { $0 + ($1 - mean) * ($1 - mean) } / 2000
        // Four standard errors.
        #expect(abs(mean - 0.3) < 0.045 && abs(variance - 0.25) < 0.032)
    }

    @Test("With 20 steps, a sampler that extrapolates comes nearer to the variance")
    func fewSteps() {
        let variances = [false, true].map { extrapolates in
            samples(0..<4000, steps: 20, extrapolates: extrapolates).reduce(0) { $0 + ($1 - 0.3) * ($1 - 0.3) } / 4000
        }
        // The figures are those of the formulas in NumPy, and the limits three standard errors.
        #expect(abs(variances[0] - 0.170) < 0.012 && abs(variances[1] - 0.277) < 0.019, "\(variances)")
    }

    @Test("A sample does not depend on its batch")
    func batches() {
        #expect(Array(samples(0..<5, corrects: true)[3...]) == samples(3..<5, corrects: true))
    }
}
