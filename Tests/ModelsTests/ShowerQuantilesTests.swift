import DMDModels
import DMDTensors
import DMDTestSupport
import DMDTransforms
import Foundation
import Testing

/// Showers of three layers with two angles and two rings. Outer rings and the last layer are often empty.
struct ShowerQuantilesTests {
    private static let count = 3000
    private static let energies = (0..<count).map { 100 * pow(30, Float($0 * 37 % count) / Float(count)) }
    private static let showers = energies.enumerated().map { number, energy in
        let noise = normal(25, sample: number)
        return (0..<12).map { cell -> Float in
            let mean = energy * [0.15, 0.01][cell % 2] * [1, 2, 0.05][cell / 4]
            let value = mean * exp(0.6 * noise[cell] + 0.3 * noise[24] * Float(cell / 4 - 1))
            return value < 2 || cell % 2 == 1 && noise[12 + cell] > 1.5 ? 0 : value
        }
    }
    private static let transform = Result {
        try ArrayTransform(
            .quantiles, sizes: [12], detector: .init(parts: [4, 4, 4], rings: [2, 2, 2]), examples: showers,
            conditions: energies.map { [$0] })
    }

    private static func normal(_ count: Int, sample: Int) -> [Float] {
        RandomStream(seed: 1, purpose: .checkNoise).normal(Shape(1, count), step: count, firstSample: sample).elements
    }

    private static func mean(_ values: [Float]) -> Float { values.reduce(0, +) / Float(values.count) }

    @Test("The numbers are standard normal, and give the showers back with their empty cells")
    func roundTrip() throws {
        let transform = try Self.transform.get()
        let rows = zip(Self.showers, Self.energies).map {
            transform.encoded(floats: $0, conditions: [$1], sigmaData: 1)
        }
        #expect(rows.allSatisfy { $0.count == 16 } && transform.width == 16)
        for column in 0..<16 {
            let values = rows.map { $0[column] }
            let (mean, square) = (Self.mean(values), Self.mean(values.map { $0 * $0 }))
            // Means of 3,000 numbers vary by 0.02, and interpolation between knots narrows the numbers by some percent. The
            // layers add up to the total, so the first one nearly decides the others, whose numbers have less to say.
            let least: Float = (2...3).contains(column) ? 0.2 : 0.85
            #expect(abs(mean) < 0.07 && (least...1.15).contains(square), "number \(column): \(mean), \(square)")
        }
        let changed = zip(rows, zip(Self.showers, Self.energies)).count { row, data in
            !zip(transform.decoded(floats: row, conditions: [data.1], sigmaData: 1), data.0).allSatisfy {
                abs($0 - $1) <= 1e-3 * $1
            }
        }
        // Values beyond the ends of a curve move to these ends.
        #expect(changed < Self.count / 20)
    }

    @Test("Independent normal numbers make showers with the data's empty cells and mean energies")
    func noise() throws {
        let transform = try Self.transform.get()
        let made = Self.energies.enumerated().map {
            transform.decoded(floats: Self.normal(16, sample: $0), conditions: [$1], sigmaData: 1)
        }
        let least = try #require(Self.showers.joined().filter { $0 > 0 }.min())
        #expect(made.joined().allSatisfy { $0 == 0 || $0 > 0.99 * least })
        for cell in 0..<12 {
            let sets = [Self.showers, made].map { zip($0, Self.energies).map { $0[cell] / $1 } }
            let empty = sets.map { Self.mean($0.map { $0 == 0 ? 1 : 0 }) }
            // Chance gives 0.013. The rest is the scaling of independent cells to the energy of their layer.
            #expect(abs(empty[1] - empty[0]) < 0.06, "cell \(cell): \(empty)")
            // With only two bright cells in a layer, this scaling also gives the faint ones a sixth too much.
            #expect(
                abs(Self.mean(sets[1]) - Self.mean(sets[0])) < (cell % 2 == 0 ? 0.1 : 0.25) * Self.mean(sets[0]) + 3e-4,
                "cell \(cell)")
        }
    }

    @Test(
        "Any numbers make finite energies, also for particles outside the data",
        arguments: [-1e6, -5, 5, 1e6] as [Float])
    func extremes(number: Float) throws {
        for energy in [1e-3, 500, 1e7] as [Float] {
            let shower = try Self.transform.get().decoded(
                floats: (0..<16).map { _ in number }, conditions: [energy], sigmaData: 1)
            #expect(shower.allSatisfy { $0 >= 0 && $0.isFinite })
        }
    }

    @Test("The transform survives its JSON, and names an example that has no rank")
    func storedAndRefused() throws {
        let transform = try Self.transform.get()
        #expect(try JSONDecoder().decode(ArrayTransform.self, from: Data(transform.json.utf8)) == transform)
        let fault = #expect(throws: ArrayFault.self) {
            try ArrayTransform(
                .quantiles, sizes: [2], detector: .init(parts: [2]), examples: [[1, 2], [1, -1]],
                conditions: [[5], [5]])
        }
        #expect(fault?.problem == .negative && fault?.example == 1)
    }
}
