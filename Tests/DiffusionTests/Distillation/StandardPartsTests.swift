import DMDDevices
import DMDTensors
import Testing

@testable import DMDDiffusion

struct StandardPartsTests {
    /// A part has one observable, whose mean and deviation grow with the size in the condition.
    private struct Growing: PartObservables {
        let partCount = 1, givenCount = 1

        func observeParts(_ example: [Float], numbers: [Float]) -> Observation {
            let size = numbers[0]
            return Observation([size * (3 + example[0]), size]) { [size * $0[0]] }
        }
    }

    @Test("Parts of every size have the mean 0 and the deviation 1, and the gradient has the same unit")
    func units() {
        let count = 6000
        let examples = RandomStream(seed: 1, purpose: .checkNoise).normal(Shape(count, 1), step: 0, firstSample: 0)
        let condition = Condition(
            labels: Array(repeating: nil, count: count), numbers: (0..<count).map { [Float(1 + $0 % 3)] })
        let parts = StandardParts(Growing(), examples: examples, condition)
        let (rows, gradient) = parts.observe(examples, condition)
        let values = rows.elements
        #expect(examples.elements.enumerated().allSatisfy { abs(values[$0 * parts.width] - $1) < 0.25 })
        #expect(abs(values[1] + 1.22) < 0.01, "the size keeps one unit")
        #expect(gradient(Tensor(repeating: 1, rows.shape)).elements.allSatisfy { abs($0 - 1) < 0.06 })
    }

    @Test(
        "Their discriminator runs on a device, with the gradient of our kernels",
        .enabled(if: InstalledPlugin.cpu.isInstalled, "needs the plugin of scripts/install-device cpu"))
    func headOnDevice() throws {
        let examples = (0..<2).map {
            RandomStream(seed: 1, purpose: .checkNoise).normal(Shape(8, 1), step: $0, firstSample: 0)
        }
        let condition = Condition(labels: Array(repeating: nil, count: 8), numbers: (0..<8).map { [Float(1 + $0 % 2)] })
        let parts = StandardParts(Growing(), examples: examples[0], condition)
        let draws = PartDraws(parts, real: examples[0], condition, seed: 1, step: 0, firstSample: 0)
        var layout = ParameterLayout()
        let head = PartHead(&layout, parts)
        let device = NetworkDevice(try Device(plugin: InstalledPlugin.cpu.path))
        let gradients = [nil, device].map { place in
            let weights = NetworkWeights(layout, seed: 1)
            weights.device = place
            let (tape, gradient) = (Tape(), Tensor(repeating: 0, Shape(layout.elementCount)))
            let margins = head.margins(
                of: Variable(parts.observe(examples[1], condition).rows), draws,
                .tracked(weights, on: tape, gradient: gradient))
            tape.backward(PartHead.loss(margins, .real, weight: 1).seeds)
            return gradient.elements
        }
        let size = gradients[0].map(abs).max() ?? 0
        #expect(device.networkCount == 1)
        #expect(size > 0 && zip(gradients[0], gradients[1]).allSatisfy { abs($0 - $1) <= 1e-4 * size })
    }
}
