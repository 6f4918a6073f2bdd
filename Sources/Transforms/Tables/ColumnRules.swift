import DMDFiles
import Foundation

/// Makes a row of a table from the *quantities* that a network draws, so that what always holds between its columns holds in samples.
///
/// The first quantities stand for the columns, in their order. The times of day follow.
struct ColumnRules: Sendable, Equatable, Codable {
    enum Rule: Sendable, Equatable, Codable {
        /// The quantity is a place in `classes`, where similar ones are neighbours. `places` is the way back.
        case ordered(column: Int, classes: Packed<Double>, places: Packed<Double>)
        /// The column has one value for each class of `key`. Its quantity is not drawn.
        case determined(column: Int, key: Int, values: Packed<Double>)
        case time(Time)
        case atMost(column: Int, limit: Int, Ladder)
    }

    /// The values that a column can have: those of a list, or else multiples of a step.
    struct Ladder: Sendable, Equatable, Codable {
        /// Ascending, or empty.
        let listed: Packed<Double>
        /// See ``ColumnCurves/Column/stepsPerUnit``.
        let stepsPerUnit: Double

        /// Of a step. Without it, a product's rounding could lose a whole one.
        private static let slack = 1e-6

        /// The largest that does not exceed the `limit`.
        func value(upTo limit: Double) -> Double {
            let values = listed.numbers
            guard values.isEmpty else { return values[(0...values.count - 1).lastOrFirst { values[$0] <= limit }] }
            return stepsPerUnit == 0
                ? limit : min(limit, (limit * stepsPerUnit + Self.slack).rounded(.down) / stepsPerUnit)
        }

        func value(upTo limit: GraphValue) -> GraphValue {
            guard !listed.numbers.isEmpty else {
                return stepsPerUnit == 0
                    ? limit : ((limit * stepsPerUnit + Self.slack).floor / stepsPerUnit).atMost(limit)
            }
            let (values, last) = (limit.graph.constant(float64: listed.numbers), listed.numbers.count - 1)
            let first = limit * 0
            return values[values.lastPlace(upTo: limit, from: first, through: first + Float(last), mostSteps: last)]
        }
    }

    /// On a single axis of years, a network could tell neither night from day, nor how long a ride takes.
    struct Time: Sendable, Equatable, Codable {
        let column: Int
        /// All its times are multiples of this, unless it is 1.
        let stepSeconds: Double
        let range: ClosedRange<Double>
        /// The column of another time, from which the quantity counts.
        var start: Int?
        /// True if that is the later one.
        var countsBack = false
        /// The quantity for the time of day. The column's own then counts days.
        var clock: Int?

        var unitSeconds: Double { clock == nil ? stepSeconds : TimeForm.secondsPerDay }
    }

    /// Stands for a missing value, so that gaps compare and sort like other values. No data have such a number.
    static let gap = 2e300
    /// What is computed from a gap is larger than this.
    static let mostValue = 1.5e300

    let columnCount: Int
    /// Each reads only columns that those before it have completed.
    var all: [Rule] = []

    var quantityCount: Int {
        columnCount + all.count { if case .time(let time) = $0 { time.clock != nil } else { false } }
    }

    func isDetermined(_ quantity: Int) -> Bool {
        all.contains { if case .determined(quantity, _, _) = $0 { true } else { false } }
    }

    /// False in a damaged file.
    var isIntact: Bool {
        let (columns, quantities) = (0..<max(0, columnCount), 0..<max(0, quantityCount))
        return all.allSatisfy {
            switch $0 {
            case .ordered(let column, let classes, let places):
                columns ~= column && !places.numbers.isEmpty && classes.numbers.count == places.numbers.count
            case .determined(let column, let key, let values):
                columns ~= column && columns ~= key && !values.numbers.isEmpty
            case .time(let time): columns ~= time.column && columns ~= time.start ?? 0 && quantities ~= time.clock ?? 0
            case .atMost(let column, let limit, _): columns ~= column && columns ~= limit
            }
        }
    }

    /// Those of a row of the data, in which NaN is a gap.
    func quantities(of row: [Double]) -> [Double] {
        var numbers = row + repeatElement(0, count: quantityCount - columnCount)
        for rule in all {
            switch rule {
            case .ordered(let column, _, let places): numbers[column] = places.entry(row[column])
            case .time(let time):
                let seconds = row[time.column] - (time.start.map { row[$0] } ?? 0)
                let units = seconds / time.unitSeconds
                numbers[time.column] = time.clock == nil ? units : units.rounded(.down)
                guard let clock = time.clock else { continue }
                numbers[clock] = (seconds - units.rounded(.down) * time.unitSeconds) / time.stepSeconds
            case .determined, .atMost: break
            }
        }
        return numbers.map { $0.isNaN ? Self.gap : $0 }
    }

    func row(of quantities: [Double]) -> [Double] {
        var row = quantities
        for rule in all {
            switch rule {
            case .ordered(let column, let classes, _): row[column] = classes.entry(row[column])
            case .determined(let column, let key, let values): row[column] = values.entry(row[key])
            case .time(let time):
                var seconds = row[time.column] * time.unitSeconds
                if let clock = time.clock { seconds += row[clock] * time.stepSeconds }
                if let start = time.start { seconds += row[start] }
                row[time.column] =
                    seconds > Self.mostValue
                    ? Self.gap : min(time.range.upperBound, max(time.range.lowerBound, seconds))
            case .atMost(let column, let limit, let ladder):
                if row[limit] < row[column], row[column] < Self.mostValue {
                    row[column] = ladder.value(upTo: row[limit])
                }
            }
        }
        return row[..<columnCount].map { $0 > Self.mostValue ? .nan : $0 }
    }

    /// ``row(of:)`` as operations that other programs do, in float64.
    func row(of quantities: GraphValue) -> GraphValue {
        let graph = quantities.graph
        var changed: [Int: GraphValue] = [:]
        func own(_ column: Int) -> GraphValue { changed[column] ?? quantities[column] }
        func entry(_ list: Packed<Double>, at place: GraphValue) -> GraphValue {
            graph.constant(float64: list.numbers)[place.atLeast(0).atMost(list.numbers.count - 1)]
        }
        func keepingGaps(_ value: GraphValue, _ other: GraphValue) -> GraphValue {
            (value - Self.mostValue).step.choosing(value.atMost(Self.gap), else: other)
        }
        for rule in all {
            switch rule {
            case .ordered(let column, let classes, _): changed[column] = entry(classes, at: own(column))
            case .determined(let column, let key, let values): changed[column] = entry(values, at: own(key))
            case .time(let time):
                var seconds = own(time.column) * time.unitSeconds
                if let clock = time.clock { seconds = seconds + own(clock) * time.stepSeconds }
                if let start = time.start { seconds = seconds + own(start) }
                changed[time.column] = keepingGaps(
                    seconds, seconds.atLeast(time.range.lowerBound).atMost(time.range.upperBound))
            case .atMost(let column, let limit, let ladder):
                let lowered = ladder.value(upTo: own(limit).atMost(own(column)))
                changed[column] = keepingGaps(
                    own(column), (own(limit) - own(column)).step.choosing(own(column), else: lowered))
            }
        }
        let columns = changed.keys.sorted()
        let places = (0..<columnCount).map { column in
            columns.firstIndex(of: column).map { quantities.count + $0 } ?? column
        }
        let row = ([quantities] + columns.map(own)).joined()[places]
        let isValue = (row * -1 + Self.mostValue).step
        // 0 / 0 is NaN.
        return row * isValue / isValue
    }

    /// What people should know, with the `names` of the columns.
    func findings(_ names: [String]) -> [String] {
        all.compactMap {
            switch $0 {
            case .ordered: nil
            case .determined(let column, let key, _): "\(names[key]) determines \(names[column])"
            case .time(let time):
                time.start.map { "\(names[time.column]) is never \(time.countsBack ? "after" : "before") \(names[$0])" }
            case .atMost(let column, let limit, _): "\(names[column]) never exceeds \(names[limit])"
            }
        }
    }
}

extension Packed<Double> {
    /// That at the nearest place.
    fileprivate func entry(_ place: Double) -> Double { numbers[Int(min(Double(numbers.count - 1), max(0, place)))] }
}
