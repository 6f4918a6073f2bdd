import DMDKernels

/// Collects the gradient of a tensor while the tape runs backwards.
package final class GradientSlot {
    /// The tape that records what is done with the tensor.
    package let tape: Tape
    let shape: Shape
    private var sum: Tensor?
    /// True for a weight. Its gradient is added to a buffer of the caller.
    private let isExternal: Bool

    init(_ tape: Tape, _ shape: Shape, external: Tensor? = nil) {
        (self.tape, self.shape) = (tape, shape)
        sum = external
        isExternal = external != nil
    }

    /// The gradient gathered so far.
    package var gradient: Tensor? { sum }

    /// Adds a gradient. The first one is kept without a copy, so the caller must not change it afterwards.
    package func add(_ gradient: Tensor) {
        if isExternal {
            // This adds in place even if others hold the buffer, because the caller reads the sum there.
            Elementwise.add(accumulator, gradient.pointer, into: accumulator, count: gradient.count)
        } else if sum == nil {
            sum = gradient
        } else {
            sum?.accumulate(gradient)
        }
    }

    /// The gradient so far, in float32, for kernels that add to it themselves.
    var accumulator: UnsafeMutablePointer<Float> {
        var own = take() ?? Tensor(repeating: 0, shape)
        if !isExternal { own.makeUnique() }
        sum = own
        return own.pointer
    }

    /// Removes and returns the gradient so far, or nil. The caller adds its own gradient to it.
    func take() -> Tensor? {
        defer { if !isExternal { sum = nil } }
        return sum
    }
}

/// A tensor in a computation, and where its gradient goes; without a slot it is a constant.
package struct Variable {
    package let value: Tensor
    package let slot: GradientSlot?

    /// A constant, or a result recorded under `slot`.
    package init(_ value: Tensor, slot: GradientSlot? = nil) {
        (self.value, self.slot) = (value, slot)
    }

    package var shape: Shape { value.shape }
    /// The same value, through which no gradient flows.
    package var detached: Variable { Variable(value) }
}

/// The recorded steps of one computation, run backwards once.
///
/// An operation with no tracked input records nothing. A step holds what its backward pass needs and lets go of it as
/// soon as it has run. Threading: one thread.
package final class Tape {
    /// Is called between two layers of a pass, so that the computing thread can do other work. If `open` is not nil,
    /// only these elements of the gradient can still change.
    package typealias Observer = (_ open: RangeSet<Int>?) -> Void

    private var steps: [() -> Void] = []
    /// The elements of the tracked weights that these steps use. Only a tape with an observer keeps count.
    package private(set) var usedWeights = RangeSet<Int>()
    /// Each of these weights, and the first step that uses it.
    private var firstUses: [(elements: Range<Int>, step: Int)] = []
    /// The elements whose gradient can still change, as the observer knows it; nil for all.
    private var open: RangeSet<Int>?
    /// That of the tracked weights.
    var observer: Observer?

    package init() {}

    /// Notes that a coming step adds to the gradient of a weight.
    func use(weight elements: Range<Int>) {
        guard observer != nil, let first = elements.first, !usedWeights.contains(first) else { return }
        precondition(open?.contains(first) != false, "Tape: a weight is used whose gradient counts as complete")
        usedWeights.insert(contentsOf: elements)
        firstUses.append((elements, steps.count))
    }

    /// An input whose gradient is wanted.
    package func input(_ value: Tensor) -> Variable { Variable(value, slot: GradientSlot(self, value.shape)) }

    /// A weight whose gradient is added to `gradient`.
    package func weight(_ value: Tensor, gradient: Tensor) -> Variable {
        Variable(value, slot: GradientSlot(self, value.shape, external: gradient))
    }

    /// Records a result of tracked inputs.
    ///
    /// `backward` receives the result's gradient and adds to the inputs' slots.
    func record(_ value: Tensor, _ backward: @escaping (Tensor) -> Void) -> Variable {
        let slot = GradientSlot(self, value.shape)
        // A result that nothing used has no gradient, and nothing flows on from it.
        steps.append {
            if let gradient = slot.take() { backward(gradient) }
        }
        return Variable(value, slot: slot)
    }

    /// Records several results of one step. `backward` receives their gradients, nil where nothing used a result.
    func record(_ values: [Tensor], _ backward: @escaping ([Tensor?]) -> Void) -> [Variable] {
        let slots = values.map { GradientSlot(self, $0.shape) }
        steps.append {
            let gradients = slots.map { $0.take() }
            if gradients.contains(where: { $0 != nil }) { backward(gradients) }
        }
        return zip(values, slots).map { Variable($0, slot: $1) }
    }

    /// Runs the steps backwards from `seeds`: results and the derivative of the loss by each of them.
    ///
    /// `laterWeights` promises that later passes add only to the gradient of these elements: none, if this pass is the last. The
    /// observer then learns how much of it is complete.
    ///
    /// Traps: if a seed is a constant or has another shape than its result.
    package func backward(_ seeds: [(Variable, Tensor)], laterWeights: RangeSet<Int>? = nil) {
        for (variable, gradient) in seeds {
            guard let slot = variable.slot else { preconditionFailure("Tape.backward: the seed is a constant") }
            precondition(
                variable.shape == gradient.shape, "Tape.backward: gradient \(gradient.shape) of \(variable.shape)")
            slot.add(gradient)
        }
        while let step = steps.popLast() {
            step()
            let openCount = firstUses.count
            while let use = firstUses.last, use.step >= steps.count {
                usedWeights.remove(contentsOf: firstUses.removeLast().elements)
            }
            let news = firstUses.count < openCount ? laterWeights?.union(usedWeights) : nil
            open = news ?? open
            observer?(news)
        }
    }
}

/// Records `value` if any input is tracked; else it is a constant.
package func result(
    of inputs: [Variable], _ value: Tensor, _ backward: @escaping (Tensor) -> Void
) -> Variable {
    result(ofSlots: inputs.map(\.slot), value, backward)
}

/// The same, given the slots of the inputs, nil for a constant.
func result(
    ofSlots slots: [GradientSlot?], _ value: Tensor, _ backward: @escaping (Tensor) -> Void
) -> Variable {
    guard let tape = slots.lazy.compactMap({ $0?.tape }).first else { return Variable(value) }
    return tape.record(value, backward)
}

/// Computes `body` without keeping what its backward pass reads. The backward pass calls `body` again (Chen et al.
/// 2016, "Training deep nets with sublinear memory cost").
///
/// `body` gets the inputs, and the tape that is to record them and the weights; nil if nothing is recorded. It must
/// give the same result each time. `tape` is the one that records the weights; nil if they are frozen.
package func recomputed(
    _ inputs: [Variable], on tape: Tape?, _ body: @escaping (_ inputs: [Variable], _ tape: Tape?) -> Variable
) -> Variable {
    recomputed(inputs, on: tape, results: { [body($0, $1)] })[0]
}

/// The same for several results.
package func recomputed(
    _ inputs: [Variable], on tape: Tape?, results body: @escaping (_ inputs: [Variable], _ tape: Tape?) -> [Variable]
) -> [Variable] {
    guard let tape = tape ?? inputs.lazy.compactMap({ $0.slot?.tape }).first else { return body(inputs, nil) }
    return tape.record(body(inputs.map(\.detached), nil).map(\.value)) { [observer = tape.observer] gradients in
        let again = Tape()
        again.observer = observer
        let copies = inputs.map { $0.slot == nil ? $0 : again.input($0.value) }
        again.backward(
            zip(body(copies, again), gradients).compactMap { result, gradient in
                result.slot == nil ? nil : gradient.map { (result, $0) }
            })
        for (input, copy) in zip(inputs, copies) {
            if let gradient = copy.slot?.gradient { input.slot?.add(gradient) }
        }
    }
}
