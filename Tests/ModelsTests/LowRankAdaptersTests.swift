import DMDDiffusion
import DMDTensors
import DMDTestSupport
import Testing

@testable import DMDModels
@testable import DMDPipelines
@testable import DMDPublished

@Suite struct LowRankAdaptersTests {
    /// A U-Net with adapters of which neither factor is zero, and the same network with the adapters merged.
    private struct Subject {
        let network: StableDiffusionUNet
        let adapters: LowRankAdapters
        let adapted: NetworkWeights
        let merged: NetworkWeights
        let latents: Tensor
        let condition: Condition
        let timesteps: [Float]

        init(_ name: String) throws {
            let fixture = try PipelineFixture(name)
            network = StableDiffusionUNet(fixture.model.unet)
            let base = try NetworkWeights(network.layout, fixture.weights("unet/diffusion_pytorch_model"))
            adapters = LowRankAdapters(of: network.layout, rank: 3, alpha: 6, where: network.isAdaptable)
            adapted = NetworkWeights(adapting: base, by: adapters, adapters.layout, seed: 1)
            for (name, value) in adapted.named where name.hasSuffix(LowRankAdapters.upSuffix) {
                let uniform = NamedUniform(name, seed: 2)
                for index in value.buffer.indices { value.buffer[index] = Float(0.1 * uniform[index]) }
            }
            merged = base.copied()
            for index in merged.layout.entries.indices {
                _ = merged[index].buffer.update(fromContentsOf: adapted.mergedWeight(index).elements)
            }
            latents = try fixture.tensor("unet.sample")
            timesteps = try fixture.integers("unet.timesteps").map(Float.init)
            condition = Condition(
                texts: try ModelFolder(path: fixture.folder).encode(
                    Array(fixture.description.prompts.prefix(4)), height: 64, width: 64))
        }

        func output(_ weights: BoundWeights) -> Variable {
            network(Variable(latents), conditioning: timesteps, condition: condition, weights)
        }

        /// The gradient of the mean square of the output.
        func gradient(_ weights: NetworkWeights) -> Tensor {
            let (tape, gradient) = (Tape(), Tensor(repeating: 0, weights.values.shape))
            let output = output(.tracked(weights, on: tape, gradient: gradient))
            tape.backward([(output, scale(output.detached, by: 2 / Float(output.value.count)).value)])
            return gradient
        }
    }

    private static func relativeError(_ found: [Float], _ expected: [Float]) -> Double {
        let difference = zip(found, expected).reduce(0) { $0 + Double($1.0 - $1.1) * Double($1.0 - $1.1) }
        return (difference / expected.reduce(0) { $0 + Double($1) * Double($1) }).squareRoot()
    }

    @Test("An adapted network is the network with merged weights", arguments: PipelineFixture.names)
    func output(name: String) throws {
        let subject = try Subject(name)
        let output = subject.output(.frozen(subject.adapted)).value.elements
        let expected = subject.output(.frozen(subject.merged)).value.elements
        #expect(Self.relativeError(output, expected) < PipelineFixture.Tolerance.images)
        let (base, _) = try #require(subject.adapted.adapted)
        let unadapted = subject.output(.frozen(base)).value.elements
        #expect(Self.relativeError(unadapted, expected) > 0.01, "the adapters change something")
    }

    /// W' = W + s B A, so dL/dB = s dL/dW' Aᵀ and dL/dA = s Bᵀ dL/dW'.
    @Test("Gradients of both factors follow from those of the merged weights", arguments: PipelineFixture.names)
    func gradients(name: String) throws {
        let subject = try Subject(name)
        let (adapted, merged) = (subject.adapted, subject.merged)
        let (found, whole) = (subject.gradient(adapted), subject.gradient(merged))
        let factor = subject.adapters.scale
        for (place, entry) in merged.layout.entries.enumerated() {
            guard let (down, up) = subject.adapters.places(of: place) else { continue }
            let (a, b) = (adapted[down], adapted[up])
            let (outputs, rank) = (b.shape[0], a.shape[0])
            let inputs = a.count / rank
            let slope = Array(whole.buffer[entry.offset..<entry.offset + entry.count])
            var expectedDown = [Float](repeating: 0, count: a.count)
            var expectedUp = [Float](repeating: 0, count: b.count)
            for o in 0..<outputs {
                for i in 0..<inputs {
                    let g = factor * slope[o * inputs + i]
                    for r in 0..<rank {
                        expectedDown[r * inputs + i] += b.buffer[o * rank + r] * g
                        expectedUp[o * rank + r] += a.buffer[r * inputs + i] * g
                    }
                }
            }
            for (index, expected) in [(down, expectedDown), (up, expectedUp)] {
                let entry = adapted.layout.entries[index]
                let error = Self.relativeError(
                    Array(found.buffer[entry.offset..<entry.offset + entry.count]), expected)
                #expect(error < PipelineFixture.Tolerance.gradients, "\(entry.name)")
            }
        }
    }

    @Test("A new adapter changes nothing")
    func start() throws {
        let subject = try Subject("tiny-sd15")
        let (base, adapters) = try #require(subject.adapted.adapted)
        let fresh = NetworkWeights(adapting: base, by: adapters, adapters.layout, seed: 3)
        #expect(subject.output(.frozen(fresh)).value.elements == subject.output(.frozen(base)).value.elements)
    }

    @Test("At rank 64, the published networks have as many adapters and weights as those of DMD2")
    func publishedSizes() {
        for (configuration, layers, weights) in [
            (UNetConfiguration.version1, 278, 67_252_224), (.versionXL, 788, 196_751_360),
        ] {
            let network = StableDiffusionUNet(configuration)
            let layout = LowRankAdapters(of: network.layout, rank: 64, alpha: 8, where: network.isAdaptable).layout
            #expect(layout.entries.count == 2 * layers && layout.parameterCount == weights)
        }
    }
}
