import CDMDVector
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
                case .identity where block.isTransposing: Self.transpose(update, block)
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

        /// True if the rows of the target are the columns of `a`.
        var isTransposing: Bool { along[0] == 1 && down[0] != 0 && along[1] > 1 && down[1] == 1 }
    }

    private func forEachBlock(_ first: Self, _ second: Self, _ third: Self, _ body: (Block) -> Void) {
        let blocks = Blocks([strides, first.strides, second.strides, third.strides])
        let (along, down) = (blocks.steps(fromLast: 0), blocks.steps(fromLast: 1))
        // The closure must capture no strides, which each block would then retain.
        let (target, a, b, c) = (start, first.start, second.start, third.start)
        blocks.visit { offsets, rows, length in
            body(
                Block(
                    target: target + offsets[0], a: a + offsets[1], b: b + offsets[2], c: c + offsets[3],
                    rows: rows, length: length, along: along, down: down))
        }
    }

    /// No closure here may capture `value`: the compiler would call it for each vector instead of inlining it.
    @inline(always)
    private static func run(_ update: Update, _ block: Block, _ value: (Lanes, Lanes, Lanes) -> Lanes) {
        // The compiler makes a loop for each call, and leaves out what its steps rule out.
        if block.along == .one {
            run(update, block, along: .one, value)
        } else if block.along.max() <= 1 {
            run(update, block, along: block.along & 1, value)
        } else {
            run(update, block, along: block.along, value)
        }
    }

    @inline(always)
    private static func run(
        _ update: Update, _ block: Block, along: SIMD4<Int>, _ value: (Lanes, Lanes, Lanes) -> Lanes
    ) {
        let (length, down) = (block.length, block.down)
        let neutral = Lanes(repeating: update == .maximum ? -.infinity : 0)
        var (target, a, b, c) = (block.target, block.a, block.b, block.c)
        let (step, stepA, stepB, stepC) = (along[0], along[1], along[2], along[3])
        for _ in 0..<block.rows {
            var (total, done) = (neutral, 0)
            while done < length {
                let (place, count) = (target + done &* step, length &- done)
                let new = value(
                    Self.load(a + done &* stepA, stepA, count), Self.load(b + done &* stepB, stepB, count),
                    Self.load(c + done &* stepC, stepC, count))
                if update != .replace, step == 0 {
                    let lanes = Lanes(0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15)
                    total = Self.joined(
                        update, total, lanes.ifBelow(new.constant(Float(count)), new, otherwise: neutral))
                } else {
                    Self.write(update, new, place, step, count)
                }
                done &+= 16
            }
            if update != .replace, step == 0 {
                target.pointee = Self.joined(update, target.pointee, lanesOf: total)
            }
            (target, a, b, c) = (target + down[0], a + down[1], b + down[2], c + down[3])
        }
    }

    /// In tiles of 16 x 16, so that both arrays are read and written in whole vectors.
    @inline(never)
    private static func transpose(_ update: Update, _ block: Block) {
        withUnsafeTemporaryAllocation(of: Float.self, capacity: 256) { buffer in
            guard let tile = buffer.baseAddress else { return }
            let (sourceStep, targetStep) = (block.along[1], block.down[0])
            Chunk.forEach(block.rows) { row, rows in
                Chunk.forEach(block.length) { column, columns in
                    let (source, target) = (
                        block.a + row + column &* sourceStep, block.target + row &* targetStep + column
                    )
                    for line in 0..<columns { tile.store(load(source + line &* sourceStep, 1, rows), 16 &* line) }
                    shim_transpose(tile, 16, tile, 16)
                    for line in 0..<rows {
                        write(update, tile.lanes(16 &* line), target + line &* targetStep, 1, columns)
                    }
                }
            }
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

    /// Up to sixteen of `count` elements. Further lanes are 1 or repeat an element, which no function is slow for.
    @inline(always)
    private static func load(_ x: UnsafeMutablePointer<Float>, _ step: Int, _ count: Int) -> Lanes {
        if step == 1 { return Chunk.load(UnsafePointer(x), count, fill: 1) }
        return step == 0 ? Lanes(repeating: x.pointee) : shim_load_apart(x, step, count)
    }

    @inline(always)
    private static func write(
        _ update: Update, _ new: Lanes, _ x: UnsafeMutablePointer<Float>, _ step: Int, _ count: Int
    ) {
        let value = update == .replace ? new : joined(update, load(x, step, count), new)
        if step == 1 { Chunk.store(value, x, count) } else { shim_store_apart(value, x, step, count) }
    }
}

/// The outer loops over four arrays, of which the first is written. A block is their last two axes.
private struct Blocks {
    private typealias Axis = (size: Int, steps: SIMD4<Int>)
    private var axes: [Axis]
    /// The fewest elements of the slowest axis that a thread takes.
    private var leastShare = 1

    init(_ arrays: [Strides]) {
        axes = Strides.joinedAxes(of: arrays)
        guard let last = axes.last else {
            axes = [(1, .zero)]
            return
        }
        func moveLast(_ axis: Int) { axes.append(axes.remove(at: axis)) }
        if let written = axes.lastIndex(where: { $0.steps[0] == 1 && $0.steps[1] > 1 && $0.size >= 4 }),
            let read = axes.lastIndex(where: { $0.steps[1] == 1 && $0.steps[0] > 1 && $0.size >= 4 })
        {
            // The first operand is transposed.
            moveLast(read)
            moveLast(written > read ? written - 1 : written)
            if axes.count == 2 { leastShare = 16 }
        } else if last.size < (last.steps.max() > 1 ? 12 : 4), let long = axes.lastIndex(where: { $0.size >= 16 }) {
            // Short rows would leave most lanes empty. That costs less than to fetch elements one by one.
            moveLast(long)
        }
    }

    func steps(fromLast number: Int) -> SIMD4<Int> { number < axes.count ? axes[axes.count - 1 - number].steps : .zero }

    /// Threads share the slowest axis, unless it is reduced.
    @inline(never)
    func visit(_ body: (_ first: SIMD4<Int>, _ rows: Int, _ length: Int) -> Void) {
        let (size, inner) = (axes[0].size, axes.dropFirst().reduce(1) { $0 * $1.size })
        let grain = axes[0].steps[0] == 0 ? size : max(1, 16_384 / inner / leastShare) * leastShare
        axes.withUnsafeBufferPointer { axes in
            ThreadPool.forRanges(size, grain: grain) {
                Self.visit(axes, 0, from: axes[0].steps &* $0.lowerBound, count: $0.count, body)
            }
        }
    }

    private static func visit(
        _ axes: UnsafeBufferPointer<Axis>, _ axis: Int, from first: SIMD4<Int>, count: Int,
        _ body: (SIMD4<Int>, Int, Int) -> Void
    ) {
        if axes.count == 1 { return body(first, 1, count) }
        if axis + 2 == axes.count { return body(first, count, axes[axis + 1].size) }
        let (steps, size) = (axes[axis].steps, axes[axis + 1].size)
        for index in 0..<count { visit(axes, axis + 1, from: first &+ steps &* index, count: size, body) }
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
