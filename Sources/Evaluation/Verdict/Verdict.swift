import DMDFiles
import Foundation

/// Says whether samples can be told from real examples. A judge's AUC on unseen examples is only a lower bound of the best
/// possible one, so the highest of several counts.
package struct Verdict: Codable, Sendable, Equatable {
    /// What one judge has reached.
    package struct Opinion: Codable, Sendable, Equatable {
        package let judge: String
        /// The area under the ROC curve; 0.5 is chance.
        package let auc: Double
        /// The real examples that tested it, beside as many samples. With cross-validation, those of one fold.
        package let examples: Int

        package init(judge: String, auc: Double, examples: Int) {
            (self.judge, self.auc, self.examples) = (judge, auc, examples)
        }

        /// The standard error of the AUC, and what it would be for equal distributions.
        var error: Double { ROCArea.variance(of: auc, examples, examples).squareRoot() }
        var errorOfChance: Double { ROCArea.variance(of: 0.5, examples, examples).squareRoot() }

        /// Chance exceeds this AUC once in 1,000 trials.
        var threshold: Double { 0.5 + 3.09 * errorOfChance }
    }

    /// The strongest judge, its AUC, and the 95% confidence interval.
    package let judge: String, auc: Double, lowest: Double, highest: Double
    package let judges: [Opinion]
    /// A judge that truly reaches this AUC finds the difference in four of five trials.
    package let detectableAuc: Double
    /// See ``Nearness``.
    package let distance: Double, coverage: Double
    /// What other tests have found, in words.
    package let differences: [String]
    /// True if nothing was found that chance cannot explain.
    package let passes: Bool

    /// Traps: without a judge.
    package init(_ judges: [Opinion], distance: Double, coverage: Double, differences: [String] = []) {
        let strongest = judges.reduce(judges[0]) { $1.auc > $0.auc ? $1 : $0 }
        (judge, auc, self.judges) = (strongest.judge, strongest.auc, judges)
        (lowest, highest) = (max(0, auc - 1.96 * strongest.error), min(1, auc + 1.96 * strongest.error))
        detectableAuc = min(1, judges[0].threshold + 0.84 * judges[0].errorOfChance)
        (self.distance, self.coverage, self.differences) = (distance, coverage, differences)
        passes = differences.isEmpty && judges.allSatisfy { $0.auc <= $0.threshold }
    }

    /// The same with what further judges and tests have found.
    package func adding(_ further: [Opinion] = [], differences found: [String] = []) -> Verdict {
        Verdict(judges + further, distance: distance, coverage: coverage, differences: differences + found)
    }

    package func adding(_ result: ConditionalTest.Result?) -> Verdict {
        // These findings come first, because a terminal shows only three, and no other test can make them.
        Verdict(
            judges + (result.map { [$0.opinion] } ?? []), distance: distance, coverage: coverage,
            differences: (result?.differences ?? []) + differences)
    }

    /// From this AUC on, it says little about how far samples are from the data.
    package var isSaturated: Bool { auc > 0.95 }

    /// True if these samples are further from the data than others that were judged alike, beyond both confidence intervals. If
    /// both AUCs are near 1, the distance must be greater by a fifth.
    package func isWorse(than other: Verdict) -> Bool {
        if isSaturated && other.isSaturated { return distance > 1.2 * max(other.distance, Self.distanceOfChance) }
        return auc > other.auc + margin(beside: other)
    }

    /// By so much, chance may set the two AUCs apart.
    private func margin(beside other: Verdict) -> Double { hypot(auc - lowest, other.auc - other.lowest) }

    /// The difference of the AUCs that ``isWorse(than:)`` may have missed, if it is too large to call both equally good.
    func blindSpot(beside other: Verdict) -> String? {
        let margin = margin(beside: other)
        guard margin > 0.05, !(isSaturated && other.isSaturated) else { return nil }
        return String(format: "this test is too small to show a difference below %.2f in AUC", margin)
    }

    /// A test that could miss a higher AUC than this is too weak to trust.
    static let mostConclusiveAUC = 0.6

    /// A few hundred real examples can be so far from each other.
    private static let distanceOfChance = 0.3

    /// The verdict on the student, in words. `examples` says what it makes, such as "rows".
    package func text(on examples: String) -> String {
        func short(_ value: Double) -> String { String(format: "%.2f", value) }
        if judges.contains(where: { $0.auc > $0.threshold }) {
            return "A classifier tells the student's \(examples) from real ones with AUC \(short(auc)) "
                + "(\(judge); 0.5 is chance, 1 is always)."
                + (isSaturated ? " So near 1, only distance and coverage say how far they are." : "")
        }
        let power =
            "With \(NumberText.count(judges[0].examples)) \(examples) in the test, an AUC of \(short(detectableAuc)) "
            + "or more would probably have been found."
        if !passes {
            return "No classifier tells the student's \(examples) from real ones, but other tests do. " + power
        }
        return detectableAuc > Self.mostConclusiveAUC
            ? "No difference was found, but the \(examples) are too few to trust that. " + power
            : "No difference was found between the student's \(examples) and real ones. " + power
    }
}
