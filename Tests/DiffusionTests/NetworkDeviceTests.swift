import DMDDevices
import DMDDiffusion
import DMDModels
import DMDTensors
import Testing

/// Whole networks on XLA's plugin for CPUs, compared with our own kernels.
@Suite(
    "Networks on a device",
    .enabled(if: InstalledPlugin.cpu.isInstalled, "needs the plugin of scripts/install-device cpu"))
struct NetworkDeviceTests {
    private static let device = Result { try Device(plugin: InstalledPlugin.cpu.path) }

    private static var gridWithSpectrum: NetworkConfiguration {
        var network = NetworkConfiguration(backbone: .grid, attentionResolutions: [])
        (network.spectrum, network.finisherUnit) = ([[1, 0.3]], 0.1)
        return network
    }

    /// The denoised images, and the gradients of input and weights.
    private func results(_ denoiser: Denoiser, _ weights: NetworkWeights, step: Int) -> [(name: String, Tensor)] {
        let stream = RandomStream(seed: 3, purpose: .teacherNoise)
        let x = stream.normal(denoiser.shape(2), step: step, firstSample: 0)
        let seed = stream.normal(denoiser.shape(2), step: step, firstSample: 5)
        let (tape, gradient) = (Tape(), Tensor(repeating: 0, Shape(denoiser.layout.elementCount)))
        let input = tape.input(x)
        let y = denoiser(
            input, sigma: [0.5, 2 + Float(step)], condition: Condition(labels: [1, 2 + step]),
            .tracked(weights, on: tape, gradient: gradient))
        tape.backward([(y, seed)])
        return [("images", y.value), ("input", input.slot?.gradient ?? seed), ("weights", gradient)]
    }

    @Test(
        "Images and gradients agree with those of our kernels, also in later steps with other weights",
        // The U-Net has all kinds of layers, and weights that are not trained.
        arguments: [
            NetworkConfiguration(backbone: .ncsnpp),
            NetworkConfiguration(backbone: .dit, channels: 32, channelMultipliers: [1], attentionResolutions: []),
            gridWithSpectrum,
        ])
    func network(_ configuration: NetworkConfiguration) throws {
        let denoiser = Denoiser(configuration)
        let weights = NetworkWeights(denoiser.layout, seed: 1)
        weights.update { values in
            for index in values.buffer.indices { values.buffer[index] += Float(index % 13 - 6) * 0.003 }
        }
        let device = NetworkDevice(try Self.device.get())
        for step in 0..<3 {
            weights.device = nil
            let expected = results(denoiser, weights, step: step)
            weights.device = device
            for ((name, actual), (_, expected)) in zip(results(denoiser, weights, step: step), expected) {
                let size = expected.elements.reduce(0) { max($0, abs($1)) }
                let difference = zip(actual.elements, expected.elements).reduce(0) { max($0, abs($1.0 - $1.1)) }
                #expect(size > 0 && difference <= 1e-4 * size, "step \(step), \(name): \(difference) of \(size)")
            }
            weights.update { values in
                for index in values.buffer.indices { values.buffer[index] *= 0.9 }
            }
        }
        #expect(device.networkCount == 1)
    }

    @Test("A formula ends the process instead of computing elsewhere than its weights")
    func formula() async {
        await #expect(processExitsWith: .failure) {
            let denoiser = GaussianBackbone(mean: 0, variance: 1).denoiser
            let weights = NetworkWeights(denoiser.layout)
            func denoise() {
                _ = denoiser(
                    Variable(Tensor(repeating: 0, denoiser.shape(1))), sigma: [1], condition: Condition(labels: [0]),
                    .frozen(weights))
            }
            denoise()
            guard let device = try? Device(plugin: InstalledPlugin.cpu.path) else { return }
            weights.device = NetworkDevice(device)
            denoise()
        }
    }

    /// The first weights after some updates, of both the network and its moving average.
    private func trained(_ denoiser: Denoiser, _ matrices: MatrixOptimizer, on device: NetworkDevice?) -> [(
        name: String, Tensor
    )] {
        let weights = NetworkWeights(denoiser.layout, seed: 1)
        weights.device = device
        var settings = AdamWConfiguration()
        settings.matrices = matrices
        let optimizer = NetworkOptimizer(weights, settings, keepsAverage: true, furtherDecay: 0.5)
        let gradient = ParameterValues(Tensor(uninitialized: weights.values.shape))
        for step in 0..<3 {
            func accumulate(_ gradient: Tensor) {
                let tape = Tape()
                let noise = RandomStream(seed: 3, purpose: .teacherNoise).normal(
                    denoiser.shape(2), step: step, firstSample: 0)
                // Two passes add to one gradient.
                for label in 0..<2 {
                    let y = denoiser(
                        Variable(noise), sigma: [0.5, 2], condition: Condition(labels: [label, 3]),
                        .tracked(weights, on: tape, gradient: gradient))
                    tape.backward([(y, noise)])
                }
            }
            weights.arithmetic.accumulate(in: gradient, accumulate)
            _ = optimizer.update(gradient: gradient, scale: 0.5, learningRate: 1e-3, averageKeep: 0.9)
        }
        return [
            ("weights", weights.values), ("average", optimizer.average?.onHost ?? weights.values),
            ("further average", optimizer.furtherAverage?.values.onHost ?? weights.values),
            ("first moment", optimizer.firstMoment.onHost),
            ("second moment", optimizer.secondMoment.onHost),
        ]
    }

    @Test(
        "Weights, averages and moments that stay on the device agree with ours after some updates",
        arguments: MatrixOptimizer.allCases)
    func training(matrices: MatrixOptimizer) throws {
        let denoiser = Denoiser(NetworkConfiguration())
        let device = NetworkDevice(try Self.device.get())
        let start = NetworkWeights(denoiser.layout, seed: 1).values.elements
        for ((name, actual), (_, expected)) in zip(
            trained(denoiser, matrices, on: device), trained(denoiser, matrices, on: nil))
        {
            // The way that the numbers have gone, and how far the two ends are apart.
            let origin = name.hasSuffix("moment") ? start.map { _ in 0 } : start
            func length(_ values: some Sequence<Float>) -> Float { values.reduce(0) { $0 + $1 * $1 }.squareRoot() }
            let way = length(zip(expected.elements, origin).map(-))
            let distance = length(zip(actual.elements, expected.elements).map(-))
            #expect(way > 0 && distance <= 0.01 * way, "\(name): \(distance) after a way of \(way)")
        }
    }
}
