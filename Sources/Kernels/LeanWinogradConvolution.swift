import CDMDVector

/// Winograd's algorithm for small images with many channels. It transforms the weights while it computes, a block at a time.
///
/// ``WinogradConvolution`` keeps transformed weights, which are four times as large. With few tiles, reading them takes longer
/// than making them. Here the packed weights are only reordered, `[column panels, inner, 9, panel width]`. The threads share the
/// columns instead of the tiles, so each weight is read once. No bit depends on their number.
struct LeanWinogradConvolution: Sendable {
    let winograd: WinogradConvolution
    private var shape: ConvolutionShape { winograd.shape }

    /// The sums of this many tiles, and the weights of this many channels, stay in the second-level cache.
    private static let tilesPerBlock = 64, channelsPerBlock = 64

    /// Nil for a shape that is not supported.
    init?(_ shape: ConvolutionShape) {
        guard let winograd = WinogradConvolution(shape) else { return nil }
        self.winograd = winograd
    }

    /// The floats of the packed weights.
    var weightsCount: Int { 9 * shape.inputChannels * shape.outputChannels }

    private func panels(_ direction: PackedLayout.Direction) -> Panels {
        let (inputs, outputs) = (shape.inputChannels, shape.outputChannels)
        return direction == .forward
            ? Panels(channels: outputs, width: PanelProduct.width, rows: 9 * inputs)
            : Panels(channels: inputs, width: PanelProduct.width, rows: 9 * outputs)
    }

    /// Packs OIHW weights. For the gradient of the image, kernels are turned by half a turn and their channels exchanged.
    func pack(
        _ weights: UnsafePointer<Float>, _ direction: PackedLayout.Direction, into packed: UnsafeMutablePointer<Float>
    ) {
        let (panels, length) = (panels(direction), 9 * shape.inputChannels)
        ThreadPool.forEach(panels.channels / 16) { group in
            let (offset, step) = panels.group(16 * group)
            if direction == .forward {
                for row in stride(from: 0, to: length, by: 16) {
                    shim_transpose(weights + 16 * group * length + row, length, packed + offset + row * step, step)
                }
                return
            }
            for output in 0..<shape.outputChannels {
                let (source, target) = (weights + output * length + 144 * group, packed + offset + 9 * output * step)
                for tap in 0..<9 {
                    for lane in 0..<16 { target[(8 &- tap) &* step &+ lane] = source[9 &* lane &+ tap] }
                }
            }
        }
    }

    /// Packs weights for the gradient of the image that are packed for the forward pass already.
    func repack(_ forward: UnsafePointer<Float>, into packed: UnsafeMutablePointer<Float>) {
        let (from, to) = (panels(.forward), panels(.backward))
        ThreadPool.forEach(shape.inputChannels / 16) { group in
            let target = to.group(16 * group)
            for output in stride(from: 0, to: shape.outputChannels, by: 16) {
                let source = from.group(output)
                for tap in 0..<9 {
                    shim_transpose(
                        forward + source.offset + (144 * group + tap) * source.rowStride, 9 * source.rowStride,
                        packed + target.offset + (9 * output + 8 - tap) * target.rowStride, 9 * target.rowStride)
                }
            }
        }
    }

    /// Writes the output `[N, H, W, K]` for the image `[N, H, W, C]`, or the image's gradient for that of the output. With
    /// `adds`, it adds to what is there.
    func convolve(
        _ x: ActivationPointer, _ direction: PackedLayout.Direction, weights: UnsafePointer<Float>,
        bias: UnsafePointer<Float>?, into y: ActivationPointer, adds: Bool
    ) {
        func run<Element: VectorElement>(_ type: Element.Type) {
            let blocks = (winograd.tileCount + Self.tilesPerBlock - 1) / Self.tilesPerBlock
            let block = ((winograd.tileCount + blocks - 1) / blocks + 7) / 8 * 8
            Chunk.forBlocks(winograd.tileCount, of: block) { first, count in
                convolve(
                    UnsafePointer(x.elements(type)), tiles: first..<first + count, panels(direction), weights, bias,
                    into: y.elements(type), adds: adds)
            }
        }
        x.type.withElements { run($0) }
    }

    private func convolve<Element: VectorElement>(
        _ x: UnsafePointer<Element>, tiles: Range<Int>, _ panels: Panels, _ weights: UnsafePointer<Float>,
        _ bias: UnsafePointer<Float>?, into y: UnsafeMutablePointer<Element>, adds: Bool
    ) {
        let (channels, columns, rows) = (panels.rows / 9, panels.channels, (tiles.count + 7) / 8 * 8)
        let (points, width) = (WinogradTransforms.pointCount, PanelProduct.width)
        // As in `WinogradConvolution`, points are an odd number of cache lines apart.
        let (inputStride, sumStride) = (rows * channels + 16, rows * width + 16)
        let weightStride = Self.channelsPerBlock * width + 16
        let inputs = ThreadPool.callerScratch(points * inputStride + channels)
        let zeros = winograd.zeros(Element.self, channels, at: inputs + points * inputStride)
        let blocks = Panels(channels: channels, width: Self.channelsPerBlock, rows: rows)
        ThreadPool.forEach(tiles.count, scratchCount: 36 * 16) { row, half in
            winograd.transformInput(
                x, channels: channels, tiles.lowerBound + row, zeros: zeros, into: inputs, row: row, panels: blocks,
                stride: inputStride, half: half)
        }
        let scratchCount = points * sumStride + 6 * weightStride + 36 * 16
        ThreadPool.forEach((columns + width - 1) / width, scratchCount: scratchCount) { panel, sums in
            let (transformed, column) = (sums + points * sumStride, panel * width)
            let (start, ownWidth) = panels.group(column)
            Chunk.forBlocks(channels, of: Self.channelsPerBlock) { channel, count in
                for line in 0..<6 {
                    Self.transform(
                        weights + start + 9 * channel * ownWidth, count: count, width: ownWidth, line: line,
                        into: transformed, stride: weightStride)
                    for point in 6 * line..<6 * line + 6 {
                        PanelProduct.multiply(
                            .init(pointer: inputs + point * inputStride + channel * rows, rowStride: count, step: 1),
                            rows: tiles.count, transformed + point % 6 * weightStride, columns: ownWidth, count: count,
                            into: .init(pointer: sums + point * sumStride, rowStride: width, adds: channel > 0))
                    }
                }
            }
            for lane in stride(from: 0, to: ownWidth, by: 16) {
                let summand = bias.map { $0.lanes(column + lane) } ?? .zero
                for (row, tile) in tiles.enumerated() {
                    winograd.transformOutput(
                        sums + row * width + lane, stride: sumStride, tile, summand, into: y + column + lane,
                        channels: columns, adds: adds, half: transformed + 6 * weightStride)
                }
            }
        }
    }

    /// Writes one line of G g Gᵀ for kernels `[count, 9, width]`: six matrices `[count, width]`, `stride` apart.
    @inline(never)
    private static func transform(
        _ kernels: UnsafePointer<Float>, count: Int, width: Int, line: Int, into result: UnsafeMutablePointer<Float>,
        stride: Int
    ) {
        let (top, middle, bottom) = WinogradTransforms.weightFactors(line)
        let scale = WinogradTransforms.scale
        for channel in 0..<count {
            Chunk.forEach(width) { lane, _ in
                let (g, out) = (kernels + 9 &* channel &* width + lane, result + channel &* width + lane)
                @inline(always)
                func column(_ index: Int) -> Lanes {
                    VectorMath.multiplyAdd(
                        g.lanes((6 &+ index) &* width), Lanes(repeating: bottom),
                        VectorMath.multiplyAdd(
                            g.lanes((3 &+ index) &* width), Lanes(repeating: middle), g.lanes(index &* width) * top))
                }
                let values = WinogradTransforms.weights((column(0), column(1), column(2)))
                out.store(values.0 * scale(0), 0)
                out.store(values.1 * scale(1), stride)
                out.store(values.2 * scale(2), 2 &* stride)
                out.store(values.3 * scale(3), 3 &* stride)
                out.store(values.4 * scale(4), 4 &* stride)
                out.store(values.5, 5 &* stride)
            }
        }
    }
}
