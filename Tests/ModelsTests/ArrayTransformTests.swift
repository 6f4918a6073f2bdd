import DMDModels
import DMDTensors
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
            kind, sizes: [5], parts: [2, 3], conditionWidths: [1], examples: showers, conditions: conditions)
    }

    @Test(
        "A network's numbers have the requested deviation, and can be turned back into the data",
        arguments: ArrayTransform.Kind.allCases.filter { $0 != .quantiles })
    func roundTrip(_ kind: ArrayTransform.Kind) throws {
        let transform = try Self.transform(kind)
        let encoded = zip(Self.showers, Self.conditions).map { transform.encoded($0, conditions: $1, sigmaData: 0.5) }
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
            let decoded = transform.decoded(values, conditions: conditions, sigmaData: 0.5)
            let size = shower.reduce(0, +)
            #expect(zip(decoded, shower).allSatisfy { abs($0 - $1) < 1e-4 * size }, "\(decoded) is not \(shower)")
        }
    }

    @Test("A rare value and a very small one survive the transform", arguments: [ArrayTransform.Kind.linear, .log])
    func rareValues(_ kind: ArrayTransform.Kind) throws {
        // One example in a thousand has a hit in the second place.
        let examples = (0..<4000).map { number -> [Float] in
            let hit: Float = number % 1000 == 7 ? 100 : 0
            return [pow(10, -Float(number % 8)), hit]
        }
        let transform = try ArrayTransform(
            kind, sizes: [2], parts: [], conditionWidths: [], examples: examples, conditions: examples.map { _ in [] })
        for example in examples[0..<8] {
            let encoded = transform.encoded(example, conditions: [], sigmaData: 0.5)
            let decoded = transform.decoded(encoded, conditions: [], sigmaData: 0.5)
            #expect(abs(decoded[1] - example[1]) < 0.01)
            // A small difference to the mean of 0.14 is rounded.
            #expect(kind == .linear || abs(decoded[0] / example[0] - 1) < 0.01, "\(decoded) is not \(example)")
        }
    }

    @Test("A condition enters as its logarithm only if it has a long tail")
    func conditions() throws {
        func accepts(_ conditions: [Float], _ condition: Float) throws -> Bool {
            let transform = try ArrayTransform(
                .linear, sizes: [1], parts: [], conditionWidths: [1], examples: conditions.map { [$0] },
                conditions: conditions.map { [$0] })
            return (try? transform.check([1], conditions: [condition])) != nil
        }
        #expect(try accepts((1...49).map { Float($0) }, 0))
        #expect(try !accepts((0...9).map { Float(1 << (2 * $0)) }, 0))
    }

    @Test("With shares, the network alone decides the energy of a shower, whatever its cells are")
    func total() throws {
        let transform = try Self.transform(.shares)
        var values = transform.encoded(Self.showers[1], conditions: [100], sigmaData: 0.5)
        for index in 3..<values.count { values[index] += 0.1 * Float(index % 3) }
        let cells = transform.decoded(values, conditions: [100], sigmaData: 0.5)
        #expect(abs(cells.reduce(0, +) - Self.showers[1].reduce(0, +)) < 1e-3)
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
            .sharesByEnergy, sizes: [3], parts: [3], conditionWidths: [1], examples: showers,
            conditions: energies.map { [$0] })
        let encoded = zip(showers, energies).map { transform.encoded($0, conditions: [$1], sigmaData: 1) }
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
            transform.decoded(Array(noise[5 * index..<5 * index + 5]), conditions: [energies[index]], sigmaData: 1)[1]
                > 0
        }
        #expect((350...700).contains(hits), "\(hits)")
    }

    @Test("Data that do not suit the transform are refused")
    func faults() {
        func fault(_ kind: ArrayTransform.Kind, _ examples: [[Float]], _ conditions: [[Float]], parts: [Int] = [2])
            -> ArrayTransformError?
        {
            do throws(ArrayFault) {
                _ = try ArrayTransform(
                    kind, sizes: [2], parts: parts, conditionWidths: [1], examples: examples, conditions: conditions)
                return nil
            } catch {
                return error.problem
            }
        }
        #expect(fault(.linear, [[1, .nan]], [[1]]) == .notFinite)
        #expect(fault(.log, [[1, -1]], [[1]]) == .negative)
        #expect(fault(.log, [[0, 0]], [[1]]) == .nonePositive)
        #expect(fault(.shares, [[1, 2]], [[0]]) == .noEnergy)
        #expect(fault(.sharesByEnergy, [[1, 2]], [[0]]) == .noEnergy)
        #expect(fault(.shares, [[1, 2]], [[1]], parts: [3]) == .otherDetector(cells: 3, values: 2))
        #expect(fault(.log, [[1, 2]], [[1]], parts: [3]) == .otherDetector(cells: 3, values: 2))
    }

    @Test("An example that the transform was not learnt from is checked too")
    func laterFaults() throws {
        // The conditions span more than a magnitude, so the network reads their logarithms.
        let transform = try ArrayTransform(
            .log, sizes: [2], parts: [], conditionWidths: [1], examples: [[1, 2], [3, 4]], conditions: [[1], [100]])
        try transform.check([5, 0], conditions: [7])
        func fault(_ example: [Float], _ conditions: [Float]) -> ArrayFault? {
            do throws(ArrayFault) {
                try transform.check(example[...], conditions: conditions, number: 7)
                return nil
            } catch {
                return error
            }
        }
        let inValues = try #require(fault([1, .nan], [7]))
        #expect(inValues.problem == .notFinite && inValues.example == 7 && inValues.array == nil)
        let inConditions = try #require(fault([1, 2], [.infinity]))
        #expect(inConditions.problem == .notFinite && inConditions.array == 0)
        #expect(fault([1, -1], [7])?.problem == .negative)
        #expect(fault([1, 2], [0])?.problem == .conditionNotPositive)
    }
}
