import DMDKernels

/// How a kernel moves along one axis.
private struct Window {
    let taps: Int, stride: Int, dilation: Int
    var padding: (start: Int, end: Int)
    /// The length of the axis, and the places at which the kernel stops.
    var length = 0, stops = 0

    var reach: Int { (taps - 1) * dilation + 1 }

    /// What each tap reads at each stop, `[stops, taps]`; nil in the padding.
    func places(_ builder: PlanBuilder) throws -> [Int?] {
        try builder.table(stops * taps) {
            let place = $0 / taps * stride + $0 % taps * dilation - padding.start
            return (0..<length).contains(place) ? place : nil
        }
    }
}

// Convolutions and pooling over any number of axes. Our convolution takes the last two if its square kernel fits them. Along all
// others, the taps are gathered into channels.
extension Operator {
    static let windows: Table = [
        "Conv": { n, _ in try n.biased(n.convolution()) },
        "ConvTranspose": { n, _ in try n.biased(n.transposedConvolution()) },
        "Col2Im": { n, _ in try n.folded() },
        "AveragePool": { n, _ in try n.pool(takesLargest: false) },
        "MaxPool": { n, _ in try n.pool(takesLargest: true) },
    ]

    private func windows(taps: [Int], sides given: [Int]? = nil, isTransposed: Bool = false) throws -> [Window] {
        let sides = try given ?? Array(self[0].sizes.dropFirst(2))
        let (ones, zeros) = (sides.map { _ in 1 }, sides.map { _ in 0 })
        let (strides, dilations) = (try node.integers("strides") ?? ones, try node.integers("dilations") ?? ones)
        let (pads, extras) = (try repairedPads() ?? zeros + zeros, try node.integers("output_padding") ?? zeros)
        let mode = try choice("auto_pad", "NOTSET", "VALID", "SAME_UPPER", "SAME_LOWER")
        try require(node.integers("output_shape") == nil, "dmd2 does not know output_shape")
        try require(
            (1...3).contains(sides.count) && self[0].count > 0 && pads.count == 2 * sides.count
                && [taps, strides, dilations, extras].allSatisfy { $0.count == sides.count }
                && (taps + strides + dilations).allSatisfy { (1...1 << 16).contains($0) }
                && pads.allSatisfy { $0 >= 0 },
            "its kernel, strides or pads do not fit the sizes \(sides)")
        return try sides.enumerated().map { axis, side in
            let stride = strides[axis]
            var window = Window(
                taps: taps[axis], stride: stride, dilation: dilations[axis],
                padding: (pads[axis], pads[sides.count + axis]))
            if mode.hasPrefix("SAME") {
                let total = max(
                    0, window.reach + (isTransposed ? extras[axis] - stride : (side - 1) / stride * stride - side))
                let start = (mode == "SAME_UPPER" ? total : total + 1) / 2
                window.padding = (start, total - start)
            }
            let spare = window.padding.start + window.padding.end - window.reach
            (window.length, window.stops) =
                isTransposed
                ? ((side - 1) * stride + extras[axis] - spare, side) : (side, (side + spare + stride) / stride)
            if try node.integer("ceil_mode") == 1, !isTransposed, (side + spare) % stride != 0,
                window.stops * stride < side + window.padding.start
            {
                window.stops += 1
            }
            try require(
                [window.length, window.stops].allSatisfy { (1...Limit.elements).contains($0) },
                "its kernel does not fit the sizes \(sides)")
            return window
        }
    }

    /// PyTorch writes `padding=(1,)` as two pads for any number of axes.
    private func repairedPads() throws -> [Int]? {
        let axes = try self[0].sizes.dropFirst(2)
        return try node.integers("pads").map { $0.count == 2 ? $0.flatMap { pad in axes.map { _ in pad } } : $0 }
    }

    private func biased(_ y: View) throws -> View {
        var repaired = node
        if let pads = try repairedPads() { repaired.set("pads", pads) }
        // PyTorch gives a Conv3d without bias one of zeros with two axes.
        let bias = optional(2).flatMap { builder.uniform($0) == 0 ? nil : $0 }
        if bias == nil { repaired.inputs = Array(node.inputs.prefix(2)) }
        builder.repairs[builder.nodeIndex] = [repaired]
        return try bias.map { try builder.map(.add, y, builder.byChannel($0, of: y)) } ?? y
    }

    private func operandsOfConvolution(isTransposed: Bool) throws -> (
        x: View, weight: View, groups: Int, windows: [Window]
    ) {
        try refuse("ceil_mode")
        let (x, weight, groups) = (try self[0], try self[1], try node.integer("group", or: 1))
        let windows = try windows(taps: Array(weight.sizes.dropFirst(2)), isTransposed: isTransposed)
        try require(
            groups > 0 && weight.count > 0 && weight.sizes[0].isMultiple(of: groups)
                && x.sizes[1] == (isTransposed ? weight.sizes[0] : groups * weight.sizes[1]),
            "the weight \(weight.sizes) does not fit \(x.sizes[1]) channels in \(groups) groups")
        return (x, weight, groups, windows)
    }

    private func convolution() throws -> View {
        let (x, weight, groups, windows) = try operandsOfConvolution(isTransposed: false)
        let (last, channelsLast) = (windows[windows.count - 1], [0] + Array(2..<x.rank) + [1])
        let hasPlanes =
            groups == 1 && windows.count > 1
            && windows.suffix(2).allSatisfy { ($0.taps, $0.stride, $0.dilation) == (last.taps, last.stride, 1) }
        let gathered = windows.dropLast(hasPlanes ? 2 : 0)
        var image = try builder.dense(x.transposed(channelsLast))
        // The kernel pads both axes of a plane alike, and by less than its taps. Further zeros are written out.
        let padding = windows[gathered.count...].reduce((start: last.taps - 1, end: last.taps - 1)) {
            (min($0.start, $1.padding.start), min($0.end, $1.padding.end))
        }
        for (axis, window) in windows.enumerated().dropFirst(gathered.count) {
            let rest = (start: window.padding.start - padding.start, end: window.padding.end - padding.end)
            let places = try builder.table(rest.start + window.length + rest.end) {
                (0..<window.length).contains($0 - rest.start) ? $0 - rest.start : nil
            }
            image = try builder.selected(image, axis: 1 + axis, places)
        }
        for (axis, window) in gathered.enumerated().reversed() {
            image = try builder.split(
                builder.selected(image, axis: 1 + axis, window.places(builder)), axis: 1 + axis,
                into: [window.stops, window.taps])
        }
        let (stops, taps) = (gathered.indices.map { 1 + 2 * $0 }, gathered.indices.map { 2 + 2 * $0 })
        let (sizes, channel) = ([x.sizes[0]] + windows.map(\.stops) + [weight.sizes[0]], image.rank - 1)
        let y: View
        if groups == 1 {
            let (plane, depth) = (Array(1 + 2 * gathered.count..<channel), gathered.reduce(x.sizes[1]) { $0 * $1.taps })
            let sides = hasPlanes ? plane.map { image.sizes[$0] } : [1, image.count / depth / x.sizes[0]]
            y = try builder.convolved(
                builder.dense(
                    image.transposed([0] + stops + plane + taps + [channel]),
                    [image.count / depth / sides[0] / sides[1]] + sides + [depth]),
                builder.dense(
                    weight.transposed(
                        [0] + Array(2..<2 + gathered.count) + [1] + Array(2 + gathered.count..<weight.rank)),
                    [weight.sizes[0], depth] + plane.map { _ in last.taps }),
                stride: hasPlanes ? last.stride : 1, padding: hasPlanes ? padding : (0, 0))
        } else {
            // With the groups last, a depthwise convolution reads its weights in rows.
            let (group, input, output) = (channel, channel + 1, channel + 2)
            let split = try builder.split(weight, axis: 0, into: [groups, weight.sizes[0] / groups])
            y = try builder.contracted(
                builder.split(image, axis: channel, into: [groups, weight.sizes[1]]), Array(0...input),
                builder.dense(split.transposed([1] + Array(3..<split.rank) + [2, 0])),
                [output] + taps + [input, group],
                to: [0] + stops + [group, output])
        }
        return try builder.reshaped(y, sizes).restored(from: channelsLast)
    }

    /// Each pixel gives a product for each tap, and these are added up where they land.
    private func transposedConvolution() throws -> View {
        let (x, weight, groups, windows) = try operandsOfConvolution(isTransposed: true)
        let (stops, taps) = (windows.indices.map { 1 + 2 * $0 }, windows.indices.map { 2 + 2 * $0 })
        let (group, input, output, parts) = (-1, -2, -3, [groups, x.sizes[1] / groups])
        let split = try builder.split(weight, axis: 0, into: parts)
        let products = try builder.contracted(
            builder.split(x, axis: 1, into: parts), [0, group, input] + stops,
            builder.dense(split.transposed([0] + Array(3..<split.rank) + [2, 1])), [group] + taps + [output, input],
            to: Array(0...2 * windows.count) + [group, output])
        var y = try builder.dense(
            products, [x.sizes[0]] + windows.map { $0.stops * $0.taps } + [groups * weight.sizes[1]])
        for (axis, window) in windows.enumerated() {
            y = try builder.selected(y, axis: 1 + axis, window.places(builder), targetLength: window.length)
        }
        return y.restored(from: [0] + Array(2..<x.rank) + [1])
    }

    /// Adds up patches `[N, C · taps, stops]` where they lie in an image.
    private func folded() throws -> View {
        let (x, windows) = (try self[0], try windows(taps: integers(2), sides: integers(1)))
        let (taps, stops) = (windows.map(\.taps), windows.map(\.stops))
        try require(x.rank == 3, "its patches need three axes")
        let outer = [x.sizes[0], x.sizes[1] / taps.reduce(1, *)]
        let patches = try builder.reshaped(x, outer + taps + stops)
            .transposed([0, 1] + windows.indices.flatMap { [2 + windows.count + $0, 2 + $0] })
        return try zip(2..., windows).reduce(builder.dense(patches, outer + zip(stops, taps).map(*))) {
            try builder.selected($0, axis: $1.0, $1.1.places(builder), targetLength: $1.1.length)
        }
    }

    private func pool(takesLargest: Bool) throws -> View {
        var x = try self[0]
        let countsPadding = try node.integer("count_include_pad") == 1
        for (axis, window) in try zip(2..., windows(taps: node.integers("kernel_shape") ?? [])) {
            let places = try window.places(builder)
            let taps = try builder.split(
                builder.selected(x, axis: axis, places), axis: axis, into: [window.stops, window.taps])
            let end = window.padding.start + window.length + window.padding.end
            let counted = places.indices.map { index -> Double in
                let place = index / window.taps * window.stride + index % window.taps * window.dilation
                return places[index] != nil || countsPadding && place < end ? 1 : 0
            }
            let mask = try builder.split(
                builder.along(axis, of: x, counted), axis: axis, into: [window.stops, window.taps])
            let pooled =
                try takesLargest
                ? builder.largest(builder.map(.add, taps, builder.map(.logarithm, mask)), over: [axis + 1])
                : builder.map(.divide, builder.reduced(taps, over: [axis + 1]), builder.reduced(mask, over: [axis + 1]))
            x = try builder.split(pooled, axis: axis + 1, into: [])
        }
        return x
    }
}
