import DMDDiffusion
import DMDFiles
import DMDKernels
import DMDTensors
import Foundation
import Testing

@testable import DMDModels

struct SpectralPreconditioningTests {
    /// Its arrays have two channels, first or last.
    private func network(_ sizes: [Int], spectrum: [[Double]]) -> NetworkConfiguration {
        var network = NetworkConfiguration(
            backbone: .grid, resolution: 1, imageChannels: sizes.reduce(1, *), classes: 1, conditional: false,
            channels: 8, channelMultipliers: [2, 2], channelMultiplierEmbedding: 1, attentionResolutions: [])
        (network.arraySizes, network.patch, network.sigmaData, network.spectrum) = (sizes, [2, 2, 2], 0.4, spectrum)
        return network
    }

    private func wave(_ frequencies: [Int], sizes: [Int]) -> [Float] {
        (0..<sizes.reduce(1, *)).map { place in
            let indices = [place / sizes[2] / sizes[1], place / sizes[2] % sizes[1], place % sizes[2]]
            return (0..<3).reduce(Float(1)) { (product: Float, axis: Int) in
                let angle = Float(frequencies[axis]) * (Float(indices[axis]) + 0.5) / Float(sizes[axis])
                return product * cos(.pi * angle)
            }
        }
    }

    private func normal(_ shape: Shape, seed: UInt64, times factor: Float = 1) -> Tensor {
        let numbers = RandomStream(seed: seed, purpose: .checkNoise).normal(shape, step: 0, firstSample: 0)
        return scale(Variable(numbers), by: factor).value
    }

    private func denoised(_ x: Tensor, by denoiser: Denoiser, _ weights: NetworkWeights) -> [Float] {
        denoiser(Variable(x), sigma: [0.1, 2], condition: Condition(labels: [0, 0]), .frozen(weights)).value.elements
    }

    @Test(
        "An untrained network is Wiener's filter for its spectrum",
        arguments: [
            ([2, 8, 12], [0, 0, 0], 1), ([2, 8, 12], [0, 4, 6], 0.25), ([2, 8, 12], [0, 2, 3], 0.5),
            ([8, 12, 2], [4, 6, 1], 0.1), ([8, 12, 2], [0, 0, 1], 2),
        ] as [([Int], [Int], Float)])
    func wienerFilter(sizes: [Int], frequencies: [Int], gain: Float) {
        let denoiser = Denoiser(network(sizes, spectrum: [[1, 0.25, 0.01], [2, 0.1, 0.1]]))
        let (x, variance) = (wave(frequencies, sizes: sizes), pow(0.4 * gain, 2))
        let found = denoised(Tensor(x + x, denoiser.shape(2)), by: denoiser, NetworkWeights(denoiser.layout, seed: 1))
        let expected = [Float(0.1), 2].flatMap { (sigma: Float) in x.map { $0 * variance / (variance + sigma * sigma) }
        }
        #expect(zip(found, expected).allSatisfy { abs($0 - $1) < 1e-5 })
    }

    @Test("A flat spectrum is the usual preconditioning with another sigmaData")
    func flatSpectrum() {
        var plain = network([2, 9, 13], spectrum: [])
        plain.sigmaData = 0.1
        let denoisers = [plain, network([2, 9, 13], spectrum: [[0.25], [0.25]])].map(Denoiser.init)
        let count = denoisers[0].layout.elementCount
        let values = normal(Shape(1, count), seed: 1, times: 0.1).reshaped(Shape(count))
        let results = denoisers.map {
            denoised(
                normal($0.shape(2), seed: 2), by: $0, NetworkWeights($0.layout, precision: .float32, values: values))
        }
        #expect(zip(results[0], results[1]).allSatisfy { abs($0 - $1) < 1e-4 })
        #expect(denoisers[0].layout != denoisers[1].layout)
    }

    @Test("The spectrum of examples has a wave's size in its row and column")
    func measuredSpectrum() {
        let sizes = [8, 12, 2]
        let (flat, fine) = (wave([0, 0, 0], sizes: sizes), wave([4, 6, 1], sizes: sizes))
        let examples = [Float(1), -1].map { (sign: Float) in zip(flat, fine).map { $0 + sign * $1 } }
        let spectrum = Wave.spectrum(of: examples, ExampleShape(arraySizes: sizes), bands: 13)
        #expect(abs(spectrum[0][0] - 192.0.squareRoot()) < 1e-3)
        #expect(spectrum.map { row in row.indices.filter { row[$0] > 1e-3 } } == [[0], [6]])
    }

    @Test(
        "A spectrum that does not fit the network is refused",
        arguments: [
            ([2, 8, 12], [[1]], "each of 2 channels"), ([2, 8, 12], [[1], []], "each of 2 channels"),
            ([2, 8, 12], [[1], [0]], "from 0.001"), ([20, 20, 20], [[1]], "pictures or maps"),
        ] as [([Int], [[Double]], String)])
    func refusals(sizes: [Int], spectrum: [[Double]], message: String) {
        #expect(network(sizes, spectrum: spectrum).faults.first?.problem.contains(message) == true)
    }
}
