import DMDTensors

/// What a student computes for an example, step by step, from the conditions to the units of the data.
///
/// Other programs get it as an ONNX model or as C. Both are written from this one description, so a new transform works
/// in both.
package final class StudentGraph {

    /// An operation with one result. Operands with a single number are repeated.
    enum Operation {
        case input(name: String)
        /// The same numbers for all examples, in the precision of the result.
        case constant([Double])
        /// The same numbers in the other precision.
        case converted(GraphValue)
        /// The second operand where the first is 1, and the third where it is 0.
        case chosen(GraphValue, GraphValue, GraphValue)
        case function(Function, GraphValue)
        case arithmetic(Arithmetic, GraphValue, GraphValue)
        /// A linear layer, for each run of `inputs` numbers. Shapes: weight `[outputs, inputs]`, bias `[outputs]`.
        case linear(GraphValue, weight: Tensor, bias: Tensor?)
        /// A convolution of an image `[height, width, inputs]`. Shape: weight `[outputs, inputs, side, side]`.
        case convolution(GraphValue, weight: Tensor, Window)
        /// Products of several pairs of matrices, `[rows, inner]` and `[inner, columns]`.
        case product(GraphValue, GraphValue, rows: Int, inner: Int, columns: Int)
        /// A number for each run of `length`.
        case reduced(Reduction, GraphValue, length: Int)
        /// Each number `each` times, and all that `times` times.
        case repeated(GraphValue, each: Int, times: Int)
        /// The numbers of a value at places that the graph computes.
        case entries(GraphValue, at: GraphValue)
        /// The numbers from `first` on.
        case part(GraphValue, first: Int)
        case joined([GraphValue])
        /// The numbers at these places, in this order.
        case picked(GraphValue, places: [Int])

        var operands: [GraphValue] {
            switch self {
            case .input, .constant: []
            case .function(_, let a), .linear(let a, _, _), .part(let a, _), .picked(let a, _),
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

    /// `step` is 1 from 0 on, and 0 below. `isFinite` is 1 or 0. The others have the names of their operators in ONNX.
    enum Function: String {
        case exponential = "Exp", logarithm = "Log", sine = "Sin", cosine = "Cos", logistic = "Sigmoid"
        case squareRoot = "Sqrt", floor = "Floor", absolute = "Abs", step, isFinite
    }

    enum Arithmetic: String {
        case add = "Add", subtract = "Sub", multiply = "Mul", divide = "Div", minimum = "Min", maximum = "Max"
    }

    enum Reduction { case sum, maximum }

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

    private(set) var operations: [(operation: Operation, value: GraphValue)] = []
    /// The results: the example, and its ``Status`` as a single number.
    lazy var output = GraphValue(graph: self, index: 0, count: 0)
    lazy var status = output

    /// The long constants by their precision and their bits. A transform reads its tables in several places.
    private var tables: [Bool: [[UInt64]: GraphValue]] = [:]

    /// A result has the precision of its operands, which must agree, unless `isFloat64` is given.
    func add(_ operation: Operation, count: Int, isFloat64: Bool? = nil) -> GraphValue {
        let precisions = Set(operation.operands.map(\.isFloat64))
        precondition(precisions.count < 2, "StudentGraph: operands of both precisions")
        let value = GraphValue(
            graph: self, index: operations.count, count: count, isFloat64: isFloat64 ?? precisions.first ?? false)
        operations.append((operation, value))
        return value
    }

    func input(_ name: String, count: Int, isFloat64: Bool = false) -> GraphValue {
        add(.input(name: name), count: count, isFloat64: isFloat64)
    }

    private func constant(_ numbers: [Double], isFloat64: Bool) -> GraphValue {
        let bits = numbers.map(\.bitPattern)
        let value = tables[isFloat64]?[bits] ?? add(.constant(numbers), count: numbers.count, isFloat64: isFloat64)
        if numbers.count > 1 { tables[isFloat64, default: [:]][bits] = value }
        return value
    }

    func constant(float64 numbers: [Double]) -> GraphValue { constant(numbers, isFloat64: true) }
    func constant(_ numbers: [Float]) -> GraphValue { constant(numbers.map(Double.init), isFloat64: false) }
    func constant(_ number: Float) -> GraphValue { constant([number]) }
}
