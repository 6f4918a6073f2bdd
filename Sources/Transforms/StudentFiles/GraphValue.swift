import DMDTensors

/// A result in a ``StudentGraph``: `count` numbers for each example. Computing with it adds operations to its graph, in the order
/// in which Swift evaluates them.
struct GraphValue {
    unowned let graph: StudentGraph
    let index: Int
    let count: Int
    /// Networks compute in float32. Conditions and examples can need float64.
    var isFloat64 = false
}

// MARK: - Number by number

extension GraphValue {
    func applying(_ function: StudentGraph.Function) -> Self { graph.add(.function(function, self), count: count) }

    func applying(_ arithmetic: StudentGraph.Arithmetic, _ operand: some GraphOperand) -> Self {
        let other = operand.value(like: self)
        precondition(count == other.count || min(count, other.count) == 1, "GraphValue: \(count) and \(other.count)")
        return graph.add(.arithmetic(arithmetic, self, other), count: max(count, other.count))
    }

    static func + (a: Self, b: some GraphOperand) -> Self { a.applying(.add, b) }
    static func - (a: Self, b: some GraphOperand) -> Self { a.applying(.subtract, b) }
    static func * (a: Self, b: some GraphOperand) -> Self { a.applying(.multiply, b) }
    static func / (a: Self, b: some GraphOperand) -> Self { a.applying(.divide, b) }
    func atMost(_ limit: some GraphOperand) -> Self { applying(.minimum, limit) }
    func atLeast(_ limit: some GraphOperand) -> Self { applying(.maximum, limit) }

    var exponential: Self { applying(.exponential) }
    var logarithm: Self { applying(.logarithm) }
    var absolute: Self { applying(.absolute) }
    var floor: Self { applying(.floor) }
    var step: Self { applying(.step) }
    var isFinite: Self { applying(.isFinite) }
    var isZero: Self { (absolute * -1).step }
    /// x / (1 + e^-x).
    var silu: Self { self * applying(.logistic) }

    func converted(toFloat64: Bool) -> Self {
        isFloat64 == toFloat64 ? self : graph.add(.converted(self), count: count, isFloat64: toFloat64)
    }

    /// `a` where this is 1, and `b` where it is 0. The other one may be NaN.
    func choosing(_ a: Self, else b: some GraphOperand) -> Self {
        let b = b.value(like: a)
        return graph.add(.chosen(self, a, b), count: max(count, a.count, b.count))
    }

    func withSign(of other: Self) -> Self { other.step.choosing(self, else: self * -1) }
    func moved(towards end: Self, by share: Self) -> Self { self + (end - self) * share }
}

// MARK: - Sums and places

extension GraphValue {
    /// 1 if any of an example's flags is 0, and otherwise 0; in float32.
    var anyIsZero: Self {
        let opposite = converted(toFloat64: false) * -1 + 1
        return count == 1 ? opposite : opposite.reduced(.maximum, length: count)
    }

    func linear(weight: Tensor, bias: Tensor? = nil) -> Self {
        graph.add(.linear(self, weight: weight, bias: bias), count: count / weight.shape[1] * weight.shape[0])
    }

    func convolution(weight: Tensor, _ window: StudentGraph.Window) -> Self {
        graph.add(.convolution(self, weight: weight, window), count: window.result.reduce(weight.shape[0], *))
    }

    func product(_ other: Self, rows: Int, inner: Int, columns: Int) -> Self {
        graph.add(.product(self, other, rows: rows, inner: inner, columns: columns), count: count / inner * columns)
    }

    func reduced(_ reduction: StudentGraph.Reduction, length: Int) -> Self {
        graph.add(.reduced(reduction, self, length: length), count: count / length)
    }

    /// The same for runs of different lengths.
    func reduced(_ reduction: StudentGraph.Reduction, lengths: [Int]) -> Self {
        let length = lengths.max() ?? 1
        if lengths.allSatisfy({ $0 == length }) { return reduced(reduction, length: length) }
        var (places, isOwn) = ([Int](), [Float]())
        for count in lengths {
            let first = places.last.map { $0 + 1 } ?? 0
            places += (0..<length).map { first + min($0, count - 1) }
            isOwn += (0..<length).map { $0 < count ? 1 : 0 }
        }
        return (reduction == .sum ? self[places] * isOwn : self[places]).reduced(reduction, length: length)
    }

    func repeated(each: Int, times: Int) -> Self {
        each * times == 1 ? self : graph.add(.repeated(self, each: each, times: times), count: count * each * times)
    }

    subscript(place: Int) -> Self { self[place..<place + 1] }
    subscript(range: Range<Int>) -> Self { graph.add(.part(self, first: range.lowerBound), count: range.count) }
    subscript(places: [Int]) -> Self { graph.add(.picked(self, places: places), count: places.count) }

    /// Entries at computed places. Traps: if float32 cannot count its numbers.
    subscript(places: Self) -> Self {
        precondition(places.isFloat64 || count <= 1 << 24, "GraphValue: a table of \(count) numbers")
        return graph.add(.entries(self, at: places), count: places.count)
    }
}

extension [GraphValue] {
    func joined() -> GraphValue {
        count == 1 ? self[0] : self[0].graph.add(.joined(self), count: reduce(0) { $0 + $1.count })
    }
}

// MARK: - Operands

/// A value, or numbers that become a constant with the graph and the precision of another value.
protocol GraphOperand {
    func value(like other: GraphValue) -> GraphValue
}

extension GraphValue: GraphOperand { func value(like other: Self) -> Self { self } }
extension Double: GraphOperand { func value(like other: GraphValue) -> GraphValue { [self].value(like: other) } }
extension Float: GraphOperand { func value(like other: GraphValue) -> GraphValue { [self].value(like: other) } }
extension Int: GraphOperand { func value(like other: GraphValue) -> GraphValue { Double(self).value(like: other) } }

extension Array: GraphOperand where Element: BinaryFloatingPoint {
    func value(like other: GraphValue) -> GraphValue {
        other.isFloat64 ? other.graph.constant(float64: map { Double($0) }) : other.graph.constant(map { Float($0) })
    }
}
