import DMDDiffusion
import DMDKernels
import DMDTensors
import DMDTestSupport
import Foundation
import Testing

@testable import DMDModels
@testable import DMDTransforms

struct RingNetworkTests {
    private static func network(_ grid: [Int], knowsAngles: Bool = false) -> NetworkConfiguration {
        var network = NetworkConfiguration(
            backbone: .rings, resolution: 1, imageChannels: grid.reduce(1, *), classes: 1, conditional: false,
            numberCount: 1 + LayerNumbers.count(in: grid), channels: 16, channelMultipliers: [1],
            channelMultiplierEmbedding: 1, blocks: 2, attentionResolutions: [])
        (network.arraySizes, network.knowsAngles) = (grid, knowsAngles)
        return network
    }

    private static func normal(_ count: Int, seed: UInt64, times factor: Float = 1) -> [Float] {
        RandomStream(seed: seed, purpose: .checkNoise).normal(Shape(1, count), step: 0, firstSample: 0).elements.map {
            $0 * factor
        }
    }

    private static func dot(_ a: [Float], _ b: [Float]) -> Double {
        zip(a, b).reduce(0) { $0 + Double($1.0) * Double($1.1) }
    }

    /// Two showers of a network with these weights.
    private static func output(
        _ configuration: NetworkConfiguration, _ x: Variable, _ values: [Float], gradient: (Tape, Tensor)? = nil
    ) -> Variable {
        let network = configuration.makeBackbone()
        let weights = NetworkWeights(network.layout, precision: .float32, values: Tensor(values, Shape(values.count)))
        let condition = Condition(
            labels: [nil, nil], numbers: [7, 8].map { normal(configuration.numberCount, seed: $0) })
        return network(
            x, conditioning: [-0.3, 0.4], condition: condition,
            gradient.map { .tracked(weights, on: $0, gradient: $1) } ?? .frozen(weights))
    }

    /// The second has enough pixels for Winograd's algorithm.
    @Test("Gradients are those of finite differences", arguments: [[3, 5, 2], [14, 7, 3], [2, 1, 17]])
    func gradients(grid: [Int]) {
        let configuration = Self.network(grid, knowsAngles: true)
        #expect(configuration.faults.isEmpty)
        let (count, shape) = (configuration.makeBackbone().layout.elementCount, Shape(2, 1, 1, grid.reduce(1, *)))
        let (values, direction) = (Self.normal(count, seed: 1, times: 0.1), Self.normal(count, seed: 2, times: 0.1))
        let (x, shift, probe) = (
            Self.normal(shape.count, seed: 3), Self.normal(shape.count, seed: 4), Self.normal(shape.count, seed: 5)
        )
        let (tape, gradient) = (Tape(), Tensor(repeating: 0, Shape(count)))
        let input = tape.input(Tensor(x, shape))
        tape.backward(
            [(Self.output(configuration, input, values, gradient: (tape, gradient)), Tensor(probe, shape))],
            laterWeights: RangeSet())
        let slope = Self.dot(gradient.elements, direction) + Self.dot(input.slot?.gradient?.elements ?? [.nan], shift)
        func loss(_ step: Float) -> Double {
            let moved = Variable(Tensor(zip(x, shift).map { $0 + step * $1 }, shape))
            return Self.dot(
                Self.output(configuration, moved, zip(values, direction).map { $0 + step * $1 }).value.elements, probe)
        }
        #expect(abs((loss(0.002) - loss(-0.002)) / 0.004 - slope) < 0.01 * max(1, abs(slope)), "\(slope)")
    }

    @Test(
        "A turned shower gives the turned output, unless the network knows the angles",
        arguments: [[3, 5, 2], [14, 7, 3]], [false, true])
    func turning(grid: [Int], knowsAngles: Bool) {
        let (configuration, shape, cells) = (
            Self.network(grid, knowsAngles: knowsAngles), Shape(2, 1, 1, grid.reduce(1, *)), grid[1] * grid[2]
        )
        let values = Self.normal(configuration.makeBackbone().layout.elementCount, seed: 1, times: 0.1)
        func turned(_ x: [Float]) -> [Float] { x.indices.map { x[$0 / cells * cells + ($0 + grid[2]) % cells] } }
        func output(_ x: [Float]) -> [Float] {
            Self.output(configuration, Variable(Tensor(x, shape)), values).value.elements
        }
        let x = Self.normal(shape.count, seed: 3)
        let distance = zip(output(turned(x)), turned(output(x))).reduce(0) { max($0, abs($1.0 - $1.1)) }
        #expect(knowsAngles ? distance > 1e-2 : distance < 1e-4, "\(distance)")
    }

    /// Showers of 6 layers, 4 angles and 3 rings, with about half of their cells empty.
    private static func observed() throws -> (
        LayerObservables, ArrayTransform, shower: [Float], row: [Float], numbers: [Float]
    ) {
        let showers = (0..<300).map { normal(72, seed: $0).map { $0 > 0 ? exp(2 * $0) : 0 } }
        let transform = try ArrayTransform(
            .quantiles, sizes: [72],
            detector: .init(parts: Array(repeating: 12, count: 6), rings: Array(repeating: 3, count: 6)),
            examples: showers, conditions: showers.map { _ in [500] }, drawsLayers: true)
        let row = transform.encoded(floats: showers[0], conditions: [500], sigmaData: 0.5)
        return (
            LayerObservables(grid: [6, 4, 3], transform.layerQuantiles, sigmaData: 0.5), transform,
            transform.decoded(floats: row, conditions: [500], sigmaData: 0.5), Array(row[7...]),
            transform.known(conditions: [500], drawn: row[..<7], sigmaData: 0.5)
        )
    }

    @Test("The waves of several noise levels are those of each alone")
    func waves() {
        let levels: [Float] = [-1.55, -0.3, 0, 1.1]
        let alone = levels.flatMap { slowWaves([$0], channels: 40).elements }
        #expect(zip(slowWaves(levels, channels: 40).elements, alone).allSatisfy { abs($0 - $1) < 3e-6 })
    }

    @Test("Drawn layers depend on each other as those of the data, also where no covariance shows it")
    func layerChain() throws {
        // The third layer is bright if the first two differ, and the fourth is empty otherwise. The second condition triples the last.
        let showers = (0..<2000).map { number -> [Float] in
            let z = Self.normal(5, seed: UInt64(number))
            let (difference, last) = (abs(z[0] - z[1]), Float(1000 + number % 2 * 2000) * exp(0.2 * z[4]))
            return [exp(z[0]), exp(z[1]), exp(difference + 0.3 * z[2]), difference < 1 ? 0 : exp(z[3]), last]
        }
        let transform = try ArrayTransform(
            .quantiles, sizes: [5], detector: .init(parts: [1, 1, 1, 1, 1]), examples: showers,
            conditions: showers.indices.map { [500, Float($0 % 2)] }, drawsLayers: true)
        let drawn = (2000..<4000).map { seed -> [Float] in
            let first = transform.drawn(
                Self.normal(18, seed: UInt64(seed)), conditions: [500, Double(seed % 2)], sigmaData: 0.5)
            return transform.decoded(
                floats: first + [0, 0, 0, 0, 0], conditions: [500, Float(seed % 2)], sigmaData: 0.5)
        }
        #expect(drawn.indices.count { (drawn[$0][4] > 1730) == ($0 % 2 == 1) } > 1800)
        /// Where the first two layers differ, and where they do not: the mean logarithm of the third, and how often the fourth is hit.
        func figures(_ showers: [[Float]]) -> [Float] {
            [true, false].flatMap { areAlike -> [Float] in
                let own = showers.filter { (abs(log($0[0] / $0[1])) < 1) == areAlike }
                let (sum, hits): (Float, Int) = (own.map { log($0[2] + 0.1) }.reduce(0, +), own.count { $0[3] > 0 })
                return [sum / Float(own.count), Float(hits) / Float(own.count)]
            }
        }
        let (real, own) = (figures(showers), figures(drawn))
        #expect(real[2] - real[0] > 1 && [0, 2].allSatisfy { abs(real[$0] - own[$0]) < 0.12 }, "\(own), not \(real)")
        // The data have 0 and 1. With a covariance alone, the two are equal.
        #expect(own[3] - own[1] > 0.8, "\(own)")
    }

    @Test("A drawn layer can have two modes, and one that is never hit stays empty", arguments: 0..<6)
    func twoModes(seed: Int) throws {
        let showers = (0..<2000).map { number -> [Float] in
            let z = Self.normal(2, seed: UInt64(10_000 * seed + number))
            return [(number % 3 == 0 ? 20 : 2) * exp(0.15 * z[0]), 0, 1000 * exp(0.2 * z[1])]
        }
        let transform = try ArrayTransform(
            .quantiles, sizes: [3], detector: .init(parts: [1, 1, 1]), examples: showers,
            conditions: showers.map { _ in [500] }, drawsLayers: true)
        let drawn = (2000..<5000).map { seed -> [Float] in
            let first = transform.drawn(Self.normal(12, seed: UInt64(seed)), conditions: [500], sigmaData: 0.5)
            return transform.decoded(floats: first + [0, 0, 0], conditions: [500], sigmaData: 0.5)
        }
        // Chance moves the count of a mode by 26.
        #expect(abs(drawn.count { $0[0] > 11 } - 1000) < 120)
        #expect(drawn.count { 4...11 ~= $0[0] } < 60)
        #expect(drawn.count { $0[1] > 0 } == 0)
    }

    @Test("Limits are right where the energies of the layers are rare")
    func recentredLimits() {
        // ln(whole) is normal with the deviation 0.4, and the true limit is -ln(whole).
        var observed = PartQuantiles.Observations(partsPerWhole: 16)
        for (index, logarithm) in Self.normal(4000, seed: 0, times: 0.4).enumerated() {
            observed.wholes.append(exp(logarithm))
            observed.levels += Self.normal(16, seed: UInt64(1 + index)).filter { $0 > -logarithm }.map { ($0, index) }
        }
        let errors = [false, true].map { recentres in
            let quantiles = PartQuantiles(groups: 1, wholes: 0.1...10, least: 0.01, recentres: recentres) { _ in
                observed
            }
            return [Float(-0.7), 0.7].map { abs(quantiles.curve(ofGroup: 0, whole: exp($0)).limit + $0) }
        }
        #expect(errors[0].allSatisfy { $0 > 0.12 } && errors[1].allSatisfy { $0 < 0.05 }, "\(errors)")
    }

    @Test("The observables of a layer are those of the shower that people get")
    func observables() throws {
        let (observables, transform, shower, row, numbers) = try Self.observed()
        #expect(transform.fits(width: 72, numberCount: numbers.count))
        let values = observables.observeParts(row, numbers: numbers).values
        for layer in 0..<6 {
            let (own, cells) = (
                Array(values[(layer * values.count / 6)...]), Array(shower[12 * layer..<12 * layer + 12])
            )
            let radius = cells.indices.reduce(0) { $0 + cells[$1] * (Float($1 % 3) + 0.5) } / cells.reduce(0, +)
            let deeper = layer == 5 ? 0 : (0..<4).count { cells[3 * $0] > 0 && shower[12 * layer + 12 + 3 * $0] > 0 }
            #expect(abs(own[2] - radius) < 1e-4)
            #expect(abs(own[6] * own[6] - 1 - Float(cells.count { $0 > 0 })) < 1e-4)
            #expect(abs(own[13] * own[13] - 1 - Float(deeper)) < 1e-4)
        }
    }

    @Test("Far from its limit a cell has the gradient of finite differences, and near it more hits have a positive one")
    func observableGradient() throws {
        let (observables, _, _, _, numbers) = try Self.observed()
        let row = Self.normal(72, seed: 1, times: 0.1).map { 0.95 + $0 }
        let observation = observables.observeParts(row, numbers: numbers)
        let probe = Self.normal(observation.values.count, seed: 2)
        func loss(_ cell: Int, _ step: Float) -> Double {
            let moved = row.indices.map { row[$0] + ($0 == cell ? step : 0) }
            return Self.dot(observables.observeParts(moved, numbers: numbers).values, probe)
        }
        let gradient = observation.gradient(probe)
        let errors = row.indices.map { Float((loss($0, 1e-3) - loss($0, -1e-3)) / 2e-3) - gradient[$0] }
        // The soft step has a tail, and the curves have corners.
        #expect(Self.dot(errors, errors) < 0.05 * 0.05 * Self.dot(gradient, gradient))
        let hits = observation.values.indices.map { Float($0 % (observation.values.count / 6) == 6 ? 1 : 0) }
        #expect(observables.observeParts(row.map { _ in -0.3 }, numbers: numbers).gradient(hits).allSatisfy { $0 > 0 })
    }
}
