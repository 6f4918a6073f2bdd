import DMDFiles
import DMDKernels
import DMDTensors

extension Operator {
    static let constants: Table = [
        "Constant": { n, b in
            if let array = try n.node.array("value") { return try b.constant(array) }
            for (name, type) in [("value_float", NumberType.float32), ("value_int", .int64)] {
                if let number = try n.node.numbers(name) { return try b.constant(number, sizes: [], type) }
                if let numbers = try n.node.numbers(name + "s") { return try b.constant(numbers, type) }
            }
            throw ONNXError.unsupported("it has no numbers")
        },
        "ConstantOfShape": { n, b in
            try b.reshaped(b.constant(n.node.array("value") ?? StoredArray(0)), []).broadcast(to: n.integers(0))
        },
        "Shape": { n, b in
            let sizes = try n[0].sizes
            let ends = try [n.node.integer("start"), n.node.integer("end", or: sizes.count)].map {
                max(0, $0 < 0 ? $0 + sizes.count : $0)
            }
            return try b.constant(sizes.prefix(ends[1]).dropFirst(ends[0]).map(Double.init), .int64)
        },
        "Size": { n, b in try b.filled(Double(n[0].count), [], .int64) },
        "Range": { n, b in
            let (start, end, step) = (try n.number(0), try n.number(1), try n.number(2))
            let count = max(0, ((end - start) / step).rounded(.up).asIndex)
            return try b.constant(b.table(count) { start + Double($0) * step }, n[0].type)
        },
    ]

    static let views: Table = [
        "Identity": { n, _ in try n[0] },
        "Reshape": { n, _ in try n.reshape() },
        "Flatten": { n, b in
            let x = try n[0]
            let axis = try n.node.integer("axis", or: 1) == x.rank ? x.rank : n.axis(or: 1)
            return try b.reshaped(x, [x.sizes[..<axis].reduce(1, *), x.sizes[axis...].reduce(1, *)])
        },
        "Squeeze": { n, b in
            let (x, axes) = (try n[0], try n.axes(1))
            return try b.reshaped(
                x, x.sizes.indices.filter { !(axes?.contains($0) ?? (x.sizes[$0] == 1)) }.map { x.sizes[$0] })
        },
        "Unsqueeze": { n, b in
            var sizes = try n[0].sizes
            let added = try n.integers(1)
            for axis in try added.map({ try place($0, among: sizes.count + added.count) }).sorted() {
                try require(axis <= sizes.count && sizes.count < Limit.rank, "it has an axis twice, or too many")
                sizes.insert(1, at: axis)
            }
            return try b.reshaped(n[0], sizes)
        },
        "Transpose": { n, _ in
            let axes = try Array(n[0].sizes.indices)
            let order = try n.node.integers("perm") ?? axes.reversed()
            try require(order.sorted() == axes, "perm is no order of \(axes.count) axes")
            return try n[0].transposed(order)
        },
        "Expand": { n, _ in try n[0].broadcast(to: commonSizes(n[0].sizes, n.integers(1))) },
        "Slice": { n, _ in try n.slice() },
        "SequenceAt": { n, _ in
            let index = try n.number(1).asIndex
            return try n.inputs[0][place(index, among: n.inputs[0].count)]
        },
    ]

    static let copies: Table = [
        "Concat": { n, b in
            let parts = try [n[0]] + n.inputs.dropFirst().joined()
            return try b.joined(parts, axis: (parts.first { $0.count > 0 } ?? parts[0]).axis(n.node.integer("axis")))
        },
        "Tile": { n, b in
            let (x, times) = (try n[0], try n.integers(1))
            let repeated = try b.reshaped(x, x.sizes.flatMap { [1, $0] }).broadcast(
                to: zip(times, x.sizes).flatMap { [$0, $1] })
            return try b.reshaped(repeated, zip(times, x.sizes).map(*))
        },
        "DepthToSpace": { n, b in
            let (s, side) = try n.blocks()
            let (channels, areLast) = (s[1] / (side * side), try n.choice("mode", "DCR", "CRD") == "DCR")
            let blocks = try b.split(n[0], axis: 1, into: areLast ? [side, side, channels] : [channels, side, side])
            let pixels = blocks.transposed(areLast ? [0, 4, 1, 5, 2, 3] : [0, 4, 2, 5, 3, 1])
            return try b.reshaped(pixels, [s[0], s[2] * side, s[3] * side, channels]).transposed([0, 3, 1, 2])
        },
        "SpaceToDepth": { n, b in
            let (s, side) = try n.blocks()
            let blocks = try b.reshaped(n[0], [s[0], s[1], s[2] / side, side, s[3] / side, side]).transposed([
                0, 2, 4, 3, 5, 1,
            ])
            return try b.reshaped(blocks, [s[0], s[2] / side, s[3] / side, s[1] * side * side]).transposed([0, 3, 1, 2])
        },
        "Gather": { n, b in try b.gathered(n[0], axis: n.axis(or: 0), n[1]) },
        "GatherElements": { n, _ in try n.gatherElements() },
        "GatherND": { n, b in
            try n.refuse("batch_dims")
            let (rows, indices) = try n.indexedRows()
            return try b.gathered(rows, axis: 0, indices)
        },
        "ScatterElements": { n, _ in try n.scatterElements() },
        "ScatterND": { n, b in
            _ = try n.numbers(1)
            let (rows, indices) = try n.indexedRows()
            let places = try (b.numbers(indices) ?? []).map { try place($0.asIndex, among: rows.sizes[0]) }
            let updates = try b.reshaped(n[2], [indices.count] + rows.sizes.dropFirst())
            return try b.reshaped(n.scattered(updates, into: rows, axis: 0, places), n[0].sizes)
        },
        "OneHot": { n, b in
            let (hot, values) = (
                try b.oneHot(b.cast(n[0], to: .int64), rows: n.number(1).asIndex), try b.reshaped(n[2], [2])
            )
            var order = Array(0..<hot.rank - 1)
            order.insert(hot.rank - 1, at: try hot.axis(n.node.integer("axis", or: -1)))
            return try b.chosen(hot, values.sliced(0, 1..<2), values.sliced(0, 0..<1)).transposed(order)
        },
        "Trilu": { n, b in
            let diagonal = try n.optional(1) == nil ? 0 : n.number(1)
            return try b.map(
                .masked, n[0], b.triangle(of: n[0], diagonal: diagonal, isUpper: n.node.integer("upper", or: 1) == 1))
        },
        "Pad": { n, _ in try n.pad() },
        "Resize": { n, _ in try n.resize() },
    ]

    private func reshape() throws -> View {
        let (x, keepsZeros) = (try self[0], try node.integer("allowzero") == 1)
        var sizes = try integers(1).enumerated().map { $1 == 0 && !keepsZeros ? x.sizes[try x.axis($0)] : $1 }
        if let free = sizes.firstIndex(of: -1) {
            sizes[free] = 1
            sizes[free] = try x.count / max(1, Limit.count(of: sizes))
        }
        // Before set 23, a group normalisation is an instance normalisation between two reshapes.
        if case .standardised(let groups, let epsilon) = builder.origins[x],
            case .reshaped(let image) = builder.origins[groups],
            image.sizes == sizes, sizes.count > 1, sizes[0] == groups.sizes[0], sizes[1].isMultiple(of: groups.sizes[1])
        {
            return try builder.groupNormalized(image, groups: groups.sizes[1], epsilon: epsilon)
        }
        let y = try builder.reshaped(x, sizes)
        if builder.origins[y] == nil { builder.origins[y] = .reshaped(x) }
        return y
    }

    private func slice() throws -> View {
        var x = try self[0]
        let (starts, ends) = (try integers(1), try integers(2))
        let (axes, steps) = (
            try axes(3) ?? starts.indices.map(x.axis), try optional(4) == nil ? starts.map { _ in 1 } : integers(4)
        )
        try require(
            [ends, axes, steps].allSatisfy { $0.count == starts.count } && !steps.contains(0), "its lists do not fit")
        for (index, (axis, step)) in zip(axes, steps).enumerated() {
            let size = x.sizes[axis]
            func clamped(_ end: Int, from low: Int) -> Int {
                min(max(low, end < 0 ? end + size : end), step > 0 ? size : size - 1)
            }
            let (first, end) = (clamped(starts[index], from: 0), clamped(ends[index], from: step > 0 ? 0 : -1))
            let count = max(0, (end - first + step - step.signum()) / step)
            x =
                step > 0
                ? x.with(x.strides.sliced(axis: axis, from: first, count: count, step: step))
                : try builder.selected(x, axis: axis, builder.table(count) { first + $0 * step })
        }
        return x
    }

    /// The results of Split and SplitToSequence.
    func parts() throws -> [View] {
        let (x, axis) = (try self[0], try axis(or: 0))
        let (size, isSequence) = (x.sizes[axis], node.operation == "SplitToSequence")
        var lengths =
            try optional(1) != nil
            ? integers(1) : [isSequence ? 1 : (size + node.outputs.count - 1) / node.outputs.count]
        if optional(1)?.rank ?? 0 == 0 {
            let length = lengths[0]
            try require(length > 0 && size / length <= Limit.nodes, "it has too many parts")
            lengths = stride(from: 0, to: size, by: length).map { min(length, size - $0) }
        }
        try require(
            lengths.allSatisfy { $0 >= 0 } && lengths.reduce(0, +) == size, "its parts do not add up to \(size)")
        try builder.spend(32 * lengths.count)
        let drops = try isSequence && optional(1) == nil && node.integer("keepdims", or: 1) == 0
        return try lengths.consecutiveRanges.map {
            try builder.split(x.sliced(axis, $0), axis: axis, into: drops ? [] : [$0.count])
        }
    }

    private func blocks() throws -> (sizes: [Int], side: Int) {
        let side = try node.integer("blocksize")
        try require(side > 0 && self[0].rank == 4, "it needs images and a blocksize")
        return (try self[0].sizes, side)
    }

    private func gatherElements() throws -> View {
        let (whole, indices, axis) = (try self[0], try self[1], try axis(or: 0))
        let others = whole.sizes.indices.filter { $0 != axis }
        try require(
            indices.rank == whole.rank && others.allSatisfy { indices.sizes[$0] <= whole.sizes[$0] },
            "the sizes \(indices.sizes) do not fit \(whole.sizes)")
        let x = others.reduce(whole) { $0.sliced($1, 0..<indices.sizes[$1]) }
        guard let known = try builder.numbers(indices) else { return try builder.picked(x, axis: axis, indices) }
        let (length, width) = (x.sizes[axis], x.sizes[(axis + 1)...].reduce(1, *))
        let places = try known.enumerated().map { element, index -> Int in
            let row = element / width / indices.sizes[axis]
            return try (row * length + place(index.asIndex, among: length)) * width + element % width
        }
        return try builder.reshaped(builder.selected(builder.reshaped(x, [x.count]), axis: 0, places), indices.sizes)
    }

    private func scatterElements() throws -> View {
        let (x, indices, updates, axis) = (try self[0], try self[1], try self[2], try axis(or: 0))
        let others = x.sizes.indices.filter { $0 != axis }
        try require(
            indices.rank == x.rank && indices.sizes == updates.sizes
                && others.allSatisfy { indices.sizes[$0] <= x.sizes[$0] },
            "the sizes \(indices.sizes) do not fit \(x.sizes)")
        if indices.count == 0 { return x }
        // An assignment to whole slices, as in y[:, 0] = 1, needs a table for only one axis.
        let areSlices = others.allSatisfy {
            indices.sizes[$0] == x.sizes[$0] && (x.sizes[$0] == 1 || indices.strides.steps[$0] == 0)
        }
        let line = areSlices ? try builder.numbers(others.reduce(indices) { $0.sliced($1, 0..<1) }) : nil
        let places = try (line ?? numbers(1)).map { try place($0.asIndex, among: x.sizes[axis]) }
        if line != nil { return try scattered(updates, into: x, axis: axis, places) }
        let (steps, ownSteps) = (Strides(x.sizes).steps, Strides(indices.sizes).steps)
        let flatPlaces = places.enumerated().map { element, place in
            others.reduce(place * steps[axis]) { $0 + element / ownSteps[$1] % indices.sizes[$1] * steps[$1] }
        }
        let flat = try [updates, x].map { try builder.reshaped($0, [$0.count]) }
        return try builder.reshaped(scattered(flat[0], into: flat[1], axis: 0, flatPlaces), x.sizes)
    }

    /// Puts the slices of `updates` at `places` of an axis of `x`, or adds them there, as the attribute `reduction` says.
    private func scattered(_ updates: View, into x: View, axis: Int, _ places: [Int]) throws -> View {
        let (adds, length) = (try choice("reduction", "none", "add") == "add", x.sizes[axis])
        if x.count == 0 || places.isEmpty { return x }
        if adds { return try builder.map(.add, x, builder.selected(updates, axis: axis, places, targetLength: length)) }
        var sources = try builder.table(length, \.self)
        for (update, place) in places.enumerated() { sources[place] = length + update }
        return try builder.selected(builder.joined([x, updates], axis: axis), axis: axis, sources)
    }

    /// The first input with its indexed axes joined, and the second as places along that one.
    private func indexedRows() throws -> (rows: View, indices: View) {
        let (x, tuples) = (try self[0], try self[1])
        let last = try tuples.axis(-1)
        let sizes = Array(x.sizes.prefix(tuples.sizes[last]))
        try require(sizes.count == tuples.sizes[last], "it has more indices than axes")
        func times(_ x: View, _ factors: [Int]) throws -> View {
            try builder.map(.multiply, x, builder.constant(factors.map(Double.init), .int64))
        }
        var indices = tuples
        if sizes.count != 1 {
            builder.lookups += sizes.enumerated().map { (tuples.sliced(last, $0..<$0 + 1), $1, builder.nodeIndex) }
            let positive = try builder.map(.add, tuples, times(builder.map(.less, tuples, 0), sizes))
            indices = try builder.reduced(times(positive, Strides(sizes).steps), over: [last])
        }
        return (
            try builder.reshaped(x, [sizes.reduce(1, *)] + x.sizes[sizes.count...]), indices.transposed(Array(0..<last))
        )
    }

    private func pad() throws -> View {
        let (mode, pads) = (try choice("mode", "constant", "reflect", "edge", "wrap"), try integers(1))
        let axes = try axes(3) ?? Array(self[0].sizes.indices)
        try require(pads.count == 2 * axes.count && self[0].count > 0, "its pads do not fit \(axes.count) axes")
        var x = try self[0]
        for (index, axis) in axes.enumerated() where pads[index] != 0 || pads[axes.count + index] != 0 {
            let size = x.sizes[axis]
            // Negative pads cut first, and only the rest is wrapped.
            let (cut, cutAtEnd) = mode == "wrap" ? (max(0, -pads[index]), max(0, -pads[axes.count + index])) : (0, 0)
            let period = mode == "wrap" ? size - cut - cutAtEnd : max(1, 2 * size - 2)
            try require(period > 0, "its pads leave nothing to wrap")
            let places = try builder.table(pads[index] + size + pads[axes.count + index]) { target -> Int? in
                let place = target - pads[index]
                let phase = cut + ((place - cut) % period + period) % period
                switch mode {
                case "constant": return (0..<size).contains(place) ? place : nil
                case "edge": return min(max(0, place), size - 1)
                default: return phase < size ? phase : period - phase
                }
            }
            x = try builder.selected(x, axis: axis, places)
            if let value = optional(2), builder.uniform(value) != 0 {
                x = try builder.chosen(
                    builder.along(axis, of: x, places.map { $0 == nil ? 0 : 1 }), x, builder.reshaped(value, []))
            }
        }
        return x
    }

    /// The mean of the neighbours of each source, weighted by a triangle or by cubic convolution (Keys 1981). The filter is
    /// `stretch` times as wide as usual. The ends of the axis repeat, unless the node excludes what lies outside.
    private func filtered(_ x: View, axis: Int, at sources: [Double], isCubic: Bool, stretch: Double) throws -> View {
        let (a, size) = (try node.number("cubic_coeff_a", or: -0.75), x.sizes[axis])
        let (reach, excludes) = (isCubic ? 2.0 : 1, try node.integer("exclude_outside") == 1)
        func weight(of place: Int, for source: Double) -> Double {
            let d = abs(Double(place) - source) / stretch
            if d >= reach || excludes && !(0..<size).contains(place) { return 0 }
            let (near, far): (Double, Double) = ((a + 2) * d - a - 3, (d - 5) * d + 8)
            return !isCubic ? 1 - d : d <= 1 ? near * d * d + 1 : a * (far * d - 4)
        }
        let side = (reach * stretch).rounded(.up).asIndex
        let taps = try builder.table(2 * side) { tap -> (places: [Int], weights: [Double]) in
            let places = try builder.table(sources.count) { sources[$0].rounded(.down).asIndex + tap + 1 - side }
            return (places, zip(places, sources).map(weight))
        }
        let totals = sources.indices.map { target in taps.reduce(0.0) { $0 + $1.weights[target] } }
        return try taps.reduce(builder.filled(0)) { sum, tap in
            let neighbours = try builder.selected(x, axis: axis, tap.places.map { min(max(0, $0), size - 1) })
            let weights = try builder.along(axis, of: x, zip(tap.weights, totals).map { $0 / $1 })
            return try builder.map(.add, sum, builder.map(.multiply, neighbours, weights))
        }
    }

    private func resize() throws -> View {
        var x = try self[0]
        _ = try choice("keep_aspect_ratio_policy", "stretch")
        let mode = try choice("mode", "nearest", "linear", "cubic")
        let rounding = try choice("nearest_mode", "round_prefer_floor", "round_prefer_ceil", "floor", "ceil")
        let grid = try choice(
            "coordinate_transformation_mode", "half_pixel", "pytorch_half_pixel", "asymmetric", "align_corners")
        let antialiases = try node.integer("antialias") == 1
        // With aligned corners, PyTorch's filter is not the one that it exports.
        try require(
            !antialiases || mode != "nearest" && grid.hasSuffix("half_pixel"),
            "dmd2 knows antialias only for linear and cubic, without align_corners")
        let isFiltered = antialiases || mode == "cubic"
        let (axes, hasSizes) = (try axes(inputs.count) ?? Array(x.sizes.indices), optional(3) != nil)
        let given = try numbers(hasSizes ? 3 : 2)
        try require(given.count == axes.count && x.count > 0, "its sizes do not fit \(axes.count) axes")
        let scales = zip(axes, given).map { hasSizes ? $1 / Double(x.sizes[$0]) : $1 }
        if mode == "nearest", grid == "asymmetric", rounding == "floor", scales == [1, 1, 2, 2],
            axes == Array(x.sizes.indices)
        {
            let image = try builder.dense(x.transposed([0, 2, 3, 1]))
            return try builder.emit(
                .layer { resample($0[0], .up(.box)) }, [image], zip(image.sizes, [1, 2, 2, 1]).map(*)
            )
            .transposed([0, 3, 1, 2])
        }
        for (index, (axis, scale)) in zip(axes, scales).enumerated() where scale != 1 {
            let size = Double(x.sizes[axis])
            let length = (hasSizes ? given[index] : Double(Float(size * scale))).asIndex
            let sources = try builder.table(length) { target -> Double in
                let source =
                    switch grid {
                    case "asymmetric": Double(target) / scale
                    case "align_corners": Double(target) * (size - 1) / Double(max(1, length - 1))
                    case "pytorch_half_pixel" where length == 1: 0.0
                    default: (Double(target) + 0.5) / scale - 0.5
                    }
                return isFiltered ? source : min(max(0, Double(Float(source))), size - 1)
            }
            func rounded(_ rule: FloatingPointRoundingRule, adding shift: Double = 0) throws -> View {
                try builder.selected(x, axis: axis, sources.map { ($0 + shift).rounded(rule).asIndex })
            }
            if isFiltered {
                let stretch = antialiases ? max(1, 1 / scale) : 1
                x = try filtered(x, axis: axis, at: sources, isCubic: mode == "cubic", stretch: stretch)
            } else if mode == "linear" {
                let (low, shares) = (
                    try rounded(.down), try builder.along(axis, of: x, sources.map { $0 - $0.rounded(.down) })
                )
                x = try builder.map(
                    .add, low, builder.map(.multiply, builder.map(.subtract, rounded(.up), low), shares))
            } else if rounding.hasPrefix("round") {
                x = try rounding.hasSuffix("floor") ? rounded(.up, adding: -0.5) : rounded(.down, adding: 0.5)
            } else {
                x = try rounded(rounding == "floor" ? .down : .up)
            }
        }
        return x
    }
}

extension PlanBuilder {
    /// A constant that is broadcast along all other axes of `x`.
    func along(_ axis: Int, of x: View, _ numbers: [Double]) throws -> View {
        try constant(numbers, sizes: x.sizes.indices.map { $0 == axis ? numbers.count : 1 })
    }

    /// 1 on a diagonal of the matrices of `x` and to one side of it, and otherwise 0.
    func triangle(of x: View, diagonal: Double = 0, isUpper: Bool) throws -> View {
        let rows = try along(x.axis(-2), of: x, table(x.sizes[x.rank - 2]) { Double($0) + diagonal })
        let columns = try along(x.rank - 1, of: x, table(x.sizes[x.rank - 1], Double.init))
        return try not(isUpper ? map(.less, columns, rows) : map(.less, rows, columns))
    }
}
