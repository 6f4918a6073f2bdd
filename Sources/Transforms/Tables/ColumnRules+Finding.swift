import DMDFiles
import Foundation

extension ColumnRules {
    /// A relation counts if chance would give it with at most e to the minus this.
    static let leastEvidence = 25.0
    /// The search for pairs takes only the first so many columns of each kind.
    static let mostSearched = 64

    /// Finds the rules that hold in all rows of the `columns`, among which the conditions come last. The rules have no value of fewer
    /// than `fewestRows` rows.
    init(_ fields: [Field], columns: [[Double]], conditionCount: Int, fewestRows: Int) {
        self.init(columnCount: fields.count - conditionCount, conditionCount: conditionCount)
        addClasses(fields, columns)
        let given = givenPlaces
        // Conditions come first.
        let numbers = (Array(conditionPlaces) + Array(0..<columnCount)).filter { fields[$0].words == nil }
        for isDate in [true, false, nil] {
            let own = numbers.filter { fields[$0].time?.isDate == isDate }
            let order = ColumnOrder(Array(own.prefix(Self.mostSearched)), fields, columns, given: given)
            if isDate == nil {
                all += order.limits { Self.values(of: columns[$0], fewestRows: fewestRows) }
            } else {
                addTimes(own, order, fields, columns, fewestRows: fewestRows)
            }
        }
    }

    // MARK: - Classes

    private mutating func addClasses(_ fields: [Field], _ columns: [[Double]]) {
        // Of two with equally many classes, a condition determines the value.
        let zones = fields.indices.compactMap(fields.zoneColumn)
        let keys = (Array(conditionPlaces) + Array(0..<columnCount))
            .filter { fields[$0].words != nil && !zones.contains($0) }
            .prefix(Self.mostSearched).sorted { fields[$0].words?.count ?? 0 > fields[$1].words?.count ?? 0 }
        var done: Set<Int> = []
        for key in keys where done.insert(key).inserted {
            let words = fields[key].words ?? []
            if words.count > TableLayout.mostPieces, key < columnCount {
                let (classes, places) = Self.similarOrder(of: key, count: words.count, in: columns)
                all.insert(.ordered(column: key, classes: classes, places: places), at: 0)
            }
            for column in 0..<columnCount where !done.contains(column) {
                guard let values = Self.values(of: columns[column], forClasses: columns[key], words) else { continue }
                let isWhole = !values.contains(Self.free)
                guard isWhole || fields[column].time == nil else { continue }
                all.append(.determined(column: column, key: key, values: Packed(values)))
                if isWhole { done.insert(column) }
            }
        }
    }

    /// The one value of a column for each class; nil if a class has several, or if that may be chance. The rare classes, which are joined,
    /// may have any.
    private static func values(of column: [Double], forClasses classes: [Double], _ words: [String]) -> [Double]? {
        let rare = words.firstIndex(of: Field.rareClasses).map(Double.init)
        var (values, repeated) = ([Double](repeating: free, count: words.count), [Double]())
        for (value, own) in zip(column, classes) where own != rare {
            if values[Int(own)] == free {
                values[Int(own)] = value
            } else {
                guard values[Int(own)] == value else { return nil }
                repeated.append(value)
            }
        }
        let counts = Dictionary(zip(column, classes).filter { $1 != rare }.map { ($0.0, 1.0) }, uniquingKeysWith: +)
        let total = counts.values.reduce(0, +)
        return repeated.reduce(0) { $0 - log(counts[$1, default: 1] / total) } >= leastEvidence ? values : nil
    }

    /// They count from 0, and equal values all have the highest of theirs.
    static func ranks(_ values: [Double]) -> [Double] {
        let sorted = Packed(values.sorted())
        return values.map { $0.place(in: sorted) }
    }

    /// The classes of a column, sorted by their mean ranks in the two columns that depend most on it, and the place of each.
    static func similarOrder(of key: Int, count: Int, in columns: [[Double]]) -> (
        classes: Packed<Double>, places: Packed<Double>
    ) {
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
        let order = (0..<count).sorted { keys[$0].lexicographicallyPrecedes(keys[$1]) }
        return (Packed(order.map(Double.init)), Packed((0..<count).sorted { order[$0] < order[$1] }.map(Double.init)))
    }

    // MARK: - Numbers and times

    private static func values(of column: [Double], fewestRows: Int) -> ColumnOrder.Values {
        let tally = Tally(column.filter { $0 < gap }.sorted().hidingSingleRows(fewestRows: fewestRows))
        let (listed, range) = (
            tally.isClosed(mostValues: Tally.mostListed) ? tally.values : [],
            (tally.values.first ?? 0)...(tally.values.last ?? 0)
        )
        return (
            .init(listed: Packed(listed), stepsPerUnit: Rounding(tally.values).stepsPerUnit), range, range.lowerBound
        )
    }

    /// A time counts from the nearest one that is always before it or always after it. Those with fewer gaps come first.
    private mutating func addTimes(
        _ times: [Int], _ order: ColumnOrder, _ fields: [Field], _ columns: [[Double]], fewestRows: Int
    ) {
        let given = givenPlaces
        func turn(_ column: Int) -> (Int, Int) {
            (given.contains(column) ? -1 : columns[column].count { $0 == Self.gap }, order.count(below: column))
        }
        var (starts, values) = ([TimeRule.Start](), [Int: ColumnOrder.Values]())
        for (column, _) in times.map({ ($0, turn($0)) }).sorted(by: { $0.1 < $1.1 }) {
            let own = TimeSurvey(columns[column], fewestRows: fewestRows)
            defer { starts.append(.init(column: column, usable: own.usable)) }
            guard !given.contains(column), !own.ordinary.isEmpty else { continue }
            let (isDate, isTied) = (fields[column].time?.isDate == true, order.tied.contains(column))
            let timetable = (isTied ? nil : own.listed.map(Timetable.init)) ?? Timetable(own.ordinary, areDates: isDate)
            let rungs = own.ordinary.map { timetable.rung(upTo: $0) }.hidingSingleRows(fewestRows: fewestRows)
            let range = timetable.seconds(at: rungs[0])...timetable.seconds(at: rungs[rungs.count - 1])
            var rule = TimeRule(
                column: column, timetable: timetable, fixed: own.fixed, range: isTied ? nil : range,
                usualRung: rungs[rungs.count / 2])
            let spans = starts.filter { order.relates($0.column, column) }.map { start in
                let pairs = zip(columns[start.column], columns[column])
                    .filter { start.usable.contains($0) && own.usable.contains($1) && !own.fixed.contains($1) }
                return (start: start, lengths: pairs.map { abs($1 - $0) }.sorted())
            }
            let nearest = spans.filter { 2 * $0.lengths.count > rungs.count }
                .min { $0.lengths[$0.lengths.count / 2] < $1.lengths[$1.lengths.count / 2] }
            rule.start = nearest?.start
            if let nearest, nearest.lengths.count < rungs.count { rule.day = quantityCount }
            if isDate, timetable.steps > 1, nearest == nil || rule.day != nil {
                rule.clock = quantityCount + (rule.day == nil ? 0 : 1)
            }
            all.append(.moment(rule))
            values[column] = (.init(timetable: timetable), range, (own.fixed + [range.lowerBound]).min() ?? 0)
            if let zone = fields.zoneColumn(of: column), zone < columnCount, !given.contains(zone) {
                addSeasons(of: zone, in: column, fields, columns)
            }
        }
        all += order.limits { values[$0] }
    }

    /// Summer time changes the offset of a place twice a year.
    private mutating func addSeasons(of zone: Int, in time: Int, _ fields: [Field], _ columns: [[Double]]) {
        let offsets = fields[zone].offsetSeconds
        let rows = zip(columns[time], columns[zone]).filter { $0.0 < Self.gap }
            .sorted { $0.0 - $0.1.entry(of: offsets) < $1.0 - $1.1.entry(of: offsets) }
        let changes = zip(rows, rows.dropFirst()).filter { $0.1 != $1.1 }
        let years = (rows[rows.count - 1].0 - rows[0].0) / (365 * TimeForm.secondsPerDay)
        guard Double(changes.count) <= min(2 * years + 4, Double(rows.count) / 5) else { return }
        let sundays = Timetable(
            periodSeconds: 7 * 86_400, openings: Packed([3 * 86_400 + 7200]), stepSeconds: 1, steps: 1)
        // Clocks change early on a Sunday.
        let starts =
            [-Self.gap]
            + changes.map { before, after -> Double in
                let sunday = sundays.seconds(at: sundays.rung(upTo: after.0))
                return sunday > before.0 ? sunday : (after.0 / 3600).rounded(.down) * 3600
            }
        let values = Packed([rows[0].1] + changes.map(\.1.1))
        all.append(.determined(column: zone, key: time, values: values, starts: Packed(starts)))
    }
}

/// The times of a column, apart from those that are marks rather than moments.
private struct TimeSurvey {
    /// Open ends such as 9999-12-31, and other frequent times.
    let fixed: [Double]
    /// The others, ascending.
    let ordinary: [Double]
    /// It has no open end.
    private(set) var usable = -1e14...1e14
    /// The ordinary times if they are few, and nearly all repeated.
    let listed: [Double]?

    init(_ column: [Double], fewestRows: Int) {
        let sorted = column.filter { $0 < ColumnRules.gap }.sorted()
        let tally = Tally(sorted)
        var near = tally.values[...]
        // An end is open if it is half as far from the next time as that is from the other end.
        for _ in 0..<3 where near.count > 10 {
            let (low, high) = (near[near.startIndex + 1], near[near.endIndex - 2])
            if near[near.endIndex - 1] - high > (high - low) / 2 {
                usable = usable.clamped(to: -.infinity...(high + min(high - low, near.removeLast() - high) / 2))
            }
            if low - near[near.startIndex] > (high - low) / 2 {
                usable = usable.clamped(to: (low - min(high - low, low - near.removeFirst()) / 2)...Double.infinity)
            }
        }
        let (counted, usable) = (zip(tally.values, tally.counts), usable)
        let fixed = counted.filter { value, count in
            count >= fewestRows
                && (!usable.contains(value) || tally.values.count > 40 && count >= max(5, sorted.count / 20))
        }.map(\.0)
        func isOrdinary(_ time: Double) -> Bool { usable.contains(time) && !fixed.contains(time) }
        (self.fixed, ordinary) = (fixed, sorted.filter(isOrdinary))
        let repeated = counted.filter { $1 >= max(2, fewestRows) && isOrdinary($0) }
        let areFew = repeated.count <= Tally.mostListed && 20 * repeated.map(\.1).reduce(0, +) > 19 * ordinary.count
        listed = areFew ? repeated.map(\.0) : nil
    }
}
