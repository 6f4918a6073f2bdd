import DMDONNX
import DMDTensors

extension StudentGraph {
    /// The student as an ONNX model. Each input is `[N, numbers]`. The outputs are `examples` `[N, numbers]`, NaN where
    /// refused, and `status` `[N, 1]`. `about` are lines for its description.
    package func onnxFile(about: [String] = []) -> [UInt8] {
        ONNXFile(self).bytes(producer: "swift-dmd2", about: about.joined(separator: "\n"))
    }
}

/// Writes a ``StudentGraph`` as a model file of ONNX.
///
/// The numbers of the fields are those of `onnx.proto`, version 8 of the format with operator set 17.
private struct ONNXFile {
    private var nodes: [Message] = []
    private var constants: [Message] = []
    private var inputs: [Message] = []
    private let outputs: [Message]

    private static let floatType = 1, statusType = 6, integerType = 7, doubleType = 11

    init(_ graph: StudentGraph) {
        outputs = [
            Self.description("examples", graph.output.count, Self.type(of: graph.output)),
            Self.description("status", 1, Self.statusType),
        ]
        var names: [String] = []
        func name(_ value: StudentGraph.Value) -> String { names[value.index] }
        // Which values have a row for each example. Constants, and what follows from them alone, have a single one.
        var hasRows: [Bool] = []
        for (operation, own) in graph.operations {
            hasRows.append(operation.operands.contains { hasRows[$0.index] })
            let (result, count) = ("v\(names.count)", own.count)
            switch operation {
            case .input(let input):
                inputs.append(Self.description(input, count, Self.type(of: own)))
                names.append(input)
                hasRows[own.index] = true
                continue
            case .constant(let numbers):
                names.append(constant(numbers, numbers.count == 1 ? [] : [1, numbers.count]))
                continue
            case .constant64(let numbers):
                names.append(
                    numbers.withUnsafeBytes { constant(Array($0), Self.doubleType, count == 1 ? [] : [1, count]) })
                continue
            case .function(.step, let value):
                add("Less", [name(value), constant(0, like: own)], result + "less")
                add("Where", [result + "less", constant(0, like: own), constant(1, like: own)], result)
            case .function(.isFinite, let value):
                add("Abs", [name(value)], result + "size")
                add("Less", [result + "size", constant(.infinity, like: own)], result + "less")
                add("Cast", [result + "less"], result, ["to": Self.type(of: own)])
            case .converted(let value): add("Cast", [name(value)], result, ["to": Self.type(of: own)])
            case .chosen(let mask, let a, let b):
                add("Less", [name(mask), constant(0.5, like: own)], result + "less")
                add("Where", [result + "less", name(b), name(a)], result)
            case .function(let function, let value): add(Self.name(function), [name(value)], result)
            case .arithmetic(let arithmetic, let a, let b): add(Self.name(arithmetic), [name(a), name(b)], result)
            case .zeroBelow(let limit, let value):
                add("Less", [name(value), constant([limit], [])], result + "less")
                add("Where", [result + "less", constant([0], []), name(value)], result)
            case .linear(let input, let weight, let bias):
                let bias = bias.map { [constant($0.elements, $0.shape.list)] } ?? []
                let (weights, inputs) = (constant(weight.elements, weight.shape.list), weight.shape[1])
                if input.count == inputs {
                    add("Gemm", [name(input), weights] + bias, result, ["transB": 1])
                } else {
                    add("Gemm", [shaped(name(input), [inputs]), weights] + bias, result + "rows", ["transB": 1])
                    shaped(result + "rows", [count], as: result)
                }
            case .convolution(let image, let weight, let window):
                add(
                    "Transpose", [shaped(name(image), window.image + [weight.shape[1]])], result + "planes",
                    lists: ["perm": [0, 3, 1, 2]])
                add(
                    "Conv", [result + "planes", constant(weight.elements, weight.shape.list)], result + "mixed",
                    lists: ["pads": window.padding + window.padding])
                add("Transpose", [result + "mixed"], result + "pixels", lists: ["perm": [0, 2, 3, 1]])
                shaped(result + "pixels", [count], as: result)
            case .product(let a, let b, let rows, let inner, let columns):
                let pairs = count / rows / columns
                let factors = [shaped(name(a), [pairs, rows, inner]), shaped(name(b), [pairs, inner, columns])]
                add("MatMul", factors, result + "rows")
                shaped(result + "rows", [count], as: result)
            case .reduced(let reduction, let value, let length):
                let runs = shaped(name(value), [count, length])
                if reduction == .sum {
                    add("ReduceSum", [runs, constant(integers: [2])], result, ["keepdims": 0])
                } else {
                    add("ReduceMax", [runs], result, ["keepdims": 0], lists: ["axes": [2]])
                }
            case .repeated(let value, let each, let times):
                let sizes = constant(integers: [1, times, 1, each])
                add("Expand", [shaped(name(value), [1, value.count, 1]), sizes], result + "rows")
                shaped(result + "rows", [count], as: result)
            case .entries(let table, let places):
                add("Cast", [name(places)], result + "places", ["to": Self.integerType])
                add("Gather", [shaped(name(table), []), result + "places"], result)
            case .part(let value, let first):
                add("Slice", [name(value)] + [first, first + count, 1].map { constant(integers: [$0]) }, result)
            case .joined(let values):
                let model = values.first { hasRows[$0.index] }.map(name)
                let parts = values.map {
                    hasRows[$0.index] ? name($0) : rows(of: name($0), count: $0.count, like: model)
                }
                add("Concat", parts, result, ["axis": 1])
            case .picked(let value, let places):
                let runs = StudentGraph.Runs(places, of: value.count)
                if runs.length == 1 {
                    add("Gather", [name(value), constant(integers: places)], result, ["axis": 1])
                } else {
                    let rows = shaped(name(value), [value.count / runs.length, runs.length])
                    add("Gather", [rows, constant(integers: runs.places)], result + "rows", ["axis": 1])
                    shaped(result + "rows", [count], as: result)
                }
            }
            names.append(result)
        }
        add("Cast", [name(graph.status)], "status", ["to": Self.statusType])
        let refused = withUnsafeBytes(of: StudentGraph.Status.refused.rawValue) {
            constant(Array($0), Self.statusType, [])
        }
        add("Equal", ["status", refused], "refused")
        add("Where", ["refused", constant(.nan, like: graph.output), name(graph.output)], "examples")
    }

    private static func type(of value: StudentGraph.Value) -> Int { value.isFloat64 ? doubleType : floatType }

    private static func name(_ function: StudentGraph.Function) -> String {
        switch function {
        case .exponential: "Exp"
        case .logarithm: "Log"
        case .sine: "Sin"
        case .cosine: "Cos"
        case .logistic: "Sigmoid"
        case .squareRoot: "Sqrt"
        case .floor: "Floor"
        case .absolute: "Abs"
        case .step, .isFinite: preconditionFailure("ONNXFile: \(function) is several operations")
        }
    }

    private static func name(_ arithmetic: StudentGraph.Arithmetic) -> String {
        switch arithmetic {
        case .add: "Add"
        case .subtract: "Sub"
        case .multiply: "Mul"
        case .divide: "Div"
        case .minimum: "Min"
        case .maximum: "Max"
        }
    }

    /// A value with these sizes after its first axis, which takes what is left. Returns its name.
    @discardableResult
    private mutating func shaped(_ value: String, _ sizes: [Int], as name: String? = nil) -> String {
        let name = name ?? "s\(nodes.count)"
        add("Reshape", [value, constant(integers: [-1] + sizes)], name)
        return name
    }

    /// A constant's `count` numbers in as many rows as `model` has, or in one. `Concat` does not broadcast.
    private mutating func rows(of numbers: String, count: Int, like model: String?) -> String {
        guard let model else { return shaped(numbers, [count]) }
        let name = "r\(nodes.count)"
        add("Shape", [model], name + "count", ["end": 1])
        add("Concat", [name + "count", constant(integers: [count])], name + "sizes", ["axis": 0])
        add("Expand", [numbers, name + "sizes"], name)
        return name
    }

    private mutating func add(
        _ operation: String, _ inputs: [String], _ result: String, _ integers: KeyValuePairs<String, Int> = [:],
        lists: KeyValuePairs<String, [Int]> = [:]
    ) {
        var node = Message()
        for input in inputs { node.add(1, input) }
        node.add(2, result)
        node.add(4, operation)
        for (name, value) in integers {
            var attribute = Message()
            attribute.add(1, name)
            attribute.add(3, value)
            attribute.add(20, 2)
            node.add(5, attribute)
        }
        for (name, list) in lists {
            var attribute = Message()
            attribute.add(1, name)
            for value in list { attribute.add(8, value) }
            attribute.add(20, 7)
            node.add(5, attribute)
        }
        nodes.append(node)
    }

    /// Numbers that are part of the model; without sizes a single one. Returns their name.
    private mutating func constant(_ numbers: [Float], _ sizes: [Int]) -> String {
        numbers.withUnsafeBytes { constant(Array($0), Self.floatType, sizes) }
    }

    /// A single number in the precision of a value.
    private mutating func constant(_ number: Double, like value: StudentGraph.Value) -> String {
        value.isFloat64
            ? withUnsafeBytes(of: number) { constant(Array($0), Self.doubleType, []) } : constant([Float(number)], [])
    }

    private mutating func constant(integers: [Int]) -> String {
        integers.map { Int64($0) }.withUnsafeBytes { constant(Array($0), Self.integerType, [integers.count]) }
    }

    private mutating func constant(_ bytes: [UInt8], _ type: Int, _ sizes: [Int]) -> String {
        let name = "c\(constants.count)"
        var tensor = Message()
        for size in sizes { tensor.add(1, size) }
        tensor.add(2, type)
        tensor.add(8, name)
        tensor.add(9, bytes)
        constants.append(tensor)
        return name
    }

    /// The bytes of the file.
    func bytes(producer: String, about: String) -> [UInt8] {
        var graph = Message()
        for node in nodes { graph.add(1, node) }
        graph.add(2, "student")
        for constant in constants { graph.add(5, constant) }
        for input in inputs { graph.add(11, input) }
        for output in outputs { graph.add(12, output) }
        var operators = Message()
        operators.add(2, 17)
        var model = Message()
        model.add(1, 8)
        model.add(2, producer)
        model.add(6, about)
        model.add(7, graph)
        model.add(8, operators)
        return model.bytes
    }

    /// A tensor `[N, count]`.
    private static func description(_ name: String, _ count: Int, _ elementType: Int) -> Message {
        var shape = Message()
        var batch = Message()
        batch.add(2, "N")
        shape.add(1, batch)
        var numbers = Message()
        numbers.add(1, count)
        shape.add(1, numbers)
        var tensor = Message()
        tensor.add(1, elementType)
        tensor.add(2, shape)
        var type = Message()
        type.add(1, tensor)
        var value = Message()
        value.add(1, name)
        value.add(2, type)
        return value
    }
}
