import DMDEvaluation
import DMDTensors
import Testing

/// Tests of examples with three observables. The first has two groups of values, and the condition is one of two classes.
struct DistributionDifferencesTests {
    private static let names = ["mass", "charge", "angle"]
    private static let count = 2500

    /// Draws examples; `change` alters the observables of one, given its class.
    private static func examples(
        seed: UInt64, count: Int = count, change: (_ observables: inout [Float], _ kind: Int) -> Void = { _, _ in }
    ) -> [[Float]] {
        let noise = RandomStream(seed: seed, purpose: .evaluationNoise)
            .normal(Shape(count, 4), step: 0, firstSample: 0).elements
        var rows: [[Float]] = []
        for n in 0..<count {
            let draws = noise[4 * n..<4 * n + 4].map { $0 }
            // A fifth of the masses lies around 16, the rest around 10.
            var row = [(draws[3] > 0.84 ? 16 : 10) + draws[0], 5 + draws[1] + Float(n % 2), draws[2]]
            change(&row, n % 2)
            rows.append(row)
        }
        return rows
    }

    private static func test(real: [[Float]], samples: [[Float]], names: [String] = names) -> TwoSampleTest {
        let sets = [real, samples].map { rows in
            rows.enumerated().map {
                EvidenceReader.Example(values: [], observables: $1, statistics: [Float($0 % 2)], group: Float($0 % 2))
            }
        }
        let reader = EvidenceReader(names: names, shape: nil, grouping: Grouping(name: "kind"), sample: sets[0])
        let evidence = sets.map { reader.evidence(in: reader.rows(of: $0, numbers: 0...)) }
        return TwoSampleTest(reader, real: evidence[0], samples: evidence[1], testedCount: real.count / 3)
    }

    /// The differences that are found in each of 20 trials, in which `change` alters the generated examples.
    private static func differences(
        _ change: (_ observables: inout [Float], _ kind: Int) -> Void
    ) -> [[String]] {
        (0..<20).map { trial in
            let seed = 3 * UInt64(trial)
            return test(real: examples(seed: seed + 1), samples: examples(seed: seed, change: change)).differences()
        }
    }

    @Test("Other real examples have no difference in at least 19 of 20 trials")
    func sameDistribution() { #expect(Self.differences { _, _ in }.count { $0.isEmpty } >= 19) }

    @Test("A certificate repeats the verdict, and with few examples its pass is not conclusive", arguments: [30, 2500])
    func certificate(count: Int) {
        let test = Self.test(real: Self.examples(seed: 0, count: count), samples: Self.examples(seed: 2, count: count))
        let (verdict, otherData) = (test.verdict(seed: 0), test.ofRealExamples.verdict(seed: 0))
        let certificate = Certificate(verdict, otherData: otherData, of: test)
        #expect(certificate.passes && certificate.conclusive == (count > 30))
        #expect(certificate.separability.auc == verdict.auc && certificate.noiseFloor.auc == otherData.auc)
        #expect(Set(certificate.observables.map(\.name)) == Set(Self.names))
        #expect(certificate.groups.map(\.condition) == (count > 30 ? ["kind = 0", "kind = 1"] : []))
        let failed = Certificate(verdict.adding(differences: ["neighbouring cells"]), otherData: otherData, of: test)
        #expect(!failed.passes && failed.conclusive && failed.differences == ["neighbouring cells"])
    }

    @Test("A network tells separate sets apart, and nearly reaches the true AUC of shifted ones in any order")
    func network() {
        let real = Self.examples(seed: 1)
        let sorted = real.indices.sorted { ($0 % 2, $0) < ($1 % 2, $1) }.map { real[$0] }
        let shifted = Self.examples(seed: 2) { row, _ in row[2] += 1 }
        // Two normal distributions at a distance of one deviation: the area is Φ(1/√2) = 0.760. A trained network comes close to
        // the best classifier, and never above it but by chance.
        let areas = [real, sorted].map { NetworkJudge.auc(real: $0, samples: shifted, seed: 1) }
        #expect(areas.allSatisfy { (0.74...0.77).contains($0) }, "\(areas)")
        let apart = Self.examples(seed: 2) { row, _ in row[2] += 20 }
        #expect(NetworkJudge.auc(real: real, samples: apart, seed: 1) > 0.999)
    }

    @Test("A shift of 5% in one observable is found and named in at least 19 of 20 trials")
    func shift() {
        let found = Self.differences { row, _ in row[1] *= 1.05 }
        #expect(found.count { $0.contains { $0.hasPrefix("charge is too high") } } >= 19)
    }

    @Test(
        "Twenty columns that are all 8% too narrow or too wide are found in each of 10 trials",
        arguments: [(0.92, "little"), (1.08, "much")] as [(Float, String)])
    func overallSpread(factor: Float, word: String) {
        for seed in 0..<10 as Range<UInt64> {
            let sets = [(100 + seed, 1), (seed, factor)].map { (seed: UInt64, factor: Float) in
                RandomStream(seed: seed, purpose: .evaluationNoise).normal(Shape(1200, 20), step: 0, firstSample: 0)
                    .rows
                    .map { row in row.map { factor * $0 } }
            }
            let found = Self.test(real: sets[0], samples: sets[1], names: (0..<20).map { "column \($0)" }).differences()
            #expect(found.contains("taken together, the measured quantities vary too \(word)"))
        }
    }

    @Test("A missing group of values is found, and the range in which it lies is named")
    func missingMode() {
        let found = Self.differences { row, _ in if row[0] > 13 { row[0] -= 6 } }
        #expect(found.count { $0.contains { $0.hasPrefix("mass is hardly ever between 1") } } >= 19)
    }

    @Test("If examples of one class look like those of another, that class is named")
    func missingClass() {
        let found = Self.differences { row, kind in if kind == 1 { row[1] -= 1 } }
        #expect(found.count { $0.contains { $0.hasPrefix("for kind = 1, charge ") } } >= 19)
        #expect(found.allSatisfy { !$0.contains { $0.hasPrefix("for kind = 0") } })
    }
}
