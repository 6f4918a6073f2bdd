import DMDTensors

/// Lets several judges try to tell samples from real examples.
///
/// Each learns from some pairs, and is tested on the others. So if both sets have one distribution, its AUC is the statistic of
/// Mann and Whitney, whatever it has learnt.
package struct Trial {
    private let examiner: Examiner
    private let real: [Evidence], samples: [Evidence]
    private let testedCount: Int

    /// The fewest examples in each set.
    package static let fewestExamples = 30

    /// The first `testedCount` of both sets test the judges. Sample i may have the conditions of real example i.
    ///
    /// Traps: if the sets differ in size, or if none is left to learn from.
    package init(_ examiner: Examiner, real: [Evidence], samples: [Evidence], testedCount: Int) {
        precondition(
            real.count == samples.count && (1..<real.count).contains(testedCount),
            "a trial of \(testedCount) among \(real.count) examples and \(samples.count) samples")
        (self.examiner, self.real, self.samples, self.testedCount) = (examiner, real, samples, testedCount)
    }

    /// The trial in which one half of the real examples stands for the samples. As many test the judges.
    package var ofRealExamples: Trial {
        let half = real.count / 2
        return Trial(examiner, real: Array(real[..<half]), samples: real.suffix(half), testedCount: testedCount)
    }

    /// The judges' verdict, without named differences. `progress` is called after each judge.
    package func verdict(seed: UInt64, progress: () -> Void = {}) -> Verdict {
        var opinions: [Verdict.Opinion] = []
        func hear(_ judge: String, _ scores: [Float]) {
            let sides = [0, 1].map { stride(from: $0, to: scores.count, by: 2).map { scores[$0] } }
            let auc = ROCArea(negatives: sides[0], positives: sides[1]).value
            opinions.append(.init(judge: judge, auc: auc, examples: testedCount))
            progress()
        }
        var statistics = input { $0.observables + $0.statistics }
        if let shape = examiner.windowShape {
            let windows = input(\.window)
            hear("network on raw numbers", NetworkJudge(window: shape).scores(windows, seed: seed))
            statistics = statistics + windows.components(24)
            let rows = statistics.standardised
            hear("network on statistics", NetworkJudge(rowWidth: rows.width).scores(rows, seed: seed))
            hear("linear model on statistics", LinearJudge.scores(rows))
        } else {
            let plain = (statistics + statistics.ranks).standardised
            let rows = plain.width > Self.mostWhitened ? plain : plain.whitened
            hear("network on raw numbers", NetworkJudge(rowWidth: rows.width).scores(rows, seed: seed))
        }
        hear("boosted trees", BoostedTrees.scores(statistics, seed: seed))
        if !real[0].features.isEmpty { hear("pretrained features", LinearJudge.scores(input(\.features).standardised)) }
        let nearness = Nearness(real: real, samples: samples)
        return Verdict(opinions, distance: nearness.distance, coverage: nearness.coverage)
    }

    private static let mostWhitened = 500

    /// What differs beyond chance, in words. These tests learn nothing, so they read all examples.
    package func differences() -> [String] {
        guard !examiner.names.isEmpty else { return [] }
        let tests = NamedDifferences(
            names: examiner.names, real: real.map(\.observables).transposed,
            samples: samples.map(\.observables).transposed)
        let ofGrid = examiner.grid?.names.count ?? 0
        let found = [
            ofGrid > 0 ? tests.distributions(ofLast: ofGrid) : tests.dependences(),
            tests.missingValues(butInLast: ofGrid),
        ]
        // A terminal shows only the first few.
        return found.compactMap(\.first) + found.flatMap { $0.dropFirst() }
    }

    private func input(_ part: (Evidence) -> [Float]) -> JudgeInput {
        let rows = zip(real, samples).flatMap { [part($0), part($1)] }
        return JudgeInput(learnt: Array(rows[(2 * testedCount)...]), tested: Array(rows[..<(2 * testedCount)]))
    }
}
