import DMDDiffusion
import DMDFiles
import DMDKernels
import DMDTensors
import Testing

@testable import DMDModels

struct FinisherTests {
    private func network(_ sizes: [Int], unit: Double) -> NetworkConfiguration {
        var network = NetworkConfiguration(
            backbone: .grid, resolution: 1, imageChannels: sizes.reduce(1, *), classes: 1, conditional: false,
            channels: 8, channelMultipliers: [2, 2], channelMultiplierEmbedding: 1, attentionResolutions: [])
        (network.arraySizes, network.patch, network.finisherUnit) = (sizes, sizes.map { _ in 2 }, unit)
        return network
    }

    private func denoised(_ network: NetworkConfiguration, outputBias: [Float]? = nil) -> [Float] {
        let denoiser = Denoiser(network)
        let weights = NetworkWeights(denoiser.layout, seed: 1)
        if let outputBias, let bias = weights.named.first(where: { $0.name == "model.finisher.2.bias" })?.value {
            weights.update { _ in bias.pointer.update(from: outputBias, count: bias.count) }
        }
        let x = RandomStream(seed: 2, purpose: .checkNoise).normal(denoiser.shape(1), step: 0, firstSample: 0)
        return denoiser(Variable(x), sigma: [5], condition: Condition(labels: [0]), .frozen(weights)).value.elements
    }

    @Test("An untrained finisher changes nothing", arguments: [[14, 16], [2, 9, 13], [9, 8, 3]])
    func identity(sizes: [Int]) {
        #expect(denoised(network(sizes, unit: 0.01)) == denoised(network(sizes, unit: 0)))
    }

    @Test("Each of its outputs moves one pixel of every cell by four units, also at an odd edge")
    func reach() {
        let network = network([15, 13], unit: 0.01)
        let changes = zip(denoised(network, outputBias: [1, 2, 3, 4]), denoised(network)).map(-)
        let expected = (0..<15 * 13).map { (place: Int) in 0.04 * Float(1 + 2 * (place / 13 % 2) + place % 13 % 2) }
        #expect(zip(changes, expected).allSatisfy { abs($0 - $1) < 1e-5 })
    }

    @Test("Series and volumes have none", arguments: [[2, 300], [16, 16, 16]])
    func refusal(sizes: [Int]) {
        #expect(network(sizes, unit: 0.01).faults.map(\.key) == ["network.finisherUnit"])
    }
}
