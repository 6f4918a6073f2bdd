import DMDFiles
import DMDTensors
import Foundation

/// Compares each real example with an *ensemble* of samples for its own conditions, on the scale of their spread. A narrow posterior in
/// the wrong place, or a forecast that is too sure, disappears among all conditions together.
///
/// If the generator is right, the real example is one more member. All tests rest on that alone, so they hold for any distribution.
package struct ConditionalTest {
    /// What it has found about one generator.
    package struct Result: Codable, Sendable {
        package let opinion: Verdict.Opinion
        package let differences: [String]
        /// For each observable, the share of the real examples that lie above 0, 1 … ``memberCount`` of their samples.
        let rankShares: [[Double]]
        /// As the challenger of another generator.
        package let duel: ConditionalDuel?
    }

    package static let memberCount = 8, mostObservables = 16
    /// How often the named tests may find something in right samples.
    private static let significance = 0.004

    private let names: [String]
    private let real: [[Float]], ensembles: [[[Float]]]

    /// Shapes: `real` `[examples][names]`, `samples` `[examples · memberCount][names]`.
    ///
    /// Traps: if they do not fit each other.
    package init(names: [String], real: [[Float]], samples: [[Float]]) {
        precondition(
            samples.count == real.count * Self.memberCount, "\(samples.count) samples for \(real.count) examples")
        (self.names, self.real) = (names, real)
        ensembles = real.indices.map { Array(samples[($0 * Self.memberCount)...].prefix(Self.memberCount)) }
    }

    /// `holder` is the test of another generator on the same examples.
    package func result(seed: UInt64, against holder: ConditionalTest? = nil) -> Result {
        let residuals = Residuals(real: real, ensembles: ensembles)
        let auc = NetworkJudge.auc(real: residuals.rows.real, samples: residuals.rows.drawn, seed: seed)
        let named = names.indices.flatMap { differences(in: $0, residuals) }.sorted { $0.size > $1.size }.prefix(3).map(
            \.text)
        return Result(
            opinion: .init(judge: "network given the conditions", auc: auc, examples: real.count / 2),
            differences: named.isEmpty ? jointDifference(residuals) : named, rankShares: names.indices.map(rankShares),
            duel: holder.map {
                ConditionalDuel(real: real, holder: Array($0.ensembles.joined()), challenger: Array(ensembles.joined()))
            })
    }

    /// The rank histogram of forecasters and of simulation-based calibration. Equal values share their ranks.
    private func rankShares(of place: Int) -> [Double] {
        var shares = [Double](repeating: 0, count: Self.memberCount + 1)
        for (example, members) in zip(real, ensembles) {
            let ranks = members.count { $0[place] < example[place] }...members.count { $0[place] <= example[place] }
            for rank in ranks { shares[rank] += 1 / Double(ranks.count * real.count) }
        }
        return shares
    }

    // MARK: - Named differences

    private func differences(in place: Int, _ residuals: Residuals) -> [(size: Double, text: String)] {
        let (own, drawn) = (residuals.real.map { $0[place] }, residuals.drawn.map { $0[place] })
        /// That of a score of the real examples' ranks, after they were moved by so many deviations of their ensembles.
        func z(movedBy shift: Float, _ score: (Float) -> Float) -> Double {
            Self.zOfFirst(
                real.indices.map { example in
                    let moved = real[example][place] + shift * residuals.spreads.deviations[example][place]
                    return ([moved] + ensembles[example].map { $0[place] }).centredRanks.map(score)
                })
        }
        var found: [(size: Double, text: String)] = []
        let (location, subject) = (z(movedBy: 0, \.self), "given the conditions, \(names[place]) is too")
        let shift = isBeyondChance(location) ? -own.median : 0
        if isBeyondChance(location) {
            let size =
                abs(shift) < 0.05 ? "" : String(format: " by %.1f standard deviations of its samples", abs(shift))
            found.append((abs(location), "\(subject) \(location < 0 ? "high" : "low")\(size)"))
        }
        // A shift alone sends real examples to the outer ranks too.
        if case let scale = z(movedBy: shift, { $0 * $0 }), isBeyondChance(scale) {
            let ratio = drawn.medianDeviation / own.medianDeviation
            let size =
                0 < ratio && ratio < .infinity && (ratio < 1) == (scale > 0)
                ? String(format: ": its samples scatter %.2g times as far as the real values around them", ratio) : ""
            found.append((abs(scale), "\(subject) \(scale > 0 ? "narrow" : "wide")\(size)"))
        }
        return found
    }

    /// Finds a wrong width in a direction that is no observable.
    private func jointDifference(_ residuals: Residuals) -> [String] {
        let z = Self.zOfFirst(zip(residuals.realDistances, residuals.drawnDistances).map { [$0, $1].centredRanks })
        guard names.count > 1, isBeyondChance(z) else { return [] }
        return [
            "given the conditions, the measured quantities are tied to each other too \(z > 0 ? "closely" : "loosely")"
        ]
    }

    private func isBeyondChance(_ z: Double) -> Bool {
        erfc(abs(z) / 2.0.squareRoot()) * Double(2 * names.count + 1) < Self.significance
    }

    /// By how many standard errors the first score of each group exceeds the group's mean. The variance is at least that of a random member.
    private static func zOfFirst(_ groups: [[Float]]) -> Double {
        let moments = groups.map(\.moments)
        let excess = zip(groups, moments).map { $0[0] - Float($1.mean) }.moments
        let ofChance = moments.reduce(0) { $0 + $1.deviation * $1.deviation } / Double(groups.count)
        return ofChance > 0
            ? excess.mean * (Double(groups.count) / max(ofChance, excess.deviation * excess.deviation)).squareRoot() : 0
    }
}

/// How far the real example and the first member of each ensemble lie from the other members, in the deviations of these.
private struct Residuals {
    let spreads: EnsembleSpreads
    /// `[examples][observables]`.
    let real: [[Float]], drawn: [[Float]]
    /// About the logarithms of their lengths.
    let realDistances: [Float], drawnDistances: [Float]

    init(real examples: [[Float]], ensembles: [[[Float]]]) {
        let spreads = EnsembleSpreads(ensembles.map { Array($0.dropFirst()) })
        let sets = [examples, ensembles.map { $0[0] }].map { $0.enumerated().map { spreads.standardised($1, in: $0) } }
        let distances = sets.map { $0.enumerated().map { log(0.3 + spreads.length(of: $1, in: $0)) } }
        (self.spreads, real, drawn, realDistances, drawnDistances) = (
            spreads, sets[0], sets[1], distances[0], distances[1]
        )
    }

    /// What the judge reads. An ensemble's mean stands for its conditions, with which an error may change.
    var rows: (real: [[Float]], drawn: [[Float]]) {
        let whitened = JudgeInput(learnt: real + drawn, tested: []).standardised.whitened.learnt
        let all = zip(zip(whitened, realDistances + drawnDistances), spreads.means + spreads.means).map {
            $0.0 + [$0.1] + $1
        }
        return (Array(all[..<real.count]), Array(all[real.count...]))
    }
}

extension ReportContents.Curve {
    /// The rank histograms of the six observables in which the student's is furthest from flat.
    package static func rankHistograms(
        _ names: [String], student: ConditionalTest.Result, teacher: ConditionalTest.Result?
    ) -> [Self] {
        let right = [Double](
            repeating: 1 / Double(ConditionalTest.memberCount + 1), count: ConditionalTest.memberCount + 1)
        // Two standard errors of a share. The judge has been tested on half of the examples.
        let chance = 2 * (right[0] * (1 - right[0]) / Double(2 * max(1, student.opinion.examples))).squareRoot()
        let unevenness = student.rankShares.map { $0.reduce(0) { $0 + $1 * $1 } }
        return names.indices.sorted { unevenness[$0] > unevenness[$1] }.prefix(6).sorted().map { place in
            let shares = [
                ("teacher", teacher?.rankShares[place] ?? []), ("student", student.rankShares[place]), ("right", right),
            ]
            return Self(
                title: "\(names[place]): share of the real values, ±\(NumberText.share(chance)) by chance",
                subject: .calibration,
                horizontal: "samples below the real value, of \(ConditionalTest.memberCount)",
                series: shares.map { ($0, $1.enumerated().map { (x: Double($0), y: $1) }) })
        }
    }
}
