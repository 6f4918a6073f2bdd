import DMDFiles

extension Graph {
    /// Throws if the exporter has changed, merged or renamed parameters, so that a student's would not fit the user's class.
    func checkExport() throws {
        let names = Set(initializers.map(\.name)).subtracting(inputs.map(\.unconditionalName))
        let floats = initializers.filter { !$0.type.isWhole }.map(\.name)
        let lost = listedParameters.filter { !names.contains($0) }
        if !lost.isEmpty, !kinds.isEmpty || !listedParameters.contains(where: names.contains),
            names.contains(where: { kinds[$0] == nil })
        {
            throw ONNXError.badExport("the exporter has optimised the parameters \(lost.listed(most: 3)) away")
        }
        let merged = nodes.filter { $0.operation == "Identity" && $0.inputs.contains(where: names.contains) }
        let changed = floats.filter { $0.hasPrefix("onnx::") } + merged.flatMap(\.outputs).filter { $0.contains(".") }
        guard !kinds.isEmpty || changed.isEmpty else {
            throw ONNXError.badExport("the exporter has folded or merged the parameters \(changed.listed(most: 3))")
        }
        if let node = try nodes.first(where: { try $0.integer("training_mode") != 0 }) {
            throw ONNXError.badExport("\(node.operation) in \(node.module) is in training mode")
        }
    }

    /// The initializers that are trained, without those that `frozen` names, or whose module it names.
    func parameters(frozen: [String]) throws -> [StoredArray] {
        func has(_ part: String, _ name: String) -> Bool { name == part || name.hasPrefix(part + ".") }
        for part in frozen {
            try require(
                (initializers.map(\.name) + listedParameters).contains { has(part, $0) },
                "it has no \(part), which network.frozen names; it has \(initializers.map(\.name).listed(most: 5))")
        }
        let shaping = shapingValues
        // Other exporters than PyTorch also store the scalars of formulas as initializers.
        let trained = initializers.filter { array in
            !array.type.isWhole && shaping.contains(array.name) && !frozen.contains { has($0, array.name) }
                && array.count > (producer == "pytorch" ? 0 : 1) && (kinds.isEmpty || kinds[array.name] == "PARAMETER")
        }
        if let wide = trained.first(where: { $0.type != .float32 }) {
            throw ONNXError.badExport("\(wide.name) is float64")
        }
        try require(
            !trained.isEmpty || frozen.isEmpty,
            "it has no parameters to train, because all that its output depends on are frozen; take some out of network.frozen, "
                + "or in Python call requires_grad_() on them")
        guard !trained.isEmpty else { throw ONNXError.badExport("it has no parameters to train") }
        try require(
            trained.reduce(0) { $0 + $1.count } <= Limit.weights,
            "it is beyond the limit of \(NumberText.count(Limit.weights)) weights")
        return trained
    }

    /// All values but settings, statistics, and random frequencies. Files do not record `requires_grad`, so a frequency is what
    /// reaches only sines and cosines, through views and arithmetic.
    private var shapingValues: Set<String> {
        let passing: Set = [
            "Add", "Sub", "Mul", "Div", "Cast", "CastLike", "Identity", "Reshape", "Unsqueeze", "Squeeze", "Expand",
            "Slice",
            "Transpose",
        ]
        let readCounts = [
            "Sin": 0, "Cos": 0, "Shape": 0, "CastLike": 1, "Dropout": 1, "Resize": 1, "BatchNormalization": 3,
        ]
        var shaping: Set = [output.name]
        for node in nodes.reversed() where !passing.contains(node.operation) || !shaping.isDisjoint(with: node.outputs)
        {
            shaping.formUnion(node.inputs.prefix(readCounts[node.operation] ?? node.inputs.count))
        }
        return shaping
    }
}
