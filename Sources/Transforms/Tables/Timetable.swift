import DMDFiles
import Foundation

/// The times that a column can have, numbered in their order: its *rungs*. A network draws such numbers, so it cannot hit a weekend
/// among trading days, or the night among office hours.
///
/// *Openings* recur with a period, and each has some steps. With office hours on trading days, a week has five openings.
struct Timetable: Sendable, Equatable, Codable {
    let periodSeconds: Double
    /// In seconds, ascending, and within one period.
    let openings: Packed<Double>
    let stepSeconds: Double
    /// In each opening.
    let steps: Double

    /// The last that is not after a time.
    func rung<Number: Cell>(upTo seconds: Number) -> Number {
        let seconds = seconds.clamped(to: -1e15...1e15)
        let periods = ((seconds + -openings.numbers[0]) / periodSeconds).roundedDown
        let rest = seconds - periods * periodSeconds
        let opening = rest.place(in: openings)
        // float64 has a date only to a fifth of a microsecond.
        let step = ((rest - opening.entry(of: openings) + min(stepSeconds / 4, 3e-7)) / stepSeconds).roundedDown
        return (periods * Double(openings.numbers.count) + opening) * steps + step.clamped(to: 0...steps - 1)
    }

    func seconds<Number: Cell>(at rung: Number) -> Number {
        let (opening, count) = ((rung / steps).roundedDown, Double(openings.numbers.count))
        let periods = (opening / count).roundedDown
        return periods * periodSeconds + (opening - periods * count).entry(of: openings)
            + (rung - opening * steps) * stepSeconds
    }

    var isIntact: Bool { !openings.numbers.isEmpty && periodSeconds > 0 && stepSeconds > 0 && steps >= 1 }
}

extension Timetable {
    private static let day = TimeForm.secondsPerDay
    /// The calendar repeats after 400 years, weekdays included.
    private static let daysOfCalendar = 146_097

    /// It has only these ascending times.
    init(listing times: [Double]) { self.init(periodSeconds: 1e13, openings: Packed(times), stepSeconds: 1, steps: 1) }

    /// The narrowest that has all these ascending `times`, as far as chance cannot explain what they avoid.
    init(_ times: [Double], areDates: Bool) {
        func rest(_ time: Double, _ period: Double) -> Double { time - (time / period).rounded(.down) * period }
        func divisor(_ a: Double, _ b: Double) -> Double { b == 0 ? a : divisor(b, fmod(a, b)) }
        let (day, perSecond) = (Self.day, Rounding(times).stepsPerUnit)
        let whole = perSecond == 1 ? times.reduce(0) { divisor($1 - times[0], $0) } : 0
        let step = perSecond == 0 ? (areDates ? 1e-6 : 1e-9) : perSecond > 1 ? 1 / perSecond : whole > 0 ? whole : day
        var (first, steps) = (whole > 0 || step == day ? rest(times[0], step) : 0, (day / step).rounded())
        guard step < 1 || fmod(day, step) == 0 else {
            self.init(periodSeconds: step, openings: Packed([first]), stepSeconds: step, steps: 1)
            return
        }
        let clocks = times.map { rest($0, day) }.sorted()
        let pause = zip(clocks, clocks.dropFirst() + [clocks[0] + day]).max { $0.1 - $0.0 < $1.1 - $1.0 } ?? (0, 0)
        if areDates, (pause.1 - pause.0 - step) / day * Double(times.count) >= ColumnRules.leastEvidence {
            // Out to the quarter of an hour, since the first and the last time are those of single rows.
            first = pause.1 - (rest(pause.1, 900) / step).rounded(.down) * step
            first = step < 1 ? first.rounded() : first
            let last = pause.0 + day + max(0, (rest(-pause.0, 900) / step).rounded(.down) - 1) * step
            (first, steps) = (rest(first, day), min(steps, ((last - first) / step).rounded() + 1))
        }
        let (days, period) = areDates ? Self.openDays(times.map { Int((($0 - first) / day).rounded(.down)) }) : ([0], 1)
        self.init(
            periodSeconds: Double(period) * day, openings: Packed(days.map { Double($0) * day + first }),
            stepSeconds: step, steps: steps)
    }

    /// The days of a period from 1970-01-01 on that are like these ascending ones in their weekday, day of the month and month.
    private static func openDays(_ days: [Int]) -> (days: [Int], period: Int) {
        func traits(_ day: Int) -> SIMD4<Int32> {
            var (now, next, today, tomorrow) = (day * 86_400, (day + 1) * 86_400, tm(), tm())
            gmtime_r(&now, &today)
            gmtime_r(&next, &tomorrow)
            return [today.tm_wday, tomorrow.tm_mday == 1 ? 1 : 0, today.tm_mday, today.tm_mon]
        }
        let (seen, all) = (Set(days).map(traits), (days[0]...days[days.count - 1]).prefix(daysOfCalendar).map(traits))
        var (open, kept) = (all, [(trait: Int, values: Set<Int32>)]())
        for trait in 0..<4 {
            let values = Set(seen.map { $0[trait] })
            let fewer = open.filter { values.contains($0[trait]) }
            if Double(days.count) * log(Double(open.count) / Double(fewer.count)) >= ColumnRules.leastEvidence {
                (open, kept) = (fewer, kept + [(trait, values)])
            }
        }
        // A list of nearly all days of the calendar would be larger than a student.
        if 2 * open.count > all.count { kept.removeAll { $0.trait > 0 } }
        let period = kept.isEmpty ? 1 : kept.allSatisfy { $0.trait == 0 } ? 7 : daysOfCalendar
        let found = (0..<period).filter { day in
            let own = traits(day)
            return kept.allSatisfy { $0.values.contains(own[$0.trait]) }
        }
        return (found, period)
    }
}
