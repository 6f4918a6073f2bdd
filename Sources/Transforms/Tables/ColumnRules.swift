/// Makes a row of a table from the *quantities* that a network draws, so that what always holds between its columns holds in samples.
///
/// The places of a row are its values, then its conditions, and then the further quantities of its times.
struct ColumnRules: Sendable, Equatable, Codable {
    enum Rule: Sendable, Equatable, Codable {
        /// The quantity is a place in `classes`, where similar ones are neighbours. `places` is the way back.
        case ordered(column: Int, classes: Packed<Double>, places: Packed<Double>)
        /// The column has one value for each class of `key`, except where that value is ``free``. With `starts`, it is an offset from
        /// UTC, which has each of the `values` from one of these times of `key` on.
        case determined(column: Int, key: Int, values: Packed<Double>, starts: Packed<Double>? = nil)
        case moment(TimeRule)
        case limit(LimitRule)
        /// Only stored runs and students have these two.
        case time(EarlierTimeRule), atMost(column: Int, limit: Int, LimitRule.Ladder)

        /// Those that it reads or sets.
        var places: [Int] {
            switch self {
            case .ordered(let column, _, _): [column]
            case .determined(let column, let key, _, _), .atMost(let column, let key, _): [column, key]
            case .moment(let time): [time.column, time.start?.column, time.day, time.clock].compactMap(\.self)
            case .limit(let rule): [rule.column, rule.limit] + rule.zones.map(\.column)
            case .time(let time): [time.column, time.start, time.clock].compactMap(\.self)
            }
        }
    }

    /// Stands for a missing value, so that gaps compare and sort like other values. No data have such a number.
    static let gap = 2e300
    /// What is computed from a gap is larger than this.
    static let mostValue = 1.5e300
    /// Among the values of a determined column, it leaves the choice to the network.
    static let free = -gap

    let columnCount: Int
    /// Nil if the rules read no conditions.
    let conditionCount: Int?
    /// Each reads only columns that those before it have completed.
    var all: [Rule] = []

    var conditionPlaces: Range<Int> { columnCount..<columnCount + (conditionCount ?? 0) }

    var quantityCount: Int {
        all.reduce(conditionPlaces.upperBound) { count, rule in
            switch rule {
            case .moment(let time): count + (time.day == nil ? 0 : 1) + (time.clock == nil ? 0 : 1)
            case .time(let time): count + (time.clock == nil ? 0 : 1)
            case .ordered, .determined, .limit, .atMost: count
            }
        }
    }

    /// The places that no network draws.
    var givenPlaces: Set<Int> {
        all.reduce(into: Set(conditionPlaces)) { places, rule in
            if case .determined(let column, _, let values, _) = rule, !values.numbers.contains(Self.free) {
                places.insert(column)
            }
        }
    }

    /// False in a damaged file.
    var isIntact: Bool {
        guard [columnCount, conditionCount ?? 0].allSatisfy((0..<1 << 32).contains) else { return false }
        return all.flatMap(\.places).allSatisfy((0..<quantityCount).contains)
            && all.allSatisfy {
                switch $0 {
                case .ordered(_, let a, let b): !a.numbers.isEmpty && !b.numbers.isEmpty
                case .determined(_, _, let values, let starts): !values.numbers.isEmpty && starts?.numbers != []
                case .moment(let time): time.timetable.isIntact
                case .limit(let rule):
                    rule.ladder.timetable?.isIntact != false && !rule.zones.contains { $0.seconds.numbers.isEmpty }
                case .time, .atMost: true
                }
            }
    }

    /// Those of a row of the data, in which NaN is a gap.
    func quantities(of example: ArrayTransform.Row) -> [Double] {
        let row = example.values + example.conditions.prefix(conditionPlaces.count)
        var numbers = row + repeatElement(.nan, count: quantityCount - row.count)
        for rule in all {
            switch rule {
            case .ordered(let column, _, let places): numbers[column] = row[column].entry(of: places)
            case .moment(let time): time.encode(row, into: &numbers)
            case .time(let time): time.encode(row, into: &numbers)
            case .determined, .limit, .atMost: break
            }
        }
        return numbers.map { $0.isNaN ? Self.gap : $0 }
    }

    /// The values for the `quantities`, among which the conditions stand in their places.
    func row(of quantities: [Double]) -> [Double] {
        var row = quantities
        complete(&row)
        return row[..<columnCount].map { $0 > Self.mostValue ? .nan : $0 }
    }

    /// ``row(of:)`` as operations that other programs do, in float64.
    func row(of quantities: GraphValue) -> GraphValue {
        let used = Set(all.flatMap(\.places)).sorted()
        var (cells, places) = (Array(repeating: quantities, count: quantities.count), Array(0..<quantities.count))
        for (number, place) in used.enumerated() {
            (cells[place], places[place]) = (quantities[place], quantities.count + number)
        }
        complete(&cells)
        let row = ([quantities] + used.map { cells[$0] }).joined()[Array(places[..<columnCount])]
        let isValue = (row * -1 + Self.mostValue).step
        // 0 / 0 is NaN.
        return row * isValue / isValue
    }

    private func complete<Number: Cell>(_ row: inout [Number]) {
        for rule in all {
            switch rule {
            case .ordered(let column, let classes, _): row[column] = row[column].entry(of: classes)
            case .determined(let column, let key, let values, let starts):
                let (known, drawn) = ((starts.map(row[key].place) ?? row[key]).entry(of: values), row[column])
                row[column] = known.ifAtLeast(known.constant(-Self.mostValue), known, else: drawn)
            case .moment(let time): row[time.column] = time.decoded(row)
            case .limit(let limit): row[limit.column] = limit.decoded(row)
            case .time(let time): row[time.column] = time.decoded(row)
            case .atMost(let column, let limit, let ladder):
                let range = ladder.listed.numbers.first.map { $0...Self.gap }
                row[column] = LimitRule(column: column, limit: limit, ladder: ladder, range: range).decoded(row)
            }
        }
    }

    /// The places in `all` of the rules that a row of the data contradicts.
    func broken(by example: ArrayTransform.Row) -> [Int] {
        let row = (example.values + example.conditions).map { $0.isNaN ? Self.gap : $0 }
        return all.indices.filter { index in
            switch all[index] {
            case .determined(let column, let key, let values, let starts):
                let known = (starts.map(row[key].place) ?? row[key]).entry(of: values)
                return row[key] < Self.gap && ![Self.free, row[column]].contains(known)
            case .moment(let time):
                let (own, timetable) = (row[time.column], time.timetable)
                return own < Self.gap && !time.fixed.contains(own)
                    && abs(timetable.seconds(at: timetable.rung(upTo: own)) - own) > 1e-5
            case .limit(let rule):
                let (own, bound) = (row[rule.column], rule.bound(in: row))
                return max(own, bound) < Self.mostValue && (rule.isLower ? own < bound : own > bound)
            case .ordered, .time, .atMost: return false
            }
        }
    }

    /// What people should know, with the `columns` of values and conditions.
    func findings(_ columns: [(name: String, isTime: Bool)]) -> [String] {
        var said: Set<String> = []
        return all.compactMap { rule -> String? in
            switch rule {
            case .determined(let column, let key, _, _):
                return "\(columns[key].name) determines \(columns[column].name)"
            case .limit(let rule):
                let (own, other) = (columns[rule.column], columns[rule.limit])
                let (low, high) = rule.isLower ? (other.name, own.name) : (own.name, other.name)
                return own.isTime ? "\(high) is never before \(low)" : "\(low) never exceeds \(high)"
            case .ordered, .moment, .time, .atMost: return nil
            }
        }.filter { said.insert($0).inserted }
    }
}
