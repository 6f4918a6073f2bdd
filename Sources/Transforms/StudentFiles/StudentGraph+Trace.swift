import DMDDevices
import DMDDiffusion
import DMDKernels
import DMDTensors

extension StudentGraph {
    /// A network's output for one example, translated from the program that its kernels write for devices. Nil if that has
    /// operations which a graph lacks, such as convolutions with a stride.
    ///
    /// `conditions` are the example's numbers, or with `areClasses` its one-hot vector; nil if the network knows none.
    func traced(
        _ denoiser: Denoiser, _ x: GraphValue, noiseLevel: Float, conditions: GraphValue?, areClasses: Bool,
        _ weights: NetworkWeights
    ) -> GraphValue? {
        // The host puts the conditions into arrays of its own. Marks show where they have gone.
        let marks = (0..<(conditions?.count ?? 0)).map { Float(bitPattern: Translation.firstMark + UInt32($0)) }
        var condition = Condition(labels: [nil], numbers: [areClasses ? [] : marks])
        if areClasses { condition.labelVectors = marks }
        let (memory, copy) = (TracedMemory(), weights.copied(precision: .float32))
        var result: TracedMemory.Value?
        DryRun.trace(into: memory) {
            let input = Tensor(uninitialized: denoiser.shape(1))
            _ = memory.argument(input.pointer, input.shape.list)
            let output = denoiser.backbone(
                Variable(input), conditioning: [noiseLevel], condition: condition,
                .frozen(copy))
            withExtendedLifetime(output) { result = memory.read(output.value.pointer, [x.count]) }
            // Packed weights belong to the dry run.
            copy.update { _ in }
        }
        guard let result else { return nil }
        var translation = Translation(input: x)
        for argument in memory.arguments { translation.add(argument, conditions: conditions) }
        for step in memory.module.steps(neededFor: result) where !step.name.isEmpty {
            guard translation.add(step) else { return nil }
        }
        return translation.value(result)
    }
}

/// Turns the steps of a program into operations of a graph. A graph's values are flat, so shapes become lists of places.
private struct Translation {
    private typealias Traced = StableHLOModule.Value

    private enum Content {
        /// A single number stands for an array of equal ones.
        case numbers([Float])
        case value(GraphValue)
    }

    /// A NaN that no computation makes.
    static let firstMark: UInt32 = 0x7FD0_0000

    private var graph: StudentGraph { input.graph }
    private let input: GraphValue
    private var contents: [Int: Content] = [:]

    init(input: GraphValue) { self.input = input }

    private static let functions: [String: StudentGraph.Function] = [
        "exponential": .exponential, "log": .logarithm, "logistic": .logistic, "sqrt": .squareRoot,
    ]
    private static let arithmetic: [String: StudentGraph.Arithmetic] = [
        "add": .add, "subtract": .subtract, "multiply": .multiply, "divide": .divide, "minimum": .minimum,
        "maximum": .maximum,
    ]

    /// The argument without a content is the network's input. The others are weights, or numbers of the host.
    mutating func add(_ argument: TracedMemory.Argument, conditions: GraphValue?) {
        guard let numbers = argument.bytes?.withUnsafeBytes({ Array($0.bindMemory(to: Float.self)) }) else {
            return contents[argument.value.id] = .value(input)
        }
        func mark(_ number: Float) -> Int? {
            let mark = Int(number.bitPattern) - Int(Self.firstMark)
            return (0..<(conditions?.count ?? 0)).contains(mark) ? mark : nil
        }
        guard let conditions, numbers.contains(where: { mark($0) != nil }) else {
            return contents[argument.value.id] = .numbers(numbers)
        }
        let all = [conditions, graph.constant(numbers.map { mark($0) == nil ? $0 : 0 })].joined()
        contents[argument.value.id] = .value(all[numbers.enumerated().map { mark($1) ?? conditions.count + $0 }])
    }

    /// Returns false if the step cannot be translated.
    mutating func add(_ step: StableHLOModule.Step) -> Bool {
        let (name, operands) = (String(step.name.split(separator: ".")[1]), step.operands)
        if case .constant(let number) = step.meaning {
            contents[step.result.id] = .numbers([number])
        } else if step.result.type.element == .int32 {
            // Only `gather` reads such numbers, and its meaning has them too.
            return name == "constant"
        } else if name == "reshape" {
            contents[step.result.id] = contents[operands[0].id]
        } else if let value = computed(step, name) {
            contents[step.result.id] = .value(value)
        }
        return contents[step.result.id] != nil
    }

    private func computed(_ step: StableHLOModule.Step, _ name: String) -> GraphValue? {
        let (operands, shape) = (step.operands, step.result.shape)
        guard let first = operands.first else { return nil }
        switch step.meaning {
        case .none, .constant:
            if let function = Self.functions[name] { return value(first).applying(function) }
            if name == "rsqrt" { return graph.constant(1) / value(first).applying(.squareRoot) }
            guard let arithmetic = Self.arithmetic[name] else { return nil }
            return value(first).applying(arithmetic, value(operands[1], mayBeSingle: true))
        case .broadcast(let axes):
            let own = zip(axes, first.shape).filter { $1 > 1 }.map(\.0)
            let (low, high) = (own.first ?? 0, own.last.map { $0 + 1 } ?? 0)
            guard shape[low..<high].reduce(1, *) == first.type.count else {
                let sizes = shape.indices.map { axis in axes.firstIndex(of: axis).map { first.shape[$0] } ?? 1 }
                let stored = Strides(sizes, order: shape.indices.filter { !axes.contains($0) } + axes)
                return stored.broadcast(to: shape).map { picked(value(first), $0.places) }
            }
            return value(first).repeated(each: shape[high...].reduce(1, *), times: shape[..<low].reduce(1, *))
        case .transpose(let order): return transposed(first, order)
        case .slice(let start, let strides):
            let part = shape.indices.reduce(Strides(first.shape)) { part, axis in
                part.sliced(axis: axis, from: start[axis], count: shape[axis], step: strides[axis])
            }
            return picked(value(first), part.places)
        case .concatenate(let axis):
            let rows = shape[..<axis].reduce(1, *)
            var (parts, places) = ([GraphValue](), [[Int]](repeating: [], count: rows))
            for operand in operands {
                let (first, length) = (parts.reduce(0) { $0 + $1.count }, operand.type.count / rows)
                for row in 0..<rows { places[row] += first + row * length..<first + (row + 1) * length }
                parts.append(numbers(operand).map { graph.constant($0) } ?? value(operand))
            }
            return picked(parts.joined(), places.flatMap(\.self))
        case .gather(let places):
            return picked(value(first), (0..<shape[0]).flatMap { row in places.map { row * first.shape[1] + Int($0) } })
        case .reduce(let reduction, let axes):
            let rows = transposed(first, first.shape.indices.filter { !axes.contains($0) } + axes)
            return rows.reduced(reduction == .add ? .sum : .maximum, length: first.type.count / step.result.type.count)
        case .product(let contracting, let batching): return product(first, operands[1], contracting, batching)
        case .convolution(let padding):
            guard let weights = numbers(operands[1]) else { return nil }
            return value(first).convolution(
                weight: Tensor(weights, Shape(operands[1].shape)),
                .init(image: Array(first.shape[1...2]), result: Array(shape[1...2]), padding: padding))
        }
    }

    private func product(_ a: Traced, _ b: Traced, _ contracting: [[Int]], _ batching: [[Int]]) -> GraphValue {
        let free = [a, b].enumerated().map { side, value in
            value.shape.indices.filter { !(contracting[side] + batching[side]).contains($0) }
        }
        func size(_ value: Traced, _ axes: [Int]) -> Int { axes.reduce(1) { $0 * value.shape[$1] } }
        let (inner, columns) = (size(a, contracting[0]), size(b, free[1]))
        let left = transposed(a, batching[0] + free[0] + contracting[0])
        if batching[0].isEmpty, let weights = numbers(b) {
            let places = b.shape.transposition(free[1] + contracting[1])
            return left.linear(weight: Tensor(places.map { weights[$0] }, Shape(columns, inner)))
        }
        return left.product(
            transposed(b, batching[1] + contracting[1] + free[1]), rows: size(a, free[0]), inner: inner,
            columns: columns)
    }

    /// All numbers of a value that is the same for each example; nil for others.
    private func numbers(_ traced: Traced) -> [Float]? {
        guard case .numbers(let numbers) = contents[traced.id] else { return nil }
        return numbers.count == 1 ? [Float](repeating: numbers[0], count: traced.type.count) : numbers
    }

    func value(_ traced: StableHLOModule.Value, mayBeSingle: Bool = false) -> GraphValue {
        switch contents[traced.id] {
        case .value(let value): value
        case .numbers(let stored): graph.constant(mayBeSingle ? stored : numbers(traced) ?? stored)
        case nil: preconditionFailure("Translation: value \(traced.id) is used before its step")
        }
    }

    private func picked(_ value: GraphValue, _ places: [Int]) -> GraphValue {
        places.elementsEqual(0..<value.count) ? value : value[places]
    }

    private func transposed(_ traced: Traced, _ order: [Int]) -> GraphValue {
        picked(value(traced), traced.shape.transposition(order))
    }
}
