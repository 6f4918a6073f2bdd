import DMDFiles
import DMDKernels
import DMDTensors

/// A value of the graph: some elements of a buffer. At run time, numbers of all types are float32.
struct View: Hashable, Sendable {
    let buffer: Int
    var strides: Strides
    var type = NumberType.float32

    var sizes: [Int] { strides.sizes }
    var rank: Int { sizes.count }
    var count: Int { strides.count }

    func with(_ strides: Strides) -> View { View(buffer: buffer, strides: strides, type: type) }
    func typed(_ type: NumberType) -> View { View(buffer: buffer, strides: strides, type: type) }
    func transposed(_ order: [Int]) -> View { with(strides.transposed(order)) }
    /// Undoes ``transposed(_:)``.
    func restored(from order: [Int]) -> View { transposed(inverseOfAxisOrder(order)) }
    func sliced(_ axis: Int, _ range: Range<Int>) -> View {
        with(strides.sliced(axis: axis, from: range.lowerBound, count: range.count))
    }

    /// An axis that may count from the end.
    func axis(_ number: Int) throws -> Int { try place(number, among: rank) }

    func broadcast(to wanted: [Int]) throws -> View {
        try Limit.count(of: wanted)
        guard let strides = strides.broadcast(to: wanted) else {
            throw ONNXError.unsupported("the sizes \(sizes) do not fit \(wanted)")
        }
        return with(strides)
    }
}

/// An index that may count from the end.
func place(_ index: Int, among count: Int) throws -> Int {
    try require((-count..<count).contains(index), "the index \(index) is outside of \(count) places")
    return index < 0 ? index + count : index
}

/// The sizes to which two arrays are broadcast, if they can be.
func commonSizes(_ a: [Int], _ b: [Int]) -> [Int] {
    a.count < b.count ? commonSizes(b, a) : a.dropLast(b.count) + zip(a.suffix(b.count), b).map { $0 == 1 ? $1 : $0 }
}

/// Collects the steps of a ``Plan`` for one batch size. Operators are written in its few operations.
///
/// These compute constants at once, in float64, so that sizes stay exact. They keep the order that their operands have in
/// memory, and so what follows a convolution stays channels-last.
final class PlanBuilder {
    struct Dependence: OptionSet {
        let rawValue: Int
        static let weights = Self(rawValue: 1), noisy = Self(rawValue: 2), conditions = Self(rawValue: 4)
    }

    struct Buffer {
        let count: Int
        var dependence: Dependence = []
        /// The part of it that gradients reach. They end at roundings and comparisons.
        var slopes: Dependence = []
        /// Those of a constant.
        var numbers: [Double]?
        var weightIndex: Int?
    }

    /// How a value was made, for layers that files have in pieces.
    enum Origin {
        case scaled(View, by: Double)
        case reshaped(View)
        case matrixProduct(View, View)
        case softmax(View), isNaN(View)
        case softplus(View), tanhOfSoftplus(View), logistic(View)
        case standardised(View, epsilon: Float)
    }

    let batch: Int
    private(set) var buffers: [Buffer] = []
    private(set) var steps: [Step] = []
    var origins: [View: Origin] = [:]
    /// Indices that are known only at run time, the rows of the table that they choose from, and the node that does so.
    var lookups: [(indices: View, rows: Int, node: Int)] = []
    /// The node at work. Its number is the same for every batch size.
    var nodeIndex = 0
    /// What other programs need in place of some nodes, by their numbers.
    var repairs: [Int: [Node]] = [:]
    private var spentNumbers = 0

    private static let mostFoldedNumbers = 1 << 20

    init(batch: Int) { self.batch = batch }

    // MARK: - Buffers

    func add(_ sizes: [Int], _ dependence: Dependence, weightIndex: Int? = nil) throws -> View {
        try require(buffers.count < Limit.steps, "it is beyond the limit of \(NumberText.count(Limit.steps)) values")
        buffers.append(
            Buffer(
                count: try Limit.count(of: sizes), dependence: dependence, slopes: dependence, weightIndex: weightIndex)
        )
        return View(buffer: buffers.count - 1, strides: Strides(sizes))
    }

    /// `count` numbers for a constant or a table, within the limit for all.
    func table<Element>(_ count: Int, _ element: (Int) throws -> Element) throws -> [Element] {
        try spend(count)
        return try (0..<count).map(element)
    }

    func spend(_ count: Int) throws {
        try require((0...Limit.constantNumbers - spentNumbers).contains(count), Limit.ofConstants)
        spentNumbers += count
    }

    func constant(_ numbers: [Double], sizes: [Int]? = nil, _ type: NumberType = .float32) throws -> View {
        let view = try add(sizes ?? [numbers.count], []).typed(type)
        try require(view.count == numbers.count, "\(numbers.count) numbers do not fit the sizes \(view.sizes)")
        buffers[view.buffer].numbers = type == .float32 ? numbers.map { Double(Float($0)) } : numbers
        return view
    }

    func constant(_ array: StoredArray) throws -> View {
        try spend(array.count)
        return try constant(array.numbers, sizes: array.sizes, array.type)
    }

    func filled(_ number: Double, _ sizes: [Int] = [], _ type: NumberType = .float32) throws -> View {
        try constant([number], sizes: [], type).broadcast(to: sizes)
    }

    /// In row-major order; nil unless it is a constant of moderate size.
    func numbers(_ x: View) throws -> [Double]? {
        guard let all = x.count == 0 ? [] : buffers[x.buffer].numbers, x.count <= Self.mostFoldedNumbers else {
            return nil
        }
        try spend(x.count)
        return x.strides.places.map { all[$0] }
    }

    /// The number that all elements have, if they are constant.
    func uniform(_ x: View) -> Double? {
        buffers[x.buffer].numbers.flatMap { all in all.allSatisfy { $0 == all[0] } ? all.first : nil }
    }

    func dependence(_ x: View) -> Dependence { buffers[x.buffer].dependence }

    /// True for all of a buffer in row-major order.
    func isWhole(_ x: View) -> Bool { x.strides.isDense && x.count == buffers[x.buffer].count }

    /// Adds a step, whose result is row-major.
    func emit(_ operation: Step.Operation, _ operands: [View], _ sizes: [Int]) throws -> View {
        let result = try add(sizes, operands.reduce([]) { $0.union(dependence($1)) })
        try require((operands + [result]).allSatisfy { $0.count > 0 }, "it computes with an empty array")
        buffers[result.buffer].slopes = operands.indices.filter(operation.hasSlope).reduce([]) {
            $0.union(buffers[operands[$1].buffer].slopes)
        }
        steps.append(Step(operation: operation, operands: operands, result: result))
        return result.typed(operands[0].type)
    }

    private func folding(_ operands: [View]) throws -> [[Double]]? {
        guard operands.allSatisfy({ $0.count == 0 || buffers[$0.buffer].numbers != nil }) else { return nil }
        let known = try operands.compactMap(numbers)
        return known.count == operands.count ? known : nil
    }

    // MARK: - Copies

    /// The same as a whole buffer, with other sizes if they are given.
    func dense(_ x: View, _ sizes: [Int]? = nil) throws -> View {
        let sizes = sizes ?? x.sizes
        try require(Limit.count(of: sizes) == x.count, "the sizes \(x.sizes) do not fit \(sizes)")
        return try (isWhole(x) ? x : compute(.identity, [x])).with(Strides(sizes))
    }

    func reshaped(_ x: View, _ sizes: [Int]) throws -> View {
        try require(Limit.count(of: sizes) == x.count, "the sizes \(x.sizes) do not fit \(sizes)")
        return try sizes == x.sizes ? x : x.strides.reshaped(sizes).map(x.with) ?? dense(x, sizes)
    }

    /// Replaces one axis by several, or by none.
    func split(_ x: View, axis: Int, into sizes: [Int]) throws -> View {
        try reshaped(x, x.sizes[..<axis] + sizes + x.sizes[(axis + 1)...])
    }

    func joined(_ all: [View], axis: Int) throws -> View {
        let parts = all.filter { $0.count > 0 }
        guard parts.count > 1 else { return parts.first ?? all[0] }
        let (a, b) = (
            try joined(Array(parts[..<(parts.count / 2)]), axis: axis),
            try joined(Array(parts[(parts.count / 2)...]), axis: axis)
        )
        try require(
            a.rank == b.rank && axis < a.rank
                && a.sizes.indices.allSatisfy { $0 == axis || a.sizes[$0] == b.sizes[$0] },
            "the sizes \(a.sizes) do not fit \(b.sizes)")
        let order = (b.strides.storedCount > a.strides.storedCount ? b : a).strides.order
        let rows = order.prefix { $0 != axis }.reduce(1) { $0 * a.sizes[$1] }
        let sizes = order.map { a.sizes[$0] + ($0 == axis ? b.sizes[$0] : 0) }
        let halves = try [a, b].map { try dense($0.transposed(order), [1, 1, rows, $0.count / rows]) }
        guard let known = try folding(halves) else {
            return try emit(.layer { concatenate($0[0], $0[1]) }, halves, sizes).restored(from: order)
        }
        let numbers = (0..<rows).flatMap { row in
            known.flatMap { $0.dropFirst(row * $0.count / rows).prefix($0.count / rows) }
        }
        return try constant(numbers, sizes: sizes, a.type).restored(from: order)
    }

    /// The elements at `places` of an axis; nil makes a 0.
    ///
    /// With a `targetLength` it does the opposite, and adds each element to its place on an axis of that length.
    func selected(_ x: View, axis: Int, _ places: [Int?], targetLength: Int? = nil) throws -> View {
        let (order, length) = (x.strides.order, x.sizes[axis])
        if places.count == 1, let only = places[0], targetLength == nil { return x.sliced(axis, only..<only + 1) }
        if places.count == targetLength ?? length, places.indices.allSatisfy({ places[$0] == $0 }) { return x }
        try require(x.count > 0, "it selects from an empty array")
        let rows = order.prefix { $0 != axis }.reduce(1) { $0 * x.sizes[$1] }
        let (width, sizes) = (
            x.count / rows / length, order.map { $0 == axis ? targetLength ?? places.count : x.sizes[$0] }
        )
        let (source, count) = (try dense(x.transposed(order), [rows, length * width]), try Limit.count(of: sizes))
        if targetLength == nil, count <= Self.mostFoldedNumbers, let known = try numbers(source) {
            let numbers = try table(count) { index -> Double in
                let (row, place) = (index / width).quotientAndRemainder(dividingBy: places.count)
                return places[place].map { known[(row * length + $0) * width + index % width] } ?? 0
            }
            return try constant(numbers, sizes: sizes, x.type).restored(from: order)
        }
        // The gradient's table has, for each element, room for the most readers that any has.
        let readers = places.compactMap(\.self).reduce(into: [:]) { $0[$1, default: 0] += 1 }.values.max() ?? 1
        try spend((readers + 8) * (targetLength ?? length) + 8 * places.count)
        let forward = Selection(places, of: targetLength ?? length, width: width)
        let selection = targetLength == nil ? forward : forward.transposed
        return try emit(.layer { selection($0[0]) }, [source], sizes).restored(from: order)
    }

    /// Replaces an axis by the axes of `indices`.
    func gathered(_ x: View, axis: Int, _ indices: View) throws -> View {
        if let known = try numbers(indices) {
            let places = try known.map { try place($0.asIndex, among: x.sizes[axis]) }
            return try split(selected(x, axis: axis, places), axis: axis, into: indices.sizes)
        }
        // In a product, an infinite entry would spoil the rows that do not choose it.
        if buffers[x.buffer].numbers?.contains(where: { !Float($0).isFinite }) == true {
            let places = try reshaped(indices, x.sizes.indices.map { $0 == axis ? indices.count : 1 })
            return try split(picked(x, axis: axis, places), axis: axis, into: indices.sizes)
        }
        let (own, new) = (Array(0..<x.rank), Array(x.rank..<x.rank + indices.rank))
        return try contracted(
            oneHot(indices, rows: x.sizes[axis]), new + [axis], x, own, to: own[..<axis] + new + own[(axis + 1)...]
        ).typed(x.type)
    }

    /// For each of the `indices`, the element of `x` that has this place along an axis, and the index's own place along the others.
    func picked(_ x: View, axis: Int, _ indices: View) throws -> View {
        let (rows, last) = (x.sizes[axis], x.rank)
        var order = Array(0...last)
        order.swapAt(axis, last)
        let candidates = try reshaped(x, x.sizes + [1]).transposed(order)
        return try reduced(map(.masked, candidates, oneHot(indices, rows: rows)), over: [last]).transposed(
            Array(0..<last))
    }

    /// Adds a last axis of `rows`.
    func oneHot(_ indices: View, rows: Int) throws -> View {
        lookups.append((indices, rows, nodeIndex))
        let places = try map(.add, indices, map(.multiply, map(.less, indices, 0).typed(.int64), Double(rows)))
        return try map(.equal, reshaped(places, indices.sizes + [1]), constant(table(rows, Double.init))).typed(
            .float32)
    }

    // MARK: - Arithmetic

    func map(_ function: ElementFunction, _ x: View) throws -> View {
        let order = x.strides.order
        let y = try compute(function, [x.transposed(order)]).restored(from: order)
        switch (function, origins[x]) {
        case (.logistic, _): origins[y] = .logistic(x)
        case (.softplus, _): origins[y] = .softplus(x)
        case (.tanh, .softplus(let argument)): origins[y] = .tanhOfSoftplus(argument)
        default: break
        }
        return y
    }

    func map(_ function: ElementFunction, _ x: View, _ number: Double) throws -> View {
        try map(function, x, filled(number, [], x.type))
    }

    func map(_ function: ElementFunction, _ first: View, _ second: View) throws -> View {
        let sizes = commonSizes(first.sizes, second.sizes)
        var (a, b) = (try first.broadcast(to: sizes), try second.broadcast(to: sizes))
        if function == .add || function == .multiply, uniform(a) != nil { (a, b) = (b.typed(a.type), a) }
        let number = uniform(b)
        if let number, let other = uniform(a) { return try filled(function(other, number), sizes, a.type) }
        switch (function, number, origins[a], origins[b]) {
        case (.add, 0, _, _), (.subtract, 0, _, _), (.multiply, 1, _, _), (.divide, 1, _, _), (.power, 1, _, _):
            return a
        case (.power, 2, _, _): return try map(.multiply, a, a)
        case (.power, 3, _, _): return try map(.multiply, a, map(.multiply, a, a))
        case (.power, 0.5, _, _): return try map(.squareRoot, a)
        case (.multiply, _, _, .logistic(a)): return try activated(.silu, a)
        case (.multiply, _, .logistic(b), _): return try activated(.silu, b)
        case (.multiply, _, _, .tanhOfSoftplus(a)): return try map(.mish, a)
        default: break
        }
        let order = (b.strides.storedCount > a.strides.storedCount ? b : a).strides.order
        let y = try compute(function, [a.transposed(order), b.transposed(order)]).restored(from: order)
        if let number, function == .multiply || function == .divide {
            origins[y] = .scaled(a, by: function == .multiply ? number : 1 / number)
        }
        return y
    }

    /// A step that maps each element of a whole buffer.
    func activated(_ operation: Step.Operation, _ x: View) throws -> View {
        let order = x.strides.order
        return try emit(operation, [dense(x.transposed(order))], order.map { x.sizes[$0] }).restored(from: order)
    }

    func chosen(_ mask: View, _ then: View, _ otherwise: View) throws -> View {
        try map(.add, map(.masked, then, mask), map(.masked, otherwise, map(.equal, mask, 0)))
    }

    /// The same numbers. If no gradient leads from them to `source`, one of 0 now does, because a backward pass expects one.
    func connected(_ y: View, to source: View) throws -> View {
        if buffers[y.buffer].slopes.isSuperset(of: dependence(source)) { return y }
        return try map(.add, y, map(.masked, source.with(Strides([1])), 0))
    }

    /// The sums of x, or of its products with a `factor`, or the maxima without a gradient. The axes stay, with size 1.
    func reduced(_ x: View, times factor: View? = nil, over axes: [Int], _ update: StridedArray.Update = .add) throws
        -> View
    {
        let sizes = commonSizes(x.sizes, factor?.sizes ?? [])
        let operands = try [x, factor].compactMap { try $0?.broadcast(to: sizes) }
        let order = operands[0].strides.order
        return try compute(
            factor == nil ? .identity : .multiply, operands.map { $0.transposed(order) },
            into: order.map { axes.contains($0) ? 1 : sizes[$0] }, update
        ).restored(from: order)
    }

    func mean(_ x: View, times factor: View? = nil, over axes: [Int]) throws -> View {
        let sums = try reduced(x, times: factor, over: axes)
        return try map(.divide, sums, Double(x.count) / Double(sums.count))
    }

    private func compute(
        _ function: ElementFunction, _ operands: [View], into reducedSizes: [Int]? = nil,
        _ update: StridedArray.Update = .replace
    ) throws -> View {
        let sizes = reducedSizes ?? operands[0].sizes
        let target = try operands[0].with(Strides(sizes)).broadcast(to: operands[0].sizes).strides
        guard let known = try folding(operands) else {
            return try emit(.map(function, target, update), operands, sizes)
        }
        var numbers = try table(Limit.count(of: sizes)) { _ in update == .maximum ? -Double.infinity : 0 }
        for (index, place) in target.places.enumerated() {
            let value = function(known[0][index], known[known.count - 1][index])
            numbers[place] = update == .maximum ? max(numbers[place], value) : numbers[place] + value
        }
        return try constant(numbers, sizes: sizes, operands[0].type)
    }
}
