package import DMDFiles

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
    /// Fewer rows must not show their value; nil if any may.
    let fewestRows: Int?
    /// For each condition with very many classes, their places in an order in which similar ones are neighbours.
    private(set) var conditionOrders: [Int: Packed<Double>]?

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
    /// A network reads more classes of a condition by their places.
    private static let mostOneHot = 256
    /// So many rows that contradict a layout in one way tell enough about it.
    private static let mostWitnesses = 30
    private static let signs = [-ColumnRules.mostValue...0, 0...ColumnRules.mostValue]

    var numberCount: Int { quantities.count(where: \.hasNumber) }
    package var width: Int { quantities.reduce(numberCount) { $0 + $1.entryCount } }

    /// The places of each quantity's entries in a network's row.
    var entryPlaces: [Range<Int>] {
        Array(([numberCount] + quantities.map(\.entryCount)).consecutiveRanges.dropFirst())
    }

    /// How many numbers a network reads for these conditions.
    package func numberCount(of conditions: [Field]) -> Int {
        conditions.columns.enumerated().reduce(0) { count, own in
            count + (conditionOrders?[own.offset].map(ConditionColumn.width) ?? own.element.field.words?.count ?? 1)
        }
    }

    /// The layout of a table that may be too large for the memory.
    ///
    /// It is found in the `sample`, which has the rows at `sampled`. Then `all` visits each row with its place, and those that contradict
    /// the layout join the sample. The shares are those of the rows that are not `heldOut`.
    package static func of(
        _ fields: ArrayTransform.Fields, sample: [ArrayTransform.Row], sampled: Set<Int>, heldOut: Set<Int>,
        fewestRows: Int, all: (_ visit: (Int, ArrayTransform.Row) -> Void) throws -> Void
    ) rethrows -> Self {
        var (rows, sampled, rounds) = (sample, sampled, 0)
        while true {
            var layout = Self(fields, rows: rows, fewestRows: fewestRows)
            var (sizes, witnesses) = (layout.quantities.map { $0.pieces.map { _ in 0 } }, [[Int]: Int]())
            let known = rows.count
            try all { place, row in
                let numbers = layout.rules.quantities(of: row)
                let pieces = layout.quantities.map { $0.piece(of: numbers[$0.place]) }
                if !heldOut.contains(place) { for (index, piece) in pieces.enumerated() { sizes[index][piece] += 1 } }
                guard !sampled.contains(place) else { return }
                for objection in layout.objections(of: row, numbers, pieces)
                where witnesses[objection, default: 0] < mostWitnesses {
                    witnesses[objection, default: 0] += 1
                    if sampled.insert(place).inserted { rows.append(row) }
                }
            }
            layout.classShares = sizes.filter { $0.count > 1 }.map(shares)
            rounds += 1
            if rows.count == known || rounds == 3 { return layout }
        }
    }

    /// A key for each way in which no sample could be like this row.
    private func objections(of row: ArrayTransform.Row, _ numbers: [Double], _ pieces: [Int]) -> [[Int]] {
        var found = rules.broken(by: row).map { [$0] }
        for (index, piece) in pieces.enumerated() {
            let value = numbers[quantities[index].place]
            if !quantities[index].pieces[piece].contains(value) {
                found.append([index, value == ColumnRules.gap ? 1 : 0])
            }
            for (number, exclusion) in exclusions[index].enumerated() {
                let cause =
                    switch exclusion.cause {
                    case .condition(let place): Int(row.conditions[place])
                    case .quantity(let other): pieces[other]
                    }
                let pair = cause * quantities[index].pieces.count + piece
                if exclusion.pairs.numbers[pair] == 1 { found.append([index, number, pair]) }
            }
        }
        return found
    }

    /// A piece that only held-out rows have gets half a row.
    private static func shares(of sizes: [Int]) -> [Float] {
        let rows = sizes.map { max(0.5, Double($0)) }
        let total = rows.reduce(0, +)
        return rows.map { Float($0 / total) }
    }

    /// Learns it from at least one row, in which NaN is a gap.
    package init(_ fields: ArrayTransform.Fields, rows: [ArrayTransform.Row], fewestRows: Int = 1) {
        let (all, valueCount) = ((fields.values + fields.conditions).columns.map(\.field), fields.values.width)
        let columns = all.indices.map { place in
            rows.map { place < valueCount ? $0.values[place] : $0.conditions[place - valueCount] }
                .map { $0.isNaN ? ColumnRules.gap : $0 }
        }
        let rules = ColumnRules(all, columns: columns, conditionCount: all.count - valueCount, fewestRows: fewestRows)
        let (numbers, given) = (rows.map(rules.quantities), rules.givenPlaces)
        let signed = Self.drawnBySize(
            among: stride(from: 0, to: rows.count, by: 1 + rows.count / 2000).map { numbers[$0] })
        (self.rules, self.fewestRows) = (rules, fewestRows)
        // A network must draw something, even if the conditions determine all.
        let drawn = (0..<rules.quantityCount).filter { !given.contains($0) }
        quantities = (drawn.isEmpty ? [0] : drawn).map { place in
            FileProgress.note()
            let values = numbers.map { $0[place] }
            let words = place < valueCount ? all[place].words : nil
            return Quantity(
                place: place,
                pieces: words.map { Self.pieces(ofClasses: values, count: $0.count) }
                    ?? Self.pieces(of: values, bySign: signed.contains(place), fewestRows: fewestRows))
        }
        for place in rules.conditionPlaces {
            guard let count = all[place].words?.count, count > Self.mostOneHot else { continue }
            let order = ColumnRules.similarOrder(of: place, count: count, in: columns)
            conditionOrders = (conditionOrders ?? [:]).merging([place - valueCount: order.places]) { $1 }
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
            classShares.append(Self.shares(of: own.reduce(into: Array(repeating: 0, count: count)) { $0[$1] += 1 }))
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

    private static func pieces(of values: [Double], bySign: Bool, fewestRows: Int) -> [ClosedRange<Double>] {
        let tally = Tally(values.sorted())
        let areCodes = tally.isClosed(mostValues: mostCodes)
        let spikes = spikes(among: tally.counts).map { tally.values[$0] }
        let own = zip(tally.values, tally.counts).filter { value, count in
            let share = value == 0 ? frequentShareOfZero : frequentShare
            let isFrequent = areCodes || spikes.contains(value) || Double(count) >= max(5, share * Double(values.count))
            return value > ColumnRules.mostValue || isFrequent && count >= fewestRows
        }
        let rest = bySign ? signs : [-ColumnRules.mostValue...ColumnRules.mostValue]
        let restCount = own.reduce(values.count) { $0 - $1.1 }
        return own.map { $0.0...$0.0 } + (own.isEmpty || !areCodes && restCount >= fewestRows ? rest : [])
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
                10 * columns[place].count { sign * $0 > 0 && $0 < ColumnRules.mostValue } >= rows.count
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
            return seen[pair] == 0 && expected >= fewestExpected ? 1 : 0
        }
    }

    /// False in a damaged file.
    func isIntact(conditionCount: Int) -> Bool {
        guard rules.isIntact, rules.conditionPlaces.count <= conditionCount, exclusions.count == quantities.count,
            !quantities.isEmpty,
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
        let all = (fields.values + fields.conditions).columns.map { ($0.name.onOneLine, $0.field.time != nil) }
        return rules.findings(all)
            + (pairs.isEmpty
                ? []
                : ["some values never go together: \(columns)"])
    }
}
