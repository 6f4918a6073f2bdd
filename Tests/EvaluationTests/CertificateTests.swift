import DMDEvaluation
import DMDTensors
import Testing

/// Certificates of examples with three observables. The first has two groups of values, and the condition is one of two classes.
struct CertificateTests {
    private static let names = ["mass", "charge", "angle"]
    private static let count = 2500

    /// Draws examples; `change` alters the observables of one, given its class.
    private static func examples(
        seed: UInt64, count: Int = count, change: (_ observables: inout [Float], _ kind: Int) -> Void = { _, _ in }
    ) -> ObservedExamples {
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
        let conditions = (0..<count).map { [Float($0 % 2)] }
        return ObservedExamples(observables: rows, conditions: conditions, encodedConditions: conditions)
    }

    /// The differences that are found in each of 20 trials, in which `change` alters the generated examples.
    private static func differences(
        _ change: (_ observables: inout [Float], _ kind: Int) -> Void
    ) -> [[String]] {
        (0..<20).map { trial in
            let seed = 3 * UInt64(trial)
            return ObservableDifferences(
                of: examples(seed: seed, change: change), data: examples(seed: seed + 1),
                others: examples(seed: seed + 2),
                names: names, conditionNames: ["kind"]
            ).texts
        }
    }

    @Test("Other real examples pass in at least 19 of 20 trials")
    func sameDistribution() {
        // As in a run, several sets are compared with the same data.
        let passed = (0..<4 as Range<UInt64>).map { data in
            let real = RealExamples(
                data: Self.examples(seed: 7 * data), others: Self.examples(seed: 7 * data + 1), names: Self.names,
                conditionNames: ["kind"], seed: data)
            return (2..<7).count { real.certificate(of: Self.examples(seed: 7 * data + $0)).passes }
        }
        #expect(passed.reduce(0, +) >= 19, "\(passed)")
    }

    @Test("With few examples, a pass is not conclusive", arguments: [20, 2500])
    func conclusive(count: Int) {
        let sets = (0..<3).map { Self.examples(seed: $0, count: count) }
        let certificate = RealExamples(
            data: sets[0], others: sets[1], names: Self.names, conditionNames: ["kind"], seed: 0
        )
        .certificate(of: sets[2])
        #expect(certificate.passes && certificate.conclusive == (count > 20))
        let failed = certificate.adding(["neighbouring cells"])
        #expect(!failed.passes && failed.conclusive == true)
    }

    @Test("A classifier tells separate sets apart, and its interval holds the true value of shifted ones")
    func classifier() {
        let data = Self.examples(seed: 1)
        // Two normal distributions at a distance of one deviation: the area is Φ(1/√2) = 0.760.
        let shifted = Self.examples(seed: 2) { row, _ in row[2] += 1 }
        let result = TwoSampleClassifier.separability(data.rows, shifted.rows, seed: 1)
        // A trained network comes close to the best classifier, and never above it but by chance.
        #expect((0.74...0.77).contains(result.auc) && result.lowest < 0.76 && result.highest > 0.745)
        let apart = Self.examples(seed: 2) { row, _ in row[2] += 20 }
        #expect(TwoSampleClassifier.separability(data.rows, apart.rows, seed: 1).auc > 0.999)
    }

    @Test("The classifier is as good if the kinds take turns in only one of the sets")
    func order() {
        let rows = Self.examples(seed: 1).rows
        let sorted = rows.indices.sorted { ($0 % 2, $0) < ($1 % 2, $1) }.map { rows[$0] }
        let shifted = Self.examples(seed: 2) { row, _ in row[2] += 1 }
        // The same range as in the test above.
        let area = TwoSampleClassifier.separability(sorted, shifted.rows, seed: 1).auc
        #expect((0.74...0.77).contains(area), "\(area)")
    }

    @Test("A shift of 5% in one observable is found and named in at least 19 of 20 trials")
    func shift() {
        let found = Self.differences { row, _ in row[1] *= 1.05 }
        #expect(found.count { $0.contains { $0.hasPrefix("charge is too high") } } >= 19)
    }

    @Test("A missing group of values is found, and the range in which it lies is named")
    func missingMode() {
        let found = Self.differences { row, _ in if row[0] > 13 { row[0] -= 6 } }
        #expect(found.count { $0.contains { $0.hasPrefix("mass is hardly ever between 1") } } >= 19)
    }

    @Test("If examples of one class look like those of another, the certificate names the class")
    func missingClass() {
        let found = Self.differences { row, kind in if kind == 1 { row[1] -= 1 } }
        #expect(found.count { $0.contains { $0.hasPrefix("for kind = 1, charge ") } } >= 19)
        #expect(found.allSatisfy { !$0.contains { $0.hasPrefix("for kind = 0") } })
    }
}
