import DMDDiffusion
import DMDTensors
import Synchronization
import Testing

@Suite struct HeunSamplerTests {
    private static let noise: [Float] = [-2, -1, 0, 1, 2]
    private let backbone = GaussianBackbone(mean: 0.4, variance: 0.09)

    private func samples(steps: Int) -> [Double] {
        HeunSampler(steps: steps).sample(
            backbone.denoiser, NetworkWeights(backbone.layout), noise: Tensor(Self.noise, Shape(5, 1, 1, 1)),
            condition: Condition(labels: [0, 1, 2, 3, 4])
        ).elements.map(Double.init)
    }

    private func largestError(steps: Int) -> Double {
        zip(samples(steps: steps), Self.noise).reduce(0) { max($0, abs($1.0 - backbone.flow(noise: Double($1.1)))) }
    }

    @Test("Samples of a Gaussian have its mean and variance")
    func gaussian() {
        let x = samples(steps: 32)
        // The sampler is affine in the noise here: its offset is the mean, its slope the standard deviation. The limit's
        // own offset is mean (1 - 0.3 / 80), and 32 steps are within a hundredth of the limit.
        #expect(abs(x[2] - 0.4) < 0.01)
        #expect(abs((x[3] - x[1]) / 2 - 0.3) < 0.01)
        #expect(abs((x[4] - x[0]) / 4 - (x[3] - x[1]) / 2) < 1e-4, "affine, to float rounding")
    }

    @Test("DDIM reaches the same limit with one call a step, and stops where it is asked to")
    func ddim() {
        var states: [[Float]] = []
        let x = EvenDDIMSampler(steps: 1000).sample(
            backbone.denoiser, NetworkWeights(backbone.layout), noise: Tensor(Self.noise, Shape(5, 1, 1, 1)),
            condition: Condition(labels: [0, 1, 2, 3, 4]), stops: [0.7]
        ) { states.append($0.elements) }.elements
        #expect(backbone.calls.withLock { $0 } == 1001 && states.count == 1)
        // A method of first order is within some thousandths after 1000 steps.
        #expect(zip(x, Self.noise).allSatisfy { abs(Double($0) - backbone.flow(noise: Double($1))) < 5e-3 })
        #expect(abs((states[0][3] - states[0][2]) - (0.09 + 0.49 as Float).squareRoot()) < 5e-3)
    }

    @Test("Along the angle, few steps sample a Gaussian, and stop where they are asked to")
    func trigFlow() {
        let (sampler, backbone) = (TrigFlowSampler(steps: 8), GaussianBackbone(mean: 0.4, variance: 0.2))
        var states: [[Float]] = []
        let x = sampler.sample(
            backbone.denoiser, NetworkWeights(backbone.layout), noise: Tensor(Self.noise, Shape(5, 1, 1, 1)),
            condition: Condition(labels: [0, 1, 2, 3, 4]), stops: [0.7]
        ) { states.append($0.elements) }.elements
        #expect(backbone.calls.withLock { $0 } == sampler.networkCalls + 2 && states.count == 1)
        // The last step is Euler's, and leaves an error of half a percent. Heun's method in sigma has 40% with 8 steps.
        for (index, noise) in Self.noise.enumerated() {
            #expect(abs(Double(x[index]) - backbone.flow(noise: Double(noise))) < 0.01)
            #expect(abs(states[0][index] - (0.4 + noise * (0.2 + 0.49 as Float).squareRoot())) < 0.01)
        }
    }

    @Test("DPM-Solver++ keeps the width of a narrow Gaussian, and stops where it is asked to")
    func dpmSolver() {
        let backbone = GaussianBackbone(mean: 0.4, variance: 1e-3)
        var states: [[Float]] = []
        let x = DPMSolverSampler(steps: 40, logSigma: (-0.7, 1.4)).sample(
            backbone.denoiser, NetworkWeights(backbone.layout), noise: Tensor(Self.noise, Shape(5, 1, 1, 1)),
            condition: Condition(labels: [0, 1, 2, 3, 4]), stops: [0.7]
        ) { states.append($0.elements) }.elements
        #expect(states.count == 1 && zip(states[0], Self.noise).allSatisfy { abs($0 - 0.4 - 0.7 * $1) < 0.02 })
        #expect(zip(x, Self.noise).allSatisfy { abs(Double($0) - backbone.flow(noise: Double($1))) < 3e-3 })
    }

    @Test("The error falls with the square of the number of steps")
    func secondOrder() {
        let (coarse, fine) = (largestError(steps: 32), largestError(steps: 64))
        // Samples spread over ±0.6; 64 steps leave less than a hundredth of that.
        // A second-order method's ratio tends to 4; the last Euler step and the higher orders shift it a little.
        #expect(fine < 4e-3 && coarse / fine > 3, "errors \(coarse) and \(fine)")
    }

    @Test("Images that nobody wants any more cost no further step")
    func givenUp() {
        var sampler = HeunSampler(steps: 32)
        // A step takes two calls.
        sampler.isWanted = { [backbone] in backbone.calls.withLock { $0 < 6 } }
        _ = sampler.sample(
            backbone.denoiser, NetworkWeights(backbone.layout), noise: Tensor([1], Shape(1, 1, 1, 1)),
            condition: Condition(labels: [0]))
        #expect(backbone.calls.withLock { $0 } == 6)
    }

    @Test("At a stop, the sampler passes on its state at that noise level, and still draws the same image")
    func stops() {
        func sample(stops: [Float], _ atStop: (Tensor) -> Void) -> [Double] {
            HeunSampler(steps: 64).sample(
                backbone.denoiser, NetworkWeights(backbone.layout), noise: Tensor(Self.noise, Shape(5, 1, 1, 1)),
                condition: Condition(labels: [0, 1, 2, 3, 4]), stops: stops, atStop: atStop
            ).elements.map(Double.init)
        }
        var states: [[Float]] = []
        let images = sample(stops: [2.5, 0.4]) { states.append($0.elements) }
        #expect(states.count == 2)
        for (sigma, state) in zip([2.5, 0.4], states) {
            for (value, noise) in zip(state, Self.noise) {
                // The flow keeps the distance from the mean in units of the deviation, as `flow(noise:)` does.
                let place = (backbone.flow(noise: Double(noise)) - 0.4) / 0.3
                let expected = 0.4 + place * (0.09 + sigma * sigma).squareRoot()
                // 64 steps leave an error of less than a hundredth of the spread.
                #expect(abs(Double(value) - expected) < 0.01 * sigma + 4e-3)
            }
        }
        // Two more steps change what the method's error changes.
        #expect(zip(images, samples(steps: 64)).allSatisfy { abs($0 - $1) < 4e-3 })
    }

    @Test("The sampler calls the network as often as it says")
    func networkCalls() {
        _ = samples(steps: 18)
        #expect(backbone.calls.withLock { $0 } == 35)
        #expect(HeunSampler(steps: 18).networkCalls == 35)
    }
}
