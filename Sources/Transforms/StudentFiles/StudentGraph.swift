import DMDTensors

/// What a student computes for an example, step by step, from the conditions to the units of the data.
///
/// Other programs get it as an ONNX model or as C. Both are written from this one description, so a new transform works
/// in both.
package struct StudentGraph {
    /// A result that later operations can use: `count` numbers for each example.
    struct Value {
        let index: Int
        let count: Int
        /// Networks compute in float32. Conditions and examples can need float64.
        var isFloat64 = false
    }

    /// An operation with one result. Operands with a single number are repeated.
    enum Operation {
        case input(name: String)
        /// The same numbers for all examples.
        case constant([Float])
        case constant64([Double])
        /// The same numbers in the other precision.
        case converted(Value)
        /// The second operand where the first is 1, and the third where it is 0.
        case chosen(Value, Value, Value)
        case function(Function, Value)
        case arithmetic(Arithmetic, Value, Value)
        /// Replaces numbers below a limit by 0.
        case zeroBelow(Float, Value)
        /// A linear layer, for each run of `inputs` numbers. Shapes: weight `[outputs, inputs]`, bias `[outputs]`.
        case linear(Value, weight: Tensor, bias: Tensor?)
        /// A convolution of an image `[height, width, inputs]`. Shape: weight `[outputs, inputs, side, side]`.
        case convolution(Value, weight: Tensor, Window)
        /// Products of several pairs of matrices, `[rows, inner]` and `[inner, columns]`.
        case product(Value, Value, rows: Int, inner: Int, columns: Int)
        /// A number for each run of `length`.
        case reduced(Reduction, Value, length: Int)
        /// Each number `each` times, and all that `times` times.
        case repeated(Value, each: Int, times: Int)
        /// The numbers of a constant at places that the graph computes.
        case entries(Value, at: Value)
        /// The numbers from `first` on.
        case part(Value, first: Int)
        case joined([Value])
        /// The numbers at these places, in this order.
        case picked(Value, places: [Int])

        var operands: [Value] {
            switch self {
            case .input, .constant, .constant64: []
            case .function(_, let a), .zeroBelow(_, let a), .linear(let a, _, _), .part(let a, _), .picked(let a, _),
                .reduced(_, let a, _), .repeated(let a, _, _), .converted(let a), .convolution(let a, _, _):
                [a]
            case .arithmetic(_, let a, let b), .product(let a, let b, _, _, _), .entries(let a, let b): [a, b]
            case .chosen(let mask, let a, let b): [mask, a, b]
            case .joined(let parts): parts
            }
        }
    }

    /// Where a convolution moves its kernel. Each list has the rows, then the columns.
    struct Window {
        let image: [Int], result: [Int]
        /// The zeros on each side.
        let padding: [Int]
    }

    /// The places of a ``Operation/picked(_:places:)`` as those of runs of neighbours, such as the channels of a pixel. They are
    /// fewer, and copied faster.
    struct Runs {
        /// 1 unless they are long.
        let length: Int
        /// In units of the length.
        let places: [Int]

        init(_ places: [Int], of count: Int) {
            func divisor(_ a: Int, _ b: Int) -> Int { b == 0 ? a : divisor(b, a % b) }
            var length = divisor(count, places.count)
            for (index, place) in places.enumerated() where index == 0 || place != places[index - 1] + 1 {
                length = divisor(divisor(length, index), place)
            }
            self.length = length < 8 ? 1 : length
            self.places = stride(from: 0, to: places.count, by: self.length).map { [own = self.length] in
                places[$0] / own
            }
        }
    }

    /// `step` is 1 from 0 on, and 0 below. `isFinite` is 1 or 0.
    enum Function { case exponential, logarithm, sine, cosine, logistic, squareRoot, floor, step, absolute, isFinite }
    enum Reduction { case sum, maximum }
    enum Arithmetic { case add, subtract, multiply, divide, minimum, maximum }

    /// What a student tells its caller about an example. The C file returns these numbers, and ONNX has them as `status`.
    package enum Status: Int32 {
        case made = 0
        /// A condition cannot be used, or the result is not finite. There is no example.
        case refused = 1
        /// A condition lies outside the range of the data.
        case extrapolated = 2
        /// The caller has asked for float32, which cannot hold the numbers. There is no example.
        case needsFloat64 = 3
    }

    private(set) var operations: [(operation: Operation, value: Value)] = []
    /// The results: the example, and its ``Status`` as a single number.
    var output = Value(index: 0, count: 0), status = Value(index: 0, count: 0)

    /// The long constants by their bits. A transform reads its tables in several places.
    private var tables: [[UInt32]: Value] = [:]

    init() {}

    /// A result has the precision of its operands, which must agree, unless `isFloat64` is given.
    private mutating func add(_ operation: Operation, count: Int, isFloat64: Bool? = nil) -> Value {
        let precisions = Set(operation.operands.map(\.isFloat64))
        precondition(precisions.count < 2, "StudentGraph: operands of both precisions")
        let value = Value(index: operations.count, count: count, isFloat64: isFloat64 ?? precisions.first ?? false)
        operations.append((operation, value))
        return value
    }

    mutating func input(_ name: String, count: Int, isFloat64: Bool = false) -> Value {
        add(.input(name: name), count: count, isFloat64: isFloat64)
    }

    mutating func constant(float64 numbers: [Double]) -> Value {
        add(.constant64(numbers), count: numbers.count, isFloat64: true)
    }

    mutating func constant(_ numbers: [Float]) -> Value {
        let bits = numbers.map(\.bitPattern)
        let value = tables[bits] ?? add(.constant(numbers), count: numbers.count)
        if numbers.count > 1 { tables[bits] = value }
        return value
    }

    mutating func constant(_ number: Float) -> Value { constant([number]) }

    mutating func callAsFunction(_ function: Function, _ value: Value) -> Value {
        add(.function(function, value), count: value.count)
    }

    mutating func callAsFunction(_ arithmetic: Arithmetic, _ a: Value, _ b: Value) -> Value {
        precondition(a.count == b.count || min(a.count, b.count) == 1, "StudentGraph: \(a.count) and \(b.count)")
        return add(.arithmetic(arithmetic, a, b), count: max(a.count, b.count))
    }

    mutating func callAsFunction(_ arithmetic: Arithmetic, _ a: Value, _ number: Float) -> Value {
        self(arithmetic, a, a.isFloat64 ? constant(float64: [Double(number)]) : constant(number))
    }

    mutating func converted(_ value: Value, toFloat64: Bool) -> Value {
        value.isFloat64 == toFloat64 ? value : add(.converted(value), count: value.count, isFloat64: toFloat64)
    }

    /// `a` where `mask` is 1, and `b` where it is 0. The other one may be NaN.
    mutating func chosen(_ mask: Value, _ a: Value, _ b: Value) -> Value {
        add(.chosen(mask, a, b), count: max(mask.count, a.count, b.count))
    }

    /// 1 if any of an example's flags is 0, and otherwise 0; in float32.
    mutating func anyIsZero(_ flags: Value) -> Value {
        let opposite = self(.add, self(.multiply, converted(flags, toFloat64: false), -1), 1)
        return flags.count == 1 ? opposite : reduced(.maximum, opposite, length: flags.count)
    }

    /// low + (high - low) share.
    mutating func between(_ low: Value, _ high: Value, _ share: Value) -> Value {
        self(.add, low, self(.multiply, self(.subtract, high, low), share))
    }

    mutating func zeroBelow(_ limit: Float, _ value: Value) -> Value {
        add(.zeroBelow(limit, value), count: value.count)
    }

    mutating func linear(_ input: Value, weight: Tensor, bias: Tensor?) -> Value {
        add(.linear(input, weight: weight, bias: bias), count: input.count / weight.shape[1] * weight.shape[0])
    }

    mutating func convolution(_ image: Value, weight: Tensor, _ window: Window) -> Value {
        add(.convolution(image, weight: weight, window), count: window.result.reduce(weight.shape[0], *))
    }

    mutating func product(_ a: Value, _ b: Value, rows: Int, inner: Int, columns: Int) -> Value {
        add(.product(a, b, rows: rows, inner: inner, columns: columns), count: a.count / inner * columns)
    }

    mutating func reduced(_ reduction: Reduction, _ value: Value, length: Int) -> Value {
        add(.reduced(reduction, value, length: length), count: value.count / length)
    }

    /// The same for runs of different lengths.
    mutating func reduced(_ reduction: Reduction, _ value: Value, lengths: [Int]) -> Value {
        let length = lengths.max() ?? 1
        if lengths.allSatisfy({ $0 == length }) { return reduced(reduction, value, length: length) }
        var (places, isOwn) = ([Int](), [Float]())
        for count in lengths {
            let first = places.last.map { $0 + 1 } ?? 0
            places += (0..<length).map { first + min($0, count - 1) }
            isOwn += (0..<length).map { $0 < count ? 1 : 0 }
        }
        let padded = picked(value, places)
        return reduced(reduction, reduction == .sum ? self(.multiply, padded, constant(isOwn)) : padded, length: length)
    }

    mutating func repeated(_ value: Value, each: Int, times: Int) -> Value {
        each * times == 1 ? value : add(.repeated(value, each: each, times: times), count: value.count * each * times)
    }

    /// Traps: if float32 cannot count the numbers of the table.
    mutating func entries(_ table: Value, at places: Value) -> Value {
        precondition(places.isFloat64 || table.count <= 1 << 24, "StudentGraph: a table of \(table.count) numbers")
        return add(.entries(table, at: places), count: places.count)
    }

    mutating func part(_ value: Value, _ range: Range<Int>) -> Value {
        add(.part(value, first: range.lowerBound), count: range.count)
    }

    mutating func joined(_ values: [Value]) -> Value {
        values.count == 1
            ? values[0] : add(.joined(values), count: values.reduce(0) { $0 + $1.count })
    }

    mutating func picked(_ value: Value, _ places: [Int]) -> Value {
        add(.picked(value, places: places), count: places.count)
    }

    /// Adds up the numbers that have the same place. The last number has the highest place.
    mutating func sums(_ value: Value, _ places: [Int]) -> Value {
        var matrix = [Float](repeating: 0, count: ((places.last ?? 0) + 1) * places.count)
        for (number, place) in places.enumerated() { matrix[place * places.count + number] = 1 }
        return linear(value, weight: Tensor(matrix, Shape(matrix.count / places.count, places.count)), bias: nil)
    }

    /// x / (1 + e^-x).
    mutating func silu(_ value: Value) -> Value { self(.multiply, value, self(.logistic, value)) }
}
