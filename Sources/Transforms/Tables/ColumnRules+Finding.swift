import DMDFiles
import Foundation

extension ColumnRules {
    /// A relation counts if chance would give it with at most e to the minus this.
    private static let leastEvidence = 25.0
    /// The search for pairs takes only the first so many columns of each kind.
    static let mostSearched = 64

    /// Finds the rules that hold in all `rows`, which have a number for each of the `fields`.
    init(_ fields: [Field], rows: [[Double]]) {
        self.init(columnCount: fields.count)
        let columns = fields.indices.map { column in rows.map { $0[column].isNaN ? Self.gap : $0[column] } }
        let keys = fields.indices.filter { fields[$0].words != nil }.prefix(Self.mostSearched)
            .sorted { (fields[$1].words?.count ?? 0, $0) < (fields[$0].words?.count ?? 0, $1) }
        var usedKeys: Set<Int> = []
        for key in keys where !isDetermined(key) {
            let count = fields[key].words?.count ?? 0
            if count > TableLayout.mostPieces {
                let classes = Self.similarOrder(of: key, count: count, in: columns)
                let places = classes.indices.sorted { classes[$0] < classes[$1] }
                all.append(
                    .ordered(
                        column: key, classes: Packed(classes.map(Double.init)), places: Packed(places.map(Double.init)))
                )
            }
            usedKeys.insert(key)
            for column in fields.indices where !usedKeys.contains(column) && !isDetermined(column) {
                guard let values = Self.values(of: columns[column], forClasses: columns[key], count: count) else {
                    continue
                }
                all.append(.determined(column: column, key: key, values: Packed(values)))
            }
        }
        let numbers = fields.indices.filter { fields[$0].words == nil && !isDetermined($0) }
        let (times, others) = (numbers.filter { fields[$0].time != nil }, numbers.filter { fields[$0].time == nil })
        addTimes(times, fields, columns)
        addLimits(Array(others.prefix(Self.mostSearched)), fields, columns)
    }

    /// The one value of a column for each class; nil if a class has several, or if that may be chance.
    private static func values(of column: [Double], forClasses classes: [Double], count: Int) -> [Double]? {
        var (values, repeated) = ([Double](repeating: .nan, count: count), [Double]())
        for (value, own) in zip(column, classes) {
            if values[Int(own)].isNaN {
                values[Int(own)] = value
            } else {
                guard values[Int(own)] == value else { return nil }
                repeated.append(value)
            }
        }
        let counts = Dictionary(column.map { ($0, 1.0) }, uniquingKeysWith: +)
        let evidence = repeated.reduce(0) { $0 - log(counts[$1, default: 1] / Double(column.count)) }
        return evidence >= leastEvidence && !values.contains(where: \.isNaN) ? values : nil
    }

    /// They count from 0, and equal values all have the highest of theirs.
    static func ranks(_ values: [Double]) -> [Double] {
        let sorted = values.sorted()
        return values.map { value in Double((0...sorted.count - 1).lastOrFirst { sorted[$0] <= value }) }
    }

    /// The classes of a column, sorted by their mean ranks in the two columns that depend most on it.
    private static func similarOrder(of key: Int, count: Int, in columns: [[Double]]) -> [Int] {
        let classes = columns[key].map { Int($0) }
        var sizes = [Double](repeating: 0, count: count)
        for own in classes { sizes[own] += 1 }
        let profiles = columns.indices.filter { $0 != key }.prefix(mostSearched).map {
            column -> (share: Double, means: [Double]) in
            let ranks = Self.ranks(columns[column])
            let mean = ranks.reduce(0, +) / Double(ranks.count)
            var sums = [Double](repeating: 0, count: count)
            for (own, rank) in zip(classes, ranks) { sums[own] += rank }
            let means = zip(sums, sizes).map { $1 > 0 ? $0 / $1 : mean }
            let between = zip(means, sizes).reduce(0) { $0 + $1.1 * ($1.0 - mean) * ($1.0 - mean) }
            return (between / ranks.reduce(1) { $0 + ($1 - mean) * ($1 - mean) }, means)
        }
        let best = profiles.sorted { $0.share > $1.share }.prefix(2)
        let keys = (0..<count).map { own in best.map { $0.means[own] } }
        return (0..<count).sorted { keys[$0].lexicographicallyPrecedes(keys[$1]) }
    }

    /// True if one column never exceeds another, although it often would in other rows.
    private static func stays(_ lower: [Double], below upper: [Double]) -> Bool {
        func exceeds(_ row: Int, _ other: Int) -> Bool { lower[row] < gap && lower[row] > upper[other] }
        guard !lower.indices.contains(where: { exceeds($0, $0) }) else { return false }
        return Double(lower.indices.count { exceeds($0, ($0 + lower.count / 2) % lower.count) }) >= leastEvidence
    }

    private static func median(_ column: [Double]) -> Double {
        let values = column.filter { abs($0) < mostValue }.sorted()
        return values.isEmpty ? 0 : values[values.count / 2]
    }

    /// A time counts from the latest that is always there before it, or else back from one that is always there after it.
    /// Other dates are a day and a time of day.
    private mutating func addTimes(_ times: [Int], _ fields: [Field], _ columns: [[Double]]) {
        func divisor(_ a: Double, _ b: Double) -> Double {
            b == 0 ? a : divisor(b, a.truncatingRemainder(dividingBy: b))
        }
        var done: [Time] = []
        let order = times.map { column in
            (columns[column].count { $0 == Self.gap }, times.count { Self.stays(columns[$0], below: columns[column]) })
        }
        for column in times.indices.sorted(by: { order[$0] < order[$1] }).map({ times[$0] }) {
            let (values, isDate) = (columns[column].filter { $0 < Self.gap }, fields[column].time?.isDate == true)
            guard let least = values.min(), let most = values.max() else { continue }
            let areWhole = values.allSatisfy { $0 == $0.rounded() }
            let step = areWhole ? values.reduce(TimeForm.secondsPerDay) { divisor(abs($1), $0) } : 1
            let known = done.filter { other in
                (fields[other.column].time?.isDate == true) == isDate
                    && other.stepSeconds.truncatingRemainder(dividingBy: step) == 0
                    && !zip(columns[other.column], columns[column]).contains { $0 == Self.gap && $1 < Self.gap }
            }
            let earlier = known.last { Self.stays(columns[$0.column], below: columns[column]) }
            let later = earlier == nil ? known.first { Self.stays(columns[column], below: columns[$0.column]) } : nil
            let start = earlier ?? later
            let hasClock = start == nil && isDate && step < TimeForm.secondsPerDay
            let time = Time(
                column: column, stepSeconds: step,
                range: min(least, later?.range.lowerBound ?? least)...max(most, earlier?.range.upperBound ?? most),
                start: start?.column, countsBack: later != nil, clock: hasClock ? quantityCount : nil)
            done.append(time)
            all.append(.time(time))
        }
    }

    private mutating func addLimits(_ numbers: [Int], _ fields: [Field], _ columns: [[Double]]) {
        func ladder(of column: Int) -> Ladder {
            let tally = Tally(columns[column].filter { $0 < Self.gap }.sorted())
            return Ladder(
                listed: Packed(tally.isClosed(mostValues: Tally.mostListed) ? tally.values : []),
                stepsPerUnit: Rounding(tally.values).stepsPerUnit)
        }
        /// Otherwise equal values would differ once they are written.
        func roundAlike(_ a: Field, _ b: Field) -> Bool {
            !a.kind.isFloat || !b.kind.isFloat || a.kind.fitsFloat32 == b.kind.fitsFloat32
        }
        // A limit is complete before the columns below it.
        let medians = numbers.map { Self.median(columns[$0]) }
        let descending = numbers.indices.sorted { medians[$0] > medians[$1] }.map { numbers[$0] }
        var limits: [Int: Set<Int>] = [:]
        for column in descending {
            for limit in descending.reversed() where limit != column && limits[column]?.contains(limit) != true {
                guard Self.stays(columns[column], below: columns[limit]), roundAlike(fields[column], fields[limit])
                else { continue }
                all.append(.atMost(column: column, limit: limit, ladder(of: column)))
                let implied = columns[limit].contains(Self.gap) ? [] : limits[limit] ?? []
                limits[column, default: []].formUnion(implied.union([limit]))
            }
        }
    }
}
