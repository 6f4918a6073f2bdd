import DMDDiffusion
import DMDTensors
import Glibc
import Synchronization
import Testing

/// A network that answers with what it is given beforehand, and remembers what it read.
private final class ScriptedBackbone: ClosedForm {
    private let answer: [Float]
    let reading = Mutex<(image: [Float], conditioning: [Float])>(([], []))

    init(answer: [Double]) { self.answer = answer.map { Float($0) } }

    func output(_ x: Tensor, noiseLevels: [Float]) -> Tensor {
        reading.withLock { $0 = (x.elements, noiseLevels) }
        return Tensor(answer, x.shape)
    }
}

@Suite struct PreconditioningTests {
    private static let clean = [-1.0, -0.25, 0.5, 0.9]
    private static let noise = [0.3, -1.7, 0.05, 2.2]

    /// alpha and sigma of the process that a prediction is defined on, at s = sigma / alpha; of `edm` alpha is 1.
    private func process(_ prediction: Prediction, _ s: Double) -> (alpha: Double, sigma: Double) {
        switch prediction {
        case .edm, .denoiser: (1, s)
        case .epsilon, .v, .x0, .score: (1 / (1 + s * s).squareRoot(), s / (1 + s * s).squareRoot())
        case .flow, .reverseFlow: (1 / (1 + s), s / (1 + s))
        }
    }

    /// Returns the network's correct answer, by the definition of the prediction.
    private func target(_ prediction: Prediction, clean: Double, noise: Double, _ s: Double) -> Double {
        let (alpha, sigma) = process(prediction, s)
        switch prediction {
        case .edm:
            // The effective training target of Karras et al. 2022, equation 8, with d = ½.
            return (clean - 0.25 / (s * s + 0.25) * (clean + s * noise)) / (s * 0.5 / (s * s + 0.25).squareRoot())
        case .epsilon: return noise
        case .score: return -noise / sigma
        case .v: return alpha * noise - sigma * clean
        case .flow: return noise - clean
        case .reverseFlow: return clean - noise
        case .x0, .denoiser: return clean
        }
    }

    @Test(
        "The network reads the image and time of its process, and its exact answer gives the clean image",
        arguments: Prediction.allCases.filter { $0 != .score }, NoiseSchedule.allCases)
    func roundTrip(prediction: Prediction, schedule: NoiseSchedule) {
        let preconditioning = Preconditioning(prediction: prediction, schedule: schedule, sigmaData: 0.5)
        for index in [0, 1, 20, 399, 500, 980, 999] {
            let sigma = schedule.sigma(index)
            let s = Double(sigma)
            let answer = zip(Self.clean, Self.noise).map { target(prediction, clean: $0, noise: $1, s) }
            let backbone = ScriptedBackbone(answer: answer)
            let denoiser = Denoiser(backbone, preconditioning, imageShape: (2, 2, 1))
            let noisy = zip(Self.clean, Self.noise).map { Float($0 + s * $1) }
            let denoised = denoiser(
                Variable(Tensor(noisy, Shape(1, 2, 2, 1))), sigma: [sigma], condition: Condition(labels: [nil]),
                .frozen(NetworkWeights(backbone.layout))
            ).value.elements
            let (alpha, sigmaOfProcess) = process(
                prediction != .x0 ? prediction : schedule == .karras ? .edm : schedule == .flow ? .flow : .v, s)
            let (image, conditioning) = backbone.reading.withLock { $0 }
            for (place, (x0, eps)) in zip(Self.clean, Self.noise).enumerated() {
                // The noisy image is rounded to 6e-8 of its size, up to 2.2 s, which epsilon's c_skip of 1 passes on.
                let rounding = 4e-7 * max(1, prediction == .epsilon ? s : 1)
                #expect(abs(Double(denoised[place]) - x0) < rounding, "level \(index)")
                let seen =
                    prediction == .edm
                    ? (x0 + s * eps) / (s * s + 0.25).squareRoot() : alpha * x0 + sigmaOfProcess * eps
                #expect(abs(Double(image[place]) - seen) < 1e-6 * max(1, sigmaOfProcess), "level \(index)")
                // Back: the answer that belongs to this clean image.
                let back =
                    (x0 - Double(preconditioning.skip(sigma)) * (x0 + s * eps)) / Double(preconditioning.output(sigma))
                #expect(abs(back - answer[place]) < 1e-6 * max(1, s + 1 / s), "level \(index)")
            }
            let time = prediction == .edm ? Float(log(s) / 4) : Float(index) + (schedule == .flow ? 0.5 : 0)
            #expect(abs(conditioning[0] - (prediction == .denoiser ? sigma : time)) < 1e-3, "level \(index)")
        }
    }

    @Test(
        "The loss weight turns the image's error into that of the network's output",
        arguments: [Prediction.edm, .epsilon, .v, .flow, .reverseFlow])
    func lossWeight(prediction: Prediction) {
        let preconditioning = Preconditioning(prediction: prediction, schedule: .flow, sigmaData: 0.5)
        for sigma: Float in [0.01, 1, 14] {
            let s = Double(sigma)
            // Two clean images 0.1 apart, seen in one noisy image: their noises differ by -0.1 / s.
            let difference =
                target(prediction, clean: 0.3, noise: 1, s) - target(prediction, clean: 0.2, noise: 1 + 0.1 / s, s)
            #expect(abs(Double(preconditioning.lossWeight(sigma)) * 0.01 / (difference * difference) - 1) < 1e-5)
        }
    }

    @Test(
        "The score of normal data gives Wiener's filter",
        arguments: [(NoiseSchedule.karras, Prediction.edm), (.ddpm, .v), (.flow, .flow)])
    func score(schedule: NoiseSchedule, like: Prediction) {
        let (c, (alpha, sigma)) = (
            Preconditioning(prediction: .score, schedule: schedule, sigmaData: 0.5), process(like, 2)
        )
        // Data of the variance 1 and x = 3. The filter keeps 1 / (1 + 2²).
        let score = -3 * c.input(2) / Float(alpha * alpha + sigma * sigma)
        #expect(abs(3 * c.skip(2) + c.output(2) * score - 0.6) < 1e-6)
    }

    @Test("At the start of sampling, the network sees unit noise", arguments: [Prediction.epsilon, .v, .flow])
    func start(prediction: Prediction) {
        let preconditioning = Preconditioning(prediction: prediction, schedule: .stableDiffusion, sigmaData: 0.5)
        // SDXL's one-step student starts at index 399, where 1 / √ā = √(1 + s²) is 1.532.
        let sigma = NoiseSchedule.stableDiffusion.sigma(399)
        #expect(abs(preconditioning.start(sigma) * preconditioning.input(sigma) - 1) < 1e-6)
        if prediction == .epsilon {
            #expect(abs(preconditioning.start(sigma) - 1 / Float(0.426086).squareRoot()) < 1e-5)
        }
        #expect(Preconditioning(sigmaData: 0.5).start(80) == 80)
    }

    @Test("A direct student returns its network's output with the teacher's sign", arguments: Prediction.allCases)
    func directStudent(prediction: Prediction) {
        let teacher = Preconditioning(prediction: prediction, schedule: prediction.usualSchedule, sigmaData: 0.5)
        var denoiser = Denoiser(ScriptedBackbone(answer: Self.clean), teacher, imageShape: (2, 2, 1))
        denoiser.hasDirectStudent = true
        let sample = StudentSampler(denoiser: denoiser, sigmas: [5]).sample(
            NetworkWeights(denoiser.layout), condition: Condition(labels: [nil])
        ) { _ in
            Tensor(Self.noise.map { Float($0) }, Shape(1, 2, 2, 1))
        }
        #expect(sample.elements == Self.clean.map { Float(teacher.output(5) < 0 ? -$0 : $0) })
    }

    @Test(
        "The relative distance pulls at a row by its direction over its error, whatever the scale of all",
        arguments: [Float(1), 0.01])
    func relative(scale: Float) {
        let errors: [Float] = [3, 4, 0, 10, 100, 0].map { scale * $0 }
        let result = relativeDistance(Tensor(errors, Shape(3, 2)), Tensor(repeating: 0, Shape(3, 2)))
        // c² is 10.
        let ratios: [Float] = [3 / 35, 4 / 35, 0, 10 / 110, 100 / 10010, 0]
        let expected = ratios.map { $0 * Float(10).squareRoot() / 3 }
        #expect(zip(result.gradient.elements, expected).allSatisfy { abs($0 - $1) < 1e-6 })
        #expect(abs(result.loss / scale - 115 / 3) < 1e-3)
    }

    @Test("The detail distance compares neighbours within an example, and has the gradient of finite differences")
    func detail() {
        func distance(_ x: [Float]) -> LossGradient {
            detailDistance(axes: [(2, 3), (3, 1)], deviation: 0.01)(
                Tensor(x, Shape(2, 6)), Tensor(repeating: 0, Shape(2, 6)))
        }
        // A corner has two neighbours.
        #expect(abs(distance((0..<12).map { $0 == 5 ? 12 : 0 }).loss - 5) < 1e-3)
        let x = (0..<12).map { Float($0 * 5 % 12) - 4.5 }
        for (place, slope) in distance(x).gradient.elements.enumerated() {
            var moved = x
            moved[place] += 0.25
            #expect(abs((distance(moved).loss - distance(x).loss) / 0.25 - slope) < 1e-3)
        }
    }

    @Test("A clipped value keeps a small share of its gradient")
    func clipping() {
        let tape = Tape()
        let x = tape.input(Tensor([-2, 0.5, 3], Shape(1, 3)))
        let y = clipped(x, to: -1...1, leak: 0.25)
        tape.backward([(y, Tensor([4, 4, -4], x.shape))])
        #expect(y.value.elements == [-1, 0.5, 1] && x.slot?.gradient?.elements == [1, 4, -1])
    }

    @Test("From a baseline, a teacher's samplers reach its only image, however far that is from 0")
    func samplersWithBaseline() {
        let (image, shape) = (Self.clean.map { 100 + 0.01 * $0 }, Shape(1, 2, 2, 1))
        var denoiser = Denoiser(
            ScriptedBackbone(answer: image), Preconditioning(prediction: .denoiser, sigmaData: 50),
            imageShape: (2, 2, 1))
        denoiser.baseline = .init(deviation: 0.01) { _ in Tensor(repeating: 100, shape) }
        for sampler: any TeacherSampler in [
            TrigFlowSampler(steps: 16), MultistepSampler(steps: 16, logSigma: (-4.6, 1.4)),
        ] {
            let sample = sampler.sample(
                denoiser, NetworkWeights(denoiser.layout), noise: Tensor(repeating: 1, shape),
                condition: Condition(labels: [nil]))
            #expect(zip(sample.elements, image).allSatisfy { abs(Double($0) - $1) < 5e-4 })
        }
    }

    /// A flow whose last level is pure noise.
    private static let wholeFlow = NoiseSchedule(rawValue: "flow shift=3 offset=1") ?? .flow

    @Test("At pure noise, all factors and losses are finite", arguments: Prediction.allCases)
    func pureNoise(prediction: Prediction) {
        let preconditioning = Preconditioning(prediction: prediction, schedule: Self.wholeFlow, sigmaData: 0.5)
        let sigma = NoiseSchedule.pureNoise
        for factor in [
            preconditioning.skip, preconditioning.output, preconditioning.input, preconditioning.conditioning,
            preconditioning.start, preconditioning.lossWeight,
        ] { #expect(factor(sigma).isFinite) }

        // An answer that is wrong by 1% of the network's output.
        let clean = Tensor(Self.clean.map { Float($0) }, Shape(1, 2, 2, 1))
        let denoised = Tensor(clean.elements.map { $0 + 0.01 * preconditioning.output(sigma) }, clean.shape)
        let loss = weightedSquaredError(
            denoised, clean, weights: criticLossWeights(sigma: [sigma], preconditioning))
        #expect(loss.loss > 0 && loss.loss.isFinite && loss.gradient.elements.allSatisfy { $0 != 0 && $0.isFinite })
        let matching = distributionMatchingLoss(images: clean, teacher: denoised, critic: clean)
        #expect(matching.loss.loss.isFinite && matching.loss.gradient.elements.allSatisfy(\.isFinite))
    }

    @Test("Samplers of a flow start from pure noise, and the network sees that noise")
    func samplingFromPureNoise() {
        let preconditioning = Preconditioning(prediction: .flow, schedule: Self.wholeFlow, sigmaData: 0.5)
        let network = GaussianPredictor(mean: 0.4, variance: 0.09, preconditioning)
        let denoiser = Denoiser(network, preconditioning, imageShape: (1, 1, 1))
        let weights = NetworkWeights(network.layout)
        let noise = Tensor([-2, -1, 0, 1, 2], Shape(5, 1, 1, 1))
        let (sigma, condition) = (NoiseSchedule.pureNoise, Condition(labels: [0, 0, 0, 0, 0]))
        let start = denoiser.start(noise, sigma: [Float](repeating: sigma, count: 5)).value.elements
        for (value, unit) in zip(start, noise.elements) {
            #expect(abs(value * preconditioning.input(sigma) - unit) <= 2e-7 * abs(unit))
        }
        // The noise says nothing about the image, so one call returns the mean.
        let student = StudentSampler(denoiser: denoiser, sigmas: [sigma]).sample(weights, condition: condition) { _ in
            noise
        }
        #expect(student.elements.allSatisfy { abs($0 - 0.4) < 1e-6 })
        let sampler = DDIMSampler(sigmas: [sigma] + Self.wholeFlow.samplingSigmas(500))
        for (unit, image) in zip(
            noise.elements, sampler.sample(denoiser, weights, noise: noise, condition: condition).elements)
        {
            // The flow keeps a pixel's place in its distribution. Euler's error falls with the number of steps.
            #expect(abs(image - (0.4 + 0.3 * unit)) < 0.02)
        }
    }

    @Test(
        "Heun's sampler carries unit noise to Gaussian data whatever the network predicts",
        arguments: [
            (Prediction.edm, NoiseSchedule.karras), (.edm, .stableDiffusion), (.epsilon, .stableDiffusion),
            (.v, .stableDiffusion), (.flow, .flow), (.flow, wholeFlow), (.v, .karras),
        ])
    func sampling(prediction: Prediction, schedule: NoiseSchedule) {
        let preconditioning = Preconditioning(prediction: prediction, schedule: schedule, sigmaData: 0.5)
        let backbone = GaussianPredictor(mean: 0.4, variance: 0.09, preconditioning)
        let noise: [Float] = [-2, -1, 0, 1, 2]
        let images = HeunSampler(steps: 64).sample(
            Denoiser(backbone, preconditioning, imageShape: (1, 1, 1)), NetworkWeights(backbone.layout),
            noise: Tensor(noise, Shape(5, 1, 1, 1)), condition: Condition(labels: [0, 0, 0, 0, 0]))
        let top = schedule.samplingSigmas(64)[0]
        for (unit, image) in zip(noise, images.elements) {
            // The deterministic flow keeps a pixel's place in its distribution, N(m, v + s²) at noise level s.
            let start = Double(preconditioning.start(top)) * Double(unit)
            let exact = 0.4 + (0.09 / (0.09 + Double(top) * Double(top))).squareRoot() * (start - 0.4)
            // The error of 64 steps, up to 5.0e-3 with a shift; 128 steps have a quarter of it.
            #expect(abs(Double(image) - exact) < 6e-3)
        }
    }
}

/// The optimal network of Gaussian pixels N(mean, variance), D(x; s) = (variance x + s² mean) / (variance + s²), in terms
/// of any prediction.
private struct GaussianPredictor: ClosedForm {
    private let mean: Double
    private let variance: Double
    private let preconditioning: Preconditioning

    init(mean: Double, variance: Double, _ preconditioning: Preconditioning) {
        (self.mean, self.variance, self.preconditioning) = (mean, variance, preconditioning)
    }

    /// The noise level of a time, between two levels along ln s.
    private func sigma(_ conditioning: Float) -> Double {
        let time = Double(conditioning)
        if preconditioning.prediction == .edm { return exp(4 * time) }
        if preconditioning.prediction == .flow {
            return min(time / (1000 - time), Double(NoiseSchedule.pureNoise))
        }
        let low = min(998, Int(time))
        let (a, b) = (
            log(Double(preconditioning.schedule.sigma(low))), log(Double(preconditioning.schedule.sigma(low + 1)))
        )
        return exp(a + (b - a) * (time - Double(low)))
    }

    func output(_ x: Tensor, noiseLevels: [Float]) -> Tensor {
        let result = Tensor(uninitialized: x.shape)
        for index in result.buffer.indices {
            let s = sigma(noiseLevels[index])
            let noisy = Double(x.buffer[index]) / Double(preconditioning.input(Float(s)))
            let clean = (variance * noisy + s * s * mean) / (variance + s * s)
            let rest = clean - Double(preconditioning.skip(Float(s))) * noisy
            result.buffer[index] = Float(rest / Double(preconditioning.output(Float(s))))
        }
        return result
    }
}
