import DMDDiffusion
import DMDFiles
import DMDKernels
import DMDTensors
import Foundation
import Testing

@testable import DMDModels

struct GridNetworkTests {
    private static func network(_ sizes: [Int], patch: [Int], periodicAxis: Int = 0) -> NetworkConfiguration {
        var network = NetworkConfiguration(
            backbone: .grid, resolution: 1, imageChannels: sizes.reduce(1, *), classes: 1, conditional: false,
            channels: 8, channelMultipliers: [2, 3, 2], channelMultiplierEmbedding: 1, attentionResolutions: [])
        (network.arraySizes, network.patch, network.periodicAxis) = (sizes, patch, periodicAxis)
        return network
    }

    private static func normal(_ shape: Shape, seed: UInt64, times factor: Float = 1) -> Tensor {
        scale(
            Variable(RandomStream(seed: seed, purpose: .checkNoise).normal(shape, step: 0, firstSample: 0)), by: factor
        ).value
    }

    private static func dot(_ a: Tensor, _ b: Tensor) -> Double {
        zip(a.elements, b.elements).reduce(0) { $0 + Double($1.0) * Double($1.1) }
    }

    @Test(
        "Gradients are those of finite differences, for series, maps and volumes of odd sizes",
        arguments: [
            ([2, 37], [2, 4]), ([9, 13], [2, 2]), ([13, 15], [2, 2]), ([5, 6, 7, 2], [1, 2, 2, 2]), ([3], [1]),
        ])
    func gradients(sizes: [Int], patch: [Int]) {
        var configuration = Self.network(sizes, patch: patch)
        if configuration.canHaveSpectrum { configuration.spectrum = [[1, 0.5, 0.1]] }
        #expect(configuration.faults.isEmpty)
        let network = configuration.makeBackbone()
        let (flat, shape) = (Shape(1, network.layout.elementCount), Shape(2, 1, 1, sizes.reduce(1, *)))
        let (values, direction) = (Self.normal(flat, seed: 1, times: 0.1), Self.normal(flat, seed: 2, times: 0.1))
        let (x, shift, probe) = (Self.normal(shape, seed: 3), Self.normal(shape, seed: 4), Self.normal(shape, seed: 5))
        func weights(_ values: Tensor) -> NetworkWeights {
            NetworkWeights(network.layout, precision: .float32, values: values.reshaped(Shape(values.count)))
        }
        func output(_ x: Variable, _ weights: BoundWeights) -> Variable {
            network(x, conditioning: [-0.3, 0.4], condition: network.exampleCondition(count: 2), weights)
        }
        let (tape, gradient) = (Tape(), Tensor(repeating: 0, Shape(values.count)))
        let input = tape.input(x)
        tape.backward(
            [(output(input, .tracked(weights(values), on: tape, gradient: gradient)), probe)], laterWeights: RangeSet())
        let slope = Self.dot(gradient, direction) + (input.slot?.gradient.map { Self.dot($0, shift) } ?? .nan)
        func loss(_ step: Float) -> Double {
            let moved = blend(Variable(values), [1], Variable(direction), [step]).value
            return Self.dot(
                output(blend(Variable(x), [1, 1], Variable(shift), [step, step]), .frozen(weights(moved))).value, probe)
        }
        #expect(abs((loss(0.002) - loss(-0.002)) / 0.004 - slope) < 0.01 * max(1, abs(slope)), "\(slope)")
    }

    @Test("A cell reads its neighbours, and across the end only of a periodic axis")
    func neighbours() {
        #expect(Lattice(sizes: [1, 6], arePeriodic: [false, false]).neighbours.prefix(5) == [nil, nil, 0, 1, 2])
        #expect(Lattice(sizes: [6], arePeriodic: [true]).neighbours.prefix(5) == [4, 5, 0, 1, 2])
        let plane = Lattice(sizes: [3, 4], arePeriodic: [false, true])
        #expect(!plane.isPlane && plane.neighbours.prefix(9) == [nil, nil, nil, 3, 0, 1, 7, 4, 5])
        #expect(plane.children.suffix(4) == [10, 11, nil, nil] && plane.coarser.sizes == [2, 2])
        #expect(Lattice(sizes: [2, 2, 2], arePeriodic: [false, false, false]).neighbours.count == 8 * 7)
    }

    @Test(
        "A short first or last axis has channels",
        arguments: [
            ([10], []), ([1, 200], []), ([1000], [1000]), ([2, 128], [128]), ([128, 3], [128]),
            ([1, 32, 32], [32, 32]),
            ([32, 48, 3], [32, 48]), ([8, 8, 8], [8, 8, 8]), ([40, 4, 40], [40, 4, 40]),
        ] as [([Int], [Int])])
    func shapes(sizes: [Int], grid: [Int]) {
        let shape = ExampleShape(arraySizes: sizes)
        #expect(shape.gridSizes == grid && shape.channelPlaces.flatMap(\.self).sorted() == Array(0..<shape.count))
    }

    @Test("Observables overlook errors below the resolution of the data")
    func resolution() {
        let series = (0..<128).map { (2 * sin(Float($0) / 20)).rounded() / 4 }
        let grainy = zip(series, Self.normal(Shape(1, 128), seed: 1).elements).map { $0 + 0.01 * $1 }
        func change(sample: [[Float]]) -> Float {
            let observables = ShapeObservables(Self.network([2, 64], patch: []), sample: sample)
            return zip(observables.observe(series).values, observables.observe(grainy).values).map { abs($0 - $1) }
                .max() ?? 0
        }
        #expect(change(sample: [series]) < 0.3 && change(sample: []) > 1)
    }

    @Test(
        "Quantiles are at the places of a stable sort, also among equal and extreme values",
        arguments: [1, 2, 77, 1024])
    func quantiles(count: Int) {
        let noise = Self.normal(Shape(1, count), seed: 1).elements
        for values in [noise, noise.map { max(0, (2 * $0).rounded()) }, noise.map { 30 * $0 }] {
            let order = values.indices.sorted { values[$0] < values[$1] }
            let ranks = [0, 0.03, 0.15, 0.5, 0.85, 0.97, 1].map { (share: Double) in
                Int((share * Double(count - 1)).rounded())
            }
            #expect(StructureFunctions.placesOfQuantiles(in: values) == ranks.map { order[$0] })
        }
    }

    @Test("The gradient of observables is that of finite differences", arguments: [[2, 40], [9, 12], [4, 5, 6, 2]])
    func observables(sizes: [Int]) {
        let observables = ShapeObservables(Self.network(sizes, patch: []))
        let count = sizes.reduce(1, *)
        let (x, shift) = (
            Self.normal(Shape(1, count), seed: 1).elements, Self.normal(Shape(1, count), seed: 2).elements
        )
        let observation = observables.observe(x)
        let probe = Self.normal(Shape(1, observation.values.count), seed: 3).elements
        func dot(_ a: [Float], _ b: [Float]) -> Float { zip(a, b).reduce(0) { $0 + $1.0 * $1.1 } }
        func loss(_ step: Float) -> Float {
            dot(observables.observe(zip(x, shift).map { $0 + step * $1 }).values, probe)
        }
        let slope = dot(observation.gradient(probe), shift)
        #expect(abs((loss(5e-4) - loss(-5e-4)) / 1e-3 - slope) < 0.03 * max(1, abs(slope)), "\(slope)")
        #expect(observation.gradient(probe) == observation.gradient(probe))
    }
}
