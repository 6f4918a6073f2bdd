/// The gradient of the weights of a linear layer, or of a 1x1 convolution, in float32.
///
/// Formula: dW `[outputs, inputs]` += dYᵀ X, and db += the sum of dY's rows. Every sum takes the pixels in the same blocks and
/// order, so its bits do not depend on how the weights are divided between threads.
struct PointwiseGradient {
    private let pixels: Int, inputs: Int, outputs: Int

    /// A panel of this many pixels stays in the first-level cache.
    private static let pixelsPerBlock = 128
    /// A tile of the weights with this side stays in the second.
    private static let longestSide = 256

    /// Nil for other convolutions, and for channels that are not multiples of 16.
    init?(_ shape: ConvolutionShape) {
        guard shape.isProduct, shape.inputChannels.isMultiple(of: 16), shape.outputChannels.isMultiple(of: 16)
        else { return nil }
        (pixels, inputs, outputs) = (shape.pixels, shape.inputChannels, shape.outputChannels)
    }

    func add(
        _ x: UnsafePointer<Float>, gradient: UnsafePointer<Float>, weights: UnsafeMutablePointer<Float>,
        bias: UnsafeMutablePointer<Float>?
    ) {
        // The threads share the longer side, since each reads all of the other.
        func side(_ channels: Int, isShared: Bool) -> Int {
            let threads = isShared ? ThreadPool.threadCount : 1
            let parts = ((channels - 1) / (threads * Self.longestSide) + 1) * threads
            return ((channels - 1) / (32 * parts) + 1) * 32
        }
        let (height, width) = (side(outputs, isShared: outputs >= inputs), side(inputs, isShared: outputs < inputs))
        let (down, across) = ((outputs + height - 1) / height, (inputs + width - 1) / width)
        ThreadPool.forEach(down * across, scratchCount: (height + width) * Self.pixelsPerBlock) { tile, left in
            let (top, first) = (tile / across * height, tile % across * width)
            let (rows, columns) = (min(height, outputs - top), min(width, inputs - first))
            let right = left + height * Self.pixelsPerBlock
            Chunk.forBlocks(pixels, of: Self.pixelsPerBlock) { pixel, count in
                let panels = Panels(channels: columns, width: PanelProduct.width, rows: count)
                Panels(channels: rows, width: 16, rows: count).fill(
                    left, from: gradient + pixel * outputs + top, stride: outputs)
                panels.fill(right, from: x + pixel * inputs + first, stride: inputs)
                Chunk.forBlocks(columns, of: PanelProduct.width) { column, panelWidth in
                    for row in stride(from: 0, to: rows, by: 16) {
                        PanelProduct.multiply(
                            .init(pointer: left + row * count, rowStride: 1, step: 16), rows: 16,
                            right + column * count,
                            columns: panelWidth, count: count,
                            into: .init(
                                pointer: weights + (top + row) * inputs + first + column, rowStride: inputs, adds: true)
                        )
                    }
                }
                guard let bias, first == 0 else { return }
                for row in stride(from: 0, to: rows, by: 16) {
                    var sum = Lanes.zero
                    for pixel in 0..<count { sum += (left + row * count).lanes(16 &* pixel) }
                    bias.store(bias.lanes(top + row) + sum, top + row)
                }
            }
        }
    }
}
