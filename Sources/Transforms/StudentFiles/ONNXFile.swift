import DMDFiles
import DMDONNX
import DMDTensors

extension StudentGraph {
    /// The student as an ONNX model. Each input is `[N, numbers]`. The outputs are `examples` `[N, numbers]`, NaN where
    /// refused, and `status` `[N, 1]`. `about` are lines for its description.
    ///
    /// With `fields`, each array or column of the data is an input or an output of its own, with its name and its axes.
    package func onnxFile(about: [String], metadata: [String: String], named fields: ArrayTransform.Fields?) -> [UInt8]
    {
        let file = ONNXFile(self, fields)
        return Graph(
            producer: "swift-dmd2", inputs: file.inputs, nodes: file.nodes, initializers: file.constants,
            output: file.outputs[0]
        ).file(
            about: about.joined(separator: "\n"), metadata: metadata, furtherOutputs: Array(file.outputs.dropFirst()),
            batchName: "N")
    }
}

/// A ``StudentGraph`` in the operators of ONNX's set 17.
private struct ONNXFile {
    private(set) var nodes: [Node] = [], constants: [StoredArray] = []
    private(set) var inputs: [GraphPort] = [], outputs: [GraphPort] = []
    /// Keeps the names of inner values apart from those of the data, which may well be `v1` or `c2`.
    private let prefix: String
    /// Several calls of a network share its weights, which the graph keeps in their places.
    private var weightNames: [UnsafeMutablePointer<Float>: String] = [:]

    init(_ graph: StudentGraph, _ fields: ArrayTransform.Fields?) {
        prefix = fields == nil ? "" : "dmd2:"
        var names: [String] = []
        func name(_ value: GraphValue) -> String { names[value.index] }
        // Which values have a row for each example. Constants, and what follows from them alone, have a single one.
        var hasRows: [Bool] = []
        for (operation, own) in graph.operations {
            hasRows.append(operation.operands.contains { hasRows[$0.index] })
            let (result, count) = ("\(prefix)v\(names.count)", own.count)
            switch operation {
            case .input(let input):
                hasRows[own.index] = true
                guard input == "conditions", let fields else {
                    inputs.append(GraphPort(input, sizes: [count], Self.type(of: own)))
                    names.append(input)
                    continue
                }
                join(fields.conditions, as: result, Self.type(of: own))
            case .constant(let numbers):
                names.append(constant(numbers, count == 1 ? [] : [1, count], like: own))
                continue
            case .function(.step, let value):
                add("Less", [name(value), constant([0], like: own)], result + "less")
                add("Where", [result + "less", constant([0], like: own), constant([1], like: own)], result)
            case .function(.isFinite, let value):
                add("Abs", [name(value)], result + "size")
                add("Less", [result + "size", constant([.infinity], like: own)], result + "less")
                add("Cast", [result + "less"], result, ["to": Self.type(of: own).rawValue])
            case .converted(let value): add("Cast", [name(value)], result, ["to": Self.type(of: own).rawValue])
            case .chosen(let mask, let a, let b):
                add("Less", [name(mask), constant([0.5], like: own)], result + "less")
                add("Where", [result + "less", name(b), name(a)], result)
            case .function(let function, let value): add(function.rawValue, [name(value)], result)
            case .arithmetic(let arithmetic, let a, let b): add(arithmetic.rawValue, [name(a), name(b)], result)
            case .linear(let input, let weight, let bias):
                let bias = bias.map { [constant($0)] } ?? []
                let (weights, inputs) = (constant(weight), weight.shape[1])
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
                    "Conv", [result + "planes", constant(weight)], result + "mixed",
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
                add("Cast", [name(places)], result + "places", ["to": NumberType.int64.rawValue])
                if hasRows[table.index] {
                    add("GatherElements", [name(table), result + "places"], result, ["axis": 1])
                } else {
                    add("Gather", [shaped(name(table), []), result + "places"], result)
                }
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
        add("Cast", [name(graph.status)], "status", ["to": NumberType.int32.rawValue])
        let refused = constant([StudentGraph.Status.refused.rawValue], .int32, [])
        let (examples, type) = (prefix + "examples", Self.type(of: graph.output))
        add("Equal", ["status", refused], prefix + "refused")
        add("Where", [prefix + "refused", constant([.nan], like: graph.output), name(graph.output)], examples)
        if let fields {
            split(examples, into: fields.values, type)
        } else {
            outputs = [GraphPort(examples, sizes: [graph.output.count], type)]
        }
        outputs.append(GraphPort("status", sizes: [1], .int32))
    }

    /// Adds an input for each field, and puts their numbers side by side.
    private mutating func join(_ fields: [Field], as result: String, _ type: NumberType) {
        var parts: [String] = []
        for field in fields {
            let input = port(field, type)
            inputs.append(input)
            parts.append(shaped(input.name, [field.width]))
        }
        if !parts.isEmpty { add("Concat", parts, result, ["axis": 1]) }
    }

    /// Adds an output for each field.
    private mutating func split(_ rows: String, into fields: [Field], _ type: NumberType) {
        for (field, places) in zip(fields, fields.ranges) {
            let (output, part) = (port(field, type), "\(rows)\(places.lowerBound)")
            outputs.append(output)
            let bounds = [places.lowerBound, places.upperBound, 1].map { constant(integers: [$0]) }
            add("Slice", [rows] + bounds, part)
            shaped(part, field.sizes, as: output.name)
        }
    }

    /// A name that is taken gets an underscore.
    private func port(_ field: Field, _ type: NumberType) -> GraphPort {
        var name = field.name
        while name.wholeMatch(of: /status|noise[0-9]*/) != nil
            || (inputs + outputs).contains(where: { $0.name == name })
        {
            name += "_"
        }
        return GraphPort(name, sizes: field.sizes, type)
    }

    static func type(of value: GraphValue) -> NumberType { value.isFloat64 ? .float64 : .float32 }

    /// A value with these sizes after its first axis, which takes what is left. Returns its name.
    @discardableResult
    private mutating func shaped(_ value: String, _ sizes: [Int], as name: String? = nil) -> String {
        let name = name ?? "\(prefix)s\(nodes.count)"
        add("Reshape", [value, constant(integers: [-1] + sizes)], name)
        return name
    }

    /// A constant's `count` numbers in as many rows as `model` has, or in one. `Concat` does not broadcast.
    private mutating func rows(of numbers: String, count: Int, like model: String?) -> String {
        guard let model else { return shaped(numbers, [count]) }
        let name = "\(prefix)r\(nodes.count)"
        add("Shape", [model], name + "count", ["end": 1])
        add("Concat", [name + "count", constant(integers: [count])], name + "sizes", ["axis": 0])
        add("Expand", [numbers, name + "sizes"], name)
        return name
    }

    private mutating func add(
        _ operation: String, _ inputs: [String], _ result: String, _ integers: [String: Int] = [:],
        lists: [String: [Int]] = [:]
    ) {
        var node = Node(operation, inputs, result, integers)
        for (name, list) in lists { node.set(name, list) }
        nodes.append(node)
    }

    private mutating func constant(_ tensor: Tensor) -> String {
        let name = weightNames[tensor.pointer] ?? constant(tensor.elements, .float32, tensor.shape.list)
        weightNames[tensor.pointer] = name
        return name
    }
    private mutating func constant(integers: [Int]) -> String { constant(integers, .int64, [integers.count]) }

    /// In the precision of a value.
    private mutating func constant(_ numbers: [Double], _ sizes: [Int] = [], like value: GraphValue) -> String {
        value.isFloat64 ? constant(numbers, .float64, sizes) : constant(numbers.map(Float.init), .float32, sizes)
    }

    /// Numbers that are part of the model; without sizes a single one. Returns their name.
    private mutating func constant(_ numbers: [some BitwiseCopyable], _ type: NumberType, _ sizes: [Int]) -> String {
        var array = StoredArray(numbers, type, sizes: sizes)
        array.name = "\(prefix)c\(constants.count)"
        constants.append(array)
        return array.name
    }
}
