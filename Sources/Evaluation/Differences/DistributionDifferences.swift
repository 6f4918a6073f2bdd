import DMDFiles

/// The condition within whose values the observables are also compared, such as a class or an energy.
package struct Grouping: Sendable {
    let name: String
    /// The classes that its numbers stand for, if any.
    let words: [String]?

    package init(name: String, words: [String]? = nil) { (self.name, self.words) = (name, words) }

    private static let mostValues = 20, fewestInGroup = 50

    /// The members of each group in both sets, from their values of the condition. If there are many values, each group has a
    /// range of them.
    fileprivate func groups(real: [Float], samples: [Float]) -> [(name: String, real: [Int], samples: [Int])] {
        let (distinct, sorted) = (Set(real).sorted(), real.sorted())
        let hasRanges = words == nil && distinct.count > Self.mostValues
        let starts = hasRanges ? (0..<5).map { sorted[$0 * sorted.count / 5] } : distinct
        return zip(starts, starts.dropFirst() + [.infinity]).compactMap { start, end in
            let members = [real, samples].map { values in values.indices.filter { (start..<end).contains(values[$0]) } }
            guard members.allSatisfy({ $0.count >= Self.fewestInGroup }) else { return nil }
            let range = Double(start)...Double(min(end, sorted[sorted.count - 1]))
            let values =
                hasRanges
                ? "from \(range.coarseText(of: range.lowerBound))"
                : "= \(words?[Int(start)].onOneLine ?? Self.text(start))"
            return ("\(name) \(values)", members[0], members[1])
        }
    }

    private static func text(_ value: Float) -> String {
        value == value.rounded() && abs(value) < 1e9 ? NumberText.count(Int(value)) : NumberText.figure(Double(value))
    }
}

/// Compares how each observable is distributed in real examples and in samples: in all of them, and in each group.
struct DistributionDifferences {
    /// A list for each observable, and each example's value of the ``Grouping``.
    typealias Examples = (columns: [[Float]], conditions: [Float])

    private let names: [String]
    /// For each name.
    let overall: [ObservableComparison]
    /// `count` is that of the real examples.
    let groups: [(name: String, count: Int, comparisons: [ObservableComparison])]

    init(names: [String], real: Examples, samples: Examples, grouping: Grouping?) {
        let columns = Array(zip(real.columns, samples.columns).prefix(names.count))
        self.names = names
        overall = columns.map { ObservableComparison(data: $0, other: $1) }
        groups = (grouping?.groups(real: real.conditions, samples: samples.conditions) ?? []).map { group in
            let comparisons = columns.map { real, samples in
                ObservableComparison(data: group.real.map { real[$0] }, other: group.samples.map { samples[$0] })
            }
            return (group.name, group.real.count, comparisons)
        }
    }

    /// What differs, in words, the largest difference first. `significance` is how often chance alone may give any.
    func findings(significance: Double) -> [String] {
        let tests = Double(names.count * (1 + groups.count))
        func found(_ comparisons: [ObservableComparison], prefix: String) -> [(size: Double, text: String)] {
            zip(names, comparisons).filter { $1.probability * tests < significance }
                .map { ($1.separation, "\(prefix)\($0) \($1.text)") }
        }
        let worstOfGroups = groups.compactMap { group in
            found(group.comparisons, prefix: "for \(group.name), ").max { $0.size < $1.size }
        }
        return (found(overall, prefix: "") + worstOfGroups).sorted { $0.size > $1.size }.map(\.text)
    }
}
