import DMDFiles
import DMDModels
import DMDTensors
import DMDTestSupport
import DMDTransforms
import Foundation
import Testing

struct ArrayTransformTests {
    /// Showers of two layers with two and three cells. Some cells are 0, and the energies span four magnitudes.
    private static let energies: [Float] = (0..<40).map { [10, 100, 1000, 10_000][$0 % 4] }
    private static let showers: [[Float]] = energies.enumerated().map { index, energy in
        let share = Float(index % 7 + 1) / 10
        return [share, 0, 0.9 - share, index % 3 == 0 ? 0 : 0.05, 0.02].map { $0 * energy }
    }
    private static let conditions = energies.map { [$0] }

    private static func transform(_ kind: ArrayTransform.Kind) throws -> ArrayTransform {
        try ArrayTransform(
            kind, sizes: [5], detector: .init(parts: [2, 3]), examples: showers, conditions: conditions)
    }

    @Test(
        "A network's numbers have the requested deviation, and can be turned back into the data",
        arguments: [ArrayTransform.Kind.shares, .sharesByEnergy])
    func roundTrip(_ kind: ArrayTransform.Kind) throws {
        let transform = try Self.transform(kind)
        let encoded = zip(Self.showers, Self.conditions).map {
            transform.encoded(floats: $0, conditions: $1, sigmaData: 0.5)
        }
        #expect(encoded.allSatisfy { $0.count == transform.width })
        #expect(transform.width == ArrayTransform.width(kind, sizes: [5], parts: [2, 3]))
        for index in 0..<transform.width {
            let column = encoded.map { $0[index] }
            let mean = column.reduce(0, +) / Float(column.count)
            let variance = column.reduce(0) { $0 + ($1 - mean) * ($1 - mean) } / Float(column.count)
            // The second cell is always 0, and stays so.
            #expect(
                abs(mean) < 1e-3 && (abs(variance - 0.25) < 1e-3 || variance == 0),
                "number \(index): \(mean), \(variance)")
        }
        for (values, (shower, conditions)) in zip(encoded, zip(Self.showers, Self.conditions)) {
            let decoded = transform.decoded(floats: values, conditions: conditions, sigmaData: 0.5)
            let size = shower.reduce(0, +)
            #expect(zip(decoded, shower).allSatisfy { abs($0 - $1) < 1e-4 * size }, "\(decoded) is not \(shower)")
        }
    }

    @Test(
        "A rare value and a very small one survive the transform", arguments: [ArrayTransform.Kind.auto, .linear, .log])
    func rareValues(_ kind: ArrayTransform.Kind) throws {
        // One example in a thousand has a hit in the second place.
        let examples = (0..<4000).map { number -> [Float] in
            let hit: Float = number % 1000 == 7 ? 100 : 0
            return [pow(10, -Float(number % 8)), hit]
        }
        let transform = try ArrayTransform(
            kind, sizes: [2], examples: examples, conditions: examples.map { _ in [] })
        for example in examples[0..<8] {
            let encoded = transform.encoded(floats: example, conditions: [], sigmaData: 0.5)
            let decoded = transform.decoded(floats: encoded, conditions: [], sigmaData: 0.5)
            #expect(abs(decoded[1] - example[1]) < 0.01)
            // A small difference to the mean of 0.14 is rounded.
            #expect(kind == .linear || abs(decoded[0] / example[0] - 1) < 0.01, "\(decoded) is not \(example)")
        }
    }

    @Test("A condition enters as its logarithm only if it has a long tail")
    func conditions() throws {
        func accepts(_ conditions: [Float], _ condition: Float) throws -> Bool {
            let transform = try ArrayTransform(
                .linear, sizes: [1], examples: conditions.map { [$0] },
                conditions: conditions.map { [$0] })
            return transform.conditionLimits[0].refusal(of: Double(condition)) == nil
        }
        #expect(try accepts((1...49).map { Float($0) }, 0))
        #expect(try !accepts((0...9).map { Float(1 << (2 * $0)) }, 0))
    }

    @Test("With shares, the network alone decides the energy of a shower, whatever its cells are")
    func total() throws {
        let transform = try Self.transform(.shares)
        var values = transform.encoded(floats: Self.showers[1], conditions: [100], sigmaData: 0.5)
        for index in 3..<values.count { values[index] += 0.1 * Float(index % 3) }
        let cells = transform.decoded(floats: values, conditions: [100], sigmaData: 0.5)
        let (sum, expected) = (cells.reduce(0, +), Self.showers[1].reduce(0, +))
        #expect(abs(sum - expected) < 1e-3)
    }

    @Test("With sharesByEnergy, numbers are normal at all energies, and normal noise gives showers that are as sparse")
    func energyDependence() throws {
        // The second cell has a hit in one of four showers. The relative fluctuations of the total fall with the energy.
        let energies = (0..<2000).map { Float(1000) * pow(1000, Float($0 * 7 % 2000) / 1999) }
        let showers = energies.enumerated().map { index, energy in
            let fluctuation = Float(index % 7 - 3) / energy.squareRoot()
            return [0.5 * energy * (1 + fluctuation), index % 4 == 0 ? 0.1 * energy : 0, 0.3 * energy]
        }
        let transform = try ArrayTransform(
            .sharesByEnergy, sizes: [3], detector: .init(parts: [3]), examples: showers,
            conditions: energies.map { [$0] })
        let encoded = zip(showers, energies).map { transform.encoded(floats: $0, conditions: [$1], sigmaData: 1) }
        for range in [Float(1000)..<4000, 20_000..<50_000, 250_000..<1_000_000] {
            let rows = zip(encoded, energies).filter { range.contains($0.1) }.map(\.0)
            for column in [0, 3] {
                let mean = rows.reduce(0) { $0 + $1[column] } / Float(rows.count)
                let square = rows.reduce(0) { $0 + $1[column] * $1[column] } / Float(rows.count)
                #expect(abs(mean) < 0.3 && (0.6...1.5).contains(square), "\(column) at \(range): \(mean), \(square)")
            }
        }
        let noise = RandomStream(seed: 1, purpose: .checkNoise).normal(Shape(2000, 5), step: 0, firstSample: 0).elements
        let hits = energies.indices.count { index in
            transform.decoded(
                floats: Array(noise[5 * index..<5 * index + 5]), conditions: [energies[index]], sigmaData: 1)[1]
                > 0
        }
        #expect((350...700).contains(hits), "\(hits)")
    }

    @Test(
        "Standardised numbers of a map have the requested deviation, with and without their zeros",
        arguments: [ArrayTransform.Kind.auto, .linear, .log])
    func maps(_ kind: ArrayTransform.Kind) throws {
        let maps = Self.showers.map { $0 + [-$0[0]] }
        let transform = try ArrayTransform(kind, sizes: [2, 3], examples: maps)
        let encoded = maps.map { transform.encoded(floats: $0, conditions: [], sigmaData: 0.5) }
        for place in 0..<6 {
            let (mean, square) = encoded.reduce((Float(0), Float(0))) {
                ($0.0 + $1[place] / 40, $0.1 + $1[place] * $1[place] / 40)
            }
            #expect(
                abs(mean) < 1e-3 && abs(square - (place == 1 ? 0 : 0.25)) < 1e-3, "number \(place): \(mean), \(square)")
        }
        // A network that misses an empty place by a fifth of a deviation still leaves it empty.
        #expect(transform.decoded(floats: encoded[0].map { $0 + 0.1 }, conditions: [], sigmaData: 0.5)[3] == 0)
    }

    @Test("Data that do not suit the transform are refused")
    func faults() {
        func fault(_ kind: ArrayTransform.Kind, _ examples: [[Float]], _ conditions: [[Float]], parts: [Int] = [2])
            -> ArrayTransformError?
        {
            #expect(throws: ArrayFault.self) {
                try ArrayTransform(
                    kind, sizes: [2], detector: .init(parts: parts), examples: examples, conditions: conditions)
            }?.problem
        }
        #expect(fault(.shares, [[1, -1]], [[1]]) == .negative)
        #expect(fault(.shares, [[0, 0]], [[1]]) == .nonePositive)
        #expect(fault(.quantiles, [[1, 1e30]], [[1]]) == .beyondFloat32)
        #expect(fault(.shares, [[1, 2]], [[0]]) == .detector(.noEnergy))
        #expect(fault(.sharesByEnergy, [[1, 2]], [[0]]) == .detector(.noEnergy))
        #expect(fault(.shares, [[1, 2]], [[1]], parts: [3]) == .detector(.otherDetector(cells: 3, values: 2)))
        #expect(fault(.log, [[1, 2]], [[1]], parts: [3]) == .detector(.otherDetector(cells: 3, values: 2)))
    }

    @Test("An example that the transform was not learnt from is checked too, there and back")
    func laterFaults() throws {
        func fault(_ kind: ArrayTransform.Kind, _ example: [Double], energy: Double, count: Int = 1) throws
            -> ArrayFault?
        {
            let transform = try Self.transform(kind)
            return #expect(throws: ArrayFault.self) {
                try transform.encoded(Array(repeating: (example, [energy]), count: count), first: 7, sigmaData: 0.5)
            }
        }
        let negative = try fault(.shares, [1, 0, -1, 0, 1], energy: 10)
        #expect(negative?.problem == .negative && negative?.example == 7 && negative?.place == .value(2))
        // The energies span more than a magnitude, so the network reads their logarithms.
        #expect(try fault(.log, [1, 0, 8, 0, 0.2], energy: 0)?.place == .condition(0))
        #expect(try fault(.linear, [1e6, 0, 8, 0, 0.2], energy: 10)?.problem == .lost(value: 1e6, back: 7000))
        let moved = try fault(.quantiles, [0, 1e5, 0, 0, 0], energy: 10, count: 20)?.problem
        #expect(moved.map { "\($0)".contains("of the showers' energy") } == true)
    }

    @Test("A map among the conditions has a range for each channel, and a vector one for each number")
    func rangesOfMaps() throws {
        // A wind that is negative in one place only, and spans magnitudes in the others; a temperature; and a vector.
        let rows: [ArrayTransform.Row] = (1...40).map(Double.init).map { number in
            let wind = [-number] + (1..<9).map { Double($0) * pow(1.3, number - 40) }
            return ([number], wind + (0..<9).map { 250 + Double($0) + number } + [number, -number])
        }
        let fields = ArrayTransform.Fields(
            values: [Field(name: "x")],
            conditions: [Field(name: "weather", sizes: [2, 3, 3]), Field(name: "position", sizes: [2])])
        let limits = try ArrayTransform(.auto, sizes: [1], fields: fields, sample: rows).conditionLimits
        let expected = Array(repeating: -40.0...8, count: 9) + Array(repeating: 251...298, count: 9)
        #expect(limits.map(\.range) == expected + [1...40, -40 ... -1])
        #expect(limits[5].refusal(of: -1) == nil && limits[5].doubt(about: -1) == nil)
        #expect(limits[5].doubt(about: 270) != nil && limits[9].refusal(of: -1) != nil)
    }
}
