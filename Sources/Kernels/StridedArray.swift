import DMDDevices

/// Floats with ``Strides``. Its two kernels serve copies, functions with broadcasting, reductions, and the gradients of all.
///
/// All arrays of a call have equal sizes. A target that repeats its elements gathers several results in each, in an order that
/// does not depend on the number of threads.
package struct StridedArray {
    /// What a result does to the target. Only `add` takes a target with gaps.
    package enum Update: Sendable { case replace, add, maximum }

    private let start: UnsafeMutablePointer<Float>
    private let strides: Strides

    package init(_ memory: UnsafeMutablePointer<Float>, _ strides: Strides) {
        (start, self.strides) = (memory + strides.offset, strides)
    }

    /// Updates this array with f(a, b).
    package func update(_ update: Update, with function: ElementFunction, _ a: Self, _ b: Self) {
        kernel(.strided, byteCount: 4 * (strides.storedCount + a.strides.storedCount + b.strides.storedCount)) {
            write(function.value(a.read($0), b.read($0)), update, $0)
        } computed: {
            forEachBlock(a, b, b) { block in
                switch function {
                case .identity: Self.run(update, block) { a, _, _ in a }
                case .add: Self.run(update, block) { a, b, _ in a + b }
                case .subtract: Self.run(update, block) { a, b, _ in a - b }
                case .multiply: Self.run(update, block) { a, b, _ in a * b }
                case .divide: Self.run(update, block) { a, b, _ in a / b }
                default: Self.run(update, block) { a, b, _ in function.value(a, b) }
                }
            }
        }
    }

    /// Updates this array with `gradient` times the derivative of f(a, b) by operand 0 or 1.
    package func update(
        _ update: Update, withSlopeOf function: ElementFunction, by operand: Int, _ a: Self, _ b: Self, gradient: Self
    ) {
        switch function {
        case .identity, .add: return self.update(update, with: .identity, gradient, gradient)
        case .multiply: return self.update(update, with: .multiply, gradient, operand == 0 ? b : a)
        default: break
        }
        kernel(.stridedBackward, byteCount: 4 * (strides.storedCount + 2 * strides.count)) {
            write(gradient.read($0) * function.slope(operand, a.read($0), b.read($0)), update, $0)
        } computed: {
            forEachBlock(a, b, gradient) { block in Self.run(update, block) { $2 * function.slope(operand, $0, $1) } }
        }
    }

    /// The last two axes of a target and three operands.
    private struct Block {
        let target, a, b, c: UnsafeMutablePointer<Float>
        let rows, length: Int
        let along, down: SIMD4<Int>
    }

    private func forEachBlock(_ a: Self, _ b: Self, _ c: Self, _ body: (Block) -> Void) {
        let blocks = Blocks([strides, a.strides, b.strides, c.strides])
        let (along, down) = (blocks.steps(fromLast: 0), blocks.steps(fromLast: 1))
        blocks.visit { first, rows, length in
            body(
                Block(
                    target: start + first[0], a: a.start + first[1], b: b.start + first[2], c: c.start + first[3],
                    rows: rows, length: length, along: along, down: down))
        }
    }

    /// No closure here may capture `value`: the compiler would call it for each vector instead of inlining it.
    @inline(always)
    private static func run(_ update: Update, _ block: Block, _ value: (Lanes, Lanes, Lanes) -> Lanes) {
        let (length, along, down) = (block.length, block.along, block.down)
        let neutral = Lanes(repeating: update == .maximum ? -.infinity : 0)
        var (target, a, b, c) = (block.target, block.a, block.b, block.c)
        let (step, stepA, stepB, stepC) = (along[0], along[1], along[2], along[3])
        for _ in 0..<block.rows {
            var (total, done) = (neutral, 0)
            while done < length {
                let (place, count) = (target + done &* step, min(16, length &- done))
                let new = value(
                    Self.load(a + done &* stepA, stepA, count), Self.load(b + done &* stepB, stepB, count),
                    Self.load(c + done &* stepC, stepC, count))
                if update == .replace {
                    Self.store(new, place, step, count)
                } else if step == 0 {
                    let lanes = Lanes(0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15)
                    total = Self.joined(
                        update, total, lanes.ifBelow(new.constant(Float(count)), new, otherwise: neutral))
                } else {
                    Self.store(Self.joined(update, Self.load(place, step, count), new), place, step, count)
                }
                done &+= 16
            }
            if update != .replace, step == 0 {
                target.pointee = Self.joined(update, target.pointee, lanesOf: total)
            }
            (target, a, b, c) = (target + down[0], a + down[1], b + down[2], c + down[3])
        }
    }

    @inline(always)
    private static func joined(_ update: Update, _ old: Lanes, _ new: Lanes) -> Lanes {
        update == .add ? old + new : old.ifBelow(new, new, otherwise: old)
    }

    @inline(always)
    private static func joined(_ update: Update, _ old: Float, lanesOf new: Lanes) -> Float {
        @inline(always) func two(_ a: Float, _ b: Float) -> Float { update == .add ? a + b : a < b ? b : a }
        @inline(always) func four(_ lane: Int) -> Float {
            two(two(new[lane], new[lane + 8]), two(new[lane + 4], new[lane + 12]))
        }
        return two(old, two(two(four(0), four(2)), two(four(1), four(3))))
    }

    /// Lanes beyond `count` repeat the last element.
    @inline(always)
    private static func load(_ x: UnsafeMutablePointer<Float>, _ step: Int, _ count: Int) -> Lanes {
        if step == 1 && count == 16 { return x.lanes(0) }
        if step == 0 { return Lanes(repeating: x.pointee) }
        @inline(always) func at(_ lane: Int) -> Float { x[min(lane, count &- 1) &* step] }
        return Lanes(
            at(0), at(1), at(2), at(3), at(4), at(5), at(6), at(7), at(8), at(9), at(10), at(11), at(12), at(13),
            at(14),
            at(15))
    }

    @inline(always)
    private static func store(_ value: Lanes, _ x: UnsafeMutablePointer<Float>, _ step: Int, _ count: Int) {
        if step == 1 && count == 16 { return x.store(value, 0) }
        for lane in 0..<count { x[lane &* step] = value[lane] }
    }
}

/// The outer loops over four arrays, of which the first is written. A block is their last two axes.
private struct Blocks {
    private var axes: [(size: Int, steps: SIMD4<Int>)]

    init(_ arrays: [Strides]) {
        axes = Strides.joinedAxes(of: arrays)
        if axes.isEmpty { axes = [(1, .zero)] }
        // Short rows would leave most lanes empty.
        if axes[axes.count - 1].size < 12, let long = axes.lastIndex(where: { $0.size >= 16 }) {
            axes.append(axes.remove(at: long))
        }
    }

    func steps(fromLast number: Int) -> SIMD4<Int> { number < axes.count ? axes[axes.count - 1 - number].steps : .zero }

    /// Threads share the slowest axis, unless it is reduced.
    @inline(never)
    func visit(_ body: (_ first: SIMD4<Int>, _ rows: Int, _ length: Int) -> Void) {
        let (size, inner) = (axes[0].size, axes.dropFirst().reduce(1) { $0 * $1.size })
        ThreadPool.forRanges(size, grain: axes[0].steps[0] == 0 ? size : max(1, 16_384 / inner)) {
            visit(axis: 0, from: axes[0].steps &* $0.lowerBound, count: $0.count, body)
        }
    }

    private func visit(axis: Int, from first: SIMD4<Int>, count: Int, _ body: (SIMD4<Int>, Int, Int) -> Void) {
        if axes.count == 1 { return body(first, 1, count) }
        if axis + 2 == axes.count { return body(first, count, axes[axis + 1].size) }
        for index in 0..<count {
            visit(axis: axis + 1, from: first &+ axes[axis].steps &* index, count: axes[axis + 1].size, body)
        }
    }
}

// MARK: - For programs

extension StridedArray {
    /// The axes along which memory is read, the slowest first.
    private var storedAxes: [Int] { strides.order.filter { strides.sizes[$0] > 1 && strides.steps[$0] > 0 } }

    /// From the first to the last element along some axes.
    private func extent(_ axes: ArraySlice<Int>) -> Int {
        axes.reduce(1) { $0 + (strides.sizes[$1] - 1) * strides.steps[$1] }
    }

    /// Splits the last axis into rows of one step, axis by axis.
    private func read(_ memory: TracedMemory) -> TracedMemory.Value {
        let axes = storedAxes
        var value = memory.read(start, [extent(axes[...])])
        for (depth, axis) in axes.enumerated() {
            let (size, step) = (strides.sizes[axis], strides.steps[axis])
            value = value.resized(size * step).reshape(value.shape.dropLast() + [size, step])
                .resized(extent(axes[(depth + 1)...]))
        }
        return value.reshape(value.shape.dropLast()).broadcastInDim(strides.sizes, axes: axes)
    }

    private func write(_ all: TracedMemory.Value, _ update: Update, _ memory: TracedMemory) {
        let axes = storedAxes
        let (others, sizes) = (strides.sizes.indices.filter { !axes.contains($0) }, axes.map { strides.sizes[$0] })
        var value = all.transpose(axes + others).reshape(sizes + [strides.count / strides.storedCount])
            .reduce(update == .maximum ? .maximum : .add, over: [axes.count]).reshape(sizes + [1])
        for (depth, axis) in axes.enumerated().reversed() {
            let step = strides.steps[axis]
            value = value.resized(step).reshape(sizes[..<depth] + [sizes[depth] * step]).resized(extent(axes[depth...]))
        }
        switch update {
        case .replace: memory.write(value, to: start)
        case .add: memory.add(value, to: start)
        case .maximum: memory.write(value.maximum(memory.read(start, value.shape)), to: start)
        }
    }
}

extension TracedMemory.Value {
    /// Cuts the last axis, or fills it up with zeros.
    fileprivate func resized(_ length: Int) -> Self {
        let axis = shape.count - 1
        return shape[axis] == length ? self : padded(axis, low: 0, high: length - shape[axis])
    }
}
