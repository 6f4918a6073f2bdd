import CDMDTime
import Foundation

/// How a column writes dates, times or durations. Their numbers are seconds, which for a date count from 1970-01-01.
package struct TimeForm: Sendable, Equatable, Codable {
    /// That of `strftime`. A duration can begin with its whole hours, `%K` or `%-K`, or with its days as pandas writes them, `%J`.
    package let pattern: String
    /// The decimals of the seconds.
    package private(set) var decimals = 0
    /// What follows the time, such as `Z` or `+01:00`. The numbers are those of the clock in this zone.
    private var zone = ""
    /// True if each time is on the clock of its own zone, which is in the column ``Field/zoneName(of:)``.
    package private(set) var hasOwnZones: Bool?
    /// NumPy's name for the step of its numbers, if the data have one: `D`, `ms`.
    private var numpyUnit: String?

    package static let secondsPerDay = 86_400.0

    package var isDate: Bool { pattern.utf8.contains { "Yy".utf8.contains($0) } }
    package var hasZone: Bool { !zone.isEmpty || hasOwnZones == true }
    private var hasSeconds: Bool { pattern.utf8.contains(UInt8(ascii: "S")) }

    /// The order of year, month and day in a date, such as `dmy`.
    package var order: String {
        String(pattern.lowercased().replacing("%b", with: "m").filter("ymd".contains).prefix(3))
    }

    /// True for a date such as 20210314.
    package var isOnlyDigits: Bool {
        pattern.utf8.allSatisfy { "%Yymd".utf8.contains($0) || $0 == 0x2D } && !pattern.contains("-%")
    }

    /// How far its clock is ahead of UTC.
    package var offsetSeconds: Double { Self.offsetSeconds(of: zone) }

    /// The same form for times that keep the clocks of their own zones.
    package var inOwnZones: Self {
        var form = self
        (form.zone, form.hasOwnZones) = ("", true)
        return form
    }

    /// What to do if the times of two files would get other meanings in one column; nil if they would not.
    package func cure(forJoining other: Self) -> String? {
        if Set([order, other.order]) == ["dmy", "mdy"] { return "set data.dateOrder to dmy or mdy" }
        return offsetSeconds == other.offsetSeconds && hasOwnZones == other.hasOwnZones
            ? nil : "write all with one offset from UTC, or join the files"
    }

    /// The zone with which a text in this form ends; empty if it has none.
    package static func zone(of text: String) -> String { Parts(text, hasSeconds: false).zone }

    /// The forms that a text can have. Of two that fit, the first is the more usual.
    package static let all: [Self] = {
        let numbered = [
            "%m/%d/%Y", "%d/%m/%Y", "%d.%m.%Y", "%d-%m-%Y", "%m-%d-%Y", "%d-%b-%Y", "%d %b %Y", "%b %d, %Y",
        ]
        let padded =
            ["%Y-%m-%d", "%Y/%m/%d", "%d %B %Y", "%B %d, %Y"] + numbered + numbered.map { $0.replacing("Y", with: "y") }
        let days = padded.flatMap { [$0, $0.replacing("%d", with: "%-d").replacing("%m", with: "%-m")] }
        let clocks = ["%H:%M", "%-H:%M", "%I:%M %p", "%-I:%M %p"].flatMap { [$0, $0.replacing("%M", with: "%M:%S")] }
        let moments = days.flatMap { day in clocks.map { "\(day) \($0)" } } + ["%Y-%m-%dT%H:%M", "%Y-%m-%dT%H:%M:%S"]
        let spans = clocks.map { $0.replacing("H", with: "K") } + ["%J%H:%M:%S"]
        let digits =
            ["%Y%m%d", "%y%m%d", "%-y%m%d"]
            + ["d%m", "m%d"].flatMap { ["%\($0)%Y", "%-\($0)%Y", "%\($0)%y", "%-\($0)%y"] }
        return (days + ["%Y-%m"] + digits + moments + spans).map { Self(pattern: $0) }
    }()

    /// The form that has a text as well as those that this has; nil if there is none.
    package func including(_ text: String) -> Self? {
        let parts = Parts(text, hasSeconds: hasSeconds)
        guard wholeSeconds(parts.clock) != nil, zone.isEmpty || !parts.zone.isEmpty, isDate || parts.zone.isEmpty
        else { return nil }
        var form = self
        form.decimals = max(decimals, min(9, parts.fraction.count))
        if zone.isEmpty { form.zone = parts.zone }
        return form
    }

    /// Nil if the text has another form.
    package func seconds(_ text: String) -> Double? {
        let parts = Parts(text, hasSeconds: hasSeconds)
        guard let whole = wholeSeconds(parts.clock), parts.zone.isEmpty || hasZone else { return nil }
        let shift = parts.zone.isEmpty || zone.isEmpty ? 0 : offsetSeconds - Self.offsetSeconds(of: parts.zone)
        return Double(whole) + shift + (parts.fraction.isEmpty ? 0 : Double("0.\(parts.fraction)") ?? 0)
    }

    /// A number that can be no time stays a number.
    package func text(_ seconds: Double) -> String {
        guard abs(seconds) < 1e15 else { return "\(seconds)" }
        let (whole, fraction) = Self.split(seconds, decimals: decimals)
        let digits = String(fraction)
        let own = "%S." + String(repeating: "0", count: max(0, decimals - digits.count)) + digits
        return Self.text(whole, decimals == 0 ? pattern : pattern.replacing("%S", with: own)) + zone
    }

    package func text(_ range: ClosedRange<Double>) -> String {
        "from \(text(range.lowerBound)) to \(text(range.upperBound))"
    }

    /// The whole seconds, and the rest in units of the last decimal.
    private static func split(_ seconds: Double, decimals: Int) -> (whole: Int, fraction: Int) {
        // float64 rounds the open end 9999-12-31 23:59:59.999999 up to the year 10000.
        if seconds == 253_402_300_800 { return (253_402_300_799, Int(pow(10, Double(decimals))) - 1) }
        // It has only microseconds of a date.
        let known = abs(seconds) < 1e6 ? decimals : min(6, decimals)
        let (whole, steps) = (seconds.rounded(.down), pow(10, Double(known)))
        let (carry, fraction) = Int(((seconds - whole) * steps).rounded()).quotientAndRemainder(dividingBy: Int(steps))
        return (Int(whole) + carry, fraction * Int(pow(10, Double(decimals - known))))
    }

    private static func text(_ seconds: Int, _ pattern: String) -> String {
        var (moment, parts, own) = (seconds, tm(), pattern)
        if pattern.utf8.prefix(3).contains(where: { $0 == UInt8(ascii: "K") || $0 == UInt8(ascii: "J") }) {
            let (hours, days) = (seconds / 3600, Int((Double(seconds) / secondsPerDay).rounded(.down)))
            own = own.replacing("%K", with: (hours < 10 ? "0" : "") + "\(hours)").replacing("%-K", with: "\(hours)")
                .replacing("%J", with: "\(days) days " + (days < 0 ? "+" : ""))
        }
        gmtime_r(&moment, &parts)
        if parts.tm_year + 1900 < 1000 { own = own.replacing("%Y", with: "%04Y") }
        return String(unsafeUninitializedCapacity: 80) { bytes in
            bytes.withMemoryRebound(to: CChar.self) { $0.baseAddress.map { strftime($0, 80, own, &parts) } ?? 0 }
        }
    }

    /// `strptime` reads loosely. So a text counts only if its number gives it back, which 30 February does not.
    private func wholeSeconds(_ text: Substring) -> Int? {
        var (rest, format, parts, lead) = (String(text), pattern, tm(), 0)
        (parts.tm_year, parts.tm_mday) = (70, 1)
        if let end = pattern.utf8.firstIndex(where: { $0 == UInt8(ascii: "K") || $0 == UInt8(ascii: "J") }) {
            let (count, areDays) = (text.prefix { $0 == "-" || $0.isNumber }, pattern[end] == "J")
            lead = Int(Int32(count) ?? 0) * (areDays ? 86_400 : 3600)
            rest = String(text[count.endIndex...].drop { areDays && !$0.isNumber })
            format = String(pattern[end...].dropFirst())
        } else if text.utf8.count % 2 == 1, text.utf8.allSatisfy({ $0 &- UInt8(ascii: "0") < 10 }) {
            rest = "0" + rest
        }
        guard strptime(rest, format, &parts) != nil else { return nil }
        let seconds = lead + timegm(&parts)
        return Self.text(seconds, pattern) == text ? seconds : nil
    }

    /// For a zone such as `+01:00`.
    package static func offsetSeconds(of zone: String) -> Double {
        let digits = zone.filter(\.isNumber)
        let minutes = 60 * (Int(digits.prefix(2)) ?? 0) + (Int(digits.dropFirst(2)) ?? 0)
        return Double(zone.contains("-") ? -60 * minutes : 60 * minutes)
    }

    /// A text without the decimals of its seconds and without its zone, which `strftime` cannot write as they were.
    private struct Parts {
        var clock: Substring, fraction: Substring = "", zone = ""

        init(_ text: String, hasSeconds: Bool) {
            clock = text[...]
            guard let colon = text.firstIndex(of: ":") else { return }
            if let start = text[colon...].firstIndex(where: { "+-ZU".contains($0) }) {
                let own = text[(text[text.index(before: start)] == " " ? text.index(before: start) : start)...]
                let form = String(own.drop { $0 == " " }.map { $0.isNumber ? "0" : $0 == "-" ? "+" : $0 })
                guard ["Z", "UTC", "+00", "+0000", "+00:00"].contains(form) else { return }
                (clock, zone) = (text[..<own.startIndex], String(own))
            }
            guard hasSeconds, let point = clock[colon...].firstIndex(of: ".") else { return }
            fraction = clock[point...].dropFirst().prefix { $0.isASCII && $0.isNumber }
            clock = clock[..<point] + clock[fraction.endIndex...]
        }
    }
}

// MARK: - NumPy's datetime64 and timedelta64

extension TimeForm {
    /// Each unit as so many seconds, or as so many decimals of one.
    private static let units: [String: (seconds: Int, decimals: Int)] = [
        "W": (604_800, 0), "D": (86_400, 0), "h": (3600, 0), "m": (60, 0), "s": (1, 0), "ms": (1, 3), "us": (1, 6),
        "ns": (1, 9),
    ]

    /// For a type such as `<M8[ns]`; nil for others, and for months and years.
    package init?(numpyType type: String) {
        let name = String(type.dropFirst(4).dropLast())
        guard let unit = Self.units[name], type.hasPrefix("<M8") || type.hasPrefix("<m8") else { return nil }
        let date = unit.seconds < 86_400 ? "%Y-%m-%d %H:%M:%S" : "%Y-%m-%d"
        self.init(pattern: type.hasPrefix("<M8") ? date : "%J%H:%M:%S", decimals: unit.decimals, numpyUnit: name)
    }

    private var unitName: String { numpyUnit ?? ["s", "ms", "us", "ns"][min(3, (max(0, decimals) + 2) / 3)] }
    private var unit: (seconds: Int, decimals: Int) { Self.units[unitName] ?? (1, 0) }

    package var numpyType: String { "<\(isDate ? "M" : "m")8[\(unitName)]" }

    /// NumPy's least number stands for a missing time.
    package func seconds(ticks: Int) -> Double {
        let perSecond = Int(pow(10, Double(unit.decimals)))
        let (whole, rest) = ticks.quotientAndRemainder(dividingBy: perSecond)
        return ticks == .min ? .nan : Double(whole) * Double(unit.seconds) + Double(rest) / Double(perSecond)
    }

    package func ticks(_ seconds: Double) -> Int {
        guard abs(seconds) < 1e18 else { return .min }
        let (whole, fraction) = Self.split(seconds / Double(unit.seconds), decimals: unit.decimals)
        // float64 rounds the last time of a type, which serves as an open end, to one beyond it.
        return max(.min + 1, Int(clamping: Int128(whole) * Int128(pow(10, Double(unit.decimals))) + Int128(fraction)))
    }
}
