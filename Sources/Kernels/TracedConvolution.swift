import DMDDevices

// The three passes of a convolution, for programs. Images are NHWC, weights OIHW.

extension ConvolutionShape {
    private typealias Value = TracedMemory.Value

    var imageSizes: [Int] { [samples, height, width, inputChannels] }
    var resultSizes: [Int] { [samples, outputHeight, outputWidth, outputChannels] }
    var weightSizes: [Int] { [outputChannels, inputChannels, kernel, kernel] }

    /// The zeros before each side of the image.
    private var zeros: [Int] { [padding, padsColumns && !wrapsColumns ? padding : 0] }
    private var sides: [(image: Int, result: Int)] {
        [(height, outputHeight), (width + (wrapsColumns ? 2 : 0), outputWidth)]
    }

    /// An image with the columns that it has beyond its ends, if it wraps.
    private func widened(_ image: Value) -> Value {
        guard wrapsColumns else { return image }
        return image.module.concatenate(
            [image.slice(width - 1..<width, axis: 2), image, image.slice(0..<1, axis: 2)], axis: 2)
    }

    /// A kernel of one pixel is a matrix for the channels of each pixel. As a product, it is faster than as a convolution.
    var isProduct: Bool { kernel == 1 && stride == 1 && padding == 0 && endPadding == 0 }
    var pixels: Int { samples * height * width }

    /// The result is float32, but has been rounded to the type of the image. If a convolution of bfloat16 had a float32 result,
    /// XLA would convert its operands too, and a GPU would take twice as long.
    func forward(_ image: TracedMemory.Value, _ weights: TracedMemory.Value) -> TracedMemory.Value {
        if isProduct {
            let matrix = weights.convert(image.type.element).reshape([outputChannels, inputChannels])
            return image.reshape([pixels, inputChannels])
                .dotGeneral(matrix, contracting: ([1], [1]), result: .float32).reshape(resultSizes)
        }
        let end = [endPadding, padsColumns && !wrapsColumns ? endPadding : 0]
        return widened(image).convolution(
            weights.convert(image.type.element), axes: ("b01f", "oi01", "b01f"),
            .init(padding: [(zeros[0], end[0]), (zeros[1], end[1])], strides: [stride, stride])
        ).convert(.float32)
    }

    /// Moves the reversed kernel over the gradient, whose elements are a stride apart.
    func backwardData(_ gradient: TracedMemory.Value, _ weights: TracedMemory.Value) -> TracedMemory.Value {
        if isProduct {
            let matrix = weights.convert(gradient.type.element).reshape([outputChannels, inputChannels])
            return gradient.reshape([pixels, outputChannels])
                .dotGeneral(matrix, contracting: ([1], [0]), result: .float32).reshape(imageSizes)
        }
        let padding = [0, 1].map { axis in
            let before = kernel - 1 - zeros[axis]
            return wrapsColumns && axis == 1 ? (0, 0) : (before, sides[axis].image - reach(axis) - before + kernel - 1)
        }
        return widened(gradient).convolution(
            weights.convert(gradient.type.element).reverse([2, 3]), axes: ("b01f", "io01", "b01f"),
            .init(padding: padding, imageDilation: [stride, stride])
        ).convert(.float32)
    }

    /// Moves the gradient over the image. The samples take the place of channels.
    func backwardWeights(_ image: TracedMemory.Value, _ gradient: TracedMemory.Value) -> TracedMemory.Value {
        if isProduct {
            return gradient.reshape([pixels, outputChannels])
                .dotGeneral(image.reshape([pixels, inputChannels]), contracting: ([0], [0]), result: .float32)
                .reshape(weightSizes)
        }
        let padding = [0, 1].map { axis in
            (zeros[axis], kernel - 1 + reach(axis) - sides[axis].image - zeros[axis])
        }
        return widened(image).convolution(
            gradient, axes: ("f01b", "i01o", "fb01"),
            .init(padding: padding, kernelDilation: [stride, stride])
        ).convert(.float32)
    }

    /// From the first to the last element of the result, with a stride between neighbours.
    private func reach(_ axis: Int) -> Int { (sides[axis].result - 1) * stride + 1 }
}
