import Foundation

/// Turns the numbers of a data set into those that a network learns well, and back.
///
/// It is stored with the weights, so that a student returns what the data set has: energies, and not standard
/// deviations.
package struct ArrayTransform: Sendable, Equatable, Codable {
    /// How the values are scaled before all get the same mean and deviation.
    package enum Scaling: Sendable, Equatable, Codable {
        case linear
        /// ln(1 + x / floor), for values of many magnitudes. They cannot be negative.
        case logarithm(floor: Float)
        /// The values are energies in parts of a detector, such as its layers. The network learns their sum divided by
        /// the first condition. It also learns the share of each part in the sum, and the share of each value in its
        /// part. So errors in the many small values do not change the sum.
        case shares(parts: [Int])
        /// The same numbers by their ranks, which are standard normal already.
        case quantiles(ShowerQuantiles)
    }

    /// The sizes of one example in the data.
    package let sizes: [Int]
    /// How many numbers each array of conditions has for an example.
    package let conditionWidths: [Int]
    package let scaling: Scaling
    /// Smaller values in the network's examples become 0. This is half of the smallest positive value in the data. Nil
    /// if the data have negative values.
    private let threshold: Float?
    /// What ``Kind/sharesByEnergy`` does before the numbers get the same mean and deviation. Cells then enter as the roots of
    /// their shares. Nil for the other kinds.
    private let energyDependence: EnergyDependence?
    private let values: Spread
    private let conditions: Spread
    /// True for the conditions that enter as their logarithms, because the largest are more than a magnitude above the
    /// median.
    private let areLogarithms: [Bool]

    /// Logarithms are at most this large. Only an untrained network goes further, and exponentials would overflow.
    private static let mostLogarithm: Float = 40
    /// The floor of logarithms is at least this share of the mean. So the data stay far below ``mostLogarithm``.
    private static let leastFloor = 1e-9

    /// Shares enter as ln(1 + share / floor). A layer can have a small share in a shower of high energy, and its energy
    /// still matters.
    private static let layerFloor: Float = 1e-6, cellFloor: Float = 1e-3

    /// The mean and the standard deviation of each number.
    private struct Spread: Sendable, Equatable, Codable {
        let means: [Float], deviations: [Float]

        /// Changes nothing.
        init(width: Int) { (means, deviations) = ((0..<width).map { _ in 0 }, (0..<width).map { _ in 1 }) }

        init(_ rows: [[Float]]) {
            let width = rows.first?.count ?? 0
            var (sums, squares) = ([Double](repeating: 0, count: width), [Double](repeating: 0, count: width))
            for row in rows { for index in 0..<width { sums[index] += Double(row[index]) } }
            let means = sums.map { $0 / Double(rows.count) }
            for row in rows {
                for index in 0..<width {
                    let difference = Double(row[index]) - means[index]
                    squares[index] += difference * difference
                }
            }
            self.means = means.map { Float($0) }
            // A number that never changes stays 0, and needs no scale.
            deviations = squares.map { $0 > 0 ? Float(($0 / Double(rows.count)).squareRoot()) : 1 }
        }

        func standard(_ row: [Float]) -> [Float] { row.indices.map { (row[$0] - means[$0]) / deviations[$0] } }
        func original(_ row: [Float]) -> [Float] { row.indices.map { row[$0] * deviations[$0] + means[$0] } }
    }

    /// How a configuration names the scaling.
    package enum Kind: String, Sendable, CaseIterable {
        case linear, log, shares, sharesByEnergy, quantiles

        /// True if the networks learn how a detector's parts share the energy of a particle.
        package var dividesEnergy: Bool { self != .linear && self != .log }
    }

    /// Learns the transform from examples of the data. `parts` are the sizes of the detector's parts, if there is one.
    /// `rings` says how many cells lie side by side along the radius in each; the others repeat them at other angles.
    ///
    /// Throws: if the values cannot be scaled in this way.
    package init(
        _ kind: Kind, sizes: [Int], parts: [Int], rings: [Int]? = nil, conditionWidths: [Int], examples: [[Float]],
        conditions: [[Float]]
    ) throws(ArrayFault) {
        let width = sizes.reduce(1, *)
        guard parts.reduce(0, +) == width || parts.isEmpty && !kind.dividesEnergy else {
            throw ArrayFault(.otherDetector(cells: parts.reduce(0, +), values: width))
        }
        let isNegative = examples.contains { $0.contains { $0 < 0 } }
        let positive = examples.lazy.joined().filter { $0 > 0 }
        if kind != .linear, positive.isEmpty { throw ArrayFault(.nonePositive) }
        (self.sizes, self.conditionWidths) = (sizes, conditionWidths)
        threshold = isNegative ? nil : positive.min().map { $0 / 2 }
        switch kind {
        case .linear: scaling = .linear
        case .log:
            // A floor above small values would make them equal to 0.
            let sorted = positive.sorted()
            let mean = sorted.reduce(0) { $0 + Double($1) } / Double(sorted.count)
            let small = Double(sorted[sorted.count / 100])
            scaling = .logarithm(floor: Float(max(mean * Self.leastFloor, min(mean / 1000, small))))
        case .shares, .sharesByEnergy: scaling = .shares(parts: parts)
        case .quantiles:
            // Ranks need numbers that can be sorted.
            for (number, (example, conditions)) in zip(examples, conditions).enumerated() {
                if let problem = Self.problem(example[...], conditions: conditions, isLinear: false, needsEnergy: true)
                {
                    throw ArrayFault(
                        problem.0, example: number, array: problem.condition.map { Self.array($0, conditionWidths) })
                }
            }
            scaling = .quantiles(
                ShowerQuantiles(
                    examples, energies: conditions.map { $0[0] }, cellCounts: parts, ringCounts: rings ?? parts,
                    least: 2 * (threshold ?? 1)))
        }
        areLogarithms = (0..<(conditions.first?.count ?? 0)).map { index in
            let numbers = conditions.map { $0[index] }.sorted()
            return numbers[0] > 0 && numbers[numbers.count - 1] > 10 * numbers[(numbers.count - 1) / 2]
        }
        let areLogarithms = areLogarithms
        self.conditions = Spread(conditions.map { Self.scaled($0, areLogarithms) })
        let (scaling, energies) = (scaling, conditions.map { $0.first ?? 1 })
        let hasRoots = kind == .sharesByEnergy
        if case .quantiles(let quantiles) = scaling {
            (values, energyDependence) = (Spread(width: quantiles.width), nil)
        } else {
            let rows = zip(examples, energies).map { Self.scaled($0, scaling, energy: $1, hasRoots: hasRoots) }
            let dependence = hasRoots ? EnergyDependence(rows, energies: energies, firstCell: 1 + parts.count) : nil
            values = Spread(dependence.map { zip(rows, energies).map($0.standard) } ?? rows)
            energyDependence = dependence
        }
        for (number, (example, conditions)) in zip(examples, conditions).enumerated() {
            try check(example[...], conditions: conditions, number: number)
        }
    }

    /// Throws: if this example of the data cannot be transformed. `number` is its number, for the error.
    package func check(
        _ example: ArraySlice<Float>, conditions: [Float], number: Int = 0
    ) throws(ArrayFault) {
        var problem = Self.problem(
            example, conditions: conditions, isLinear: scaling == .linear, needsEnergy: needsEnergy)
        if problem == nil, let place = conditions.indices.first(where: { areLogarithms[$0] && conditions[$0] <= 0 }) {
            problem = (.conditionNotPositive, place)
        }
        guard let problem else { return }
        throw ArrayFault(problem.0, example: number, array: problem.condition.map { Self.array($0, conditionWidths) })
    }

    private var needsEnergy: Bool {
        switch scaling {
        case .linear, .logarithm: false
        case .shares, .quantiles: true
        }
    }

    /// What is wrong with an example, and the place of the condition if it is one.
    private static func problem(
        _ example: ArraySlice<Float>, conditions: [Float], isLinear: Bool, needsEnergy: Bool
    ) -> (ArrayTransformError, condition: Int?)? {
        guard example.allSatisfy(\.isFinite) else { return (.notFinite, nil) }
        if let place = conditions.firstIndex(where: { !$0.isFinite }) { return (.notFinite, place) }
        if !isLinear, example.contains(where: { $0 < 0 }) { return (.negative, nil) }
        return needsEnergy && (conditions.first ?? 0) <= 0 ? (.noEnergy, 0) : nil
    }

    /// The number of the array that has the condition at a place.
    private static func array(_ place: Int, _ conditionWidths: [Int]) -> Int {
        var end = 0
        return conditionWidths.firstIndex { width in
            end += width
            return place < end
        } ?? 0
    }

    /// True if the transform belongs to a network that makes `width` numbers and reads `conditionCount` conditions.
    /// False if its own parts do not belong together, as in a damaged file.
    func fits(width: Int, conditionCount: Int) -> Bool {
        var valueCount = width
        if case .shares(let parts) = scaling {
            valueCount -= 1 + parts.count
            guard parts.allSatisfy({ 1...width ~= $0 }), parts.reduce(0, +) == valueCount else { return false }
        }
        if case .quantiles(let quantiles) = scaling {
            guard quantiles.fits(width: width) else { return false }
            valueCount -= quantiles.order
        }
        return values.means.count == width && values.deviations.count == width
            && conditions.means.count == conditionCount && conditions.deviations.count == conditionCount
            && areLogarithms.count == conditionCount && energyDependence?.fits(width: width) ?? true
            // In a damaged file, the product of the sizes may be too large for an integer.
            && sizes.reduce(1.0) { $0 * Double($1) } == Double(valueCount)
    }

    /// The transform as JSON, always the same text.
    package var json: String {
        let encoder = JSONEncoder()
        encoder.outputFormatting = .sortedKeys
        guard let data = try? encoder.encode(self) else {
            preconditionFailure("ArrayTransform: a number is not finite")
        }
        return String(decoding: data, as: UTF8.self)
    }

    /// How many numbers a network makes for an example.
    package var width: Int { values.means.count }
    /// How many numbers are known about an example.
    package var conditionCount: Int { conditions.means.count }

    /// The width for values of such sizes, before the transform is known.
    package static func width(_ kind: Kind, sizes: [Int], parts: [Int]) -> Int {
        sizes.reduce(1, *) + (kind.dividesEnergy ? 1 + parts.count : 0)
    }

    /// An example as the network learns it: each number has a mean of 0 and the standard deviation `sigmaData`.
    package func encoded(_ example: [Float], conditions: [Float], sigmaData: Float) -> [Float] {
        let energy = conditions.first ?? 1
        let numbers = Self.scaled(example, scaling, energy: energy, hasRoots: energyDependence != nil)
        return values.standard(energyDependence?.standard(numbers, energy: energy) ?? numbers).map { $0 * sigmaData }
    }

    /// The conditions of an example as a network reads them: each number has a mean of 0 and a deviation of 1.
    package func encoded(conditions row: [Float]) -> [Float] { conditions.standard(Self.scaled(row, areLogarithms)) }

    /// Turns a network's numbers into an example with the units of the data. `conditions` have these units too.
    package func decoded(_ row: [Float], conditions: [Float], sigmaData: Float) -> [Float] {
        let standard = values.original(row.map { $0 / sigmaData })
        let numbers = energyDependence?.original(standard, energy: conditions.first ?? 1) ?? standard
        func cut(_ value: Float) -> Float { threshold.map { value < $0 ? 0 : value } ?? value }
        switch scaling {
        case .linear: return numbers.map(cut)
        case .logarithm(let floor): return numbers.map { cut(floor * (exp(min(Self.mostLogarithm, $0)) - 1)) }
        case .quantiles(let quantiles): return quantiles.decoded(numbers, energy: conditions.first ?? 1)
        case .shares(let parts):
            let total = max(0, numbers[0]) * (conditions.first ?? 1)
            let energies = Self.filled(total, numbers[1...parts.count].map(Self.share))
            var first = 1 + parts.count
            return zip(parts, energies).flatMap { count, energy in
                defer { first += count }
                let shares = numbers[first..<first + count].map(energyDependence == nil ? Self.share : Self.square)
                let cells = Self.filled(energy, shares)
                // The energy of values below the threshold goes to the other cells.
                let kept = cells.map(cut)
                let sum = kept.reduce(0, +)
                return sum > 0 ? kept.map { $0 * energy / sum } : kept
            }
        }
    }

    /// Numbers after the scaling, but before all get the same mean and deviation.
    private static func scaled(_ example: [Float], _ scaling: Scaling, energy: Float, hasRoots: Bool) -> [Float] {
        switch scaling {
        case .linear: return example
        case .logarithm(let floor): return example.map { log(1 + $0 / floor) }
        case .quantiles(let quantiles): return quantiles.encoded(example, energy: energy)
        case .shares(let parts):
            var first = 0
            let cells = parts.map { count in
                defer { first += count }
                return example[first..<first + count]
            }
            let sums = cells.map { $0.reduce(0, +) }
            let total = sums.reduce(0, +)
            return [total / energy] + shares(sums, of: total, layerFloor)
                + zip(cells, sums).flatMap { cells, sum in
                    hasRoots
                        ? cells.map { sum > 0 ? ($0 / sum).squareRoot() : 0 } : shares(cells, of: sum, cellFloor)
                }
        }
    }

    private static func scaled(_ conditions: [Float], _ areLogarithms: [Bool]) -> [Float] {
        zip(conditions, areLogarithms).map { $1 ? log($0) : $0 }
    }

    private static func shares(_ parts: some Sequence<Float>, of sum: Float, _ floor: Float) -> [Float] {
        parts.map { sum > 0 ? log(1 + $0 / sum / floor) : 0 }
    }

    /// The share whose logarithm a network has made, in units of the floor.
    private static func share(_ logarithm: Float) -> Float { max(0, exp(min(mostLogarithm, logarithm)) - 1) }

    /// The share whose root a network has made. Below 0, the cell is empty. If all cells of a layer are, the second term
    /// gives the layer's energy to the cell that is nearest to 0.
    private static func square(_ root: Float) -> Float {
        let positive = max(0, root)
        return positive * positive + emptyShare * exp(emptySlope * min(0, root))
    }

    private static let emptyShare: Float = 1e-9, emptySlope: Float = 10

    /// Divides an energy in proportion to `shares`, which need not add up to 1.
    private static func filled(_ energy: Float, _ shares: [Float]) -> [Float] {
        let sum = shares.reduce(0, +)
        return shares.map { sum > 0 ? $0 / sum * energy : 0 }
    }
}

// The same as operations that other programs do.
extension ArrayTransform {
    /// ``encoded(conditions:)``; nil if nothing is known about the examples.
    func encodedConditions(_ row: StudentGraph.Value, _ graph: inout StudentGraph) -> StudentGraph.Value? {
        if conditionCount == 0 { return nil }
        let columns = areLogarithms.enumerated().map { index, isLogarithm in
            let column = graph.part(row, index..<index + 1)
            return isLogarithm ? graph(.logarithm, column) : column
        }
        let centred = graph(.subtract, graph.joined(columns), graph.constant(conditions.means))
        return graph(.divide, centred, graph.constant(conditions.deviations))
    }

    /// ``decoded(_:conditions:sigmaData:)``.
    func decoded(
        _ row: StudentGraph.Value, _ conditions: StudentGraph.Value, sigmaData: Float, _ graph: inout StudentGraph
    ) -> StudentGraph.Value {
        let scaled = graph(.multiply, row, graph.constant(values.deviations.map { $0 / sigmaData }))
        let standard = graph(.add, scaled, graph.constant(values.means))
        let numbers = energyDependence?.original(standard, energy: graph.part(conditions, 0..<1), &graph) ?? standard
        func exponentialMinus1(_ value: StudentGraph.Value, _ graph: inout StudentGraph) -> StudentGraph.Value {
            let exponent = graph(.minimum, value, graph.constant(Self.mostLogarithm))
            return graph(.subtract, graph(.exponential, exponent), graph.constant(1))
        }
        func cut(_ value: StudentGraph.Value, _ graph: inout StudentGraph) -> StudentGraph.Value {
            threshold.map { graph.zeroBelow($0, value) } ?? value
        }
        func positive(_ value: StudentGraph.Value, _ graph: inout StudentGraph) -> StudentGraph.Value {
            graph(.maximum, value, graph.constant(0))
        }
        /// Divides energies in proportion to `parts`, which need not add up to them. Each part has the place of its
        /// energy. If all parts of an energy are 0, so are the results.
        func filled(
            _ energies: StudentGraph.Value, _ parts: StudentGraph.Value, _ places: [Int], _ graph: inout StudentGraph
        ) -> StudentGraph.Value {
            let sums = graph(.maximum, graph.sums(parts, places), graph.constant(.leastNormalMagnitude))
            let shares = graph(.divide, parts, graph.picked(sums, places))
            return graph(.multiply, shares, graph.picked(energies, places))
        }
        func shares(_ range: Range<Int>, _ graph: inout StudentGraph) -> StudentGraph.Value {
            positive(exponentialMinus1(graph.part(numbers, range), &graph), &graph)
        }
        func squares(_ range: Range<Int>, _ graph: inout StudentGraph) -> StudentGraph.Value {
            let root = graph.part(numbers, range)
            let above = positive(root, &graph)
            let exponent = graph(
                .multiply, graph(.minimum, root, graph.constant(0)), graph.constant(Self.emptySlope))
            let ofEmpty = graph(.multiply, graph(.exponential, exponent), graph.constant(Self.emptyShare))
            return graph(.add, graph(.multiply, above, above), ofEmpty)
        }
        switch scaling {
        case .linear: return cut(numbers, &graph)
        case .logarithm(let floor):
            return cut(graph(.multiply, exponentialMinus1(numbers, &graph), graph.constant(floor)), &graph)
        case .quantiles(let quantiles): return quantiles.decoded(numbers, energy: graph.part(conditions, 0..<1), &graph)
        case .shares(let parts):
            let total = graph(.multiply, positive(graph.part(numbers, 0..<1), &graph), graph.part(conditions, 0..<1))
            let energies = filled(total, shares(1..<1 + parts.count, &graph), parts.map { _ in 0 }, &graph)
            let layers = parts.enumerated().flatMap { [Int](repeating: $0, count: $1) }
            let range = 1 + parts.count..<width
            let shares = energyDependence == nil ? shares(range, &graph) : squares(range, &graph)
            let cells = filled(energies, shares, layers, &graph)
            return filled(energies, cut(cells, &graph), layers, &graph)
        }
    }
}

/// Why an array of the data cannot be transformed, and where.
package struct ArrayFault: Error, Equatable {
    package let problem: ArrayTransformError
    /// The number of the example, from 0. Nil if the fault concerns all.
    package let example: Int?
    /// The number of the array among those with conditions, from 0. Nil for the values themselves.
    package let array: Int?

    fileprivate init(_ problem: ArrayTransformError, example: Int? = nil, array: Int? = nil) {
        (self.problem, self.example, self.array) = (problem, example, array)
    }
}

/// Why a transform does not suit the data.
package enum ArrayTransformError: Error, Sendable, Equatable, CustomStringConvertible {
    case notFinite, negative, nonePositive, noEnergy, conditionNotPositive
    case otherDetector(cells: Int, values: Int)

    package var description: String {
        switch self {
        case .notFinite:
            "it has missing or infinite values; put numbers in their place, or leave such examples out"
        case .negative: "it has negative values; use data.transform linear"
        case .nonePositive: "it has no value above 0; use data.transform linear"
        case .conditionNotPositive:
            "it is not above 0, but those of most examples are; correct it, or leave the example out"
        case .noEnergy:
            "data.transform shares needs an energy above 0 for each example, as the first of data.conditions; correct it, "
                + "or leave the example out"
        case .otherDetector(let cells, let values):
            "the detector has \(cells) cells, but an example has \(values) values; correct data.calorimeter"
        }
    }
}
