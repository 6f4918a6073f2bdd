/// A program for a device, put together operation by operation, and printed in the text format of StableHLO.
///
///     let module = StableHLOModule()
///     let (x, w) = (module.argument([8, 64]), module.argument([64, 32]))
///     let y = x.dotGeneral(w, contracting: ([1], [0])).logistic() * 2
///     let program = try device.compile(module.text(arguments: [x, w], results: [y]))
///
/// The functions of ``Value`` are named after the operations, which the specification of StableHLO describes
/// (openxla.org/stablehlo/spec). They work out the type of their result. Wrong shapes are mistakes in our code, and trap.
///
/// Threading: one thread at a time.
package final class StableHLOModule {
    /// Something that the program computes or is given.
    package struct Value {
        package let module: StableHLOModule
        fileprivate let number: Int
        package let type: ArrayType

        package var shape: [Int] { type.shape }
        /// Tells the values of a module apart.
        package var id: Int { number }
    }

    fileprivate struct Operation: Hashable {
        /// Empty for an argument.
        let name: String
        let operands: [Int]
        /// Between `<{` and `}>`.
        let attributes: String
        /// The computation inside a reduction or a loop.
        let region: String
        /// The values from outside that the region reads.
        var captures: [Int] = []
        /// Which result of its operand it takes, if there are several.
        var part: Int?
        /// A loop has several results.
        let types: [ArrayType]
        /// The attributes as values.
        var meaning = Meaning.none

        var type: ArrayType { types[0] }
    }

    /// What an operation's attributes say, for those who translate a program into another language.
    package enum Meaning: Hashable {
        case none
        case constant(Float)
        /// Axis i of the operand becomes axis `axes[i]` of the result.
        case broadcast(axes: [Int])
        case transpose(order: [Int])
        case slice(start: [Int], strides: [Int])
        case concatenate(axis: Int)
        /// The last axis has the elements at these places.
        case gather(places: [Int32])
        case reduce(Value.Reduction, axes: [Int])
        /// Each list has the axes of both operands.
        case product(contracting: [[Int]], batching: [[Int]])
        /// Of images NHWC and weights OIHW, without strides, with so many zeros on both sides of the rows and of the columns.
        case convolution(padding: [Int])
    }

    /// An operation with a single result. An argument has no name.
    package struct Step {
        package let result: Value
        package let name: String
        package let operands: [Value]
        package let meaning: Meaning
    }

    private var operations: [Operation] = []

    package init() {}

    /// A value that the program is given.
    package func argument(_ type: ArrayType) -> Value { add(Operation("", [], type)) }
    package func argument(_ shape: [Int], _ element: ArrayType.Element = .float32) -> Value {
        argument(ArrayType(shape, element))
    }

    fileprivate func add(_ operation: Operation) -> Value {
        operations.append(operation)
        return Value(module: self, number: operations.count - 1, type: operation.type)
    }
}

extension StableHLOModule.Operation {
    fileprivate init(
        _ name: String, _ operands: [StableHLOModule.Value], _ type: ArrayType, _ attributes: String = "",
        region: String = "", meaning: StableHLOModule.Meaning = .none
    ) {
        self.init(
            name: name, operands: operands.map(\.number), attributes: attributes, region: region, types: [type],
            meaning: meaning)
    }
}

// MARK: - Printing

extension StableHLOModule {
    /// The text of a program that computes `results` from `arguments`. It has only the operations that this takes.
    ///
    /// Arguments can also be values in the middle of a computation. So one computation can become several programs, with work
    /// of the host between them; see ``values(neededFor:from:)``.
    ///
    /// `reusing` names results that take over the memory of an argument, by the numbers of both. The argument is gone after a
    /// run.
    ///
    /// Traps: if the results need an argument that is not given.
    package func text(arguments: [Value], results: [Value], reusing: [(argument: Int, result: Int)] = []) -> String {
        let given = Set(arguments.map(\.number))
        let needed = search(results, until: given.contains).inside
        let signature = arguments.enumerated().map { index, value in
            let result = reusing.first { $0.argument == index }?.result
            return "%\(value.number): \(value.type)" + (result.map { " {tf.aliasing_output = \($0) : i32}" } ?? "")
        }
        let body = needed.map(line)
        let types = results.map(\.type.description).joined(separator: ", ")
        return """
            module {
              func.func public @main(\(signature.joined(separator: ", "))) -> (\(types)) {
            \(body.joined(separator: "\n"))
                "func.return"(\(results.map { "%\($0.number)" }.joined(separator: ", "))) : (\(types)) -> ()
              }
            }
            """
    }

    /// The generic form, which is the same for all operations.
    private func line(_ number: Int) -> String {
        let operation = operations[number]
        precondition(!operation.name.isEmpty, "StableHLOModule.text: argument %\(number) is not given")
        let operands = operation.operands.map { "%\($0)" + (operation.part.map { "#\($0)" } ?? "") }
        let types = operation.operands.map { operations[$0].types[operation.part ?? 0].description }
        let region = operation.region.isEmpty ? "" : " (\(operation.region))"
        let attributes = operation.attributes.isEmpty ? "" : " <{\(operation.attributes)}>"
        let results = operation.types.map(\.description).joined(separator: ", ")
        return """
                %\(number)\(operation.types.count > 1 ? ":\(operation.types.count)" : "") = \
            "\(operation.name)"(\(operands.joined(separator: ", ")))\(attributes)\(region) : \
            (\(types.joined(separator: ", "))) -> \(operation.types.count > 1 ? "(\(results))" : results)
            """
    }

    /// The operations that `results` need, in order, and the values behind which `isEnd` lets the search look no further.
    private func search(_ results: [Value], until isEnd: (Int) -> Bool) -> (inside: [Int], ends: [Int]) {
        var isNeeded = [Bool](repeating: false, count: operations.count)
        for result in results { isNeeded[result.number] = true }
        var (inside, ends): ([Int], [Int]) = ([], [])
        // Operands come before the operations that use them.
        for number in operations.indices.reversed() where isNeeded[number] {
            if isEnd(number) {
                ends.append(number)
            } else {
                inside.append(number)
                for operand in operations[number].operands + operations[number].captures { isNeeded[operand] = true }
            }
        }
        return (inside.reversed(), ends.reversed())
    }

    private func value(_ number: Int) -> Value { Value(module: self, number: number, type: operations[number].type) }

    /// The arguments that results need, in the order in which they were made.
    package func arguments(neededFor results: [Value], given: [Value] = []) -> [Value] {
        let given = Set(given.map(\.number))
        return search(results, until: given.contains).inside.filter { operations[$0].name.isEmpty }.map(value)
    }

    /// The operations that a result needs, in order.
    package func steps(neededFor result: Value) -> [Step] {
        search([result]) { _ in false }.inside.map { number in
            let operation = operations[number]
            return Step(
                result: value(number), name: operation.name, operands: operation.operands.map(value),
                meaning: operation.meaning)
        }
    }

    /// A number that is equal for equal computations within this process.
    package var fingerprint: Int { operations.hashValue }

    /// How many values there are. Values that come later have no place before this one.
    package var valueCount: Int { operations.count }

    /// Cuts a computation in two: which of the first `count` values do `results` need? A first program returns them, and a
    /// second one takes them as arguments.
    ///
    /// Constants and copies in another form are left out if the second program can make them from something that is no
    /// larger.
    package func values(neededFor results: [Value], from count: Int) -> [Value] {
        search(results) { $0 < count && !isCheap(operations[$0]) }.ends.map(value)
    }

    private func isCheap(_ operation: Operation) -> Bool {
        switch operation.name {
        case _ where operation.part != nil: false
        case "stablehlo.constant", "stablehlo.iota": true
        case "stablehlo.reshape", "stablehlo.broadcast_in_dim", "stablehlo.convert":
            operations[operation.operands[0]].type.byteCount <= operation.type.byteCount
        default: false
        }
    }
}

// MARK: - Constants

extension StableHLOModule {
    /// An array of equal numbers.
    package func constant(_ value: Float, _ type: ArrayType) -> Value {
        // Floating-point numbers are written as bits, because MLIR does not read every form in which Swift writes them.
        let text =
            switch type.element {
            case .float32: "0x" + hexadecimal(value.bitPattern, digits: 8)
            case .bfloat16: "0x" + hexadecimal(roundedToBFloat16(value), digits: 4)
            case .int32: "\(Int32(value))"
            case .boolean: "\(value != 0)"
            }
        return add(
            Operation("stablehlo.constant", [], type, "value = dense<\(text)> : \(type)", meaning: .constant(value)))
    }

    private func hexadecimal(_ bits: UInt32, digits: Int) -> String {
        let text = String(bits, radix: 16, uppercase: true)
        return String(repeating: "0", count: digits - text.count) + text
    }

    /// To nearest even.
    private func roundedToBFloat16(_ value: Float) -> UInt32 {
        value.isNaN ? 0x7FC0 : (value.bitPattern + 0x7FFF + (value.bitPattern >> 16 & 1)) >> 16
    }

    /// The place of each element along an axis.
    package func iota(_ type: ArrayType, axis: Int) -> Value {
        add(Operation("stablehlo.iota", [], type, "iota_dimension = \(axis) : i64"))
    }
}

// MARK: - Elementwise

extension StableHLOModule.Value {
    private func make(
        _ name: String, _ operands: [Self], _ type: ArrayType, _ attributes: String = "", region: String = "",
        dialect: String = "stablehlo", meaning: StableHLOModule.Meaning = .none
    ) -> Self {
        precondition(operands.allSatisfy { $0.module === module }, "\(name): values of several modules")
        return module.add(.init("\(dialect).\(name)", operands, type, attributes, region: region, meaning: meaning))
    }

    private func elementwise(_ name: String, _ other: Self) -> Self {
        precondition(type == other.type, "\(name): \(type) and \(other.type)")
        return make(name, [self, other], type)
    }

    package static func + (a: Self, b: Self) -> Self { a.elementwise("add", b) }
    package static func - (a: Self, b: Self) -> Self { a.elementwise("subtract", b) }
    package static func * (a: Self, b: Self) -> Self { a.elementwise("multiply", b) }
    package static func / (a: Self, b: Self) -> Self { a.elementwise("divide", b) }
    package func maximum(_ other: Self) -> Self { elementwise("maximum", other) }
    package func minimum(_ other: Self) -> Self { elementwise("minimum", other) }

    // With a number for each element.
    package static func + (a: Self, b: Float) -> Self { a + a.module.constant(b, a.type) }
    package static func - (a: Self, b: Float) -> Self { a - a.module.constant(b, a.type) }
    package static func - (a: Float, b: Self) -> Self { b.module.constant(a, b.type) - b }
    package static func * (a: Self, b: Float) -> Self { a * a.module.constant(b, a.type) }
    package static func / (a: Float, b: Self) -> Self { b.module.constant(a, b.type) / b }
    package func maximum(_ other: Float) -> Self { maximum(module.constant(other, type)) }
    package func minimum(_ other: Float) -> Self { minimum(module.constant(other, type)) }

    package static prefix func - (x: Self) -> Self { x.make("negate", [x], x.type) }
    package func exponential() -> Self { make("exponential", [self], type) }
    package func log() -> Self { make("log", [self], type) }
    package func sqrt() -> Self { make("sqrt", [self], type) }
    /// 1 / √x.
    package func rsqrt() -> Self { make("rsqrt", [self], type) }
    /// 1 / (1 + e^-x).
    package func logistic() -> Self { make("logistic", [self], type) }
    package func tanh() -> Self { make("tanh", [self], type) }
    /// The error function. Φ(x) = (1 + erf(x / √2)) / 2. It comes from CHLO, which XLA reads beside StableHLO.
    package func erf() -> Self { make("erf", [self], type, dialect: "chlo") }
    package func floor() -> Self { make("floor", [self], type) }
    package func power(_ exponent: Self) -> Self { elementwise("power", exponent) }
    package func sine() -> Self { make("sine", [self], type) }
    package func cosine() -> Self { make("cosine", [self], type) }

    package enum Comparison: String { case equal = "EQ", less = "LT", lessOrEqual = "LE" }

    /// A boolean for each element.
    package func compare(_ comparison: Comparison, _ other: Self) -> Self {
        precondition(type == other.type, "compare: \(type) and \(other.type)")
        return make(
            "compare", [self, other], ArrayType(shape, .boolean),
            "comparison_direction = #stablehlo<comparison_direction \(comparison.rawValue)>")
    }

    /// Of two values, the first where this one is true, and the second elsewhere.
    package func select(_ whereTrue: Self, _ elsewhere: Self) -> Self {
        precondition(
            type == ArrayType(whereTrue.shape, .boolean) && whereTrue.type == elsewhere.type,
            "select: \(type), \(whereTrue.type) and \(elsewhere.type)")
        return make("select", [self, whereTrue, elsewhere], whereTrue.type)
    }

    /// The same numbers in another type, rounded to nearest even.
    package func convert(_ element: ArrayType.Element) -> Self {
        type.element == element ? self : make("convert", [self], ArrayType(shape, element))
    }
}

// MARK: - Shape

extension StableHLOModule.Value {
    private func list(_ name: String, _ numbers: [Int]) -> String {
        "\(name) = array<i64" + (numbers.isEmpty ? "" : ": ") + numbers.map(String.init).joined(separator: ", ") + ">"
    }

    /// The same elements in the same order.
    package func reshape(_ shape: [Int]) -> Self {
        let result = ArrayType(shape, type.element)
        precondition(result.count == type.count, "reshape: \(type) to \(result)")
        return self.shape == shape ? self : make("reshape", [self], result)
    }

    /// Repeats the elements along new axes. Axis i becomes axis `axes[i]` of the result. An axis of size 1 may grow.
    package func broadcastInDim(_ shape: [Int], axes: [Int]) -> Self {
        precondition(
            axes.count == self.shape.count && zip(axes, self.shape).allSatisfy { $1 == 1 || shape[$0] == $1 },
            "broadcastInDim: \(type) to \(shape) along \(axes)")
        return make(
            "broadcast_in_dim", [self], ArrayType(shape, type.element), list("broadcast_dimensions", axes),
            meaning: .broadcast(axes: axes))
    }

    /// Axis `order[i]` becomes axis i.
    package func transpose(_ order: [Int]) -> Self {
        precondition(order.sorted() == Array(shape.indices), "transpose: \(type) by \(order)")
        return make(
            "transpose", [self], ArrayType(order.map { shape[$0] }, type.element), list("permutation", order),
            meaning: .transpose(order: order))
    }

    /// A part of one axis.
    package func slice(_ range: Range<Int>, axis: Int, stride: Int = 1) -> Self {
        precondition(
            range.lowerBound >= 0 && range.upperBound <= shape[axis], "slice: \(range) of axis \(axis) of \(type)")
        var (start, limit, strides) = (shape.map { _ in 0 }, shape, shape.map { _ in 1 })
        (start[axis], limit[axis], strides[axis]) = (range.lowerBound, range.upperBound, stride)
        var result = shape
        result[axis] = (range.count + stride - 1) / stride
        return make(
            "slice", [self], ArrayType(result, type.element),
            [list("start_indices", start), list("limit_indices", limit), list("strides", strides)].joined(
                separator: ", "), meaning: .slice(start: start, strides: strides))
    }

    /// The columns of a matrix that are at these places, in this order.
    package func gather(columns places: [Int32]) -> Self {
        precondition(
            shape.count == 2 && places.allSatisfy { (0..<shape[1]).contains(Int($0)) }, "gather: outside of \(type)")
        let placesType = ArrayType([places.count, 1], .int32)
        let rows = places.map { "[\($0)]" }.joined(separator: ", ")
        let constant = module.add(
            .init("stablehlo.constant", [], placesType, "value = dense<[\(rows)]> : \(placesType)"))
        let axes = "offset_dims = [0], collapsed_slice_dims = [1], start_index_map = [1], index_vector_dim = 1"
        return make(
            "gather", [self, constant], ArrayType([shape[0], places.count], type.element),
            "dimension_numbers = #stablehlo.gather<\(axes)>, \(list("slice_sizes", [shape[0], 1]))",
            meaning: .gather(places: places))
    }

    /// Puts zeros around the elements, and between them: for each axis before the first, behind the last and between two
    /// neighbours. Negative numbers before and behind take elements away.
    package func pad(low: [Int], high: [Int], interior: [Int]) -> Self {
        let result = shape.indices.map { low[$0] + shape[$0] + max(shape[$0] - 1, 0) * interior[$0] + high[$0] }
        return make(
            "pad", [self, module.constant(0, ArrayType([], type.element))], ArrayType(result, type.element),
            [
                list("edge_padding_low", low), list("edge_padding_high", high), list("interior_padding", interior),
            ].joined(separator: ", "))
    }

    package func reverse(_ axes: [Int]) -> Self { make("reverse", [self], type, list("dimensions", axes)) }
}

extension StableHLOModule {
    /// Joins values along an axis.
    ///
    /// Traps: without a value, or if the other axes differ.
    package func concatenate(_ parts: [Value], axis: Int) -> Value {
        precondition(!parts.isEmpty, "concatenate: nothing")
        var shape = parts[0].shape
        shape[axis] = parts.reduce(0) { $0 + $1.shape[axis] }
        for part in parts {
            var other = part.shape
            other[axis] = shape[axis]
            precondition(other == shape, "concatenate: \(parts.map(\.type)) along \(axis)")
        }
        return add(
            Operation(
                "stablehlo.concatenate", parts, ArrayType(shape, parts[0].type.element), "dimension = \(axis) : i64",
                meaning: .concatenate(axis: axis)))
    }
}

extension StableHLOModule.Value {
    /// The places of a part that begins at `start` of one axis: a number for each axis.
    private func places(_ start: Self, axis: Int) -> [Self] {
        precondition(start.type == ArrayType([], .int32), "a part that begins at \(start.type)")
        return shape.indices.map { $0 == axis ? start : module.constant(0, start.type) }
    }

    /// `count` elements of one axis, from one that the program computes.
    package func dynamicSlice(from start: Self, count: Int, axis: Int) -> Self {
        var sizes = shape
        sizes[axis] = count
        return make(
            "dynamic_slice", [self] + places(start, axis: axis), ArrayType(sizes, type.element),
            list("slice_sizes", sizes))
    }

    /// Replaces elements of one axis, from one that the program computes.
    package func dynamicUpdateSlice(_ part: Self, from start: Self, axis: Int) -> Self {
        make("dynamic_update_slice", [self, part] + places(start, axis: axis), type)
    }
}

// MARK: - Loops

extension StableHLOModule {
    /// Computes `count` rounds, one after the other. So the arrays inside a round need memory only once.
    ///
    /// `body` is called once, to write a round down. It is given the number of the round, an int32, and what the round before has
    /// returned, which is `start` at first. It can also read values from outside.
    package func loop(_ count: Int, _ start: [Value], _ body: (Value, [Value]) -> [Value]) -> [Value] {
        let start = [constant(0, ArrayType([], .int32))] + start
        let state = start.map { argument($0.type) }
        let round = state[0]
        let next = [round + 1] + body(round, Array(state.dropFirst()))
        precondition(next.map(\.type) == start.map(\.type), "loop: \(next.map(\.type)) after \(start.map(\.type))")

        var captures: [Int] = []
        func region(_ results: [Value]) -> String {
            let (inside, ends) = search(results) { $0 < round.number + start.count }
            let own = Set(state.map(\.number))
            captures += ends.filter { !own.contains($0) }
            let arguments = state.map { "%\($0.number): \($0.type)" }.joined(separator: ", ")
            let values = results.map { "%\($0.number)" }.joined(separator: ", ")
            let types = results.map(\.type.description).joined(separator: ", ")
            return """
                { ^first(\(arguments)):
                \(inside.map(line).joined(separator: "\n"))
                    "stablehlo.return"(\(values)) : (\(types)) -> () }
                """
        }
        let regions = [region([round.compare(.less, constant(Float(count), round.type))]), region(next)]
        let loop = operations.count
        operations.append(
            Operation(
                name: "stablehlo.while", operands: start.map(\.number), attributes: "",
                region: regions.joined(separator: ", "), captures: captures, types: start.map(\.type)))
        // A copy of each result, so that all later operations read a value with a name of its own.
        return start.indices.dropFirst().map { part in
            add(
                Operation(
                    name: "stablehlo.reshape", operands: [loop], attributes: "", region: "", part: part,
                    types: [start[part].type]))
        }
    }
}

// MARK: - Sums and products

extension StableHLOModule {
    /// How a convolution moves over the image, for each axis of the image.
    package struct Window {
        /// Zeros before and behind the image; negative numbers cut it.
        package var padding: [(Int, Int)]
        package var strides: [Int]
        /// The distance between two neighbours of the image, with zeros between them; and the same for the kernel.
        package var imageDilation, kernelDilation: [Int]

        package init(
            padding: [(Int, Int)], strides: [Int] = [1, 1], imageDilation: [Int] = [1, 1],
            kernelDilation: [Int] = [1, 1]
        ) {
            (self.padding, self.strides) = (padding, strides)
            (self.imageDilation, self.kernelDilation) = (imageDilation, kernelDilation)
        }
    }
}

extension StableHLOModule.Value {
    package enum Reduction: String { case add, maximum }

    /// Adds up the elements along some axes, or takes the largest. The axes vanish.
    package func reduce(_ reduction: Reduction, over axes: [Int]) -> Self {
        let result = shape.indices.filter { !axes.contains($0) }.map { shape[$0] }
        let number = ArrayType([], type.element)
        let least = type.element == .int32 ? Float(Int32.min) : -.infinity
        let start = module.constant(reduction == .add ? 0 : least, number)
        let region = """
            { ^first(%a: \(number), %b: \(number)): \
            %c = "stablehlo.\(reduction.rawValue)"(%a, %b) : (\(number), \(number)) -> \(number) \
            "stablehlo.return"(%c) : (\(number)) -> () }
            """
        return make(
            "reduce", [self, start], ArrayType(result, type.element), list("dimensions", axes), region: region,
            meaning: .reduce(reduction, axes: axes))
    }

    /// Float32 products use all digits. Without this, a GPU drops some.
    private var precision: String {
        let precision = "#stablehlo<precision \(type.element == .float32 ? "HIGHEST" : "DEFAULT")>"
        return "precision_config = [\(precision), \(precision)]"
    }

    /// Sums of products along `contracting` axes, for each place along the `batching` ones. The result has the batching axes,
    /// then the others of this value, then the others of the second one.
    ///
    /// `element` is the type of the result. Sums are float32 in any case.
    package func dotGeneral(
        _ other: Self, contracting: ([Int], [Int]), batching: ([Int], [Int]) = ([], []),
        result element: ArrayType.Element? = nil
    ) -> Self {
        func sizes(_ value: Self, _ axes: [Int]) -> [Int] { axes.map { value.shape[$0] } }
        func others(_ value: Self, _ axes: [Int]) -> [Int] { value.shape.indices.filter { !axes.contains($0) } }
        precondition(
            type.element == other.type.element && sizes(self, contracting.0) == sizes(other, contracting.1)
                && sizes(self, batching.0) == sizes(other, batching.1),
            "dotGeneral: \(type) and \(other.type) along \(contracting), \(batching)")
        let result =
            sizes(self, batching.0) + sizes(self, others(self, contracting.0 + batching.0))
            + sizes(other, others(other, contracting.1 + batching.1))
        let axes = """
            lhs_batching_dimensions = \(batching.0), rhs_batching_dimensions = \(batching.1), \
            lhs_contracting_dimensions = \(contracting.0), rhs_contracting_dimensions = \(contracting.1)
            """
        return make(
            "dot_general", [self, other], ArrayType(result, element ?? type.element),
            "dot_dimension_numbers = #stablehlo.dot<\(axes)>, \(precision)",
            meaning: .product(contracting: [contracting.0, contracting.1], batching: [batching.0, batching.1]))
    }

    /// Moves a kernel over an image.
    ///
    /// `axes` gives the order of the axes, a letter or digit for each. `0` and `1` are height and width. `b` is the batch and
    /// `f` the channels; a kernel has input channels `i` and output channels `o`. So `("b01f", "oi01", "b01f")` is for images
    /// NHWC and weights of PyTorch. With several `groups`, each part of the output channels sees only its part of the input
    /// channels.
    package func convolution(
        _ kernel: Self, axes: (image: String, kernel: String, result: String), _ window: StableHLOModule.Window,
        groups: Int = 1
    ) -> Self {
        if window.padding.contains(where: { $0.0 < 0 || $0.1 < 0 }) {
            // XLA's plugin for CPUs reads beside an image that is cut (openxla/xla issue 48713). So we cut it first.
            func each(_ value: (Int) -> Int) -> [Int] {
                axes.image.map { $0 == "0" ? value(0) : $0 == "1" ? value(1) : 0 }
            }
            let image = pad(
                low: each { window.padding[$0].0 }, high: each { window.padding[$0].1 },
                interior: each { window.imageDilation[$0] - 1 })
            let rest = StableHLOModule.Window(
                padding: [(0, 0), (0, 0)], strides: window.strides, kernelDilation: window.kernelDilation)
            return image.convolution(kernel, axes: axes, rest, groups: groups)
        }
        func size(_ value: Self, _ axes: String, _ axis: Character) -> Int {
            guard let place = Array(axes).firstIndex(of: axis) else { preconditionFailure("convolution: \(axes)") }
            return value.shape[place]
        }
        precondition(
            type.element == kernel.type.element
                && size(self, axes.image, "f") == groups * size(kernel, axes.kernel, "i"),
            "convolution: \(type) and \(kernel.type) by \(axes)")
        func extent(_ index: Int) -> Int {
            let axis = Character("\(index)")
            let image = (size(self, axes.image, axis) - 1) * window.imageDilation[index] + 1
            let taps = (size(kernel, axes.kernel, axis) - 1) * window.kernelDilation[index] + 1
            return (image + window.padding[index].0 + window.padding[index].1 - taps) / window.strides[index] + 1
        }
        let result = axes.result.map { axis in
            switch axis {
            case "b": size(self, axes.image, "b")
            case "f": size(kernel, axes.kernel, "o")
            default: extent(axis == "0" ? 0 : 1)
            }
        }
        func order(_ axes: String) -> String { "[" + axes.map(String.init).joined(separator: ", ") + "]" }
        let padding = window.padding.map { "[\($0), \($1)]" }.joined(separator: ", ")
        let isPlain =
            axes == ("b01f", "oi01", "b01f") && groups == 1 && window.padding.allSatisfy { $0.0 == $0.1 }
            && (window.strides + window.imageDilation + window.kernelDilation).allSatisfy { $0 == 1 }
        return make(
            "convolution", [self, kernel], ArrayType(result, type.element),
            [
                "batch_group_count = 1 : i64", "feature_group_count = \(groups) : i64",
                "dimension_numbers = #stablehlo.conv<\(order(axes.image))x\(order(axes.kernel))->\(order(axes.result))>",
                "padding = dense<[\(padding)]> : tensor<\(window.padding.count)x2xi64>",
                list("window_strides", window.strides), list("lhs_dilation", window.imageDilation),
                list("rhs_dilation", window.kernelDilation), precision,
            ].joined(separator: ", "), meaning: isPlain ? .convolution(padding: window.padding.map(\.0)) : .none)
    }
}
