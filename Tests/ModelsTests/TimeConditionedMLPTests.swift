import DMDDiffusion
import DMDModels
import DMDTensors
import Testing

@Suite struct TimeConditionedMLPTests {
    private static func configuration(classes: Int, numbers: Int = 0) -> NetworkConfiguration {
        NetworkConfiguration(
            backbone: .mlp, resolution: 1, imageChannels: 2, classes: classes, conditional: classes > 1,
            numberCount: numbers, channels: 16,
            channelMultipliers: [1],
            channelMultiplierEmbedding: 2, blocks: 2, attentionResolutions: [])
    }

    private func random(_ shape: Shape, _ step: Int) -> Tensor {
        RandomStream(seed: 11, purpose: .teacherNoise).normal(shape, step: step, firstSample: 0)
    }

    @Test("A new network's output is zero, so its denoiser only scales the input")
    func start() {
        let denoiser = Denoiser(Self.configuration(classes: 1))
        let x = random(denoiser.shape(3), 0)
        let weights = BoundWeights.frozen(NetworkWeights(denoiser.layout, seed: 1))
        let y = denoiser(Variable(x), sigma: [0.5, 0.5, 0.5], condition: Condition(labels: [0, 0, 0]), weights).value
        // c_skip = d² / (s² + d²) = 1/2 at s = d.
        #expect(y.elements == x.elements.map { $0 / 2 })
    }

    @Test("The feature is one pixel of all channels")
    func feature() {
        let denoiser = Denoiser(Self.configuration(classes: 1))
        let weights = BoundWeights.frozen(NetworkWeights(denoiser.layout, seed: 1))
        let features = denoiser.features(
            denoiser.backbone.features, Variable(random(denoiser.shape(3), 0)), sigma: [1, 1, 1],
            condition: Condition(labels: [0, 0, 0]), weights)
        #expect(features.map(\.shape) == [Shape(3, 1, 1, 16)])
    }

    @Test(
        "Every weight's gradient equals the slope of the output, with labels, with numbers, and without",
        arguments: [(classes: 1, numbers: 0), (3, 0), (1, 2), (3, 2)])
    func gradient(classes: Int, numbers: Int) {
        let denoiser = Denoiser(Self.configuration(classes: classes, numbers: numbers))
        let weights = NetworkWeights(denoiser.layout, seed: 1)
        // Layers that start at zero would hide the gradients of those before them.
        let noise = random(Shape(1, denoiser.layout.elementCount), 5)
        weights.update { for index in $0.buffer.indices { $0.buffer[index] += 0.2 * noise.buffer[index] } }
        let (x, direction) = (random(denoiser.shape(4), 0), random(denoiser.shape(4), 1))
        let sigma: [Float] = [0.05, 0.4, 2, 30]
        // The last image's numbers are not known.
        let condition = Condition(
            labels: [0, 1, 2, 0].map { $0 % classes },
            numbers: [[0.5, -1], [0, 0], [2, 1], []].map { Array($0.prefix(numbers)) })
        let tape = Tape()
        let gradient = Tensor(repeating: 0, weights.values.shape)
        let y = denoiser(
            Variable(x), sigma: sigma, condition: condition, .tracked(weights, on: tape, gradient: gradient))
        tape.backward([(y, direction)])

        func value(_ weights: NetworkWeights) -> Double {
            let y = denoiser(Variable(x), sigma: sigma, condition: condition, .frozen(weights)).value
            return zip(y.elements, direction.elements).reduce(0) { $0 + Double($1.0) * Double($1.1) }
        }
        for entry in denoiser.layout.entries {
            let places = entry.offset..<entry.offset + entry.count
            let length = places.reduce(0) { $0 + Double(gradient.buffer[$1]) * Double(gradient.buffer[$1]) }
                .squareRoot()
            guard length > 0 else {
                Issue.record("no gradient at \(entry.name)")
                continue
            }
            func moved(_ distance: Double) -> Double {
                let copy = weights.copied()
                copy.update { values in
                    for index in places {
                        values.buffer[index] += Float(distance * Double(gradient.buffer[index]) / length)
                    }
                }
                return value(copy)
            }
            // A sum of float outputs of about 1 is known to 1e-6; each step changes it by 0.01 to first order.
            let distance = 5e-3 / length
            let slope = (moved(distance) - moved(-distance)) / (2 * distance)
            #expect(abs(slope - length) < 0.01 * length, "\(entry.name): \(slope), \(length)")
        }
    }
    @Test("Numbers have their own layer, and a network without numbers does not have it")
    func numberLayer() {
        let names = { (numbers: Int) in
            Denoiser(Self.configuration(classes: 3, numbers: numbers)).layout.entries.map(\.name)
        }
        #expect(names(2).filter { !names(0).contains($0) } == ["model.map_numbers.weight"])
        #expect(names(0).allSatisfy(names(2).contains))
    }

    @Test("Numbers that are zero differ from unknown numbers")
    func unknownNumbers() {
        let denoiser = Denoiser(Self.configuration(classes: 1, numbers: 2))
        let weights = BoundWeights.frozen(NetworkWeights(denoiser.layout, seed: 1))
        func embedding(_ numbers: [Float]) -> [Float] {
            denoiser.backbone.embed([0.1], Condition(labels: [0], numbers: [numbers]), weights).vector.value
                .elements
        }
        #expect(embedding([0, 0]) != embedding([]))
        #expect(embedding([0, 1]) != embedding([0, 0]))
    }
}
