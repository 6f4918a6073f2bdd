package import DMDFiles
import DMDModels
import Foundation

/// One number among the conditions of the data: its range, and how it becomes numbers that float32 holds.
package struct ConditionColumn: Sendable, Equatable, Codable {
    enum Form: Sendable, Equatable, Codable {
        case plain
        /// (x - origin) / unit, and with `isCompressed` its ±ln(1 + |…|).
        case shifted(origin: Double, unit: Double, isCompressed: Bool)
        case logarithm
        /// A number for each class: 1 for the example's own, otherwise 0.
        case classes(count: Int)
        /// For very many classes: the place of the example's own in some order, and that for each of the place's two digits.
        case digits(places: Packed<Double>)
    }

    let least: Double, most: Double
    private(set) var form = Form.plain
    private(set) var needsFloat64 = false
    private(set) var classCount: Int?

    /// A condition that float32 holds as it is. With a `classCount`, it is the number of a row in a table of the network.
    package init(range: ClosedRange<Double>, classCount: Int? = nil) {
        (least, most, self.classCount) = (range.lowerBound, range.upperBound, classCount)
    }

    /// `sample` has some of the values, and `range` is that of all. A place of a map also takes the other values of its `channel`.
    init(of field: Field, range: ClosedRange<Double>, channel: ClosedRange<Double>? = nil, sample: [Double]) {
        self.init(range: channel ?? range)
        if let words = field.words {
            form = .classes(count: words.count)
            return
        }
        let sorted = sample.sorted()
        let scale = ColumnScale(sorted: sorted)
        needsFloat64 = !field.kind.fitsFloat32 && ![least, scale.centre, most].allSatisfy { scale.float32Holds($0) }
        let isHeavy = scale.spread > 0 && scale.hasHeavyTail(in: range)
        if Self.spansMagnitudes(sorted), least > 0 {
            // Otherwise the transform takes the logarithm in float32.
            if needsFloat64 { form = .logarithm }
        } else if needsFloat64 || isHeavy {
            let unit = scale.spread > 0 ? scale.spread : most > least ? most - least : 1
            form = .shifted(origin: scale.centre, unit: max(unit, 1e-300 * (most - least)), isCompressed: isHeavy)
        }
    }

    /// For classes that have these `places` in some order.
    init(places: Packed<Double>) {
        self.init(range: 0...Double(places.numbers.count - 1))
        form = .digits(places: places)
    }

    /// How many numbers classes with these places become.
    static func width(_ places: Packed<Double>) -> Int { 1 + 2 * base(places) }

    private static func base(_ places: Packed<Double>) -> Int {
        Int(Double(places.numbers.count).squareRoot().rounded(.up))
    }

    /// True if the largest number is more than a magnitude above the median.
    static func spansMagnitudes<Number: BinaryFloatingPoint>(_ sorted: [Number]) -> Bool {
        sorted[0] > 0 && sorted[sorted.count - 1] > 10 * sorted[(sorted.count - 1) / 2]
    }

    /// How many numbers it becomes.
    var width: Int {
        switch form {
        case .plain, .shifted, .logarithm: 1
        case .classes(let count): count
        case .digits(let places): places.numbers.isEmpty ? 0 : Self.width(places)
        }
    }

    /// Its numbers, which float32 holds.
    func narrowed<Number: Cell>(_ value: Number) -> [Number] {
        switch form {
        case .plain: return [value]
        case .shifted(let origin, let unit, let isCompressed):
            let shifted = (value + -origin) / unit
            return [isCompressed ? shifted.signedLogarithm : shifted]
        case .logarithm: return [value.logarithm]
        case .classes(let count): return value.oneHot(count: count)
        case .digits(let places):
            let (place, base) = (value.entry(of: places), Self.base(places))
            let first = (place / Double(base)).roundedDown
            return [place] + [first, place - first * Double(base)].flatMap { $0.oneHot(count: base) }
        }
    }
}

/// The range of each condition in some examples.
package struct ConditionRanges {
    package private(set) var all: [ClosedRange<Double>] = []

    package init() {}

    /// The numbers must not be NaN.
    package mutating func add(_ conditions: [Double]) {
        if all.isEmpty { all = conditions.map { $0...$0 } }
        for (place, number) in conditions.enumerated() where !all[place].contains(number) {
            all[place] = min(number, all[place].lowerBound)...max(number, all[place].upperBound)
        }
    }
}

extension [ClosedRange<Double>] {
    /// Gives each number of arrays with these sizes the range of its channel. The more places a new map has, the more
    /// surely one exceeds what the data have there.
    func joinedInChannels(ofArrays sizes: [[Int]]) -> Self {
        let shapes = sizes.map(ExampleShape.init(arraySizes:))
        var joined = self
        for (shape, places) in zip(shapes, shapes.map(\.count).consecutiveRanges) {
            for channel in shape.channelPlaces.map({ $0.map { places.lowerBound + $0 } }) {
                let all =
                    (channel.map { self[$0].lowerBound }.min() ?? 0)...(channel.map { self[$0].upperBound }.max() ?? 0)
                for place in channel { joined[place] = all }
            }
        }
        return joined
    }
}

/// Which numbers a student takes for one of its conditions.
package struct ConditionLimits: Sendable {
    package let name: String
    /// Its classes; nil for a number.
    package let words: [String]?
    /// How the data write it, if it is a date, a time or a duration.
    package let time: TimeForm?
    let classCount: Int?
    /// The range of the data; nil in the files of versions that did not store it.
    package let range: ClosedRange<Double>?
    /// Other numbers are refused: they have a sign that the data do not have, or no logarithm.
    let usable: ClosedRange<Double>
    /// `range` with a margin. Examples for other numbers are extrapolated.
    let known: ClosedRange<Double>

    /// `needsPositive` is true if the transform takes its logarithm, or divides by it.
    init(name: String, words: [String]?, time: TimeForm?, _ column: ConditionColumn?, needsPositive: Bool) {
        let largest = Double.greatestFiniteMagnitude
        let (least, most) = (column?.least ?? -largest, column?.most ?? largest)
        let smallest = column?.needsFloat64 == true ? .leastNormalMagnitude : Double(Float.leastNormalMagnitude)
        let low = needsPositive || column?.form == .logarithm ? smallest : least >= 0 && most > 0 ? 0 : -largest
        (self.name, self.words, classCount) = (name, words, column?.classCount ?? words?.count)
        (self.time, range) = (time, column.map { $0.least...$0.most })
        usable = classCount.map { 0...max(0, Double($0) - 1) } ?? low...max(low, most <= 0 && least < 0 ? 0 : largest)
        /// The data only come near the ends of what was simulated. A caller's float32 is rounded.
        func margin(_ end: Double) -> Double {
            max(0.05 * min(most - least, abs(end)), column?.needsFloat64 == true ? 0 : 1e-6 * abs(end))
        }
        known = column == nil ? usable : least - margin(least)...most + margin(most)
    }

    func isUsable(_ value: Double) -> Bool { usable.contains(value) && (classCount == nil || value == value.rounded()) }

    /// What the data have: `energy from 1000 to 99980`, or `particle: 0 = e-, 1 = gamma`.
    package var text: String {
        if let words { return "\(name.onOneLine): " + words.enumerated().map { "\($0) = \($1)" }.listed(most: 100) }
        return name.onOneLine + (range.map { " " + (time?.text($0) ?? NumberText.range($0)) } ?? "")
    }

    /// Why a number cannot be used; nil if it can.
    package func refusal(of value: Double) -> String? {
        guard !isUsable(value) else { return nil }
        let number = NumberText.round(value)
        if classCount != nil { return "\(number) is not a class of \(text)" }
        let wanted =
            !value.isFinite ? "finite" : usable.lowerBound > 0 ? "above 0" : value < 0 ? "at least 0" : "at most 0"
        return "\(name.onOneLine) must be \(wanted), as in the data, not \(number)"
    }

    /// Says that the data do not have a number; nil if they do.
    package func doubt(about value: Double) -> String? {
        known.contains(value) ? nil : "the data have \(text), not \(time?.text(value) ?? NumberText.round(value))"
    }
}
