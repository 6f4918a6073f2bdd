/// How a network draws a date, a time or a duration. On a single axis of years, it could tell neither night from day, nor how long a
/// ride takes.
///
/// The column's own quantity counts the rungs of its ``Timetable`` from the `start`, if it has one. Otherwise it counts openings, and
/// `clock` the steps in them. It can also be a *mark*: for a gap, for one of the `fixed` times, or for a row whose start is missing.
struct TimeRule: Sendable, Equatable, Codable {
    /// Another time of the row.
    struct Start: Sendable, Equatable, Codable {
        let column: Int
        /// Beyond it are its gaps and open ends.
        let usable: ClosedRange<Double>
    }

    let column: Int
    let timetable: Timetable
    /// Times that stand for themselves, such as the open end 9999-12-31.
    let fixed: [Double]
    /// Of the other times; nil if they follow a condition wherever that goes.
    let range: ClosedRange<Double>?
    /// The rung that stands in where a network contradicts itself.
    let usualRung: Double
    var start: Start?
    /// The quantity that counts openings in the rows without a start.
    var day: Int?
    var clock: Int?

    /// Marks are multiples of a gap: 1 for itself, 2 for a missing start, and then one for each fixed time.
    private static let mark = ColumnRules.gap

    private var rungsPerDay: Double { clock == nil ? 1 : timetable.steps }

    /// Sets its quantities for a `row` of the data, in which NaN is a gap.
    func encode(_ row: [Double], into quantities: inout [Double]) {
        if row[column].isNaN { return }
        if let place = fixed.firstIndex(of: row[column]) { return quantities[column] = Double(3 + place) * Self.mark }
        let rung = timetable.rung(upTo: row[column])
        if let start, start.usable.contains(row[start.column]) {
            return quantities[column] = rung - timetable.rung(upTo: row[start.column])
        }
        let days = (rung / rungsPerDay).rounded(.down)
        quantities[column] = start == nil ? days : 2 * Self.mark
        if let day { quantities[day] = days }
        if let clock { quantities[clock] = rung - days * rungsPerDay }
    }

    /// In seconds, or a gap.
    func decoded<Number: Cell>(_ row: [Number]) -> Number {
        let (own, usualDays) = (row[column], (usualRung / rungsPerDay).rounded(.down))
        func rung(days: Number) -> Number {
            let steps = clock.map { row[$0].ifValue(row[$0], else: own.constant(usualRung - usualDays * rungsPerDay)) }
            return days.ifValue(days, else: own.constant(usualDays)) * rungsPerDay + (steps ?? own.constant(0))
        }
        func counted(from start: Start) -> Number {
            let (other, usual) = (row[start.column], own.constant(usualRung))
            let usable = other.clamped(to: start.usable)
            let first = other.ifAtLeast(
                usable, usable.ifAtLeast(other, timetable.rung(upTo: usable), else: usual), else: usual)
            return own.ifValue(first + own, else: day.map { rung(days: row[$0]) } ?? usual)
        }
        let seconds = timetable.seconds(at: start.map(counted) ?? rung(days: own)).clamped(to: range)
        func marked() -> Number {
            let place = (own / Self.mark + -0.5).roundedDown
            let known = place.entry(of: Packed([ColumnRules.gap, 0] + fixed))
            return place.ifAtLeast(own.constant(2), known, else: place.ifAtLeast(own.constant(1), seconds, else: known))
        }
        return own.ifValue(seconds, else: marked())
    }
}

/// A ``TimeRule`` that counts seconds, and knows no calendar. Only stored runs and students have it.
struct EarlierTimeRule: Sendable, Equatable, Codable {
    let column: Int, stepSeconds: Double, range: ClosedRange<Double>
    let start: Int?, clock: Int?

    private var unitSeconds: Double { clock == nil ? stepSeconds : 86_400 }

    func encode(_ row: [Double], into quantities: inout [Double]) {
        let seconds = row[column] - (start.map { row[$0] } ?? 0)
        let units = seconds / unitSeconds
        quantities[column] = clock == nil ? units : units.rounded(.down)
        if let clock { quantities[clock] = (seconds - units.rounded(.down) * unitSeconds) / stepSeconds }
    }

    func decoded<Number: Cell>(_ row: [Number]) -> Number {
        var seconds = row[column] * unitSeconds
        if let clock { seconds = seconds + row[clock] * stepSeconds }
        if let start { seconds = seconds + row[start] }
        return seconds.ifValue(seconds.clamped(to: range), else: seconds.constant(ColumnRules.gap))
    }
}
