package import DMDKernels

// These read their float32 operands as flat memory, whatever their shapes.

/// A function of one or two arrays, written to the places `target` of a new tensor. All strides have equal sizes.
///
/// Results that meet in one place are joined by `update`. A maximum has no gradient.
package func mapped(
    _ function: ElementFunction, _ operands: [Variable], _ strides: [Strides], to target: Strides, of shape: Shape,
    _ update: StridedArray.Update
) -> Variable {
    let y =
        update == .replace ? Tensor(uninitialized: shape) : Tensor(repeating: update == .add ? 0 : -.infinity, shape)
    let (last, tensors) = (operands.count - 1, operands.map(\.value))
    withExtendedLifetime(tensors) {
        StridedArray(y.pointer, target).update(
            update, with: function, .init(tensors[0].pointer, strides[0]), .init(tensors[last].pointer, strides[last]))
    }
    let slots = operands.indices.map { update != .maximum && function.hasSlope($0) ? operands[$0].slot : nil }
    let kept = function.isLinear ? nil : tensors
    return result(ofSlots: slots, y) { gradient in
        let byResult = StridedArray(gradient.pointer, target)
        func operand(_ index: Int) -> StridedArray { kept.map { .init($0[index].pointer, strides[index]) } ?? byResult }
        for case (let index, let slot?) in slots.enumerated() {
            let own = strides[index]
            let readsEachOnce = own.count == slot.shape.count && own.storedCount == own.count
            if readsEachOnce, function == .add, own.isDense, target.isDense {
                slot.add(gradient.reshaped(slot.shape))
                continue
            }
            let isFirst = readsEachOnce && slot.gradient == nil
            if isFirst { slot.add(Tensor(uninitialized: slot.shape)) }
            StridedArray(slot.accumulator, own).update(
                isFirst ? .replace : .add, withSlopeOf: function, by: index, operand(0), operand(last),
                gradient: byResult)
        }
    }
}

/// x, clipped. The share `leak` of the gradient also reaches the values that were cut, so that they can come back.
package func clipped(_ x: Variable, to range: ClosedRange<Float>, leak: Float) -> Variable {
    let all = Strides([x.value.count])
    func bounded(_ x: Variable, _ function: ElementFunction, _ end: Float) -> Variable {
        mapped(function, [x, Variable(Tensor(repeating: end, x.shape))], [all, all], to: all, of: x.shape, .replace)
    }
    let y = bounded(bounded(x, .maximum, range.lowerBound), .minimum, range.upperBound)
    return result(of: [x], y.value) { gradient in
        y.slot?.add(scale(Variable(gradient), by: 1 - leak).value)
        x.slot?.add(scale(Variable(gradient), by: leak).value)
    }
}

/// The products of `count` pairs of matrices, `[rows, inner]` and `[inner, columns]`. Either may be stored transposed.
package struct BatchedProduct: Sendable {
    private let count: Int, rows: Int, inner: Int, columns: Int
    private let transposed: (a: Bool, b: Bool)

    package init(count: Int, rows: Int, inner: Int, columns: Int, transposed: (a: Bool, b: Bool)) {
        (self.count, self.rows, self.inner, self.columns, self.transposed) = (count, rows, inner, columns, transposed)
    }

    private struct Matrices {
        let start: UnsafeMutablePointer<Float>
        let rows: Int, columns: Int
        var isTransposed = false

        var turned: Self { Self(start: start, rows: columns, columns: rows, isTransposed: !isTransposed) }
    }

    /// Result: `[count, rows, columns]`.
    package func callAsFunction(_ a: Variable, _ b: Variable) -> Variable {
        let left = { Matrices(start: $0, rows: rows, columns: inner, isTransposed: transposed.a) }
        let right = { Matrices(start: $0, rows: inner, columns: columns, isTransposed: transposed.b) }
        let y = Tensor(uninitialized: Shape(count, rows, columns))
        multiply(
            left(a.value.pointer), right(b.value.pointer), Matrices(start: y.pointer, rows: rows, columns: columns))
        return result(of: [a, b], y) { gradient in
            let byResult = Matrices(start: gradient.pointer, rows: rows, columns: columns)
            if let slot = a.slot {
                multiply(byResult, right(b.value.pointer).turned, left(slot.accumulator), adds: true)
            }
            if let slot = b.slot {
                multiply(left(a.value.pointer).turned, byResult, right(slot.accumulator), adds: true)
            }
        }
    }

    private func multiply(_ a: Matrices, _ b: Matrices, _ c: Matrices, adds: Bool = false) {
        if c.isTransposed { return multiply(b.turned, a.turned, c.turned, adds: adds) }
        MatrixProduct.multiply(
            pairs: count, a.start, transposedA: a.isTransposed, b.start, transposedB: b.isTransposed, into: c.start,
            rows: c.rows, inner: a.columns, columns: c.columns, adds: adds)
    }
}
