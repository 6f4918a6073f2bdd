import DMDFiles

/// A node whose inputs are known. The tables of this folder turn it into operations of the builder, as the specification of ONNX
/// describes it for the operator sets 17 to 23.
struct Operator {
    typealias Table = [String: @Sendable (_ node: Operator, _ builder: PlanBuilder) throws -> View]

    let node: Node
    let builder: PlanBuilder
    let operatorSet: Int
    /// An array each, none if it is left out, or those of a sequence.
    let inputs: [[View]]

    private static let table = [arithmetic, reductions, constants, views, copies, layers, windows, sequences].reduce(
        into: Table()
    ) {
        $0.merge($1) { first, _ in first }
    }
    static let names = Set(table.keys).union(["GRU", "Split", "SplitToSequence"])

    /// The same form as ``inputs``.
    func outputs() throws -> [[View]] {
        if let lower = Self.table[node.operation] { return [[try lower(self, builder)]] }
        if node.operation == "GRU" { return try recurrentStates().map { [$0] } }
        return node.operation == "Split" ? try parts().map { [$0] } : [try parts()]
    }

    func optional(_ index: Int) -> View? { index < inputs.count ? inputs[index].first : nil }

    subscript(index: Int) -> View {
        get throws {
            guard let input = optional(index) else { throw ONNXError.unsupported("its input \(index) is missing") }
            return input
        }
    }

    /// An input that must be a constant.
    func numbers(_ index: Int) throws -> [Double] {
        guard let numbers = try builder.numbers(self[index]) else {
            throw ONNXError.unsupported("its input \(index) must be a constant of at most a million numbers")
        }
        return numbers
    }

    func number(_ index: Int) throws -> Double {
        let numbers = try numbers(index)
        try require(numbers.count == 1, "its input \(index) must be a single number")
        return numbers[0]
    }

    func integers(_ index: Int) throws -> [Int] { try numbers(index).map(\.asIndex) }

    /// The attribute `axis`, of the first input.
    func axis(or usual: Int) throws -> Int { try self[0].axis(node.integer("axis", or: usual)) }

    /// Distinct axes of the first input, from the input at `index` or the attribute `axes`; nil if neither is there.
    func axes(_ index: Int) throws -> [Int]? {
        let axes = try (optional(index) == nil ? node.integers("axes") : integers(index))?.map(self[0].axis)
        try require(axes.map { Set($0).count == $0.count } ?? true, "it has an axis twice")
        return axes
    }

    /// A text attribute with one of the `known` values. The first is the default.
    func choice(_ name: String, _ known: String...) throws -> String {
        let text = node.text(name, or: known[0])
        try require(known.contains(text), "\(name) is \(text), and dmd2 knows only \(known.listed())")
        return text
    }

    /// Throws if one of these attributes is not 0.
    func refuse(_ names: String...) throws {
        for name in names { try require(node.number(name, or: 0) == 0, "dmd2 does not know \(name)") }
    }
}

extension Graph {
    /// Throws one error for all operators that we lack.
    func checkOperators() throws {
        if let node = nodes.first(where: {
            $0.operation.hasPrefix("Random") || ["Bernoulli", "Multinomial"].contains($0.operation)
        }) {
            throw ONNXError.unsupported(
                "it draws random numbers (\(node.operation) in \(node.module)); switch off the dropping of labels or units, or give "
                    + "the denoising network itself instead of a module that adds the noise")
        }
        let unknown = Dictionary(grouping: nodes.filter { !Operator.names.contains($0.operation) }, by: \.operation)
        let texts = unknown.map { "\($0) (in \(Set($1.map(\.module)).sorted().listed(most: 4)))" }.sorted()
        try require(
            texts.isEmpty,
            "dmd2 does not know the operators \(texts.listed(most: 200)); write these modules with others, or distil from the data alone"
        )
    }

    /// Adds all nodes to a builder, and returns the values by their names. Initializers that are not `given` are constants.
    func lowered(by builder: PlanBuilder, given: [String: View]) throws -> [String: View] {
        var values = given.mapValues { [$0] }
        for array in initializers where given[array.name] == nil { values[array.name] = [try builder.constant(array)] }
        for (index, node) in nodes.enumerated() {
            builder.nodeIndex = index
            do {
                let inputs = try node.inputs.map { name in
                    try require(
                        name.isEmpty || values[name] != nil, "nothing that dmd2 knows computes its input \(name)")
                    return name.isEmpty ? [] : values[name] ?? []
                }
                let outputs = try Operator(node: node, builder: builder, operatorSet: operatorSet, inputs: inputs)
                    .outputs()
                try require(
                    outputs.joined().allSatisfy { $0.rank <= Limit.rank }, "it has more than \(Limit.rank) axes")
                values.merge(zip(node.outputs, outputs)) { $1 }
            } catch ONNXError.unsupported(let reason) {
                throw ONNXError.unsupported("\(node.operation) in \(node.module): \(reason)")
            }
        }
        return values.compactMapValues(\.first)
    }
}
