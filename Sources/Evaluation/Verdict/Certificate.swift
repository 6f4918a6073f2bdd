/// A verdict in the fields of `certificate` in `evaluation.json`, with figures for each observable. It decides nothing itself.
package struct Certificate: Codable, Sendable {
    /// The AUC of the strongest judge, and its 95% confidence interval.
    package struct Separability: Codable, Sendable {
        package let auc: Double, lowest: Double, highest: Double
    }

    /// See ``ObservableComparison``. `noiseFloor` is the separation of other real examples, which chance alone gives.
    package struct Observable: Codable, Sendable {
        package let name: String
        package let separation: Double, noiseFloor: Double, shift: Double, spread: Double
    }

    /// The real examples with one condition, such as "incident_energies = 256", and the mean of all observables' spreads there.
    package struct Group: Codable, Sendable {
        package let condition: String, count: Int, spread: Double
    }

    /// Of the samples, and of other real examples.
    package let separability: Separability, noiseFloor: Separability
    /// Those that differ most come first.
    package let observables: [Observable]
    package let groups: [Group]
    package let differences: [String]
    /// A pass is not conclusive if the examples are so few that a poor student could pass too.
    package let passes: Bool, conclusive: Bool

    /// `verdict` is on the samples of `test`, and `otherData` on its real examples.
    package init(_ verdict: Verdict, otherData: Verdict, of test: TwoSampleTest) {
        separability = Separability(auc: verdict.auc, lowest: verdict.lowest, highest: verdict.highest)
        noiseFloor = Separability(auc: otherData.auc, lowest: otherData.lowest, highest: otherData.highest)
        // A separation falls with the number of examples, so that of the samples is measured on a half too.
        let (found, floors) = (test.firstHalf.distributions.overall, test.ofRealExamples.distributions.overall)
        observables = found.indices.map {
            Observable(
                name: test.reader.ownNames[$0], separation: found[$0].separation, noiseFloor: floors[$0].separation,
                shift: found[$0].shift, spread: found[$0].spread)
        }.sorted { $0.separation > $1.separation }
        groups = test.distributions.groups.map { name, count, comparisons in
            Group(
                condition: name, count: count,
                spread: comparisons.reduce(0) { $0 + $1.spread } / Double(max(1, comparisons.count)))
        }
        (differences, passes) = (verdict.differences, verdict.passes)
        conclusive = !passes || max(verdict.highest, verdict.detectableAuc) <= Verdict.mostConclusiveAUC
    }
}
