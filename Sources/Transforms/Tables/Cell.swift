import Glibc

/// A number of a row: a `Double` for the programs, and a ``GraphValue`` for an export. So each rule is written once for both.
protocol Cell {
    static func + (a: Self, b: Self) -> Self
    static func - (a: Self, b: Self) -> Self
    static func + (a: Self, b: Double) -> Self
    static func * (a: Self, b: Double) -> Self
    static func / (a: Self, b: Double) -> Self

    var roundedDown: Self { get }
    var logarithm: Self { get }
    /// ±ln(1 + |x|): x near 0, and its logarithm far from it.
    var signedLogarithm: Self { get }
    /// For each of `count` classes, 1 if this is its number, and otherwise 0.
    func oneHot(count: Int) -> [Self]
    func atMost(_ limit: Self) -> Self
    func atLeast(_ limit: Self) -> Self
    func constant(_ number: Double) -> Self
    func ifAtLeast(_ other: Self, _ yes: @autoclosure () -> Self, else no: @autoclosure () -> Self) -> Self
    /// That at this place, or at the nearer end.
    func entry(of list: Packed<Double>) -> Self
    /// The last place of an ascending list that does not exceed this number; 0 if there is none.
    func place(in list: Packed<Double>) -> Self
}

extension Cell {
    func clamped(to range: ClosedRange<Double>?) -> Self {
        range.map { atLeast(constant($0.lowerBound)).atMost(constant($0.upperBound)) } ?? self
    }

    /// `gap` where this is no value.
    func ifValue(_ value: @autoclosure () -> Self, else gap: @autoclosure () -> Self) -> Self {
        ifAtLeast(constant(ColumnRules.mostValue), gap(), else: value())
    }
}

extension Double: Cell {
    var roundedDown: Self { rounded(.down) }
    var logarithm: Self { log(self) }
    var signedLogarithm: Self { copysign(log1p(abs(self)), self) }
    func oneHot(count: Int) -> [Self] { (0..<count).map { Self($0) == self ? 1 : 0 } }
    func atMost(_ limit: Self) -> Self { Swift.min(self, limit) }
    func atLeast(_ limit: Self) -> Self { Swift.max(self, limit) }
    func constant(_ number: Double) -> Self { number }
    func ifAtLeast(_ other: Self, _ yes: @autoclosure () -> Self, else no: @autoclosure () -> Self) -> Self {
        self >= other ? yes() : no()
    }
    func entry(of list: Packed<Double>) -> Self { list.numbers[Int(Swift.max(0, self).atMost(list.lastPlace))] }
    func place(in list: Packed<Double>) -> Self {
        Double((0...list.numbers.count - 1).lastOrFirst { list.numbers[$0] <= self })
    }
}

extension GraphValue: Cell {
    var roundedDown: Self { floor }
    var signedLogarithm: Self { (absolute + 1).logarithm.withSign(of: self) }
    func oneHot(count: Int) -> [Self] { [(self - (0..<count).map(Double.init)).isZero] }
    func constant(_ number: Double) -> Self { number.value(like: self) }
    func ifAtLeast(_ other: Self, _ yes: @autoclosure () -> Self, else no: @autoclosure () -> Self) -> Self {
        (self - other).step.choosing(yes(), else: no())
    }
    func entry(of list: Packed<Double>) -> Self { list.numbers.value(like: self)[atLeast(0).atMost(list.lastPlace)] }
    func place(in list: Packed<Double>) -> Self {
        let first = self * 0
        return list.numbers.value(like: self)
            .lastPlace(upTo: self, from: first, through: first + list.lastPlace, mostSteps: list.numbers.count - 1)
    }
}

extension Packed<Double> {
    fileprivate var lastPlace: Double { Double(numbers.count - 1) }
}
