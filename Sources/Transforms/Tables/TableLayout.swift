import DMDFiles

/// Which numbers a network draws for a row of a table.
///
/// The values of each quantity are divided into *pieces*: its classes, or its gaps, its frequent values and the rest or its signs. The network chooses
/// a piece with one entry for each, and a value within that piece with a single number. These numbers come first in its row.
package struct TableLayout: Sendable, Equatable, Codable {
    struct Quantity: Sendable, Equatable, Codable {
        /// Its place among those of the ``ColumnRules``.
        let place: Int
        /// The values of each piece. Where they overlap, the first counts.
        let pieces: [ClosedRange<Double>]

        var hasNumber: Bool { pieces.count == 1 || pieces.contains { $0.lowerBound < $0.upperBound } }
        var entryCount: Int { pieces.count > 1 ? pieces.count : 0 }

        /// -1 if a network's number falls as the values of this piece rise. With both signs, it then stands for their size.
        func direction(of piece: Int) -> Float { pieces[piece] == TableLayout.signs[0] ? -1 : 1 }

        /// The nearest one.
        func piece(of value: Double) -> Int {
            func distance(_ piece: Int) -> Double {
                max(pieces[piece].lowerBound - value, value - pieces[piece].upperBound)
            }
            return pieces.firstIndex { $0.contains(value) } ?? pieces.indices.min { distance($0) < distance($1) } ?? 0
        }
    }

    /// The pieces of a quantity that never go with those of an earlier one, or with the classes of a condition.
    struct Exclusion: Sendable, Equatable, Codable {
        enum Cause: Sendable, Equatable, Codable { case condition(Int), quantity(Int) }

        let cause: Cause
        /// `[the cause's pieces, its own]`: 1 for a pair that cannot be, otherwise 0.
        let pairs: Packed<UInt8>
    }

    let rules: ColumnRules
    let quantities: [Quantity]
    /// For each quantity with several pieces, the share of the rows in each.
    package private(set) var classShares: [[Float]] = []
    /// For each quantity.
    private(set) var exclusions: [[Exclusion]] = []

    /// More classes share pieces. So a network does not grow with their number.
    static let mostPieces = 48
    /// So many different numbers are still codes, such as the hours of a day.
    private static let mostCodes = 24
    /// The shares of the rows from which on a value, and 0, have a piece of their own.
    private static let frequentShare = 0.05, frequentShareOfZero = 0.01
    /// Of one quantity. With 30, students of Adult and Shoppers were worse.
    private static let mostSpikes = 12
    /// A pair that no row has is excluded if independent columns would give it to so many rows.
    private static let fewestExpected = 7.0
    /// So is one that they would give to a hundred times its rows, if it has at most this share of all. Those rows count as mistakes in
    /// the data; a student would draw far more of them.
    private static let mostMistakenShare = 1e-4
    private static let signs = [-ColumnRules.mostValue...0, 0...ColumnRules.mostValue]

    var numberCount: Int { quantities.count(where: \.hasNumber) }
    package var width: Int { quantities.reduce(numberCount) { $0 + $1.entryCount } }

    /// The places of each quantity's entries in a network's row.
    var entryPlaces: [Range<Int>] {
        Array(([numberCount] + quantities.map(\.entryCount)).consecutiveRanges.dropFirst())
    }

    /// Learns it from at least one row, in which NaN is a gap.
    package init(_ fields: ArrayTransform.Fields, rows: [ArrayTransform.Row]) {
        let columns = fields.values.columns.map(\.field)
        let rules = ColumnRules(columns, rows: rows.map(\.values))
        let numbers = rows.map { rules.quantities(of: $0.values) }
        let signed = Self.drawnBySize(
            among: stride(from: 0, to: rows.count, by: 1 + rows.count / 2000).map { numbers[$0] })
        self.rules = rules
        quantities = (0..<rules.quantityCount).filter { !rules.isDetermined($0) }.map { place in
            FileProgress.note()
            let values = numbers.map { $0[place] }
            let words = place < columns.count ? columns[place].words : nil
            return Quantity(
                place: place,
                pieces: words.map { Self.pieces(ofClasses: values, count: $0.count) }
                    ?? Self.pieces(of: values, bySign: signed.contains(place)))
        }
        var known: [(cause: Exclusion.Cause, count: Int, pieces: [Int])] = []
        for (place, column) in fields.conditions.columns.enumerated() {
            guard let count = column.field.words?.count, count <= Field.mostFewClasses else { continue }
            known.append((.condition(place), count, rows.map { Int($0.conditions[place]) }))
        }
        for (index, quantity) in quantities.enumerated() {
            exclusions.append([])
            guard quantity.entryCount > 0 else { continue }
            let (count, own) = (quantity.entryCount, numbers.map { quantity.piece(of: $0[quantity.place]) })
            let sizes = own.reduce(into: [Float](repeating: 0, count: count)) { $0[$1] += 1 }
            classShares.append(sizes.map { $0 / Float(rows.count) })
            guard known.count < ColumnRules.mostSearched else { continue }
            exclusions[index] = known.compactMap { other in
                let pairs = Self.excludedPairs(other.pieces, other.count, own, count)
                return pairs.contains(1) ? Exclusion(cause: other.cause, pairs: Packed(pairs)) : nil
            }
            known.append((.quantity(index), count, own))
        }
    }

    /// Many classes are cut into runs of about equally many rows, and a frequent one stands alone.
    private static func pieces(ofClasses values: [Double], count: Int) -> [ClosedRange<Double>] {
        var sizes = [Int](repeating: 0, count: count)
        for value in values { sizes[Int(value)] += 1 }
        let mostRows = count > mostPieces ? 3 * values.count / (2 * mostPieces) : -1
        var (pieces, rows) = ([0.0...0.0], sizes[0])
        for (place, size) in sizes.enumerated().dropFirst() {
            let isNew = rows + size > mostRows
            pieces.append((isNew ? Double(place) : pieces.removeLast().lowerBound)...Double(place))
            rows = isNew ? size : rows + size
        }
        return pieces
    }

    private static func pieces(of values: [Double], bySign: Bool) -> [ClosedRange<Double>] {
        let tally = Tally(values.sorted())
        let areCodes = tally.isClosed(mostValues: mostCodes)
        let spikes = spikes(among: tally.counts).map { tally.values[$0] }
        let own = zip(tally.values, tally.counts).filter { value, count in
            let share = value == 0 ? frequentShareOfZero : frequentShare
            return areCodes || value == ColumnRules.gap || spikes.contains(value)
                || Double(count) >= max(5, share * Double(values.count))
        }
        let rest = bySign ? signs : [-ColumnRules.mostValue...ColumnRules.mostValue]
        return own.map { $0.0...$0.0 } + (own.count < tally.values.count ? rest : [])
    }

    /// The places of the values that are far more frequent than their neighbours, such as a list price or a legal limit. Such a value
    /// has a cause of its own, so its rows differ from theirs in other columns too.
    private static func spikes(among counts: [Int]) -> [Int] {
        let fewestRows = max(20, counts.reduce(0, +) / 1000)
        let all = counts.indices.filter { place in
            guard counts[place] >= fewestRows else { return false }
            let near = counts[max(0, place - 3)..<min(counts.count, place + 4)].sorted()
            return counts[place] >= 3 * near[(near.count - 1) / 2]
        }
        return Array(all.sorted { counts[$0] > counts[$1] }.prefix(mostSpikes))
    }

    /// The quantities with both signs whose size depends more on another quantity than their value does, by rank correlation. Against
    /// that one they form a cross, whose arms a single number cannot keep apart.
    private static func drawnBySize(among rows: [[Double]]) -> [Int] {
        func standardRanks(_ values: [Double]) -> [Double] {
            let ranks = ColumnRules.ranks(values)
            let mean = ranks.reduce(0, +) / Double(ranks.count)
            let length = ranks.reduce(1e-9) { $0 + ($1 - mean) * ($1 - mean) }.squareRoot()
            return ranks.map { ($0 - mean) / length }
        }
        let columns = rows[0].indices.prefix(ColumnRules.mostSearched).map { place in rows.map { $0[place] } }
        let signed = columns.indices.filter { place in
            [-1.0, 1].allSatisfy { sign in
                10 * columns[place].count { sign * $0 > 0 && $0 != ColumnRules.gap } >= rows.count
            }
        }
        guard !signed.isEmpty else { return [] }
        let ranks = columns.map { [standardRanks($0), standardRanks($0.map(abs))] }
        return signed.filter { place in
            let others = ranks.indices.filter { $0 != place }.flatMap { ranks[$0] }
            let strongest = ranks[place].map { own in
                others.map { abs(zip(own, $0).reduce(0) { $0 + $1.0 * $1.1 }) }.max() ?? 0
            }
            return strongest[1] > max(strongest[0], 0.2, 5 / Double(rows.count).squareRoot())
        }
    }

    /// See ``Exclusion/pairs``.
    private static func excludedPairs(_ first: [Int], _ firstCount: Int, _ second: [Int], _ secondCount: Int) -> [UInt8]
    {
        var seen = [Double](repeating: 0, count: firstCount * secondCount)
        var sizes = (
            first: [Double](repeating: 0, count: firstCount), second: [Double](repeating: 0, count: secondCount)
        )
        for (a, b) in zip(first, second) {
            seen[a * secondCount + b] += 1
            sizes.first[a] += 1
            sizes.second[b] += 1
        }
        return seen.indices.map { pair in
            let expected = sizes.first[pair / secondCount] * sizes.second[pair % secondCount] / Double(first.count)
            let isMistake = seen[pair] <= mostMistakenShare * Double(first.count)
            return isMistake && expected >= max(fewestExpected, 100 * seen[pair]) ? 1 : 0
        }
    }

    /// False in a damaged file.
    func isIntact(conditionCount: Int) -> Bool {
        guard rules.isIntact, exclusions.count == quantities.count, !quantities.isEmpty,
            classShares.map(\.count) == quantities.map(\.entryCount).filter({ $0 > 0 })
        else { return false }
        return quantities.enumerated().allSatisfy { index, quantity in
            (0..<max(0, rules.quantityCount)).contains(quantity.place) && !quantity.pieces.isEmpty
                && exclusions[index].allSatisfy { exclusion in
                    let (causes, rest) = exclusion.pairs.numbers.count.quotientAndRemainder(
                        dividingBy: quantity.pieces.count)
                    return switch exclusion.cause {
                    case .condition(let place): rest == 0 && causes > 0 && (0..<conditionCount).contains(place)
                    case .quantity(let other):
                        rest == 0 && (0..<index).contains(other) && causes == quantities[other].pieces.count
                    }
                }
        }
    }

    /// What always holds in the data and so in the samples, for people.
    func findings(_ fields: ArrayTransform.Fields) -> [String] {
        let (names, conditions) = (fields.values.columns.map(\.name.onOneLine), fields.conditions.columns)
        let pairs = zip(quantities, exclusions).filter { $0.0.place < names.count }.flatMap { quantity, own in
            own.compactMap { exclusion -> (count: Int, text: String)? in
                let other: String? =
                    switch exclusion.cause {
                    case .condition(let place): conditions[place].name.onOneLine
                    case .quantity(let index):
                        quantities[index].place < names.count ? names[quantities[index].place] : nil
                    }
                return other.map { (exclusion.pairs.numbers.count { $0 == 1 }, "\($0) with \(names[quantity.place])") }
            }
        }
        let columns = pairs.sorted { $0.count > $1.count }.map(\.text).listed(most: 20)
        return rules.findings(names)
            + (pairs.isEmpty
                ? []
                : ["some values never go together: \(columns)"])
    }
}
