import DMDCoordination
import DMDFiles
import DMDModels
import DMDTensors
import Foundation
import Testing

@testable import DMDEvaluation
@testable import DMDTraining

/// Verdicts on examples with planted faults.
struct VerdictTests {
    private static func normal(_ count: Int, _ width: Int, seed: UInt64) -> [[Float]] {
        let all = RandomStream(seed: seed, purpose: .checkNoise).normal(Shape(count, width), step: 0, firstSample: 0)
        return (0..<count).map { all.samples($0..<$0 + 1).elements }
    }

    /// Mass and width are correlated, the spread of the angle grows with the charge, and 1% are muons, which lie deep.
    private static func rows(_ count: Int, seed: UInt64) -> [[Float]] {
        normal(count, 6, seed: seed).map { (z: [Float]) -> [Float] in
            let muon: Float = z[4] > 2.326 ? 1 : 0
            return [exp(z[0]), z[0] + z[1], z[2], z[3] * exp(z[2]), muon, z[5] + 20 * muon]
        }
    }

    /// Sums of noise along each row.
    private static func maps(_ count: Int, seed: UInt64) -> [[Double]] {
        normal(count, 256, seed: seed).map { noise in
            noise.reduce(into: []) { $0.append(Double($1) + ($0.count % 16 == 0 ? 0 : $0[$0.count - 1])) }
        }
    }

    private static func verdict(_ sets: [[EvidenceReader.Example]], names: [String], shape: ExampleShape?, seed: UInt64)
        throws -> Verdict
    {
        let reader = try EvidenceReader.withResNet(names: names, shape: shape, grouping: nil, sample: sets[0])
        let evidence = sets.map { reader.evidence(in: reader.rows(of: $0, numbers: 0...)) }
        let test = TwoSampleTest(reader, real: evidence[0], samples: evidence[1], testedCount: sets[0].count / 3)
        return test.verdict(seed: seed).adding(differences: test.differences())
    }

    private static func verdict(rows samples: [[Float]], seed: UInt64 = 0) throws -> Verdict {
        try verdict(
            [rows(samples.count, seed: 100 + seed), samples].map { $0.map { .init(values: [], observables: $0) } },
            names: ["mass", "width", "charge", "angle", "kind = muon", "depth"], shape: nil, seed: seed)
    }

    private static func verdict(maps samples: [[Double]], seed: UInt64 = 0) throws -> Verdict {
        try verdict(
            [maps(samples.count, seed: 100 + seed), samples].map { $0.map { .init(values: $0) } }, names: [],
            shape: ExampleShape(gridSizes: [16, 16]), seed: seed)
    }

    @Test("Real examples are called different in at most 1 of 20 seeds", arguments: [false, true])
    func realAgainstReal(areMaps: Bool) throws {
        let verdicts = try (0..<20 as Range<UInt64>).map {
            try areMaps
                ? Self.verdict(maps: Self.maps(90, seed: $0), seed: $0)
                : Self.verdict(rows: Self.rows(600, seed: $0), seed: $0)
        }
        #expect(verdicts.count { !$0.passes } <= 1)
        // The expectations are 0 and 1 - 2⁻⁵; the limits are several standard errors of these means.
        func mean(_ figure: (Verdict) -> Double) -> Double { verdicts.map(figure).reduce(0, +) / 20 }
        #expect(abs(mean(\.distance)) < 0.3)
        #expect(abs(mean(\.coverage) - 0.97) < 0.03)
    }

    @Test("The strongest judge comes near the best possible AUC")
    func shift() throws {
        // A shift by one standard deviation gives Φ(1 / √2) = 0.760, with a standard error of 0.009 here.
        let verdict = try Self.verdict(rows: Self.rows(4500, seed: 1).map { $0.dropLast() + [$0[5] + 1] })
        #expect((0.72...0.785).contains(verdict.auc) && verdict.auc == verdict.judges.map(\.auc).max())
        #expect(verdict.text(on: "rows").hasPrefix("A classifier tells the student's rows from real ones with AUC 0.7"))
    }

    @Test("Boosted trees find a column that has too few digits")
    func spikes() throws {
        let verdict = try Self.verdict(
            rows: Self.rows(3000, seed: 1).map { $0.dropLast() + [(10 * $0[5]).rounded() / 10] })
        #expect(verdict.judge == "boosted trees" && verdict.auc > 0.65)
    }

    @Test(
        "Two columns that are shuffled against each other are named",
        arguments: [(1, "mass and width have a rank correlation of"), (3, "charge and angle depend on each other")])
    func shuffledColumns(column: Int, words: String) throws {
        var rows = Self.rows(900, seed: 1)
        for (place, other) in rows.reversed().enumerated() { rows[place][column] = other[column] }
        let verdict = try Self.verdict(rows: rows)
        #expect(!verdict.passes && verdict.differences.map { $0.hasPrefix(words) } == [true], "\(verdict.differences)")
    }

    @Test("A lost class of 1% is named, and so is the range in which it lies")
    func lostClass() throws {
        let verdict = try Self.verdict(rows: Self.rows(3000, seed: 1).filter { $0[4] == 0 })
        #expect(verdict.differences.contains { $0.hasPrefix("kind = muon is in 0% of the samples") })
        #expect(verdict.differences.contains { $0.hasPrefix("no sample has depth from") })
        #expect(!verdict.passes && verdict.text(on: "rows").contains("but other tests do"))
    }

    @Test("Blurred maps are called so, and more blur is further away when the AUC no longer tells")
    func blur() throws {
        let verdicts = try [0.25, 0.5].map { (share: Double) in
            try Self.verdict(
                maps: Self.maps(300, seed: 1).map { map in
                    map.indices.map { (place: Int) -> Double in
                        (1 - share) * map[place] + share * map[(place + 16) % 256]
                    }
                })
        }
        #expect(
            verdicts[0].differences.contains { $0.hasSuffix("so samples are blurred") }, "\(verdicts[0].differences)")
        #expect(
            verdicts[1].judges.count == 5 && verdicts[1].judges.allSatisfy { $0.auc > 0.9 }, "\(verdicts[1].judges)")
        #expect(verdicts[0].isSaturated && verdicts[1].isWorse(than: verdicts[0]))
    }

    @Test("Blur is named in maps as unlike as plains and mountains")
    func blurredRelief() throws {
        let sets = [(seed: 1, blur: 0.0), (2, 0.2)].map { (seed: UInt64, blur: Double) in
            Self.maps(150, seed: seed).enumerated().map { number, map in
                let values = map.indices.map { (place: Int) -> Double in
                    let around = map[(place + 16) % 256] + map[(place + 240) % 256]
                    return exp2(Double(number % 7)) * ((1 - 2 * blur) * map[place] + blur * around)
                }
                return EvidenceReader.Example(values: values)
            }
        }
        let found = try Self.verdict(sets, names: [], shape: ExampleShape(gridSizes: [16, 16]), seed: 0).differences
        #expect(found.contains { $0.hasPrefix("fine detail is too low") && $0.hasSuffix("blurred") }, "\(found)")
    }

    @Test("Rain with too few dry places is told so")
    func drizzle() throws {
        let sets = [(seed: 1, limit: 1.0), (2, 0.3)].map { (seed: UInt64, limit: Double) in
            Self.maps(150, seed: seed).map { EvidenceReader.Example(values: $0.map { $0 > limit ? $0 : 0 }) }
        }
        let found = try Self.verdict(sets, names: [], shape: ExampleShape(gridSizes: [16, 16]), seed: 0).differences
        #expect(found.contains { $0.hasPrefix("fraction of empty places is too low") }, "\(found)")
    }

    // MARK: - Words

    private static func verdict(auc: Double, examples: Int = 2000, distance: Double = 1) -> Verdict {
        Verdict([.init(judge: "trees", auc: auc, examples: examples)], distance: distance, coverage: 0.9)
    }

    /// The teacher has 1, 2, 4 and more calls.
    private static func verdicts(student: Verdict, teacher: [Verdict], duels: [Double] = []) -> RunVerdicts {
        RunVerdicts(
            student: student, teacher: teacher[teacher.count - 1], otherData: verdict(auc: 0.5), examples: 6000,
            copies: nil,
            comparison: [.init(role: "student", networkCalls: 1, verdict: student, secondsPerExample: 1)]
                + teacher.enumerated().map {
                    .init(
                        role: "teacher", networkCalls: 1 << $0, verdict: $1,
                        duel: duels.isEmpty ? nil : .init(excess: duels[$0], standardError: 0.01),
                        secondsPerExample: exp2(Double($0)))
                })
    }

    @Test("Where no difference is found, the verdict says how large a one it would have found")
    func power() {
        // 0.5 + (3.09 + 0.84) √((2n + 1) / 12n²).
        let (many, few) = (
            Self.verdict(auc: 0.51).text(on: "rows"), Self.verdict(auc: 0.6, examples: 40).text(on: "rows")
        )
        #expect(many.hasPrefix("No difference was found between") && many.contains("an AUC of 0.54 or more"))
        #expect(few.contains("too few to trust that") && few.contains("an AUC of 0.76 or more"))
    }

    @Test("Where the AUCs cannot rank student and teacher, their duel does")
    func duel() {
        let same = Self.verdict(auc: 0.55)
        let worth = Self.verdicts(student: same, teacher: [same, same, same], duels: [0.3, 0.1, -0.08]).worth(
            .init(noun: .row))
        #expect(worth.hasPrefix("With 4 calls, the teacher is better than the student"), "\(worth)")
        #expect(worth.hasSuffix("the teacher's samples are 8% nearer to the real values than the student's."))
    }

    @Test("The report names the fewest calls with which the teacher is as good as the student")
    func worth() {
        func worth(_ student: Double, _ teacher: [Double]) -> String {
            Self.verdicts(student: Self.verdict(auc: student), teacher: teacher.map { Self.verdict(auc: $0) }).worth(
                .init(noun: .row))
        }
        #expect(
            worth(0.7, [1, 0.9, 0.705, 0.6])
                == "With 4 calls, the teacher is as good as the student, as far as this test can tell, and takes 4.00 times as long."
        )
        let few = [0.7, 1, 0.65].map { Self.verdict(auc: $0, examples: 100) }
        #expect(
            Self.verdicts(student: few[0], teacher: Array(few[1...])).worth(.init(noun: .row))
                == "With 2 calls, the teacher takes 2.00 times as long. It may be as good as the student: this test is too small to show a difference below 0.10 in AUC."
        )
        #expect(worth(0.6, [1, 0.9, 0.7]).hasPrefix("The student is nearer to the data than its teacher with 4 calls"))
        #expect(worth(0.9, [0.8, 0.7]).hasSuffix("better than the student, so the distillation has gained nothing."))
        let far = [9.0, 50, 20, 5].map { Self.verdict(auc: 1, distance: $0) }
        let byDistance = Self.verdicts(student: far[0], teacher: Array(far[1...])).worth(.init(noun: .row))
        #expect(byDistance.hasPrefix("With 4 calls, the teacher is better") && byDistance.contains("by the distance"))
    }

    @Test("The comparison on few examples does not praise a student that the verdict finds behind its teacher")
    func overruled() {
        var verdicts = Self.verdicts(student: Self.verdict(auc: 0.6), teacher: [1, 0.7].map { Self.verdict(auc: $0) })
        (verdicts.student, verdicts.teacher) = (Self.verdict(auc: 0.85), Self.verdict(auc: 0.78))
        #expect(verdicts.worth(.init(noun: .row)).hasSuffix("By the larger test above, it is better than the student."))
    }

    @Test("A fault that the teacher has too is not blamed on the student, even if no classifier finds it")
    func inherited() {
        let good = Self.verdict(auc: 0.5)
        var verdicts = Self.verdicts(student: good, teacher: [good])
        func findings(_ changes: [(name: String, shift: Float, scale: Float)]) -> [String] {
            let data = (0..<1000).map { Float($0) }
            return changes.map { name, shift, scale in
                "\(name) \(ObservableComparison(data: data, other: data.map { ($0 - 500) * scale + 500 + shift }).change)"
            }
        }
        verdicts.student = good.adding(differences: findings([("a: x", -90, 1), ("a: y", 0, 2)]))
        verdicts.teacher = good.adding(differences: findings([("a: x", -60, 1), ("a: y", 0, 0.9), ("a: z", 0, 2)]))
        #expect(verdicts.findings.map { $0.hasSuffix("the teacher has this fault too") } == [true, false])
        verdicts.teacher = verdicts.teacher.adding(differences: findings([("a: y", 0, 3)]))
        #expect(verdicts.advice(.init(noun: .row))?.hasPrefix("The teacher is not measurably nearer") == true)
    }

    @Test("The advice depends on the teacher, and a good student gets none")
    func advice() {
        func advice(_ student: Double, _ teacher: Double, _ run: RunVerdicts.Circumstances = .init(noun: .row))
            -> String
        {
            Self.verdicts(student: Self.verdict(auc: student), teacher: [Self.verdict(auc: teacher)]).advice(run) ?? ""
        }
        #expect(
            advice(0.51, 0.9).isEmpty && advice(0.8, 0.6).contains("distil for longer")
                && advice(0.8, 0.8).contains("--fresh"))
        var (given, table) = (RunVerdicts.Circumstances(noun: .row), RunVerdicts.Circumstances(noun: .row))
        (given.teacherIsGiven, table.hasCategories) = (true, true)
        #expect(advice(0.8, 1, given).contains("teacher.sampler"))
        let unsteady = Self.verdicts(
            student: Self.verdict(auc: 0.9), teacher: [1, 0.7, 0.9].map { Self.verdict(auc: $0) })
        #expect(unsteady.advice(given)?.contains("better with 2 calls") == true)
        let poor = Self.verdict(auc: 0.86)
        let faulty = Self.verdicts(student: poor, teacher: [poor.adding(differences: ["kind = muon is too low"])])
        #expect(
            advice(0.86, 0.86, table).contains("--fresh") && faulty.advice(table)?.contains("data.conditions") == true)
    }
}
