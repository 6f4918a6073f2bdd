package import DMDKernels

/// Layer normalisation over the last axis: see `Kernels.LayerNormalization` for the formula.
///
/// Shapes: x and result `[..., C]` of one type, gamma and beta `[C]`.
package func layerNormalization(
    _ x: Variable, gamma: Variable, beta: Variable, epsilon: Float, centres: Bool = true
) -> Variable {
    let channels = x.shape.channels
    precondition(
        gamma.shape == Shape(channels) && beta.shape == gamma.shape,
        "layerNormalization: gamma \(gamma.shape) and beta \(beta.shape) of \(x.shape)")
    let kernel = LayerNormalization(
        rows: x.value.count / channels, channels: channels, epsilon: epsilon, centres: centres)
    let y = Tensor(uninitialized: x.shape, x.value.elementType)
    kernel.forward(x.value.activations, gamma: gamma.value.pointer, beta: beta.value.pointer, into: y.activations)
    return result(of: [x, gamma, beta], y) { gradient in
        let dx = Tensor(uninitialized: x.shape, x.value.elementType)
        kernel.backward(
            x.value.activations, gamma: gamma.value.pointer, gradient: gradient.activations, into: dx.activations,
            gammaGradient: gamma.slot?.accumulator, betaGradient: beta.slot?.accumulator)
        x.slot?.add(dx)
    }
}

/// norm(x) (1 + scale) + shift, with a layer normalisation that has no weights (Peebles and Xie 2023, adaLN).
///
/// Shapes: x and result `[N, ..., C]` of one type, shift and scale `[N, C]`.
package func modulatedNormalization(_ x: Variable, shift: Variable, scale: Variable, epsilon: Float) -> Variable {
    let (samples, channels) = (x.shape[0], x.shape.channels)
    precondition(
        shift.shape == Shape(samples, channels) && scale.shape == shift.shape,
        "modulatedNormalization: shift \(shift.shape) and scale \(scale.shape) of \(x.shape)")
    let kernel = LayerNormalization(
        rows: x.value.count / channels, channels: channels, epsilon: epsilon, samples: samples)
    let gamma = add(scale.detached, Variable(Tensor(repeating: 1, scale.shape))).value
    let y = Tensor(uninitialized: x.shape, x.value.elementType)
    withExtendedLifetime(gamma) {
        kernel.forward(x.value.activations, gamma: gamma.pointer, beta: shift.value.pointer, into: y.activations)
    }
    return result(of: [x, shift, scale], y) { gradient in
        let dx = Tensor(uninitialized: x.shape, x.value.elementType)
        let (dScale, dShift) = (Tensor(repeating: 0, scale.shape), Tensor(repeating: 0, shift.shape))
        kernel.backward(
            x.value.activations, gamma: gamma.pointer, gradient: gradient.activations, into: dx.activations,
            gammaGradient: dScale.pointer, betaGradient: dShift.pointer)
        x.slot?.add(dx)
        scale.slot?.add(dScale)
        shift.slot?.add(dShift)
    }
}

/// x + gate change. Shapes: x, change and result `[N, ..., C]` of one type, gate `[N, C]`.
package func add(_ x: Variable, _ change: Variable, gate: Variable) -> Variable {
    let (slot, shape, type) = (x.slot, x.shape, x.value.elementType)
    let (samples, tokens, channels) = (shape[0], shape.countPerSample / shape.channels, shape.channels)
    precondition(
        change.shape == shape && gate.shape == Shape(samples, channels),
        "add: \(change.shape) with the gate \(gate.shape) to \(shape)")
    func gated(_ values: Tensor, adding addend: Tensor? = nil) -> Tensor {
        let y = Tensor(uninitialized: shape, type)
        Elementwise.scalePixels(
            values.activations, by: gate.value.pointer, adding: addend?.activations, into: y.activations,
            samples: samples, pixels: tokens, channels: channels)
        return y
    }
    return result(of: [x, change, gate], gated(change.value, adding: x.value)) { gradient in
        change.slot?.add(gated(gradient))
        if let gateSlot = gate.slot {
            let sums = Tensor(uninitialized: gate.shape)
            Elementwise.sumOfPixelProducts(
                gradient.activations, change.value.activations, into: sums.pointer, samples: samples, pixels: tokens,
                channels: channels)
            gateSlot.add(sums)
        }
        slot?.add(gradient)
    }
}

/// The tokens of `a`, then those of `b`. Shapes: a `[N, S, C]`, b `[N, T, C]`, result `[N, S + T, C]`.
package func joinTokens(_ a: Variable, _ b: Variable) -> Variable {
    func flat(_ x: Variable) -> Variable { reshape(x, Shape(x.shape[0], 1, 1, x.shape.countPerSample)) }
    return reshape(concatenate(flat(a), flat(b)), Shape(a.shape[0], a.shape[1] + b.shape[1], a.shape[2]))
}

/// Chosen elements of each sample, in any order and any number of times.
package struct Selection: Sendable {
    private var forward: Gather, backward: Gather

    /// Element i of the result is element `places[i]` of a sample with `count` elements. Nil makes a 0. An element is
    /// `width` neighbouring numbers, such as the channels of a pixel.
    package init(_ places: [Int?], of count: Int, width: Int = 1) {
        forward = Gather(places.map { $0.map { [$0] } ?? [] }, of: count, width: width)
        var readers = [[Int]](repeating: [], count: count)
        for case (let reader, let place?) in places.enumerated() { readers[place].append(reader) }
        backward = Gather(readers, of: places.count, width: width)
    }

    /// Adds element i of a sample to element `places[i]` of the result.
    package var transposed: Selection {
        var other = self
        (other.forward, other.backward) = (backward, forward)
        return other
    }

    /// Shapes: x `[N, ...]`, result `[N, places · width]`, of one type.
    package func callAsFunction(_ x: Variable) -> Variable {
        let (slot, shape) = (x.slot, x.shape)
        precondition(
            shape.countPerSample == forward.sourceCount * forward.width, "Selection of \(forward.sourceCount): \(shape)"
        )
        func gathered(_ kernel: Gather, _ source: Tensor) -> Tensor {
            let y = Tensor(uninitialized: Shape(shape[0], kernel.count * kernel.width), source.elementType)
            kernel(source.activations, into: y.activations, samples: shape[0])
            return y
        }
        return result(ofSlots: [slot], gathered(forward, x.value)) { slot?.add(gathered(backward, $0).reshaped(shape)) }
    }
}

extension Variable {
    /// Some of the samples, as `[range.count, numbers]`. Those beyond the last repeat it.
    package func samples(_ range: Range<Int>) -> Variable {
        let (count, width) = (shape[0], shape.countPerSample)
        let selection = Selection(range.map { min($0, count - 1) }, of: count, width: width)
        return reshape(selection(reshape(self, Shape(1, count * width))), Shape(range.count, width))
    }
}

/// The samples of `a`, then those of `b`, as `[N, numbers]`.
package func joinSamples(_ a: Variable, _ b: Variable) -> Variable {
    func flat(_ x: Variable) -> Variable { reshape(x, Shape(1, 1, 1, x.value.count)) }
    return reshape(concatenate(flat(a), flat(b)), Shape(a.shape[0] + b.shape[0], a.shape.countPerSample))
}

/// GELU, element by element, in the type of x.
package func gelu(_ x: Variable, _ form: GELU) -> Variable {
    let y = Tensor(uninitialized: x.shape, x.value.elementType)
    Elementwise.gelu(form, x.value.activations, into: y.activations, count: y.count)
    return result(of: [x], y) { gradient in
        let dx = Tensor(uninitialized: x.shape, x.value.elementType)
        Elementwise.geluBackward(
            form, x.value.activations, gradient: gradient.activations, into: dx.activations, count: dx.count)
        x.slot?.add(dx)
    }
}

/// v gelu(g) for the first half of the channels, v, and the second, g (Shazeer 2020, "GLU variants improve
/// transformer").
///
/// Shapes: x `[..., 2C]`, result `[..., C]`, of one type.
package func gatedGELU(_ x: Variable) -> Variable {
    let channels = x.shape.channels / 2
    precondition(x.shape.channels == 2 * channels, "gatedGELU: an odd number of channels in \(x.shape)")
    let rows = x.value.count / (2 * channels)
    let y = Tensor(uninitialized: Shape(x.shape.list.dropLast() + [channels]), x.value.elementType)
    Elementwise.gatedGELU(x.value.activations, into: y.activations, rows: rows, channels: channels)
    return result(of: [x], y) { gradient in
        let dx = Tensor(uninitialized: x.shape, x.value.elementType)
        Elementwise.gatedGELUBackward(
            x.value.activations, gradient: gradient.activations, into: dx.activations, rows: rows, channels: channels)
        x.slot?.add(dx)
    }
}

/// y = x Wᵀ + b for each token, plus `addend` if there is one, in the type of x. This is a convolution of kernel 1, so
/// that the packed weights are used again.
///
/// Shapes: x `[..., K]`, weight `[M, K]`, bias `[M]`, addend and result `[..., M]`. `packed` and `version` as in
/// ``ConvolutionArguments``.
package func linear(
    _ x: Variable, weight: ConvolutionWeight, bias: Variable?, packed: PackedWeights, version: Int,
    adding addend: consuming Variable? = nil
) -> Variable {
    let (inputs, outputs) = (x.shape.channels, weight.shape[0])
    precondition(weight.shape == Shape(outputs, inputs, 1, 1), "linear: input \(x.shape), weight \(weight.shape)")
    let arguments = ConvolutionArguments(
        weight: weight, bias: bias ?? Variable(Tensor(repeating: 0, Shape(outputs))), stride: 1, padding: 0,
        packed: packed, version: version)
    let tokens = x.value.count / inputs
    // `take` gives up our reference, so that the convolution can overwrite the storage.
    let sum = addend.take().map { reshape($0, Shape(1, 1, tokens, outputs)) }
    let y = convolution(reshape(x, Shape(1, 1, tokens, inputs)), arguments, adding: sum)
    return reshape(y, Shape(x.shape.list.dropLast() + [outputs]))
}

/// Self-attention over the pixels. Shapes: qkv `[N, H, W, 3C]`, channels ordered (q/k/v, head, channel); result `[N, H,
/// W, C]`.
package func selfAttention(_ qkv: Variable, heads: Int) -> Variable {
    let (n, h, w, channels) = (qkv.shape[0], qkv.shape[1], qkv.shape[2], qkv.shape[3] / 3)
    precondition(
        qkv.shape[3].isMultiple(of: 3 * heads), "selfAttention: \(qkv.shape[3]) channels for \(heads) heads of q, k, v")
    let kernel = Attention(samples: n, queries: h * w, keys: h * w, heads: heads, headChannels: channels / heads)
    return attention(kernel, of: [qkv], result: Shape(n, h, w, channels)) { tensors in
        func part(_ index: Int) -> Attention.Rows {
            .init(tensors[0].activations + index * channels, stride: 3 * channels)
        }
        return .init(queries: part(0), keys: part(1), values: part(2))
    }
}

/// Attention of queries to the keys of another sequence, for example of an image to a text. With `isCausal`, query i
/// sees only the keys 0...i.
///
/// Shapes: queries and result `[N, ..., C]`, keysAndValues `[N, S, 2C]`, the channels ordered (k/v, head, channel). All
/// are of one type.
package func attention(
    _ queries: Variable, _ keysAndValues: Variable, heads: Int, isCausal: Bool = false
) -> Variable {
    let (shape, channels) = (queries.shape, queries.shape.channels)
    precondition(
        channels.isMultiple(of: heads) && keysAndValues.shape.rank == 3 && keysAndValues.shape[0] == shape[0]
            && keysAndValues.shape[2] == 2 * channels,
        "attention: queries \(shape), keys and values \(keysAndValues.shape), \(heads) heads")
    let kernel = Attention(
        samples: shape[0], queries: shape.countPerSample / channels, keys: keysAndValues.shape[1], heads: heads,
        headChannels: channels / heads, isCausal: isCausal)
    return attention(kernel, of: [queries, keysAndValues], result: shape) { tensors in
        let keys = tensors[1].activations
        return .init(
            queries: .init(tensors[0].activations, stride: channels), keys: .init(keys, stride: 2 * channels),
            values: .init(keys + channels, stride: 2 * channels))
    }
}

/// The same with keys and values apart, which may have any shape `[N, ..., C]`. `keyCounts` `[N]` says how many keys
/// of each sample come before its padding.
package func attention(
    _ queries: Variable, keys: Variable, values: Variable, heads: Int, isCausal: Bool = false, keyCounts: Tensor? = nil
) -> Variable {
    let (shape, channels) = (queries.shape, queries.shape.channels)
    precondition(
        channels.isMultiple(of: heads) && keys.shape == values.shape && keys.shape[0] == shape[0]
            && keys.shape.channels == channels,
        "attention: queries \(shape), keys \(keys.shape), values \(values.shape), \(heads) heads")
    let kernel = Attention(
        samples: shape[0], queries: shape.countPerSample / channels, keys: keys.shape.countPerSample / channels,
        heads: heads, headChannels: channels / heads, isCausal: isCausal)
    return attention(kernel, of: [queries, keys, values], result: shape) { tensors in
        func rows(_ index: Int) -> Attention.Rows { .init(tensors[index].activations, stride: channels) }
        return .init(queries: rows(0), keys: rows(1), values: rows(2), keyCounts: keyCounts?.pointer)
    }
}

/// Runs the kernel on inputs of one type. `operands` finds queries, keys and values in them, and the gradients of these
/// in tensors of the same shapes.
private func attention(
    _ kernel: Attention, of inputs: [Variable], result shape: Shape,
    _ operands: @escaping ([Tensor]) -> Attention.Operands
) -> Variable {
    let (tensors, type) = (inputs.map(\.value), inputs[0].value.elementType)
    let y = Tensor(uninitialized: shape, type)
    let logSums = Tensor(uninitialized: Shape(kernel.logSumCount))
    withExtendedLifetime((tensors, logSums)) {
        kernel.forward(operands(tensors), into: y.activations, logSums: logSums.pointer)
    }
    return result(of: inputs, y) { gradient in
        let gradients = tensors.map { Tensor(uninitialized: $0.shape, type) }
        withExtendedLifetime(gradients) {
            kernel.backward(
                operands(tensors), logSums: logSums.pointer, gradient: gradient.activations, into: operands(gradients))
        }
        for (input, gradient) in zip(inputs, gradients) { input.slot?.add(gradient) }
    }
}
