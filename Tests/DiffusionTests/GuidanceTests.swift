import DMDDiffusion
import DMDTensors
import Synchronization
import Testing

/// A network that answers with the label, or with -1 if there is none. It counts its calls.
private final class LabelBackbone: ClosedForm {
    let calls = Mutex(0)

    func embed(_ noiseLevels: [Float], _ condition: Condition, _ weights: BoundWeights) -> Embedding {
        Embedding(Variable(Tensor(condition.labels.map { Float($0 ?? -1) }, Shape(condition.count, 1))))
    }

    func output(_ x: Tensor, noiseLevels labels: [Float]) -> Tensor {
        calls.withLock { $0 += 1 }
        return Tensor(labels, x.shape)
    }
}

@Suite struct GuidanceTests {
    private let backbone = LabelBackbone()
    private var denoiser: Denoiser {
        // Of flow at s = 1: c_skip ½ and c_out -½.
        Denoiser(backbone, Preconditioning(prediction: .flow, schedule: .flow, sigmaData: 0.5), imageShape: (1, 1, 1))
    }
    private let weights = BoundWeights.frozen(NetworkWeights(ParameterLayout()))

    private func images(scale: Float) -> [Float] {
        denoiser.guided(
            Variable(Tensor([8, 8], Shape(2, 1, 1, 1))), sigma: [1, 1], condition: Condition(labels: [2, 5]),
            scale: scale, weights
        ).value.elements
    }

    @Test("Guidance is uncond + s (cond - uncond), of each label")
    func definition() {
        // cond 4 - ½ label, uncond 4.5: the differences are -1.5 and -3.
        #expect(images(scale: 3) == [0, -4.5])
        #expect(images(scale: 0) == [4.5, 4.5])
        #expect(backbone.calls.withLock { $0 } == 4)
    }

    @Test("With scale 1, guidance is one call of the network with its label")
    func none() {
        #expect(images(scale: 1) == [3, 1.5])
        #expect(backbone.calls.withLock { $0 } == 1)
    }

    @Test("Guidance compares with the network's own sign for no label, and only at the guided times")
    func ownSign() {
        var denoiser = denoiser
        denoiser.guidance.unconditional = { Condition(labels: $0.labels.map { _ in 10 }) }
        denoiser.guidance.times = 300...700
        let images = denoiser.guided(
            Variable(Tensor([8, 8], Shape(2, 1, 1, 1))), sigma: [1, 3], condition: Condition(labels: [2, 2]), scale: 3,
            weights)
        // At the time 500, cond is 3 and uncond -1. At 750, cond is 2 - 1.5.
        #expect(images.value.elements == [11, 0.5])
        // The times are 999.5, 749.5, 499.5 and 249.5.
        let sampler = PartlyGuidedSampler(
            EvenDDIMSampler(steps: 4, guidance: 3), denoiser.preconditioning, times: 300...700)
        #expect(sampler.networkCalls == 5)
    }

    @Test("A gradient loses only its part along the guidance")
    func keptGuidance() {
        let rest = perpendicularPart(
            of: Tensor([3, 1, 3, 1, 3, 1], Shape(3, 2)), to: Tensor([2, 2, 0, 0], Shape(2, 2)))
        #expect(rest.elements == [1, -1, 3, 1, 3, 1])
    }

    @Test("A guided sampler makes twice as many calls, and says so")
    func sampler() {
        for (guidance, calls) in [(1 as Float, 7), (2, 14)] {
            let backbone = LabelBackbone()
            let sampler = HeunSampler(steps: 4, guidance: guidance)
            _ = sampler.sample(
                Denoiser(backbone, sigmaData: 0.5, imageShape: (1, 1, 1)), NetworkWeights(backbone.layout),
                noise: Tensor([1], Shape(1, 1, 1, 1)), condition: Condition(labels: [3]))
            #expect(sampler.networkCalls == calls)
            #expect(backbone.calls.withLock { $0 } == calls)
        }
    }
}
