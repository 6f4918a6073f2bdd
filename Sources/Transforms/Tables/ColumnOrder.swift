import DMDFiles
import Foundation

/// Which of some columns never exceed which others, in the rows that have both.
struct ColumnOrder {
    /// What a column can have. `least` is below the range if it has an open beginning.
    typealias Values = (ladder: LimitRule.Ladder, range: ClosedRange<Double>, least: Double)

    /// The columns that are bound to a given one, directly or through others, and the given ones themselves.
    private(set) var tied: Set<Int>

    /// `margin` is 0 if some row has both equal.
    private var pairs: [(low: Int, high: Int, margin: Double)] = []
    private let searched: [Int], given: Set<Int>, fields: [Field], columns: [[Double]]

    /// No rule can change the `given` columns.
    init(_ searched: [Int], _ fields: [Field], _ columns: [[Double]], given: Set<Int>) {
        (self.searched, self.given, self.fields, self.columns, tied) = (searched, given, fields, columns, given)
        let instants = searched.map { column in
            let offset = fields[column].time?.offsetSeconds ?? 0
            guard let zone = fields.zoneColumn(of: column) else { return columns[column].map { $0 - offset } }
            let offsets = fields[zone].offsetSeconds
            return zip(columns[column], columns[zone]).map { $0 - $1.entry(of: offsets) }
        }
        for (low, lows) in zip(searched, instants) {
            for (high, highs) in zip(searched, instants) where low != high && !given.isSuperset(of: [low, high]) {
                let onClocks = !fields.haveZones(low, high)
                guard
                    let margin = Self.margin(
                        between: onClocks ? columns[low] : lows, and: onClocks ? columns[high] : highs)
                else { continue }
                // Equal values of other precisions would differ once they are written.
                let (a, b) = (fields[low].kind, fields[high].kind)
                guard margin > 0 || !a.isFloat || !b.isFloat || a.fitsFloat32 == b.fitsFloat32 else { continue }
                pairs.append((low, high, margin))
            }
        }
        for _ in searched {
            for pair in pairs where tied.contains(pair.low) || tied.contains(pair.high) {
                tied.formUnion([pair.low, pair.high])
            }
        }
    }

    /// A power of two below the least difference. Nil unless one column never exceeds the other, although it often would in other rows.
    private static func margin(between lows: [Double], and highs: [Double]) -> Double? {
        var (least, swapped, count) = (Double.infinity, 0, lows.count)
        for row in 0..<count where lows[row] < ColumnRules.mostValue && highs[row] < ColumnRules.mostValue {
            least = min(least, highs[row] - lows[row])
            guard least >= 0 else { return nil }
            if lows[row] > highs[(row + count / 2) % count] { swapped += 1 }
        }
        return Double(swapped) >= ColumnRules.leastEvidence ? least.binade / 2 : nil
    }

    func relates(_ a: Int, _ b: Int) -> Bool {
        pairs.contains { [$0.low, $0.high] == [a, b] || [$0.high, $0.low] == [a, b] }
    }
    func count(below column: Int) -> Int { pairs.count { $0.high == column } }

    /// The rules that bring any row into this order. They lower the columns from the highest down. Where that cannot be enough, they
    /// then raise them from the lowest up.
    func limits(_ valuesOf: (Int) -> Values?) -> [ColumnRules.Rule] {
        var (descending, open) = (
            [Int](), searched.filter { own in pairs.contains { $0.low == own || $0.high == own } }
        )
        while !open.isEmpty {
            let rest = Set(open)
            // Columns that are always equal form a circle, in which none is the highest.
            let higher = open.map { own in pairs.count { $0.low == own && rest.contains($0.high) } }
            descending.append(open.remove(at: higher.firstIndex(of: higher.min() ?? 0) ?? 0))
        }
        let values = Dictionary(uniqueKeysWithValues: descending.map { ($0, given.contains($0) ? nil : valuesOf($0)) })
            .compactMapValues(\.self)
        var (needed, above) = ([(low: Int, high: Int, margin: Double)](), [Int: Set<Int>]())
        for low in descending {
            for high in descending.reversed() where above[low]?.contains(high) != true {
                guard let pair = pairs.first(where: { $0.low == low && $0.high == high }) else { continue }
                needed.append(pair)
                let passesOn = !given.contains(high) && !columns[high].contains(ColumnRules.gap)
                above[low, default: []].formUnion((passesOn ? above[high] ?? [] : []).union([high]))
            }
        }
        var (rules, raised) = (needed.compactMap { limit($0.low, by: $0.high, -$0.margin, values) }, given)
        for pair in needed.reversed() {
            let isStuck = values[pair.high]?.least ?? 0 < (values[pair.low]?.range.lowerBound ?? 0) + pair.margin
            guard raised.contains(pair.low) || isStuck || fields[pair.low].time != nil,
                var rule = limit(pair.high, by: pair.low, pair.margin, values)
            else { continue }
            rule.isLower = true
            rules.append(rule)
            raised.insert(pair.high)
        }
        return rules.map { .limit($0) }
    }

    private func limit(_ column: Int, by other: Int, _ margin: Double, _ values: [Int: Values]) -> LimitRule? {
        guard let own = values[column] else { return nil }
        var rule = LimitRule(
            column: column, limit: other, ladder: own.ladder, shift: margin,
            range: tied.contains(column) ? nil : own.range)
        for (time, sign) in [(column, 1.0), (other, -1)] where fields.haveZones(column, other) {
            rule.shift += sign * (fields[time].time?.offsetSeconds ?? 0)
            guard let zone = fields.zoneColumn(of: time) else { continue }
            rule.zones.append(
                .init(column: zone, seconds: Packed(fields[zone].offsetSeconds.numbers.map { sign * $0 })))
        }
        return rule
    }
}

extension [Field] {
    /// A time without a zone is on the clock of the others in its row.
    fileprivate func haveZones(_ a: Int, _ b: Int) -> Bool { [a, b].allSatisfy { self[$0].time?.hasZone == true } }
}

extension Field {
    /// For each class of a column of offsets from UTC.
    var offsetSeconds: Packed<Double> { Packed((words ?? []).map(TimeForm.offsetSeconds(of:))) }
}
