import DMDKernels
import Glibc

// Operators that go along an axis: running sums, Fourier transforms and recurrent layers.
extension Operator {
    static let sequences: Table = [
        "CumSum": { n, _ in try n.runningSums() },
        "DFT": { n, _ in try n.fourierTransform() },
    ]

    /// Each round adds the sums from twice as far away (Hillis and Steele 1986).
    private func runningSums() throws -> View {
        let axis = try self[0].axis(number(1).asIndex)
        let (length, direction) = (try self[0].sizes[axis], try node.integer("reverse") == 1 ? 1 : -1)
        func shifted(_ x: View, by distance: Int) throws -> View {
            let places = try builder.table(length) { $0 + direction * distance }
            return try builder.selected(x, axis: axis, places.map { (0..<length).contains($0) ? $0 : nil })
        }
        let first = try node.integer("exclusive") == 1 ? shifted(self[0], by: 1) : self[0]
        return try sequence(first: 1) { 2 * $0 }.prefix { $0 < length }.reduce(first) {
            try builder.map(.add, $0, shifted($0, by: $1))
        }
    }

    private static let longestTransform = 2048

    /// A product with the matrix of the waves. The last axis has the real part, and perhaps the imaginary one.
    private func fourierTransform() throws -> View {
        let x = try self[0]
        let usualAxis = try operatorSet < 20 ? node.integer("axis", or: 1) : -2
        let (axis, last) = (try x.axis(optional(2) == nil ? usualAxis : number(2).asIndex), x.rank - 1)
        let (isInverse, isOneSided) = (try node.integer("inverse") == 1, try node.integer("onesided") == 1)
        let makesReal = isInverse && isOneSided
        let length = try optional(1) != nil ? number(1).asIndex : makesReal ? 2 * x.sizes[axis] - 2 : x.sizes[axis]
        try require(axis < last && (1...2).contains(x.sizes[last]), "the sizes \(x.sizes) are not of complex numbers")
        try require(
            (1...Self.longestTransform).contains(length),
            "its length \(length) is outside 1 to \(Self.longestTransform)")
        let half = length / 2 + 1
        let read = (count: min(x.sizes[axis], makesReal ? half : length), parts: x.sizes[last])
        let made = (count: isOneSided && !isInverse ? half : length, parts: makesReal ? 1 : 2)
        let sizes = [made.count, made.parts, read.count, read.parts]
        let numbers = try builder.table(sizes.reduce(1, *)) { index -> Double in
            let (row, column) = index.quotientAndRemainder(dividingBy: read.count * read.parts)
            let (target, source) = (row / made.parts, column / read.parts)
            let angle = (isInverse ? 2 : -2) * Double.pi * Double(target * source % length) / Double(length)
            let turn = row % made.parts - column % read.parts
            // In half a spectrum, a wave also stands for its mirror image.
            let weight: Double = makesReal && !(2 * source).isMultiple(of: length) ? 2 : 1
            return (turn == 0 ? cos(angle) : Double(turn) * sin(angle)) * (isInverse ? weight / Double(length) : 1)
        }
        let (own, wave, part) = (Array(0...last), x.rank, x.rank + 1)
        return try builder.contracted(
            x.sliced(axis, 0..<read.count), own, builder.constant(numbers, sizes: sizes), [wave, part, axis, last],
            to: own.map { $0 == axis ? wave : $0 == last ? part : $0 })
    }

    /// The results of GRU: all states `[steps, directions, N, H]`, and the last ones `[directions, N, H]`.
    func recurrentStates() throws -> [View] {
        try refuse("layout", "clip")
        try require(
            optional(4) == nil && node.numbers("activations") == nil, "dmd2 knows neither sequence_lens nor activations"
        )
        let way = try choice("direction", "forward", "reverse", "bidirectional")
        let areReversed = way == "bidirectional" ? [false, true] : [way == "reverse"]
        try require(self[0].rank == 3 && self[0].count > 0 && self[2].rank == 3, "its inputs need three axes")
        let runs = try areReversed.enumerated().map { try states(direction: $0, of: areReversed.count, isReversed: $1) }
        let all = try zip(runs, areReversed).map { states, isReversed in
            let ordered = try builder.joined(isReversed ? states.reversed() : states, axis: 0)
            return try builder.split(ordered, axis: 0, into: [states.count, 1])
        }
        return try [builder.joined(all, axis: 1), builder.joined(runs.compactMap(\.last), axis: 0)]
    }

    /// Each is `[1, N, H]`, in the order in which they are computed.
    private func states(direction: Int, of count: Int, isReversed: Bool) throws -> [View] {
        let (b, x, width) = (builder, try self[0], try self[2].sizes[2])
        func own(_ input: Int, _ sizes: [Int]) throws -> View {
            try optional(input).map { try b.reshaped($0, [count] + sizes).sliced(0, direction..<direction + 1) }
                ?? b.filled(0, [1] + sizes)
        }
        let biases = try own(3, [6 * width])
        /// The gates are update, reset and candidate: 0 to 2 for the input, and 3 to 5 for the state.
        func layer(_ gate: Int, _ value: View) throws -> View {
            let weights = try own(1 + gate / 3, [3 * width, value.sizes[2]]).transposed([0, 2, 1])
            let product = try b.contracted(
                value, [0, 1, 2], weights.sliced(2, gate % 3 * width..<(gate % 3 + 1) * width), [0, 2, 3],
                to: [0, 1, 3], packsWeight: false)
            return try b.map(.add, product, biases.sliced(1, gate * width..<(gate + 1) * width))
        }
        let (driven, resetsLast) = (try (0..<3).map { try layer($0, x) }, try node.integer("linear_before_reset") != 0)
        var state = try own(5, [x.sizes[1], width])
        return try (0..<x.sizes[0]).map { number in
            let step = isReversed ? x.sizes[0] - 1 - number : number
            func gate(_ index: Int, _ function: ElementFunction, _ ofState: View) throws -> View {
                try b.map(function, b.map(.add, driven[index].sliced(0, step..<step + 1), ofState))
            }
            let (update, reset) = (try gate(0, .logistic, layer(3, state)), try gate(1, .logistic, layer(4, state)))
            let candidate = try gate(
                2, .tanh,
                resetsLast ? b.map(.multiply, reset, layer(5, state)) : layer(5, b.map(.multiply, reset, state)))
            state = try b.map(.add, candidate, b.map(.multiply, update, b.map(.subtract, state, candidate)))
            return state
        }
    }
}
