import DMDDevices
import DMDFiles
import DMDKernels
import DMDTensors
import Foundation
import Testing

@testable import DMDDiffusion

struct DiscriminatorTests {
    private let shape = ExampleShape(pictureSide: 8, channels: 1)

    private func normal(_ count: Int, step: Int, times factor: Float) -> Tensor {
        let numbers = RandomStream(seed: 1, purpose: .checkNoise).normal(Shape(count, 64), step: step, firstSample: 0)
        return scale(Variable(numbers), by: factor).value
    }

    private func turn(real: Tensor, step: Int = 0) -> Turn {
        let condition = Condition(labels: [Int](repeating: 0, count: real.shape[0]))
        let draws = DistillationDraws(
            student: .rollout([real]), condition: condition, realExamples: real, realCondition: condition,
            matching: nil, studentGAN: nil, critic: nil, realGAN: nil, fakeGAN: nil)
        return Turn(step: step, firstSample: 0, draws: draws)
    }

    private func seen(_ x: Tensor, sample: Tensor) -> [Float] {
        let view = DetailView(shape, sample: sample) { $0 }
        return view(Variable(x), turn(real: x).draws.condition, choose: { range, _ in range.lowerBound }) {
            Variable(Tensor(repeating: 0, $0))
        }.value.elements
    }

    @Test("The levels of a file are found beside a gap and errors of rounding, and other numbers have none")
    func levels() throws {
        let bytes = ([0] + Array(51...130)).map { (byte: Int) in Float(byte) / 127.5 - 1 }
        let found = try #require(DetailView.levels(of: bytes + bytes.map { $0 + 1e-6 }))
        #expect(found.least == -1 && abs(found.step * 127.5 - 1) < 1e-4)
        #expect(DetailView.levels(of: normal(100, step: 0, times: 1).elements) == nil)
        #expect(DetailView.levels(of: [1, 1]) == nil)
    }

    // The second difference of independent normal numbers has the deviation √6, and half of them are below 0.674 times that.
    @Test("Differences are read in units of their median size")
    func units() {
        let wide = ExampleShape(pictureSide: 80, channels: 1)
        let rows = normal(400, step: 0, times: 1).reshaped(Shape(4, wide.count)).rows
        let size = Neighbourhood(wide).usualSize(of: [-2, 1, 1, 0, 0], in: rows) ?? 0
        #expect(abs(size / (0.674 * Float(6).squareRoot()) - 1) < 0.04)

        let sample = normal(100, step: 1, times: 1e-2)
        let all = seen(sample, sample: sample)
        let second = stride(from: 4, to: all.count, by: 5).map { abs(all[$0]) }.sorted()
        #expect(abs(second[second.count / 2] - asinh(1)) < 0.01)
    }

    @Test("Parts begin at multiples of 4, and the last one reaches the end")
    func parts() {
        let ramp = Tensor((0..<270).map(Float.init), Shape(1, 270))
        let view = DetailView(ExampleShape(gridSizes: [270]), sample: ramp) { $0 }
        let firsts = (0...142).map { drawn in
            view(Variable(ramp), turn(real: ramp).draws.condition, choose: { range, _ in min(drawn, range.upperBound) })
            {
                Variable(Tensor(repeating: 0, $0))
            }.value.elements[0]
        }
        // Values are read in units of their median.
        #expect(Set(firsts.map { (135 * sinh($0)).rounded() }) == [0, 4, 8, 12, 14])
    }

    @Test("A sample is seen as its file would have it")
    func rounding() {
        let whole = Tensor(normal(20, step: 0, times: 3).elements.map { $0.rounded() }, Shape(20, 64))
        let between = Tensor(whole.elements.map { $0 + 0.3 }, whole.shape)
        #expect(zip(seen(between, sample: whole), seen(whole, sample: whole)).allSatisfy { abs($0 - $1) < 1e-4 })
    }

    private static let grids = [[64], [8, 8], [4, 4, 4]]

    @Test("A series, a map and a volume are read with their differences along each axis", arguments: grids)
    func differences(sizes: [Int]) {
        let neighbourhood = Neighbourhood(ExampleShape(gridSizes: sizes))
        // The place of a number is linear in its point, and its square is not.
        let around = neighbourhood.places(at: sizes.map { _ in 2 }).map { Float($0 * $0) }
        let found = neighbourhood.differences.map { zip($0, around).reduce(0) { $0 + $1.0 * $1.1 } }
        let strides = sizes.indices.map { Float(sizes[($0 + 1)...].reduce(1, *)) }
        let centre = 2 * strides.reduce(0, +)
        #expect(found == strides.map { $0 * (2 * centre + $0) } + strides.map { 2 * $0 * $0 })
    }

    @Test(
        "It runs on a device, with the gradient of our kernels",
        .enabled(if: InstalledPlugin.cpu.isInstalled, "needs the plugin of scripts/install-device cpu"))
    func onDevice() throws {
        struct Numbers: ExampleObservables {
            func observe(_ example: [Float], numbers: [Float]) -> Observation { Observation(example) { $0 } }
        }
        let (real, samples) = (normal(4, step: 0, times: 1), normal(4, step: 1, times: 1))
        var (inputs, layout) = (LossInputs(DistillationConfiguration(), seed: 1), ParameterLayout())
        inputs.views = [
            RealObservables(Numbers(), examples: real, turn(real: real).draws.condition, classes: 0),
            DetailView(shape, sample: real) { $0 },
        ]
        let discriminator = Discriminator(inputs, &layout)
        let device = NetworkDevice(try Device(plugin: InstalledPlugin.cpu.path))
        let gradients = [nil, device].map { place in
            let weights = NetworkWeights(layout, seed: 1)
            weights.device = place
            let (tape, gradient) = (Tape(), Tensor(repeating: 0, Shape(layout.elementCount)))
            _ = discriminator.trainHead(
                on: samples, turn(real: real), .tracked(weights, on: tape, gradient: gradient), tape)
            return gradient.elements
        }
        let size = gradients[0].map(abs).max() ?? 0
        #expect(device.networkCount == 1)
        #expect(size > 0 && zip(gradients[0], gradients[1]).allSatisfy { abs($0 - $1) <= 1e-3 * size })
    }

    @Test("It learns to tell a faint grain, and its gradient removes that", arguments: grids)
    func grain(sizes: [Int]) throws {
        func ramps(step: Int) -> Tensor {
            let slopes = normal(1, step: step, times: 0.1).elements
            return Tensor(
                (0..<8 * 64).map { (place: Int) in slopes[place / 64] * Float(place % sizes[0]) }, Shape(8, 64))
        }
        func grainy(_ x: Tensor, _ size: Float, step: Int) -> Tensor {
            add(Variable(x), Variable(normal(8, step: 1000 + step, times: size))).value
        }
        var (inputs, layout) = (LossInputs(DistillationConfiguration(), seed: 1), ParameterLayout())
        inputs.views = [
            DetailView(ExampleShape(gridSizes: sizes), sample: grainy(ramps(step: 0), 0.002, step: 0)) { $0 }
        ]
        let discriminator = Discriminator(inputs, &layout)
        let weights = NetworkWeights(layout, seed: 1)
        var losses: [Float] = []
        for step in 0..<60 {
            let (tape, gradient) = (Tape(), Tensor(repeating: 0, Shape(layout.elementCount)))
            let turn = turn(real: grainy(ramps(step: step), 0.002, step: step), step: step)
            let samples = grainy(ramps(step: 100 + step), 0.01, step: 100 + step)
            losses.append(
                discriminator.trainHead(on: samples, turn, .tracked(weights, on: tape, gradient: gradient), tape))
            weights.update { values in
                for index in values.buffer.indices {
                    values.buffer[index] -= 1e-3 * gradient.pointer[index] / (abs(gradient.pointer[index]) + 1e-8)
                }
            }
        }
        #expect(abs(losses[0] - 2 * log(2)) < 0.2 && losses[59] < 0.7, "\(losses)")

        let grain = normal(8, step: 500, times: 0.01)
        let samples = add(Variable(ramps(step: 500)), Variable(grain)).value
        let slope = discriminator.loss(of: samples, turn(real: ramps(step: 501)), critic: weights).gradient
        func product(_ a: Tensor, _ b: Tensor) -> Float { zip(a.elements, b.elements).reduce(0) { $0 + $1.0 * $1.1 } }
        #expect(product(slope, grain) > 0.2 * (product(slope, slope) * product(grain, grain)).squareRoot())
    }
}
