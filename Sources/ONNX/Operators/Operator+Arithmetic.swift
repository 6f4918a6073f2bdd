import DMDKernels
import DMDTensors

extension Operator {
    static let arithmetic: Table = [
        "Sqrt": unary(.squareRoot), "Exp": unary(.exponential), "Log": unary(.logarithm), "Sin": unary(.sine),
        "Cos": unary(.cosine), "Tanh": unary(.tanh), "Erf": unary(.erf), "Sigmoid": unary(.logistic),
        "Softplus": unary(.softplus), "Mish": unary(.mish), "Abs": unary(.absolute), "Floor": unary(.floor),
        "Add": chain(.add), "Sum": chain(.add), "Sub": chain(.subtract), "Mul": chain(.multiply), "Pow": chain(.power),
        "Min": chain(.minimum), "Max": chain(.maximum), "And": chain(.minimum), "Or": chain(.maximum),
        "Div": { n, b in
            try b.cast(b.map(.divide, n[0].type.isWhole ? n[0].typed(.float64) : n[0], n[1]), to: n[0].type)
        },
        "Mod": { n, b in try b.remainder(n[0], n[1], truncates: n.node.integer("fmod") == 1) },
        "Neg": { n, b in try b.map(.multiply, n[0], -1) },
        "Reciprocal": { n, b in try b.map(.divide, b.filled(1, [], n[0].type), n[0]) },
        "Sign": { n, b in try b.sign(n[0]) },
        "Round": { n, b in try b.rounded(n[0]) },
        "Clip": { n, b in
            let raised = try n.optional(1).map { try b.map(.maximum, n[0], $0) } ?? n[0]
            return try n.optional(2).map { try b.map(.minimum, raised, $0) } ?? raised
        },
        "Cast": { n, b in try b.cast(n[0], to: NumberType(code: n.node.integer("to"))) },
        "CastLike": { n, b in
            // ONNX Runtime warns of each one that it cannot fold.
            let type = try n[1].type
            b.repairs[b.nodeIndex] = n.node.outputs.map { Node("Cast", [n.node.inputs[0]], $0, ["to": type.rawValue]) }
            return try b.cast(n[0], to: type)
        },

        "Relu": { n, b in try b.map(.maximum, n[0], 0) },
        "LeakyRelu": { n, b in try b.map(.leakyReLU, n[0], n.node.number("alpha", or: 0.01)) },
        "PRelu": { n, b in try b.map(.leakyReLU, n[0], n[1]) },
        "Elu": { n, _ in try n.elu(alpha: 1) },
        "Selu": { n, b in try b.map(.multiply, n.elu(alpha: 1.673_263_2), n.node.number("gamma", or: 1.050_701)) },
        "HardSigmoid": { n, _ in
            try n.ramp(slope: n.node.number("alpha", or: 0.2), middle: n.node.number("beta", or: 0.5))
        },
        "HardSwish": { n, b in try b.map(.multiply, n[0], n.ramp(slope: 1 / 6, middle: 0.5)) },
        "Gelu": { n, b in
            let form: GELU = try n.choice("approximate", "none", "tanh") == "tanh" ? .tanh : .exact
            return try b.activated(.layer { gelu($0[0], form) }, n[0])
        },

        "Equal": { n, b in try b.map(.equal, n[0], n[1]).typed(.bool) },
        "Less": { n, b in try b.map(.less, n[0], n[1]).typed(.bool) },
        "Greater": { n, b in try b.map(.less, n[1], n[0]).typed(.bool) },
        "LessOrEqual": { n, b in try b.not(b.map(.less, n[1], n[0])) },
        "GreaterOrEqual": { n, b in try b.not(b.map(.less, n[0], n[1])) },
        "Not": { n, b in try b.not(n[0]) },
        "IsNaN": { n, b in
            let y = try b.not(b.map(.equal, n[0], n[0]))
            b.origins[y] = try .isNaN(n[0])
            return y
        },
        "IsInf": { n, b in
            try [("detect_positive", Double.infinity), ("detect_negative", -.infinity)].reduce(b.filled(0, n[0].sizes))
            {
                try n.node.integer($1.0, or: 1) == 0 ? $0 : b.map(.add, $0, b.map(.equal, n[0], $1.1))
            }.typed(.bool)
        },
        "Where": { n, b in
            // Before set 23, this is how attention treats a query whose keys are all masked.
            if case .isNaN(let weights) = try b.origins[n[0]], case .softmax(let scores) = b.origins[weights],
                try weights == n[2], try n[1].count == 1, try n[1].rank <= weights.rank
            {
                return try b.softmax(scores, where: b.leavesKey(scores), otherwise: n[1])
            }
            return try b.chosen(n[0], n[1], n[2])
        },
    ]

    static let reductions: Table = [
        "ReduceSum": { n, b in try n.reducing { try b.reduced($0, over: $1) } },
        "ReduceMean": { n, b in try n.reducing { try b.mean($0, over: $1) } },
        "ReduceL2": { n, b in try n.reducing { try b.map(.squareRoot, b.reduced($0, times: $0, over: $1)) } },
        "ReduceMax": { n, _ in try n.extremes(sign: 1) },
        "ReduceMin": { n, _ in try n.extremes(sign: -1) },
        "ReduceProd": { n, b in
            try n.reducing { x, axes in
                try axes.reduce(x) { x, axis in
                    try require(x.sizes[axis] <= 1024, "it has more than 1,024 factors")
                    return try (0..<x.sizes[axis]).reduce(b.filled(1, x.sliced(axis, 0..<1).sizes, x.type)) {
                        try b.map(.multiply, $0, x.sliced(axis, $1..<$1 + 1))
                    }
                }
            }
        },
        "GlobalAveragePool": { n, b in try b.mean(n[0], over: Array(n[0].sizes.indices.dropFirst(2))) },
        "Softmax": { n, b in try b.softmax(n[0], axis: n.axis(or: -1)) },
    ]

    private static func unary(_ function: ElementFunction) -> Table.Value { { n, b in try b.map(function, n[0]) } }

    private static func chain(_ function: ElementFunction) -> Table.Value {
        { n, b in try n.inputs.indices.dropFirst().reduce(n[0]) { try b.map(function, $0, n[$1]) } }
    }

    /// A straight line, cut at 0 and 1.
    private func ramp(slope: Double, middle: Double) throws -> View {
        let line = try builder.map(.add, builder.map(.multiply, self[0], slope), middle)
        return try builder.map(.minimum, builder.map(.maximum, line, 0), 1)
    }

    private func elu(alpha: Double) throws -> View { try builder.map(.elu, self[0], node.number("alpha", or: alpha)) }

    /// The maxima, or with the sign -1 the minima. Those of no elements are the opposite end of all values.
    private func extremes(sign: Double) throws -> View {
        try reducing { x, axes in
            guard x.count > 0 else {
                let sizes = x.sizes.indices.map { axes.contains($0) ? 1 : x.sizes[$0] }
                return try builder.filled(x.type == .bool ? max(0, -sign) : -sign * .infinity, sizes, x.type)
            }
            return try builder.map(.multiply, builder.largest(builder.map(.multiply, x, sign), over: axes), sign)
        }
    }

    private func reducing(_ reduce: (View, [Int]) throws -> View) throws -> View {
        let (x, given) = (try self[0], try axes(1) ?? [])
        let axes = try given.isEmpty && node.integer("noop_with_empty_axes") == 0 ? Array(x.sizes.indices) : given
        let y = try reduce(x, axes)
        return try node.integer("keepdims", or: 1) == 1
            ? y : y.transposed(x.sizes.indices.filter { !axes.contains($0) })
    }
}

extension PlanBuilder {
    func not(_ x: View) throws -> View { try map(.equal, x, 0).typed(.bool) }

    fileprivate func sign(_ x: View) throws -> View {
        try map(.subtract, map(.less, filled(0, [], x.type), x), map(.less, x, 0))
    }

    /// Halves go to the even neighbour.
    fileprivate func rounded(_ x: View) throws -> View {
        let below = try map(.floor, x)
        let (rest, isOdd) = (try map(.subtract, x, below), try remainder(below, filled(2), truncates: false))
        return try map(
            .add, below, map(.add, map(.less, filled(0.5), rest), map(.masked, isOdd, map(.equal, rest, 0.5))))
    }

    /// It has the sign of `x` if the division `truncates`, and otherwise that of the divisor.
    fileprivate func remainder(_ x: View, _ divisor: View, truncates: Bool) throws -> View {
        let quotient = try map(.divide, x.typed(.float64), divisor)
        var whole = try truncates ? cast(quotient, to: .int64) : map(.floor, quotient)
        if x.type.isWhole || uniform(divisor)?.isFinite == true {
            return try map(.subtract, x, map(.multiply, whole, divisor))
        }
        // An infinite divisor makes the quotient 0, also where it is negative, and must not be multiplied by 0.
        if !truncates {
            let isNegative = try map(.less, map(.multiply, sign(x), divisor), 0)
            whole = try map(.subtract, whole, map(.masked, isNegative, not(whole)))
        }
        return try map(.subtract, x, map(.masked, map(.multiply, whole, divisor), whole))
    }

    func cast(_ x: View, to type: NumberType) throws -> View {
        if type == x.type { return x }
        if type == .bool { return try not(not(x)) }
        if type.isWhole, !x.type.isWhole {
            return try map(.multiply, map(.floor, map(.absolute, x)), sign(x)).typed(type)
        }
        return try type == .float32 && buffers[x.buffer].numbers != nil ? map(.identity, x.typed(type)) : x.typed(type)
    }

    /// The maxima with a gradient, which equal elements share.
    func largest(_ x: View, over axes: [Int]) throws -> View {
        let areLargest = try map(.equal, x, reduced(x, over: axes, .maximum))
        return try map(.divide, reduced(map(.masked, x, areLargest), over: axes), reduced(areLargest, over: axes))
    }
}
