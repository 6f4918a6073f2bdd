import DMDDiffusion
import DMDModels
import DMDTensors
import Testing

@Suite
struct GANOptionTests {
    private static func draws(
        samples: Range<Int> = 0..<4, _ change: (inout DistillationConfiguration) -> Void
    ) -> DistillationDraws {
        var configuration = DistillationConfiguration()
        change(&configuration)
        return TinyNetworks.draws(configuration, samples: samples)
    }

    @Test("Without a GAN weight nothing is drawn for the head, whatever the critic's weight")
    func off() {
        let draws = Self.draws { ($0.ganWeight, $0.criticGanWeight) = (0, 0.01) }
        #expect(draws.studentGAN == nil && draws.realGAN == nil && draws.fakeGAN == nil)
        #expect(draws.matching != nil && draws.critic != nil)
    }

    @Test("Without a matching weight, neither teacher nor critic denoises, and all other draws stay the same")
    func alone() throws {
        let draws = Self.draws { $0.matchingWeight = 0 }
        #expect(draws.matching == nil && draws.critic == nil)
        #expect(draws.studentGAN?.indices == Self.draws { _ in }.studentGAN?.indices)

        var configuration = TinyNetworks.oneStep
        configuration.matchingWeight = 0
        let tiny = TinyNetworks(configuration)
        let gradient = Tensor(repeating: 0, tiny.networks.student.values.shape)
        let result = tiny.step.studentGradient(tiny.draws, tiny.networks, gradient: gradient)
        #expect(result.matching == nil && result.adversarialLoss != nil)
        let input = tiny.step.studentInput(tiny.draws, tiny.networks.student)
        checkSlopes(of: tiny.networks.student, gradient, names: ["model.dec.8x8_block1.conv1.weight"]) {
            // A target equal to the images leaves no matching loss.
            let images = tiny.step.sampler(input, call: 0, condition: tiny.draws.condition, .frozen($0)).value
            return tiny.studentLoss(input: input, target: images.elements.map(Double.init), $0)
        }

        let critic = Tensor(repeating: 0, tiny.networks.critic.values.shape)
        let turn = tiny.step.criticGradient(tiny.draws, images: result.images, tiny.networks, gradient: critic)
        #expect(turn.denoisingLoss == nil && turn.adversarialLoss != nil)
        // The head and its encoder are trained, the decoder is not.
        for entry in tiny.networks.critic.layout.entries {
            let slopes = critic.elements[entry.offset..<entry.offset + entry.count]
            if entry.name.contains(".dec.") { #expect(slopes.allSatisfy { $0 == 0 }, "\(entry.name)") }
            if entry.name.hasPrefix("head.0.") { #expect(slopes.contains { $0 != 0 }, "\(entry.name)") }
        }
    }

    @Test("The head's noise stays below its bound, and a bound of 1 leaves only the lowest level")
    func maximumIndex() {
        let bounded = Self.draws(samples: 0..<512) { $0.ganMaxIndex = 250 }
        for draw in [bounded.studentGAN, bounded.realGAN, bounded.fakeGAN] {
            let indices = draw?.indices ?? []
            // 512 draws miss the upper tenth with probability 1e-23.
            #expect(indices.allSatisfy { (0..<250).contains($0) } && indices.contains { $0 >= 225 })
        }
        let clean = Self.draws { $0.ganMaxIndex = 1 }
        #expect(clean.realGAN?.indices == [0, 0, 0, 0])
        #expect(bounded.critic?.indices.contains { $0 >= 250 } == true)
    }

    @Test("The matching weight scales the gradient at the image, but not the reported loss")
    func matchingWeight() {
        let shape = Shape(2, 4, 4, 1)
        let tensors = (0..<3).map {
            RandomStream(seed: 8, purpose: .evaluationNoise).normal(shape, step: $0, firstSample: 0)
        }
        let once = distributionMatchingLoss(images: tensors[0], teacher: tensors[1], critic: tensors[2])
        let half = distributionMatchingLoss(images: tensors[0], teacher: tensors[1], critic: tensors[2], weight: 0.5)
        #expect(half.loss.loss == once.loss.loss)
        // Half of a float is exact.
        #expect(half.loss.gradient.elements == once.loss.gradient.elements.map { $0 / 2 })
    }
}
