import DMDKernels

/// The low-pass filter of a change of resolution, the same along both sides.
package enum ResamplingFilter: Sendable, Equatable {
    /// [1, 1]: pixels are repeated, and averaged in blocks of 2x2.
    case box
    /// [1, 3, 3, 1], which reads and writes one pixel beyond the block; beyond the border it finds zeros.
    case binomial

    /// The pixels beyond a 2x2 block that it reads on each side.
    package var reach: Int { self == .box ? 0 : 1 }

    /// Half the resolution; constant pixels are multiplied by `gain`.
    ///
    /// `margin` pixels around `x` belong to its border, and are read instead of zeros. Shapes: x `[N, H, W, C]`, result
    /// `[N, (H - 2 margin) / 2, (W - 2 margin) / 2, C]`.
    fileprivate func halved(_ x: Tensor, margin: Int = 0, gain: Float) -> Tensor {
        let (n, h, w, c) = (x.shape[0], x.shape[1] - 2 * margin, x.shape[2] - 2 * margin, x.shape[3])
        precondition(h.isMultiple(of: 2) && w.isMultiple(of: 2), "downsample: \(x.shape) has an odd side")
        let y = Tensor(uninitialized: Shape(n, h / 2, w / 2, c), x.elementType)
        switch self {
        case .box:
            Resampling.downsample(
                x.activations, into: y.activations, samples: n, height: h / 2, width: w / 2, channels: c,
                factor: gain / 4)
        case .binomial:
            kernel(large: x.shape, margin: margin, factor: gain / 64).down(x.activations, into: y.activations)
        }
        return y
    }

    /// Twice the resolution and `margin` pixels around it; constant pixels are multiplied by `gain`, except at the
    /// border.
    fileprivate func doubled(_ x: Tensor, margin: Int = 0, gain: Float) -> Tensor {
        let (n, h, w, c) = (x.shape[0], 2 * x.shape[1], 2 * x.shape[2], x.shape[3])
        let y = Tensor(uninitialized: Shape(n, h + 2 * margin, w + 2 * margin, c), x.elementType)
        switch self {
        case .box:
            Resampling.upsample(
                x.activations, into: y.activations, samples: n, height: h / 2, width: w / 2, channels: c, factor: gain)
        case .binomial:
            kernel(large: y.shape, margin: margin, factor: gain / 16).up(x.activations, into: y.activations)
        }
        return y
    }

    private func kernel(large: Shape, margin: Int, factor: Float) -> BinomialResampling {
        BinomialResampling(
            samples: large[0], height: large[1], width: large[2], channels: large[3], padding: reach - margin,
            factor: factor)
    }
}

/// A change of resolution by a factor of two.
package enum ResolutionChange: Sendable, Equatable {
    /// `[N, H, W, C]` to `[N, 2H, 2W, C]`.
    case up(ResamplingFilter)
    /// `[N, 2H, 2W, C]` to `[N, H, W, C]`.
    case down(ResamplingFilter)

    func applied(to x: Tensor) -> Tensor {
        switch self {
        case .up(let filter): filter.doubled(x, gain: 1)
        case .down(let filter): filter.halved(x, gain: 1)
        }
    }

    /// The gradient of the image, given that of the result.
    func gradient(_ gradient: Tensor) -> Tensor {
        switch self {
        case .up(let filter): filter.halved(gradient, gain: 4)
        case .down(let filter): filter.doubled(gradient, gain: 0.25)
        }
    }
}

/// The image at twice or half its resolution.
package func resample(_ x: Variable, _ change: ResolutionChange) -> Variable {
    result(of: [x], change.applied(to: x.value)) { x.slot?.add(change.gradient($0)) }
}

/// Halves the resolution of an image that has a margin as wide as the filter's reach. The filter reads the margin
/// instead of zeros. Shapes: x `[N, 2H + 2 reach, 2W + 2 reach, C]`, result `[N, H, W, C]`.
package func downsampleWithMargin(_ x: Variable, _ filter: ResamplingFilter) -> Variable {
    result(of: [x], filter.halved(x.value, margin: filter.reach, gain: 1)) {
        x.slot?.add(filter.doubled($0, margin: filter.reach, gain: 0.25))
    }
}

extension Tensor {
    /// Adds `margin` columns on each side, as if the last column touched the first: `[N, H, W, C]` to `[N, H, W + 2
    /// margin, C]`.
    func withWrappedColumns(_ margin: Int) -> Tensor {
        let wide = Tensor(uninitialized: Shape(shape[0], shape[1], shape[2] + 2 * margin, shape[3]), elementType)
        ImageAxes.wrapColumns(
            activations, into: wide.activations, rows: shape[0] * shape[1], width: shape[2], channels: shape[3],
            margin: margin)
        return wide
    }

    /// The gradient of an image, given that of ``withWrappedColumns(_:)``.
    func withFoldedColumns(_ margin: Int) -> Tensor {
        let image = Tensor(uninitialized: Shape(shape[0], shape[1], shape[2] - 2 * margin, shape[3]), elementType)
        ImageAxes.foldColumns(
            activations, into: image.activations, rows: shape[0] * shape[1], width: image.shape[2],
            channels: shape[3], margin: margin)
        return image
    }

    fileprivate func reordered(_ order: [Int]) -> Tensor {
        let sizes = Array(shape.list.dropFirst())
        let result = Tensor(uninitialized: Shape([shape[0]] + order.map { sizes[$0] }), elementType)
        ImageAxes.reorder(activations, sizes: sizes, order: order, into: result.activations, samples: shape[0])
        return result
    }
}

/// Reorders the three axes of each sample: axis `order[i]` of a sample becomes axis i of the result's. `[2, 0, 1]`
/// turns `[N, H, W, C]` into `[N, C, H, W]`.
package func reorderAxes(_ x: Variable, _ order: [Int]) -> Variable {
    precondition(x.shape.rank == 4 && order.sorted() == [0, 1, 2], "reorderAxes: \(order) of \(x.shape)")
    return result(of: [x], x.value.reordered(order)) { gradient in
        x.slot?.add(gradient.reordered(inverseOfAxisOrder(order)))
    }
}

/// The order with which ``reorderAxes(_:_:)`` undoes `order`.
package func inverseOfAxisOrder(_ order: [Int]) -> [Int] { order.indices.sorted { order[$0] < order[$1] } }

/// The mean of each image's pixels: `[N, H, W, C]` to `[N, 1, 1, C]` in float32. `x` is not a weight.
package func meanOfPixels(_ x: Variable) -> Variable {
    let (samples, pixels, channels) = (x.shape[0], x.shape[1] * x.shape[2], x.shape[3])
    let mean = Tensor(uninitialized: Shape(samples, 1, 1, channels))
    Elementwise.sumOverPixels(
        x.value.activations, into: mean.pointer, samples: samples, pixels: pixels, channels: channels)
    Elementwise.scale(mean.activations, by: 1 / Float(pixels), into: mean.activations, count: mean.count)
    return result(of: [x], mean) { gradient in
        let share = Tensor(uninitialized: gradient.shape)
        Elementwise.scale(gradient.activations, by: 1 / Float(pixels), into: share.activations, count: share.count)
        var dx = x.slot?.take() ?? Tensor(repeating: 0, x.shape).converted(to: x.value.elementType)
        dx.makeUnique()
        Elementwise.addToPixels(
            dx.activations, share.pointer, into: dx.activations, samples: samples, pixels: pixels, channels: channels)
        x.slot?.add(dx)
    }
}

/// ``MaxPooling`` of float32 images `[N, H, W, C]`. It halves their sides, rounding up.
package func maxPooled(_ x: Variable) -> Variable {
    let kernel = MaxPooling(samples: x.shape[0], height: x.shape[1], width: x.shape[2], channels: x.shape[3])
    let y = Tensor(uninitialized: Shape(kernel.resultSizes))
    kernel.forward(x.value.pointer, into: y.pointer)
    return result(of: [x], y) { gradient in
        guard let slot = x.slot else { return }
        kernel.backward(x.value.pointer, y.pointer, gradient: gradient.pointer, addingTo: slot.accumulator)
    }
}
