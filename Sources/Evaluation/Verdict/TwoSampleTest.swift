import DMDTensors

/// Lets several judges try to tell samples from real examples.
///
/// Each learns from some pairs, and is tested on the others. So if both sets have one distribution, its AUC is the statistic of
/// Mann and Whitney, whatever it has learnt.
package struct TwoSampleTest {
    let reader: EvidenceReader
    private let real: [Evidence], samples: [Evidence]
    private let testedCount: Int

    /// The fewest examples in each set.
    package static let fewestExamples = 30

    /// The first `testedCount` of both sets test the judges. Sample i may have the conditions of real example i.
    ///
    /// Traps: if the sets differ in size, or if none is left to learn from.
    package init(_ reader: EvidenceReader, real: [Evidence], samples: [Evidence], testedCount: Int) {
        precondition(
            real.count == samples.count && (1..<real.count).contains(testedCount),
            "a test of \(testedCount) among \(real.count) examples and \(samples.count) samples")
        (self.reader, self.real, self.samples, self.testedCount) = (reader, real, samples, testedCount)
    }

    /// The test in which one half of the real examples stands for the samples. As many test the judges.
    package var ofRealExamples: TwoSampleTest {
        let half = real.count / 2
        return TwoSampleTest(reader, real: Array(real[..<half]), samples: real.suffix(half), testedCount: testedCount)
    }

    /// The test of as many examples as ``ofRealExamples``.
    var firstHalf: TwoSampleTest {
        let half = real.count / 2
        return TwoSampleTest(
            reader, real: Array(real[..<half]), samples: Array(samples[..<half]), testedCount: testedCount)
    }

    /// The judges' verdict, without named differences. `progress` is called after each judge.
    package func verdict(seed: UInt64, progress: () -> Void = {}) -> Verdict {
        var opinions: [Verdict.Opinion] = []
        func hear(_ judge: String, _ scores: [Float]) {
            opinions.append(.init(judge: judge, auc: ROCArea(takingTurns: scores).value, examples: testedCount))
            progress()
        }
        var statistics = input { $0.observables + $0.statistics }
        if let shape = reader.windowShape {
            let windows = input(\.window)
            hear("network on raw numbers", NetworkJudge.scores(windows, window: shape, seed: seed))
            statistics = statistics + windows.components(24)
            let rows = statistics.standardised
            hear("network on statistics", NetworkJudge.scores(rows, seed: seed))
            hear("linear model on statistics", LinearJudge.scores(rows))
        } else {
            let plain = (statistics + statistics.ranks).standardised
            let rows = plain.width > Self.mostWhitened ? plain : plain.whitened
            hear("network on raw numbers", NetworkJudge.scores(rows, seed: seed))
        }
        hear("boosted trees", BoostedTrees.scores(statistics, seed: seed))
        if !real[0].features.isEmpty { hear("pretrained features", LinearJudge.scores(input(\.features).standardised)) }
        let nearness = Nearness(real: real, samples: samples)
        return Verdict(opinions, distance: nearness.distance, coverage: nearness.coverage)
    }

    private static let mostWhitened = 500

    /// How the observables that the examples bring are distributed.
    var distributions: DistributionDifferences {
        DistributionDifferences(
            names: reader.ownNames, real: (real.map(\.observables).transposed, real.map(\.group)),
            samples: (samples.map(\.observables).transposed, samples.map(\.group)), grouping: reader.grouping)
    }

    /// What differs beyond chance, in words. These tests learn nothing, so they read all examples.
    package func differences() -> [String] {
        let names = reader.ownNames + (reader.grid?.names ?? [])
        guard !names.isEmpty else { return [] }
        let tests = NamedDifferences(
            names: names, real: real.map(\.observables).transposed, samples: samples.map(\.observables).transposed)
        let ofGrid = names.count - reader.ownNames.count
        let found = [
            ofGrid > 0 ? tests.distributions(ofLast: ofGrid) : tests.dependences(),
            tests.missingValues(butInLast: ofGrid),
            tests.overallSpread(butInLast: ofGrid),
        ]
        // A terminal shows only the first few, and a gap in a distribution often repeats a missing range.
        return found.compactMap(\.first) + found.flatMap { $0.dropFirst() }
            + distributions.findings(significance: 0.01)
    }

    private func input(_ part: (Evidence) -> [Float]) -> JudgeInput {
        let rows = zip(real, samples).flatMap { [part($0), part($1)] }
        return JudgeInput(learnt: Array(rows[(2 * testedCount)...]), tested: Array(rows[..<(2 * testedCount)]))
    }
}
