import DMDFiles
import DMDTensors
import Foundation

/// Tests that say in words how samples differ. Each returns its largest findings first.
struct NamedDifferences {
    let names: [String]
    /// A list for each name, all of one length.
    let real: [[Float]], samples: [[Float]]

    /// How often each test may find something in real examples.
    private static let significance = 0.002
    private static let mostFindings = 3, mostDiscreteValues = 100, mostColumns = 150

    private var count: Int { real[0].count }

    private static func largest(_ found: [(size: Double, text: String)]) -> [String] {
        found.sorted { $0.size > $1.size }.prefix(mostFindings).map(\.text)
    }

    /// Those of the last observables that have another distribution.
    func distributions(ofLast tests: Int) -> [String] {
        Self.largest(
            names.indices.suffix(tests).compactMap { index in
                let comparison = ObservableComparison(data: real[index], other: samples[index])
                guard comparison.probability * Double(tests) < Self.significance else { return nil }
                let isSharpness =
                    FieldStatistics.namesOfDetail.contains(where: names[index].hasPrefix)
                    && abs(comparison.shift) > abs(comparison.spread - 1)
                let meaning = isSharpness ? ", so samples are \(comparison.shift < 0 ? "blurred" : "grainy")" : ""
                return (comparison.separation, "\(names[index]) \(comparison.change)\(meaning)")
            })
    }

    /// Finds samples that vary a little too much or too little in many observables, which neither a single one nor a judge shows.
    ///
    /// Formula: the z-test, at half the significance, of each example's sum of squared ranks about the median of both sets.
    func overallSpread(butInLast skipped: Int) -> [String] {
        guard names.count - skipped > 1 else { return [] }
        let ranks = zip(real, samples).dropLast(skipped).map { ($0 + $1).centredRanks }
        let sums = ranks.transposed.map { $0.dot($0) }
        let (data, drawn) = (Array(sums[..<count]).moments, Array(sums[count...]).moments)
        let error = hypot(data.deviation, drawn.deviation) / Double(count).squareRoot()
        guard erfc(abs(drawn.mean - data.mean) / (2.0.squareRoot() * error)) < Self.significance / 2 else { return [] }
        return ["taken together, the measured quantities vary too \(drawn.mean < data.mean ? "little" : "much")"]
    }

    // MARK: - Rare values

    /// Classes, values and ranges that the samples lack. A lost class of 1% raises no AUC above 0.505.
    func missingValues(butInLast skipped: Int) -> [String] {
        Self.largest(
            names.indices.dropLast(skipped).compactMap { index in
                var tally: [Float: SIMD2<Int>] = [:]
                for value in real[index] { tally[value, default: .zero].x += 1 }
                let isDiscrete = tally.count <= min(Self.mostDiscreteValues, count / 10)
                for value in samples[index] { tally[value, default: .zero].y += 1 }
                let values = tally.map { (value: $0, real: $1.x, samples: $1.y) }.sorted { $0.value < $1.value }
                return isDiscrete ? missingValue(names[index], values) : missingRange(names[index], values)
            })
    }

    /// How often each set has each value, in ascending order.
    private typealias Tally = [(value: Float, real: Int, samples: Int)]

    private func missingValue(_ name: String, _ tally: Tally) -> (Double, String)? {
        let tests = Double(names.count * tally.count { $0.real > 0 })
        let rare = tally.filter {
            2 * $0.samples < $0.real
                && chance(ofAtLeast: $0.real, headsIn: $0.real + $0.samples) * tests < Self.significance
        }
        return rare.max { $0.real < $1.real }.map {
            // The observable of a class has both in its name, and is 1 or 0.
            let subject =
                !name.contains(" = ")
                ? "\(name) = \(NumberText.round(Double($0.value)))"
                : $0.value == 1 ? name : "another class than \(name)"
            return (
                Double($0.real),
                "\(subject) is in \(percent($0.samples)) of the samples, but in \(percent($0.real)) of the data"
            )
        }
    }

    /// Formula: of N + N values in random order, k real ones follow each other with a probability below (N + 1) / 2^k. At one
    /// of the two ends, it is below 2 / 2^k.
    private func missingRange(_ name: String, _ tally: Tally) -> (Double, String)? {
        let gaps = tally.split { $0.samples > 0 }.map { (values: $0, count: $0.reduce(0) { $0 + $1.real }) }
        let significant = gaps.filter { gap in
            let places = gap.values.startIndex == 0 || gap.values.endIndex == tally.count ? 2 : count + 1
            return Double(2 * places * names.count) * exp2(-Double(gap.count)) < Self.significance
        }
        return significant.max { $0.count < $1.count }.map { gap in
            let (low, high) = (Double(tally[gap.values.startIndex].value), Double(tally[gap.values.endIndex - 1].value))
            let ends = [low, high].map((low...high).coarseText)
            let place = ends[0] == ends[1] ? "= \(ends[0])" : "from \(ends[0]) to \(ends[1])"
            return (Double(gap.count), "no sample has \(name) \(place), but \(percent(gap.count)) of the data do")
        }
    }

    private func percent(_ part: Int) -> String { NumberText.figure(100 * Double(part) / Double(count)) + "%" }

    // MARK: - Pairs of columns

    /// Pairs of observables that depend on each other in another way. It compares the correlations of their ranks, and of the
    /// ranks' distances from the median, which also find a ring or a funnel.
    func dependences() -> [String] {
        let columns = min(names.count, Self.mostColumns)
        let (data, drawn) = (correlations(real.prefix(columns)), correlations(samples.prefix(columns)))
        func field(_ index: Int) -> String { names[index].components(separatedBy: " = ")[0] }
        var found: [[String]: (size: Double, text: String)] = [:]
        for first in 0..<columns {
            for second in first + 1..<columns where field(first) != field(second) {
                let places = [(0, 0), (0, 1), (1, 0), (1, 1)].map { (2 * first + $0) * 2 * columns + 2 * second + $1 }
                let differing = places.first { place in
                    let difference = abs(data[place].value - drawn[place].value)
                    let chance = erfc(difference / (2 * (data[place].variance + drawn[place].variance)).squareRoot())
                    return chance * Double(2 * columns * columns) < Self.significance
                }
                guard let place = differing else { continue }
                let (size, fields) = (abs(data[place].value - drawn[place].value), [field(first), field(second)])
                let how =
                    place == places[0]
                    ? String(
                        format: "have a rank correlation of %.2f, but %.2f in the data", drawn[place].value,
                        data[place].value)
                    : "depend on each other in another way than in the data"
                if size > found[fields]?.size ?? 0 {
                    found[fields] = (size, "\(names[first]) and \(names[second]) \(how)")
                }
            }
        }
        return Self.largest(found.values.sorted { $0.text < $1.text })
    }

    /// A matrix with two rows for each column. The variance is that of a mean of products, and at least that of independent ones.
    private func correlations(_ columns: ArraySlice<[Float]>) -> [(value: Double, variance: Double)] {
        let scores = zip(columns, real).flatMap { column, data -> [[Float]] in
            // With few values, a slight change of their shares can move the median to another one.
            let (ranks, isDiscrete) = (column.centredRanks, Set(data.prefix(200)).count < 10)
            return [ranks, ranks.map { isDiscrete ? 0 : abs($0) }].map { values in
                let centred = values.map { [mean = values.mean] in $0 - mean }
                return centred.map { [size = (centred.dot(centred) / Float(count)).squareRoot() + 1e-6] in $0 / size }
            }
        }
        let sums = [scores.matrix, scores.map { $0.map { $0 * $0 } }.matrix].map {
            product($0, $0, transposed: true).elements
        }
        return zip(sums[0], sums[1]).map { products, squares in
            let mean = Double(products) / Double(count)
            return (mean, max(1, Double(squares) / Double(count) - mean * mean) / Double(count))
        }
    }
}

/// The probability of so many heads with a fair coin. If two sets of one size have one distribution, a rare example is as likely in
/// either.
func chance(ofAtLeast heads: Int, headsIn tosses: Int) -> Double {
    var (logarithm, sum) = (-Double(tosses) * log(2), 0.0)
    for tails in 0...tosses - heads {
        sum += exp(logarithm)
        logarithm += log(Double(tosses - tails) / Double(tails + 1))
    }
    return sum
}

/// The pairs of these columns whose ranks are most strongly correlated. No column is in more than two.
package func mostDependentPairs(of columns: [[Float]], count: Int) -> [(Int, Int)] {
    let ranks = columns.map(\.centredRanks)
    let pairs = ranks.indices.flatMap { second in
        (0..<second).map { (columns: ($0, second), size: abs(ranks[$0].dot(ranks[second]))) }
    }
    return pairs.sorted { $0.size > $1.size }.map(\.columns).reduce(into: []) { chosen, pair in
        let areFree = [pair.0, pair.1].allSatisfy { column in chosen.count { $0.0 == column || $0.1 == column } < 2 }
        if areFree, chosen.count < count { chosen.append(pair) }
    }
}
