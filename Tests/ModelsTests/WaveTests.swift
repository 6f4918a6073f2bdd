import DMDDiffusion
import DMDModels
import DMDTensors
import Testing

struct WaveTests {
    private func expect(_ found: [Wave], near expected: [Wave], within tolerance: Double) {
        #expect(found.map(\.frequencies) == expected.map(\.frequencies))
        for (a, b) in zip(found, expected) {
            #expect(abs(a.mean - b.mean) < tolerance && abs(a.deviation - b.deviation) < tolerance)
        }
    }

    @Test("The strongest waves are those of SciPy's dctn")
    func strongest() {
        let examples = (0..<4).map { (number: Int) in (0..<30).map { (i: Int) in Float(i * (i + 7 * number) % 11 - 4) }
        }
        let recorded = [
            Wave(frequencies: [0, 0, 0], mean: 4.10792, deviation: 4.49907),
            Wave(frequencies: [2, 0, 1], mean: -3.80166, deviation: 4.51327),
            Wave(frequencies: [1, 2, 0], mean: -3.82004, deviation: 3.38774),
            Wave(frequencies: [3, 2, 1], mean: -1.54524, deviation: 4.41603),
        ]
        expect(Wave.strongest(4, in: examples, sizes: [5, 3, 2]), near: recorded, within: 1e-4)
    }

    @Test("Along each wave, a student's first input has the mean and the variance of noisy data")
    func firstInput() {
        var network = NetworkConfiguration(imageChannels: 3, prediction: .epsilon, noiseSchedule: .ddpm)
        network.startWaves = [
            Wave(frequencies: [0, 1, 2], mean: -2, deviation: 4), Wave(frequencies: [2, 0, 0], mean: 3, deviation: 0),
        ]
        let (denoiser, count) = (Denoiser(network), 4000)
        let x = StudentSampler(denoiser: denoiser, sigmas: [3]).input(
            ofCall: 0, NetworkWeights(denoiser.layout), condition: denoiser.backbone.exampleCondition(count: count)
        ) { RandomStream(seed: 1, purpose: .checkNoise).normal(denoiser.shape(count), step: $0, firstSample: 0) }
        let found = Wave.strongest(3, in: (0..<count).map { x.samples($0..<$0 + 1).elements }, sizes: [8, 8, 3])
        var noisy = network.startWaves + [Wave(frequencies: found[2].frequencies, mean: 0, deviation: 3)]
        (noisy[0].deviation, noisy[1].deviation) = (5, 3)
        expect(found, near: noisy, within: 0.17)
    }
}
