package import DMDKernels

// Legend: N batch, H height, W width, C channels, K features.

/// Sum of two tensors of one shape.
package func add(_ a: Variable, _ b: Variable) -> Variable {
    precondition(a.shape == b.shape, "add: \(a.shape) and \(b.shape)")
    let sum = Tensor(uninitialized: a.shape, a.value.elementType)
    Elementwise.add(a.value.activations, b.value.activations, into: sum.activations, count: sum.count)
    return result(of: [a, b], sum) { [slots = (a.slot, b.slot)] gradient in
        slots.0?.add(gradient)
        slots.1?.add(gradient)
    }
}

/// Product of two tensors of one shape, element by element, in float32.
package func multiply(_ a: Variable, _ b: Variable) -> Variable {
    precondition(a.shape == b.shape, "multiply: \(a.shape) and \(b.shape)")
    func product(_ x: Tensor, _ y: Tensor) -> Tensor {
        let result = Tensor(uninitialized: x.shape)
        Elementwise.multiply(x.pointer, y.pointer, into: result.pointer, count: x.count)
        return result
    }
    return result(of: [a, b], product(a.value, b.value)) { gradient in
        a.slot?.add(product(gradient, b.value))
        b.slot?.add(product(gradient, a.value))
    }
}

/// 1 / (1 + e^-x), element by element.
package func logistic(_ x: Variable) -> Variable {
    let y = Tensor(uninitialized: x.shape)
    Elementwise.logistic(x.value.pointer, into: y.pointer, count: y.count)
    return result(of: [x], y) { gradient in
        let dx = Tensor(uninitialized: x.shape)
        Elementwise.logisticBackward(y.pointer, gradient: gradient.pointer, into: dx.pointer, count: dx.count)
        x.slot?.add(dx)
    }
}

/// x / (1 + e^-x), element by element.
package func silu(_ x: Variable) -> Variable {
    let y = Tensor(uninitialized: x.shape)
    Elementwise.silu(x.value.pointer, into: y.pointer, count: y.count)
    return result(of: [x], y) { gradient in
        let dx = Tensor(uninitialized: x.shape)
        Elementwise.siluBackward(
            x.value.pointer, gradient: gradient.pointer, into: dx.pointer, count: dx.count)
        x.slot?.add(dx)
    }
}

/// max(x, 0), element by element. Overwrites `x` if nothing else uses its storage.
package func relu(_ x: consuming Tensor) -> Tensor {
    x.makeUnique()
    Elementwise.relu(x.pointer, into: x.pointer, count: x.count)
    return x
}

/// The same with a gradient.
package func relu(_ x: consuming Variable) -> Variable {
    let (slot, value) = (x.slot, x.value)
    _ = consume x
    let y = relu(consume value)
    return result(ofSlots: [slot], y) { gradient in
        let dx = Tensor(uninitialized: y.shape)
        Elementwise.reluBackward(y.pointer, gradient: gradient.pointer, into: dx.pointer, count: y.count)
        slot?.add(dx)
    }
}

/// Adds waves to coordinates: x, then for each frequency ω cos(ωx) and sin(ωx). Shapes: x `[N, K]`, result `[N, K (1 +
/// 2F)]` for F frequencies, in radians per unit of x.
///
/// With them a small network can tell neighbouring places apart. Without them it learns this last (Tancik et al. 2020,
/// "Fourier features let networks learn high frequency functions in low dimensional domains").
///
/// Traps: with more than 16 frequencies.
package func withWaves(_ x: Variable, frequencies: [Float]) -> Variable {
    if frequencies.isEmpty { return x }
    let (rows, count) = (x.shape[0], x.shape[1])
    let waves = CoordinateWaves(rows: rows, count: count, frequencies: frequencies)
    let y = Tensor(uninitialized: Shape(rows, count * (1 + 2 * frequencies.count)))
    waves.forward(x.value.pointer, into: y.pointer)
    return result(of: [x], y) { gradient in
        guard let slot = x.slot else { return }
        let dx = Tensor(uninitialized: x.shape)
        waves.backward(y.pointer, gradient: gradient.pointer, into: dx.pointer)
        slot.add(dx)
    }
}

/// y = x Wᵀ + b + addend. Shapes: x `[N, K]`, weight `[M, K]`, bias `[M]`, addend and result `[N, M]`.
///
/// Traps: with an addend but no bias.
package func linear(_ x: Variable, weight: Variable, bias: Variable?, plus addend: Variable? = nil) -> Variable {
    let (rows, inner, columns) = (x.shape[0], x.shape[1], weight.shape[0])
    precondition(weight.shape[1] == inner, "linear: input \(x.shape), weight \(weight.shape)")
    let y = Tensor(uninitialized: Shape(rows, columns))
    if let addend {
        guard let bias, addend.shape == y.shape else {
            preconditionFailure("linear: no bias, or an addend \(addend.shape)")
        }
        Elementwise.addToPixels(
            addend.value.activations, bias.value.pointer, into: y.activations, samples: 1, pixels: rows,
            channels: columns)
    } else if let bias {
        Elementwise.repeatRow(bias.value.pointer, into: y.pointer, rows: rows, count: columns)
    }
    MatrixProduct.multiply(
        x.value.pointer, weight.value.pointer, transposedB: true, into: y.pointer, rows: rows, inner: inner,
        columns: columns, beta: bias == nil ? 0 : 1)
    return result(ofSlots: [x.slot, weight.slot, bias?.slot, addend?.slot], y) { [addendSlot = addend?.slot] gradient in
        addendSlot?.add(gradient)
        if let slot = weight.slot {
            MatrixProduct.multiply(
                gradient.pointer, transposedA: true, x.value.pointer, into: slot.accumulator, rows: columns,
                inner: rows, columns: inner, beta: 1, isGradient: true)
        }
        if let slot = bias?.slot {
            let sum = Tensor(uninitialized: Shape(columns))
            Elementwise.sumOverPixels(
                gradient.activations, into: sum.pointer, samples: 1, pixels: rows, channels: columns)
            slot.add(sum)
        }
        if let slot = x.slot {
            let dx = Tensor(uninitialized: x.shape)
            MatrixProduct.multiply(
                gradient.pointer, weight.value.pointer, into: dx.pointer, rows: rows, inner: columns, columns: inner,
                isGradient: true)
            slot.add(dx)
        }
    }
}

/// The same values as elements of another type; gradients come back in the type of `x`.
package func convert(_ x: Variable, to type: ElementType) -> Variable {
    if x.value.elementType == type { return x }
    return result(of: [x], x.value.converted(to: type)) { gradient in
        x.slot?.add(gradient.converted(to: x.value.elementType))
    }
}

/// Two images side by side in channels: `[N, H, W, C1]` and `[N, H, W, C2]` to `[N, H, W, C1 + C2]`.
package func concatenate(_ a: Variable, _ b: Variable) -> Variable {
    let (channelsA, channelsB) = (a.shape[3], b.shape[3])
    let y = Tensor(
        uninitialized: Shape(a.shape[0], a.shape[1], a.shape[2], channelsA + channelsB), a.value.elementType)
    let pixels = y.count / (channelsA + channelsB)
    precondition(b.value.count == pixels * channelsB, "concatenate: \(a.shape) and \(b.shape)")
    Resampling.concatenate(
        a.value.activations, channelsA: channelsA, b.value.activations, channelsB: channelsB, into: y.activations,
        pixels: pixels)
    return result(of: [a, b], y) { gradient in
        for (input, offset) in [(a, 0), (b, channelsA)] {
            guard let slot = input.slot else { continue }
            let dx = Tensor(uninitialized: input.shape, input.value.elementType)
            Resampling.slice(
                gradient.activations, totalChannels: channelsA + channelsB, offset: offset,
                channels: input.shape[3], into: dx.activations, pixels: pixels)
            slot.add(dx)
        }
    }
}

/// The same elements under another shape.
package func reshape(_ x: Variable, _ shape: Shape) -> Variable {
    // The recorded step keeps no values.
    let (slot, former) = (x.slot, x.shape)
    return result(ofSlots: [slot], x.value.reshaped(shape)) { slot?.add($0.reshaped(former)) }
}

/// `y = factor x` in the type of `x`. Overwrites `x` if nothing else uses its storage.
package func scale(_ x: consuming Variable, by factor: Float) -> Variable {
    let slot = x.slot
    var y = x.value
    y.makeUnique()
    Elementwise.scale(y.activations, by: factor, into: y.activations, count: y.count)
    return result(ofSlots: [slot], y) { gradient in
        let dx = Tensor(uninitialized: gradient.shape, gradient.elementType)
        Elementwise.scale(gradient.activations, by: factor, into: dx.activations, count: dx.count)
        slot?.add(dx)
    }
}

/// Adds `shift` to every pixel, in the type of `x`. Overwrites `x` if nothing else uses its storage.
///
/// Shapes: x and result `[N, H, W, C]`, shift `[N, C]`.
package func addToPixels(_ x: consuming Variable, _ shift: Variable) -> Variable {
    let (slot, shape) = (x.slot, x.shape)
    precondition(shift.shape == Shape(shape[0], shape[3]), "addToPixels: \(shift.shape) to \(shape)")
    let (samples, pixels, channels) = (shape[0], shape[1] * shape[2], shape[3])
    var y = x.value
    y.makeUnique()
    Elementwise.addToPixels(
        y.activations, shift.value.pointer, into: y.activations, samples: samples, pixels: pixels, channels: channels)
    return result(ofSlots: [slot, shift.slot], y) { gradient in
        slot?.add(gradient)
        guard let shiftSlot = shift.slot else { return }
        let sum = Tensor(uninitialized: shift.shape)
        Elementwise.sumOverPixels(
            gradient.activations, into: sum.pointer, samples: samples, pixels: pixels, channels: channels)
        shiftSlot.add(sum)
    }
}

/// `y[n] = factors[n] x[n]`, one constant factor per sample.
package func scale(_ x: Variable, bySample factors: [Float]) -> Variable {
    let (n, count) = (x.shape[0], x.shape.countPerSample)
    precondition(factors.count == n, "scale: \(factors.count) factors for \(n) samples")
    let y = Tensor(uninitialized: x.shape)
    Elementwise.scaleSamples(x.value.pointer, factors: factors, into: y.pointer, samples: n, count: count)
    return result(of: [x], y) { gradient in
        let dx = Tensor(uninitialized: x.shape)
        Elementwise.scaleSamples(gradient.pointer, factors: factors, into: dx.pointer, samples: n, count: count)
        x.slot?.add(dx)
    }
}

/// `y[n] = a[n] x[n] + b[n] z[n]`, constant factors per sample.
package func blend(_ x: Variable, _ a: [Float], _ z: Variable, _ b: [Float]) -> Variable {
    precondition(x.shape == z.shape, "blend: \(x.shape) and \(z.shape)")
    precondition(a.count == x.shape[0] && b.count == a.count, "blend: \(a.count), \(b.count) factors for \(x.shape)")
    let (n, count) = (x.shape[0], x.shape.countPerSample)
    let y = Tensor(uninitialized: x.shape)
    Elementwise.blendSamples(
        x.value.pointer, a, z.value.pointer, b, into: y.pointer, samples: n, count: count)
    return result(of: [x, z], y) { gradient in
        for (input, factors) in [(x, a), (z, b)] {
            guard let slot = input.slot else { continue }
            let dx = Tensor(uninitialized: x.shape)
            Elementwise.scaleSamples(gradient.pointer, factors: factors, into: dx.pointer, samples: n, count: count)
            slot.add(dx)
        }
    }
}

/// Sums of rows of a table, divided by the root of their number, so that sums of few and many rows are alike in size.
/// An empty list makes zeros. Shapes: table `[R, C]`, result `[rows.count, C]`.
///
/// Traps: if there is no such row.
package func rowSums(_ table: Variable, _ rows: [[Int]]) -> Variable {
    let kernel = RowSums(rows, tableRows: table.shape[0], channels: table.shape[1])
    let sums = Tensor(repeating: 0, Shape(rows.count, table.shape[1]))
    kernel.forward(table.value.pointer, addingTo: sums.pointer)
    return result(of: [table], sums) { gradient in
        guard let slot = table.slot else { return }
        kernel.backward(gradient.pointer, addingTo: slot.accumulator)
    }
}

/// The same values for each of `count` samples: `[...]` to `[count, ...]`.
package func eachSample(_ x: Variable, count: Int) -> Variable {
    let size = x.value.count
    let y = Tensor(uninitialized: Shape([count] + x.shape.list))
    Elementwise.repeatRow(x.value.pointer, into: y.pointer, rows: count, count: size)
    return result(of: [x], y) { gradient in
        guard let slot = x.slot else { return }
        let sum = Tensor(uninitialized: x.shape)
        Elementwise.sumOverPixels(gradient.activations, into: sum.pointer, samples: 1, pixels: count, channels: size)
        slot.add(sum)
    }
}
