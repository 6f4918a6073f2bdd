import DMDDiffusion
import DMDModels
import DMDTensors
import Testing

/// A row of one number, and choices among two and three classes.
struct ClassEntriesTests {
    private let denoiser: Denoiser
    private let noisy = RandomStream(seed: 1, purpose: .checkNoise).normal(Shape(2, 1, 1, 6), step: 0, firstSample: 0)
    private let sigma: [Float] = [1, 2], condition = Condition(labels: [nil, nil])

    init() {
        var network = NetworkConfiguration()
        (network.backbone, network.resolution, network.imageChannels) = (.mlp, 1, 6)
        (network.classes, network.conditional, network.classShares) = (1, false, [[0.3, 0.7], [0.2, 0.2, 0.6]])
        (network.channels, network.channelMultipliers, network.blocks, network.attentionResolutions) = (16, [1], 1, [])
        denoiser = Denoiser(network)
    }

    @Test("The discriminator's features have the gradient of finite differences")
    func gradient() throws {
        let weights = TinyNetworks.weights(denoiser.layout, seed: 1)
        func features(_ x: Variable) -> Variable {
            denoiser.features(denoiser.backbone.features, x, sigma: sigma, condition: condition, .frozen(weights))[0]
        }
        let tape = Tape()
        let input = tape.input(noisy)
        let output = features(input)
        let seeds = RandomStream(seed: 2, purpose: .checkNoise).normal(output.shape, step: 0, firstSample: 0)
        tape.backward([(output, seeds)])
        for (place, slope) in try #require(input.slot?.gradient).elements.enumerated() {
            let losses = [Float(0.01), -0.01].map { step in
                let moved = noisy.copied()
                moved.buffer[place] += step
                return zip(features(Variable(moved)).value.elements, seeds.elements).reduce(Float(0)) {
                    $0 + $1.0 * $1.1
                }
            }
            #expect(abs(slope - (losses[0] - losses[1]) / 0.02) < 2e-3)
        }
    }

    @Test("A critic that knows the student's call still chooses among the classes")
    func criticOfCall() {
        let critic = CriticNetwork(denoiser, calls: 2)
        let weights = TinyNetworks.weights(critic.layout, seed: 1)
        let row = critic.denoiser(ofCall: 1)(Variable(noisy), sigma: sigma, condition: condition, .frozen(weights))
        // Probabilities and shares both add up to 1.
        #expect([1..<3, 3..<6].allSatisfy { abs(row.value.elements[$0].reduce(0, +)) < 1e-5 })
    }
}
