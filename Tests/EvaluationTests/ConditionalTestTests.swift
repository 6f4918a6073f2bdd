import DMDTensors
import Foundation
import Testing

@testable import DMDEvaluation

/// Faults are planted in three quantities whose deviation given the conditions is 2% of that over all conditions.
struct ConditionalTestTests {
    private static let count = 250

    /// `fault` changes the standard normal noise of a sample with this condition.
    private static func result(
        seed: UInt64 = 1, fault: (_ noise: [Float], _ condition: Float) -> [Float] = { z, _ in z }
    ) -> ConditionalTest.Result {
        test(seed: seed, fault: fault).result(seed: seed)
    }

    private static func test(seed: UInt64, fault: (_ noise: [Float], _ condition: Float) -> [Float]) -> ConditionalTest
    {
        func normal(_ count: Int, step: Int) -> [[Float]] {
            RandomStream(seed: seed, purpose: .checkNoise).normal(Shape(count, 3), step: step, firstSample: 0).rows
        }
        /// The second and the third quantity are closely tied, and the width changes with the conditions.
        func example(_ z: [Float], _ condition: [Float]) -> [Float] {
            let errors = [z[0], z[1], z[1] + 0.1 * z[2]]
            return zip(condition, errors).map { $0 + 0.02 * exp(0.5 * condition[1]) * $1 }
        }
        let (conditions, members) = (normal(count, step: 0), ConditionalTest.memberCount)
        let samples = normal(count * members, step: 2).enumerated().map {
            example(fault($1, conditions[$0 / members][0]), conditions[$0 / members])
        }
        return ConditionalTest(
            names: ["a", "b", "c"], real: zip(normal(count, step: 1), conditions).map(example), samples: samples)
    }

    /// The number in the only finding, which must begin with these words.
    private static func size(_ result: ConditionalTest.Result, after words: String) throws -> Double {
        try #require(
            result.differences.map { $0.hasPrefix("given the conditions, " + words) } == [true], "\(result.differences)"
        )
        return try #require(result.differences[0].split(separator: " ").compactMap { Double($0) }.first)
    }

    @Test("Right samples are called different in at most 1 of 20 seeds")
    func right() {
        let results = (0..<20).map { Self.result(seed: $0) }
        #expect(results.count { !$0.differences.isEmpty || $0.opinion.auc > $0.opinion.threshold } <= 1)
        #expect(results.allSatisfy { $0.rankShares.joined().allSatisfy { abs($0 - 1 / 9) < 0.09 } })
    }

    @Test("A shift by half the deviation is named with its size", arguments: 1...5 as ClosedRange<UInt64>)
    func shift(seed: UInt64) throws {
        let result = Self.result(seed: seed) { z, _ in [z[0] + 0.5, z[1], z[2]] }
        #expect(abs(try Self.size(result, after: "a is too high by") - 0.5) < 0.25)
        #expect(result.rankShares[0].prefix(3).reduce(0, +) > 1.5 * result.rankShares[0].suffix(3).reduce(0, +))
    }

    @Test(
        "Half and twice the width are named with their size", arguments: [Float(0.5), 2], 1...5 as ClosedRange<UInt64>)
    func width(factor: Float, seed: UInt64) throws {
        let result = Self.result(seed: seed) { z, _ in [factor * z[0], z[1], z[2]] }
        let size = try Self.size(result, after: "a is too \(factor < 1 ? "narrow" : "wide")")
        #expect(abs(log(size / Double(factor))) < 0.4)
    }

    @Test("A wrong width in a narrow direction is found, though each quantity is right by itself")
    func narrowDirection() {
        let result = Self.result { z, _ in [z[0], z[1], 0.3 * z[2]] }
        #expect(
            result.differences == ["given the conditions, the measured quantities are tied to each other too closely"])
    }

    @Test("The judge comes near the best possible AUC for a shift whose sign changes with the conditions")
    func changingShift() {
        // A shift by two deviations gives Φ(√2) = 0.92.
        let result = Self.result { z, condition in [z[0] + (condition > 0 ? 2 : -2), z[1], z[2]] }
        #expect((0.75...0.96).contains(result.opinion.auc))
    }

    @Test(
        "A shift, and too little or too much width, lose the duel with right samples",
        arguments: [(1, 1), (0, 0.25), (0, 3)] as [(Float, Float)])
    func duel(shift: Float, factor: Float) {
        let right = Self.test(seed: 1) { z, _ in z }
        let wrong = Self.test(seed: 1) { z, _ in z.map { factor * $0 + shift } }
        #expect(wrong.result(seed: 1, against: right).duel?.challengerIsWorse == true)
        #expect(right.result(seed: 1, against: wrong).duel?.challengerIsBetter == true)
        #expect(right.result(seed: 1, against: right).duel?.excess == 0)
    }

    @Test("Counts with many equal values, and quantities that the conditions decide, are no finding")
    func ties() {
        let z = RandomStream(seed: 1, purpose: .checkNoise).normal(Shape(9 * Self.count, 1), step: 0, firstSample: 0)
            .elements
        func row(_ example: Int, _ member: Int) -> [Float] {
            [max(0, z[9 * example + member].rounded()), Float(example)]
        }
        let result = ConditionalTest(
            names: ["count", "decided"], real: (0..<Self.count).map { row($0, 8) },
            samples: (0..<Self.count).flatMap { example in (0..<8).map { row(example, $0) } }
        ).result(seed: 1)
        #expect(result.differences.isEmpty && result.opinion.auc <= result.opinion.threshold)
        #expect(result.rankShares[1].allSatisfy { abs($0 - 1 / 9) < 1e-9 })
    }
}
