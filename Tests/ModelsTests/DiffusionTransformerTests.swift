import DMDDiffusion
import DMDFiles
import DMDModels
import DMDTensors
import Foundation
import Testing

struct DiffusionTransformerTests {
    private static func configuration(_ change: (inout NetworkConfiguration) -> Void) -> NetworkConfiguration {
        var configuration = NetworkConfiguration(
            backbone: .dit, resolution: 6, imageChannels: 2, classes: 3, channels: 64, channelMultipliers: [1],
            channelMultiplierEmbedding: 1, attentionResolutions: [])
        change(&configuration)
        return configuration
    }

    /// An array of 4 x 6 values, in patches of 1 x 2, after `leading` other numbers.
    private static func ofArrays(periodicAxis: Int, leading: Int = 0) -> NetworkConfiguration {
        configuration {
            ($0.resolution, $0.imageChannels, $0.arraySizes) = (1, 24 + leading, [4, 6])
            ($0.patch, $0.periodicAxis) = ([1, 2], periodicAxis)
        }
    }

    /// Random weights for the layers that start at zero too, but zeros for those whose names contain `without`.
    private static func weights(_ network: any Backbone, without: String = "nothing") -> NetworkWeights {
        let weights = NetworkWeights(network.layout)
        for (index, weight) in weights.named.enumerated() where !weight.name.contains(without) {
            RandomStream(seed: 1, purpose: .initialWeights).normal(into: weight.value.buffer, step: 0, sample: index)
            for place in weight.value.buffer.indices { weight.value.buffer[place] *= 0.1 }
        }
        return weights
    }

    private static func output(
        _ network: any Backbone, _ weights: NetworkWeights, _ x: [Float], caption: String = ""
    ) -> [Float] {
        network(
            Variable(Tensor(x, Shape(1, 1, 1, x.count))), conditioning: [0.3],
            condition: Condition(captions: [caption]),
            .frozen(weights)
        ).value.elements
    }

    @Test("Output and gradients are those of a network made of diffusers' blocks")
    func diffusers() throws {
        let network = Self.configuration { $0.patch = [2, 2] }.makeBackbone()
        let folder = Bundle.module.bundleURL.appending(path: "Fixtures/dit").path
        let weights = try NetworkWeights(network.layout, [SafetensorsFile(path: folder + "/weights.safetensors")])
        let expected = try SafetensorsFile(path: folder + "/recorded.safetensors")
        let (tape, gradient) = (Tape(), NetworkWeights(network.layout))
        let x = tape.input(Tensor(try expected.values("x", as: Float.self), Shape(2, 6, 6, 2)))
        let output = network(
            x, conditioning: [-0.4, 0.7], condition: Condition(labels: [2, 0]),
            .tracked(weights, on: tape, gradient: gradient.values))
        tape.backward([(output, Tensor(try expected.values("seed", as: Float.self), output.shape))])
        let found =
            [("output", output.value), ("gradient.x", try #require(x.slot?.gradient))]
            + gradient.named.map { ("gradient." + $0.name, $0.value) }.filter { expected.entries[$0.0] != nil }
        #expect(found.count == 4)
        for (name, tensor) in found {
            let wanted = try expected.values(name, as: Float.self)
            let size = wanted.reduce(0) { max($0, abs($1)) }
            // Sums are rounded in another order.
            #expect(zip(tensor.elements, wanted).allSatisfy { abs($0 - $1) < 2e-5 * size }, "\(name)")
        }
    }

    @Test(
        "Apart from its learnt positions, the network does not know where a periodic axis starts", arguments: [0, 1, 2])
    func periodicAxis(periodicAxis: Int) {
        let network = Self.ofArrays(periodicAxis: periodicAxis, leading: 3).makeBackbone()
        let weights = Self.weights(network, without: "positions")
        let x = (0..<27).map { Float(($0 * 7) % 11) / 5 - 1 }
        for axis in 1...2 {
            func rolled(_ x: [Float]) -> [Float] {
                let places = (0..<24).map { (cell: Int) -> Int in
                    if axis == 1 { return (cell + 6) % 24 }
                    let column = (cell + 2) % 6
                    return cell / 6 * 6 + column
                }
                return x.prefix(3) + places.map { x[3 + $0] }
            }
            let pairs = zip(Self.output(network, weights, rolled(x)), rolled(Self.output(network, weights, x)))
            let difference = pairs.reduce(0) { max($0, abs($1.0 - $1.1)) }
            // Only rounding is left, or else the influence of the edge.
            #expect(axis == periodicAxis ? difference < 1e-4 : difference > 1e-2, "axis \(axis): \(difference)")
        }
    }

    @Test("Without its blocks, a value reaches only the patches beside it, also if they do not fill the array")
    func margins() {
        var configuration = Self.ofArrays(periodicAxis: 0)
        configuration.patch = [3, 4]
        let network = configuration.makeBackbone()
        let (weights, x) = (Self.weights(network, without: "norm1"), [Float](repeating: 0, count: 24))
        func reached(from place: Int) -> [Int] {
            let changed = Self.output(network, weights, x.indices.map { $0 == place ? 1 : 0 })
            return zip(changed, Self.output(network, weights, x)).enumerated().filter { $1.0 != $1.1 }.map(\.offset)
        }
        #expect(reached(from: 0) == [0, 1, 2, 3, 6, 7, 8, 9, 12, 13, 14, 15])
        #expect(reached(from: 23) == [4, 5, 10, 11, 16, 17, 22, 23])
    }

    @Test("A caption changes the output")
    func captions() {
        let network = Self.configuration { $0.textChannels = 32 }.makeBackbone()
        let (weights, x) = (Self.weights(network, without: "summary"), [Float](repeating: 0.5, count: 72))
        #expect(Self.output(network, weights, x, caption: "fox") != Self.output(network, weights, x, caption: "apple"))
    }

    @Test("The discriminator reads the middle block: of pictures as an image, of arrays as a mean")
    func features() {
        let pictures = Self.configuration { ($0.resolution, $0.blocks) = (32, 5) }.makeBackbone()
        #expect(pictures.headFeature == Feature(name: "block2", channels: 64, height: 8, width: 8))
        #expect(Self.ofArrays(periodicAxis: 0).makeBackbone().headFeature?.height == 1)
    }

    @Test("Settings that do not fit name their key")
    func faults() {
        func key(_ change: (inout NetworkConfiguration) -> Void) -> String? {
            Self.configuration(change).faults.first?.key
        }
        #expect(key { _ in } == nil)
        #expect(key { $0.channels = 48 } == "network.channels")
        #expect(key { $0.patch = [2] } == "network.patch")
        #expect(key { $0.patch = [2, 7] } == "network.patch")
        #expect(key { ($0.resolution, $0.patch) = (512, [1, 1]) } == "network.patch")
        #expect(key { ($0.backbone, $0.patch) = (.mlp, [2, 2]) } == "network.patch")
        #expect(Self.ofArrays(periodicAxis: 3).faults.first?.key == "data.periodicAxis")
    }
}
