package import DMDFiles
import Foundation

/// Finds values of two discrete columns that real examples never have together, such as a photon with a charge.
///
/// A few per cent of such examples move neither a histogram of one column nor a classifier's AUC by much.
package struct UnseenCombinations {
    private struct Combination: Hashable {
        let first: Double, second: Double
    }

    private let columns: [(field: Field, name: String)]
    /// For two columns: what the reference has, and how many held-out examples have something else.
    private let pairs: [(first: Int, second: Int, seen: Set<Combination>, heldOutMisses: Int)]
    private let count: Int

    private static let mostValues = 20, mostColumns = 50
    private static let significance = 0.01

    /// Both sets are real examples with the numbers of `fields`.
    package init(fields: [Field], reference: [[Double]], heldOut: [[Double]]) {
        let discrete = (0..<fields.width).lazy.filter { place in
            (2...Self.mostValues).contains(Set(reference.map { $0[place] }).count)
        }
        let places = Array(discrete.prefix(Self.mostColumns))
        (columns, count) = (fields.columns, heldOut.count)
        pairs = places.flatMap { first in
            places.filter { $0 > first }.map { second in
                let seen = Set(Self.combinations(reference, first, second))
                return (first, second, seen, Self.combinations(heldOut, first, second).count { !seen.contains($0) })
            }
        }
    }

    private static func combinations(_ rows: [[Double]], _ first: Int, _ second: Int) -> [Combination] {
        rows.map { Combination(first: $0[first], second: $0[second]) }
    }

    /// The pairs of columns in which more generated than held-out examples have new combinations, beyond chance. In words, the
    /// most frequent first.
    ///
    /// Traps: if the generated examples are not as many as the held-out ones.
    package func differences(of generated: [[Double]]) -> [String] {
        precondition(generated.count == count, "\(generated.count) generated examples for \(count) held-out ones")
        let found = pairs.compactMap { pair -> (count: Int, text: String)? in
            let misses = Self.combinations(generated, pair.first, pair.second).filter { !pair.seen.contains($0) }
            let counts = Dictionary(misses.map { ($0, 1) }, uniquingKeysWith: +)
            let chance = chance(ofAtLeast: misses.count, headsIn: misses.count + pair.heldOutMisses)
            guard chance * Double(pairs.count) < Self.significance,
                let commonest = misses.max(by: { counts[$0, default: 0] < counts[$1, default: 0] })
            else { return nil }
            let share = NumberText.figure(100 * Double(misses.count) / Double(count))
            let example = "\(text(commonest.first, in: pair.first)) with \(text(commonest.second, in: pair.second))"
            return (misses.count, "\(share)% have a combination that real ones hardly ever have, such as \(example)")
        }
        return found.sorted { $0.count > $1.count }.map(\.text)
    }

    private func text(_ value: Double, in place: Int) -> String {
        let (field, name) = columns[place]
        return "\(name) = \(field.text(value))".onOneLine
    }
}
