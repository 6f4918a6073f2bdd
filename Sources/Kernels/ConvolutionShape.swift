/// The sizes of a two-dimensional convolution over square kernels. Images are NHWC, weights OIHW.
package struct ConvolutionShape: Hashable, Sendable, Codable {
    /// Samples, input height and width, input and output channels.
    package let samples: Int, height: Int, width: Int, inputChannels: Int, outputChannels: Int
    /// Kernel size, distance between outputs, rows and columns of zeros before the image and behind it.
    package let kernel: Int, stride: Int, padding: Int, endPadding: Int
    /// False if only the rows are padded, and the image has all columns that the kernel reads.
    package let padsColumns: Bool
    /// True if the image has its other end beyond its first and last column, and not zeros. See ``wrapped``.
    package var wrapsColumns: Bool { wraps == true }
    /// Nil is left out of the JSON.
    private var wraps: Bool?

    /// By default, `endPadding` is the same as `padding`.
    package init(
        samples: Int, height: Int, width: Int, inputChannels: Int, outputChannels: Int, kernel: Int, stride: Int,
        padding: Int, endPadding: Int? = nil, padsColumns: Bool = true
    ) {
        (self.samples, self.height, self.width) = (samples, height, width)
        (self.inputChannels, self.outputChannels) = (inputChannels, outputChannels)
        (self.kernel, self.stride, self.padding, self.endPadding) = (kernel, stride, padding, endPadding ?? padding)
        self.padsColumns = padsColumns
    }

    /// The same with ``wrapsColumns``; nil unless Winograd's algorithm suits it, which alone can do that.
    package var wrapped: Self? {
        var shape = self
        shape.wraps = true
        return ConvolutionMethod(usualFor: self, .float32) == .winograd ? shape : nil
    }

    package var outputHeight: Int { (height + padding + endPadding - kernel) / stride + 1 }
    package var outputWidth: Int { (width + (padsColumns ? padding + endPadding : 0) - kernel) / stride + 1 }
}

/// The ways to compute a convolution. They round differently.
package enum ConvolutionMethod: String, CaseIterable, Codable, Sendable {
    /// oneDNN's.
    case direct
    /// ``WinogradConvolution``, for all three passes.
    case winograd
    /// ``LeanWinogradConvolution``. With few tiles, oneDNN computes the gradient of the weights.
    case leanWinograd

    /// The method that is usually fastest.
    ///
    /// Winograd's transformed weights are four times as large as the weights, and each block of 4 x 4 tiles reads them all. If
    /// they are in a near cache, this costs little, and few tiles are enough to save time. From further away it costs
    /// more than it saves, unless there are many tiles. Wide layers then transform them on the way, if oneDNN has only float32
    /// to compete with.
    package init(usualFor shape: ConvolutionShape, _ type: ElementType) {
        self = .direct
        guard let winograd = WinogradConvolution(shape), winograd.tileCount >= 16 else { return }
        if winograd.hasManyTiles || winograd.hasNearWeights {
            self = .winograd
        } else if type == .float32, min(shape.inputChannels, shape.outputChannels) >= 128 {
            self = .leanWinograd
        }
    }

    /// The method for weights that are transformed only once, where fewer tiles are enough. Nil if the usual one is as fast.
    package init?(forFrozen shape: ConvolutionShape) {
        guard let winograd = WinogradConvolution(shape), winograd.tileCount >= 8, min(shape.height, shape.width) > 2
        else { return nil }
        self = .winograd
    }
}
