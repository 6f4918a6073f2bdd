import DMDFiles
import Foundation

/// Compares the observables of generated examples with those of the data. A student may have learnt just these, so this is only a
/// part of the ``Verdict``.
package struct Certificate: Codable, Sendable, Equatable {
    /// How well a classifier tells generated examples from real ones.
    package struct Separability: Codable, Sendable, Equatable {
        /// The area under the ROC curve; 0.5 is chance.
        package let auc: Double
        /// Its 95% confidence interval.
        package let lowest: Double, highest: Double
    }

    /// How one observable is distributed.
    package struct Observable: Codable, Sendable, Equatable {
        package let name: String
        /// 0 for equal distributions, 1 for distributions that do not overlap.
        package let separation: Double
        /// The separation of other real examples from the data: the value that chance alone gives.
        package let noiseFloor: Double
        /// The difference of the means, in standard deviations of the data.
        package let shift: Double
        /// The standard deviation, divided by that of the data.
        package let spread: Double
    }

    /// The examples with one condition, such as one energy.
    package struct Group: Codable, Sendable, Equatable {
        /// The condition: "incident_energies 256".
        package let condition: String
        /// The examples of the data with this condition.
        package let count: Int
        /// The mean of all observables' spreads, as in ``Observable/spread``.
        package let spread: Double
    }

    /// How well a classifier tells generated examples from held-out data, and how well it tells other real examples
    /// from the same data.
    package let separability: Separability, noiseFloor: Separability
    /// All observables. Those that differ most come first.
    package let observables: [Observable]
    package let groups: [Group]
    /// Where the distributions differ by more than chance, in words. The largest difference comes first.
    package private(set) var differences: [String]
    /// True if nothing was found that chance cannot explain.
    package private(set) var passes: Bool
    /// False if it passes with so few examples that a poor student could too. Files of earlier versions lack it.
    package private(set) var conclusive: Bool?

    static let mostConclusiveAUC = 0.6

    init(
        separability: Separability, noiseFloor: Separability, observables: [Observable], groups: [Group],
        differences: [String]
    ) {
        (self.separability, self.noiseFloor) = (separability, noiseFloor)
        (self.observables, self.groups, self.differences) = (observables, groups, differences)
        passes = differences.isEmpty && separability.lowest <= max(0.5, noiseFloor.highest)
        conclusive = !passes || separability.highest <= Self.mostConclusiveAUC
    }

    /// The same with differences that other tests have found.
    package func adding(_ further: [String]) -> Certificate {
        Certificate(
            separability: separability, noiseFloor: noiseFloor, observables: observables, groups: groups,
            differences: differences + further)
    }

    /// Lets a verdict decide that has all findings of this certificate.
    package mutating func follow(_ verdict: Verdict) {
        differences += verdict.differences.filter { !differences.contains($0) }
        passes = verdict.passes
        conclusive = !passes || max(verdict.highest, verdict.detectableAuc) <= Self.mostConclusiveAUC
    }
}

/// Examples as the certificate sees them. Each list has a row for each example.
package struct ObservedExamples: Sendable {
    package let observables: [[Float]]
    /// The conditions, in the units of the data.
    package let conditions: [[Float]]
    /// The same conditions in the form that a network reads.
    private let encodedConditions: [[Float]]

    /// Traps: if the counts differ.
    package init(observables: [[Float]], conditions: [[Float]], encodedConditions: [[Float]]) {
        precondition(
            observables.count == conditions.count && observables.count == encodedConditions.count,
            "\(observables.count) rows of observables for \(conditions.count) of conditions")
        (self.observables, self.conditions) = (observables, conditions)
        self.encodedConditions = encodedConditions
    }

    /// What the classifier sees: conditions and observables in one row.
    package var rows: [[Float]] { zip(encodedConditions, observables).map { $0 + $1 } }

    /// The Fréchet distance of these rows to those of the data. Each number is divided by its standard deviation in the
    /// data. Numbers that do not vary there, apart from rounding, do not count.
    package func frechetDistance(to data: ObservedExamples) throws(EvaluationError) -> Double {
        let plain = FeatureStatistics(Array(data.rows.joined()), featureCount: data.rows[0].count)
        let factors = plain.mean.indices.map { index in
            let deviation = (plain.scatter[index * (plain.featureCount + 1)] / Double(plain.count)).squareRoot()
            return deviation > 1e-6 * abs(plain.mean[index]) ? 1 / deviation : 0
        }
        func statistics(_ examples: ObservedExamples) -> FeatureStatistics {
            FeatureStatistics(
                examples.rows.flatMap { row in
                    row.indices.map { Float((Double(row[$0]) - plain.mean[$0]) * factors[$0]) }
                }, featureCount: plain.featureCount)
        }
        return try FrechetDistance.between(statistics(data), statistics(self))
    }

    fileprivate func column(_ index: Int, of examples: [Int]? = nil) -> [Float] {
        examples?.map { observables[$0][index] } ?? observables.map { $0[index] }
    }
}

/// How the observables of generated examples differ from those of held-out data.
package struct ObservableDifferences {
    /// All observables. Those that differ most come first.
    package let observables: [Certificate.Observable]
    package let groups: [Certificate.Group]
    /// What differs by more than chance, in words. The largest difference comes first.
    package let texts: [String]

    /// A difference is reported if chance alone would cause one in less than 1 of 100 certificates.
    private static let significance = 0.01
    private static let mostGroups = 20, fewestInGroup = 50

    /// `others` are as many further real examples. They show how large the differences are by chance.
    ///
    /// Traps: if the sets do not have the observables of `names`.
    package init(
        of generated: ObservedExamples, data: ObservedExamples, others: ObservedExamples, names: [String],
        conditionNames: [String], conditionWords: [String]? = nil
    ) {
        precondition(
            [generated, data, others].allSatisfy { $0.observables[0].count == names.count },
            "differences of \(names.count) observables")
        let groups = Self.groups(data, generated, conditionNames, words: conditionWords)
        // The more tests there are, the stricter each one must be. Otherwise some would find differences by chance.
        let tests = Double(names.count * (1 + groups.count))
        var found: [(separation: Double, text: String)] = []
        var observables: [Certificate.Observable] = []
        for (index, name) in names.enumerated() {
            let column = data.column(index)
            let comparison = ObservableComparison(data: column, other: generated.column(index))
            let floor = ObservableComparison(data: column, other: others.column(index))
            observables.append(
                .init(
                    name: name, separation: comparison.separation, noiseFloor: floor.separation,
                    shift: comparison.shift, spread: comparison.spread))
            if comparison.probability * tests < Self.significance {
                found.append((comparison.separation, "\(name) \(comparison.text)"))
            }
        }
        var described: [Certificate.Group] = []
        for group in groups {
            let comparisons = names.indices.map { index in
                ObservableComparison(
                    data: data.column(index, of: group.data), other: generated.column(index, of: group.generated))
            }
            described.append(
                .init(
                    condition: group.name, count: group.data.count,
                    spread: comparisons.reduce(0) { $0 + $1.spread } / Double(comparisons.count)))
            let worst = zip(names, comparisons).filter { $0.1.probability * tests < Self.significance }
                .max { $0.1.separation < $1.1.separation }
            if let (name, comparison) = worst {
                found.append((comparison.separation, "for \(group.name), \(name) \(comparison.text)"))
            }
        }
        self.observables = observables.sorted { $0.separation > $1.separation }
        self.groups = described
        texts = found.sorted { $0.separation > $1.separation }.map(\.text)
    }

    /// Groups the examples by the value of the first condition. If there are many values, each group has a range of
    /// them.
    private static func groups(
        _ data: ObservedExamples, _ generated: ObservedExamples, _ names: [String], words: [String]?
    ) -> [(name: String, data: [Int], generated: [Int])] {
        guard let name = names.first else { return [] }
        let values = data.conditions.map { $0[0] }
        let distinct = Set(values).sorted()
        let hasRanges = words == nil && distinct.count > mostGroups
        let sorted = values.sorted()
        let starts = hasRanges ? (0..<5).map { sorted[$0 * sorted.count / 5] } : distinct
        return starts.indices.compactMap { place in
            let (start, end) = (starts[place], place + 1 < starts.count ? starts[place + 1] : .infinity)
            func members(_ examples: ObservedExamples) -> [Int] {
                examples.conditions.indices.filter {
                    examples.conditions[$0][0] >= start && examples.conditions[$0][0] < end
                }
            }
            let (real, made) = (members(data), members(generated))
            guard min(real.count, made.count) >= fewestInGroup else { return nil }
            guard hasRanges else {
                return ("\(name) = \(words?[Int(start)].onOneLine ?? Self.text(start))", real, made)
            }
            let range = Double(start)...Double(min(end, sorted[sorted.count - 1]))
            return ("\(name) from \(range.coarseText(of: range.lowerBound))", real, made)
        }
    }

    private static func text(_ value: Float) -> String {
        value == value.rounded() && abs(value) < 1e9 ? NumberText.count(Int(value)) : NumberText.figure(Double(value))
    }
}

/// Real examples in two sets. Certificates compare generated examples with the first set. The second set shows which
/// differences chance alone gives.
package struct RealExamples {
    private let data: ObservedExamples, others: ObservedExamples
    private let names: [String], conditionNames: [String], conditionWords: [String]?
    private let seed: UInt64
    private let noiseFloor: Certificate.Separability

    /// `names` are those of the observables. `conditionWords` are the classes of the first condition, if it has any.
    package init(
        data: ObservedExamples, others: ObservedExamples, names: [String], conditionNames: [String],
        conditionWords: [String]? = nil, seed: UInt64
    ) {
        (self.data, self.others) = (data, others)
        (self.names, self.conditionNames, self.seed) = (names, conditionNames, seed)
        self.conditionWords = conditionWords
        noiseFloor = TwoSampleClassifier.separability(data.rows, others.rows, seed: seed)
    }

    /// Compares generated examples with the data, and lets a classifier try to tell them apart.
    ///
    /// Traps: if the sets do not have the observables of `names`.
    package func certificate(of generated: ObservedExamples) -> Certificate {
        let differences = ObservableDifferences(
            of: generated, data: data, others: others, names: names, conditionNames: conditionNames,
            conditionWords: conditionWords)
        return Certificate(
            separability: TwoSampleClassifier.separability(data.rows, generated.rows, seed: seed),
            noiseFloor: noiseFloor, observables: differences.observables, groups: differences.groups,
            differences: differences.texts)
    }
}

extension ObservableComparison {
    /// How the distribution differs, as the end of a sentence that begins with the observable.
    var text: String {
        if let gap {
            let share = Int((100 * gap.share).rounded())
            let range = Double(gap.range.lowerBound)...Double(gap.range.upperBound)
            let (low, high) = (range.coarseText(of: range.lowerBound), range.coarseText(of: range.upperBound))
            return "is hardly ever between \(low) and \(high), where \(share)% of the real ones are"
        }
        return change
    }

    /// The same without the observable's units.
    var change: String {
        if abs(shift) > 0.02 && abs(shift) > abs(spread - 1) {
            return "is too \(shift > 0 ? "high" : "low") by \(NumberText.figure(abs(shift))) standard deviations"
        }
        if abs(spread - 1) > 0.02 {
            let change = Int((100 * abs(spread - 1)).rounded())
            return "varies \(change)% too \(spread > 1 ? "much" : "little")"
        }
        return "has another shape"
    }
}
