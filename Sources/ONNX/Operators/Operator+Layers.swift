import DMDKernels

extension Operator {
    static let layers: Table = [
        "MatMul": { n, b in try b.matrixProduct(n[0], n[1]) },
        "Gemm": { n, b in
            let (turnsA, turnsB) = (try n.node.integer("transA") == 1, try n.node.integer("transB") == 1)
            let product = try b.contracted(
                n[0], turnsA ? [1, 0] : [0, 1], n[1], turnsB ? [2, 1] : [1, 2], to: [0, 2])
            let addend = try b.map(.multiply, n.optional(2) ?? b.filled(0), n.node.number("beta", or: 1))
            return try b.map(.add, b.map(.multiply, product, n.node.number("alpha", or: 1)), addend)
        },
        "Einsum": { n, _ in try n.einsum() },
        "Attention": { n, _ in try n.attention() },
        "Dropout": { n, _ in
            let isTraining = try n.optional(2) != nil && n.number(2) != 0
            try require(
                !isTraining || n.optional(1) != nil && n.number(1) == 0,
                "it is in training mode, and drops units at random; export after model.eval(), and give each call of "
                    + "functional.dropout the argument training=self.training")
            return try n[0]
        },
        "GroupNormalization": { n, _ in try n.groupNorm(groups: n.node.integer("num_groups")) },
        "InstanceNormalization": { n, _ in try n.groupNorm(groups: n[0].sizes[n[0].axis(1)]) },
        "LayerNormalization": { n, _ in try n.layerNorm(centres: true) },
        "RMSNormalization": { n, _ in try n.layerNorm(centres: false) },
        "BatchNormalization": { n, b in
            let gain = try b.map(.divide, n[1], b.map(.squareRoot, b.map(.add, n[4], Double(n.epsilon))))
            return try n.affine(n[0], gain, b.map(.subtract, n[2], b.map(.multiply, n[3], gain)))
        },
    ]

    private var epsilon: Float { get throws { Float(try node.number("epsilon", or: 1e-5)) } }

    private func affine(_ x: View, _ gain: View, _ shift: View) throws -> View {
        try builder.map(
            .add, builder.map(.multiply, x, builder.byChannel(gain, of: x)), builder.byChannel(shift, of: x))
    }

    private func groupNorm(groups: Int) throws -> View {
        let y = try builder.groupNormalized(self[0], groups: groups, epsilon: epsilon)
        if groups == y.sizes[1] { builder.origins[y] = try .standardised(self[0], epsilon: epsilon) }
        // Before set 21, the weights are those of the groups.
        let weights = try [self[1], self[2]].map {
            try builder.reshaped($0, [groups, $0.count / groups]).broadcast(to: [groups, y.sizes[1] / groups])
        }
        return try affine(y, weights[0], weights[1])
    }

    private func layerNorm(centres: Bool) throws -> View {
        try builder.layerNormalized(
            self[0], from: axis(or: -1), gamma: self[1], beta: optional(2) ?? builder.filled(0), epsilon: epsilon,
            centres: centres)
    }

    private func einsum() throws -> View {
        let sides = node.text("equation", or: "").filter { $0 != " " }.split(
            separator: "->", omittingEmptySubsequences: false)
        let terms = sides.first?.split(separator: ",", omittingEmptySubsequences: false) ?? []
        try require(
            terms.count == inputs.count && (1...8).contains(terms.count) && sides.joined().count < 200,
            "its equation does not fit its inputs")
        /// The axes of an ellipsis get negative labels, which end with -1.
        func labels(_ term: Substring, dots: Int) -> [Int] {
            term.replacing("...", with: ".").utf8.flatMap {
                $0 == UInt8(ascii: ".") ? Array(-max(0, dots)..<0) : [Int($0)]
            }
        }
        let own = try terms.enumerated().map { labels($1, dots: try self[$0].rank - ($1.count - 3)) }
        let (all, dots) = (own.flatMap(\.self), -min(0, own.joined().min() ?? 0))
        let single = all.filter { label in label >= 0 && all.count { $0 == label } == 1 }.sorted()
        let wanted = sides.count > 1 ? labels(sides[1], dots: dots) : Array(-dots..<0) + single
        var (x, present) = (try self[0], own[0])
        if own.count == 1 {
            let order = wanted.compactMap(present.firstIndex)
            return try order.sorted() == Array(x.sizes.indices)
                ? x.transposed(order) : builder.contracted(x, present, builder.filled(1), [], to: wanted)
        }
        // As a matrix product, it can be a part of attention.
        if own.count == 2, wanted.count > 2, Set(wanted + present).count == wanted.count + 1,
            present.dropLast() == wanted.dropLast(),
            case let order = (wanted.dropLast(2) + present.suffix(1) + wanted.suffix(1)).compactMap(own[1].firstIndex),
            order.count == x.rank, present.count == x.rank, try order.sorted() == Array(self[1].sizes.indices)
        {
            return try builder.matrixProduct(x, self[1].transposed(order))
        }
        for index in 1..<own.count {
            let later = Set(wanted + own[(index + 1)...].joined()).intersection(present + own[index])
            let kept = index + 1 == own.count ? wanted : later.sorted()
            (x, present) = (try builder.contracted(x, present, self[index], own[index], to: kept), kept)
        }
        return x
    }

    private func attention() throws -> View {
        try refuse("softcap")
        try require(optional(4) == nil, "dmd2 does not know a cache of keys")
        func heads(_ x: View, _ attribute: String) throws -> View {
            let count = try node.integer(attribute)
            try require(x.count > 0 && (x.rank == 4 || x.rank == 3 && count > 0), "it needs three or four axes")
            return try x.rank == 4
                ? x : builder.split(x, axis: 2, into: [count, x.sizes[2] / count]).transposed([0, 2, 1, 3])
        }
        let q = try heads(self[0], "q_num_heads")
        /// Several heads of queries may share one of keys and values.
        func shared(_ index: Int) throws -> View {
            let x = try heads(self[index], "kv_num_heads")
            return try builder.selected(x, axis: 1, builder.table(q.sizes[1]) { $0 * x.sizes[1] / q.sizes[1] })
        }
        let (k, v, isCausal) = (try shared(1), try shared(2), try node.integer("is_causal") == 1)
        let scale = try node.number("scale", or: 1 / Double(q.sizes[3]).squareRoot())
        func inPieces() throws -> View {
            var scores = try builder.matrixProduct(builder.map(.multiply, q, scale), k.transposed([0, 1, 3, 2]))
            let earlier = isCausal ? try builder.triangle(of: scores, isUpper: false) : nil
            for case let mask? in [optional(3), earlier] {
                let bias =
                    try mask.type == .bool ? builder.map(.masked, builder.filled(-1e30), builder.not(mask)) : mask
                scores = try builder.map(.add, scores, bias.broadcast(to: scores.sizes))
            }
            guard var mask = optional(3) else { return try builder.matrixProduct(builder.softmax(scores, axis: 3), v) }
            if let earlier {
                mask = try builder.chosen(
                    earlier, mask, builder.filled(mask.type == .bool ? 0 : -.infinity, [], mask.type))
            }
            // A query whose keys are all masked gives zeros.
            return try builder.matrixProduct(
                builder.softmax(scores, where: builder.leavesKey(mask), otherwise: builder.filled(0)), v)
        }
        if optional(3) != nil {
            // ONNX Runtime does not broadcast a mask over the queries.
            var repaired = node
            let (sizes, mask) = (node.outputs[0] + ".sizes", node.outputs[0] + ".mask")
            repaired.inputs[3] = mask
            builder.repairs[builder.nodeIndex] = [
                Node(constant: StoredArray([q.sizes[2], 1]), sizes), Node("Expand", [node.inputs[3], sizes], mask),
                repaired,
            ]
        }
        let y =
            try (optional(3) == nil ? builder.attended(q, k, v, scale: scale, isCausal: isCausal) : nil) ?? inPieces()
        return try self[0].rank == 4
            ? y : builder.reshaped(y.transposed([0, 2, 1, 3]), [y.sizes[0], y.sizes[2], y.sizes[1] * y.sizes[3]])
    }
}
