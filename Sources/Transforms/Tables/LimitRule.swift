/// Moves a column to its nearest value on the right side of another one, in the rows that have both.
struct LimitRule: Sendable, Equatable, Codable {
    /// The values that a column can have: those of a timetable, or of a list, or else multiples of a step.
    struct Ladder: Sendable, Equatable, Codable {
        /// Ascending, or empty.
        var listed = Packed<Double>([])
        /// See ``ColumnCurves/Column/stepsPerUnit``.
        var stepsPerUnit = 0.0
        var timetable: Timetable?

        /// Of a step. Without it, a product's rounding could lose a whole one.
        private static let slack = 1e-6

        /// The largest that does not exceed the `limit`, or the one so many `rungs` above that.
        func value<Number: Cell>(upTo limit: Number, rungs: Double = 0) -> Number {
            if let timetable { return timetable.seconds(at: timetable.rung(upTo: limit) + rungs) }
            if !listed.numbers.isEmpty { return (limit.place(in: listed) + rungs).entry(of: listed) }
            return stepsPerUnit == 0 ? limit : ((limit * stepsPerUnit + Self.slack).roundedDown + rungs) / stepsPerUnit
        }
    }

    /// A column of offsets from UTC, and the seconds that each of its classes adds to the limit.
    struct Zone: Sendable, Equatable, Codable {
        let column: Int, seconds: Packed<Double>
    }

    let column: Int, limit: Int
    let ladder: Ladder
    /// True if the column is never below the limit, and false if it is never above.
    var isLower = false
    /// What is added to the limit: a margin if the two are never equal, and the difference of their time zones.
    var shift = 0.0
    var zones: [Zone] = []
    /// The column does not leave it; nil if the limit counts for more.
    var range: ClosedRange<Double>?

    func bound<Number: Cell>(in row: [Number]) -> Number {
        zones.reduce(row[limit] + shift) { $0 + row[$1.column].entry(of: $1.seconds) }
    }

    func decoded<Number: Cell>(_ row: [Number]) -> Number {
        let (own, bound) = (row[column], bound(in: row))
        guard isLower else {
            return own.ifValue(
                bound.ifAtLeast(own, own, else: ladder.value(upTo: bound).atMost(bound).clamped(to: range)), else: own)
        }
        func raised() -> Number {
            let below = ladder.value(upTo: bound)
            return below.ifAtLeast(bound, below, else: ladder.value(upTo: bound, rungs: 1).atLeast(bound))
        }
        return bound.ifValue(own.ifAtLeast(bound, own, else: raised().clamped(to: range)), else: own)
    }
}
