import DMDDevices

/// Changes of resolution and of channel count, NHWC. N batch, H height, W width, C channels.
///
/// All activations of one call are of one type.
package enum Resampling {
    /// Copies every pixel of `[N, H, W, C]` to a 2x2 block of `[N, 2H, 2W, C]`, times `factor`.
    package static func upsample(
        _ x: ActivationPointer, into result: ActivationPointer, samples: Int, height: Int, width: Int, channels: Int,
        factor: Float = 1
    ) {
        func run<Element: VectorElement>(_ type: Element.Type) {
            let (x, result) = (UnsafePointer(x.elements(type)), result.elements(type))
            ThreadPool.forEach(samples * height, serial: samples * height * width * channels < 16_384) { row in
                let source = x + row * width * channels
                let first = result + row * 4 * width * channels
                for column in 0..<width {
                    let pixel = source + column * channels
                    let (left, right) = (first + 2 * column * channels, first + (2 * column + 1) * channels)
                    Chunk.forEach(channels) { offset, count in
                        let value = Chunk.load(pixel + offset, count) * factor
                        Chunk.store(value, left + offset, count)
                        Chunk.store(value, right + offset, count)
                    }
                }
                (first + 2 * width * channels).update(from: first, count: 2 * width * channels)
            }
        }
        kernel(.upsample, byteCount: 5 * samples * height * width * channels * x.type.byteCount) { memory in
            let x = memory.readFloats(x, [samples, height, width, channels]) * factor
            memory.write(x.broadcastInDim([samples, height, 2, width, 2, channels], axes: [0, 1, 3, 5]), to: result)
        } computed: {
            x.type.withElements { run($0) }
        }
    }

    /// Sums every 2x2 block of `[N, 2H, 2W, C]` into a pixel of `[N, H, W, C]`, times `factor`.
    ///
    /// With `factor` ¼, this is the mean, the box filter. With 1, it is the gradient of
    /// ``upsample(_:into:samples:height:width:channels:factor:)``.
    package static func downsample(
        _ x: ActivationPointer, into result: ActivationPointer, samples: Int, height: Int, width: Int, channels: Int,
        factor: Float
    ) {
        func run<Element: VectorElement>(_ type: Element.Type) {
            let (x, result) = (UnsafePointer(x.elements(type)), result.elements(type))
            ThreadPool.forEach(samples * height, serial: samples * height * width * channels < 16_384) { row in
                let upper = x + row * 4 * width * channels
                let lower = upper + 2 * width * channels
                for column in 0..<width {
                    let left = 2 * column * channels
                    let target = result + (row * width + column) * channels
                    Chunk.forEach(channels) { offset, count in
                        let above =
                            Chunk.load(upper + left + offset, count)
                            + Chunk.load(upper + left + channels + offset, count)
                        let below =
                            Chunk.load(lower + left + offset, count)
                            + Chunk.load(lower + left + channels + offset, count)
                        Chunk.store((above + below) * factor, target + offset, count)
                    }
                }
            }
        }
        kernel(.downsample, byteCount: 5 * samples * height * width * channels * x.type.byteCount) { memory in
            let blocks = memory.readFloats(x, [samples, height, 2, width, 2, channels])
            memory.write(blocks.reduce(.add, over: [2, 4]) * factor, to: result)
        } computed: {
            x.type.withElements { run($0) }
        }
    }

    /// Writes `a` `[pixels, channelsA]` and `b` `[pixels, channelsB]` side by side.
    package static func concatenate(
        _ a: ActivationPointer, channelsA: Int, _ b: ActivationPointer, channelsB: Int,
        into result: ActivationPointer, pixels: Int
    ) {
        let (bytesA, bytesB) = (channelsA * a.type.byteCount, channelsB * b.type.byteCount)
        kernel(.concatenate, byteCount: 2 * pixels * (bytesA + bytesB)) { memory in
            let parts = [memory.read(a, [pixels, channelsA]), memory.read(b, [pixels, channelsB])]
            memory.write(memory.module.concatenate(parts, axis: 1), to: result)
        } computed: {
            ThreadPool.forRanges(pixels, grain: 256) { range in
                for pixel in range {
                    let target = result.address + pixel * (bytesA + bytesB)
                    copyPixel(a.address + pixel * bytesA, to: target, byteCount: bytesA)
                    copyPixel(b.address + pixel * bytesB, to: target + bytesA, byteCount: bytesB)
                }
            }
        }
    }

    /// Copies `channels` channels from `offset` on out of `x` `[pixels, totalChannels]`.
    package static func slice(
        _ x: ActivationPointer, totalChannels: Int, offset: Int, channels: Int, into result: ActivationPointer,
        pixels: Int
    ) {
        let size = x.type.byteCount
        kernel(.slice, byteCount: 2 * pixels * channels * size) { memory in
            memory.write(
                memory.read(x, [pixels, totalChannels]).slice(offset..<offset + channels, axis: 1), to: result)
        } computed: {
            ThreadPool.forRanges(pixels, grain: 256) { range in
                for pixel in range {
                    copyPixel(
                        x.address + (pixel * totalChannels + offset) * size,
                        to: result.address + pixel * channels * size,
                        byteCount: channels * size)
                }
            }
        }
    }

    /// One or two vectors take less time than the call of `memmove`.
    @inline(always)
    private static func copyPixel(_ source: UnsafeRawPointer, to target: UnsafeMutableRawPointer, byteCount: Int) {
        guard byteCount == 64 || byteCount == 128 else { return target.copyMemory(from: source, byteCount: byteCount) }
        target.storeBytes(of: source.loadUnaligned(as: Lanes.self), as: Lanes.self)
        if byteCount == 128 {
            (target + 64).storeBytes(of: (source + 64).loadUnaligned(as: Lanes.self), as: Lanes.self)
        }
    }
}

/// Changes of resolution by the filter [1, 3, 3, 1] along each side, NHWC, zeros around the image. N batch, H height, W
/// width, C channels.
///
/// The filter's outer product is f, `padding` is P, `factor` is a, the smaller image is y and the larger one is x:
/// - down: y[i, j] = a Σ f[k, l] x[2i + k - P, 2j + l - P]
/// - up: x[o, p] = a Σ f[k, l] y[i, j] over 2i + k - P = o, 2j + l - P = p
///
/// Each is the gradient of the other. All activations of one call have the same type.
package struct BinomialResampling: Sendable {
    /// Samples, sides of the larger image, channels, and the zeros that count as its border.
    package let samples: Int, height: Int, width: Int, channels: Int, padding: Int
    private let factor: Float

    package init(samples: Int, height: Int, width: Int, channels: Int, padding: Int, factor: Float) {
        (self.samples, self.height, self.width, self.channels) = (samples, height, width, channels)
        (self.padding, self.factor) = (padding, factor)
    }

    /// The sides of the smaller image.
    package var smallHeight: Int { (height + 2 * padding - 4) / 2 + 1 }
    package var smallWidth: Int { (width + 2 * padding - 4) / 2 + 1 }

    @inline(always)
    private static func weight(_ tap: Int) -> Float { tap == 1 || tap == 2 ? 3 : 1 }

    /// `[N, height, width, C]` to `[N, smallHeight, smallWidth, C]`.
    package func down(_ x: ActivationPointer, into result: ActivationPointer) {
        func run<Element: VectorElement>(_ type: Element.Type) {
            let (x, result) = (UnsafePointer(x.elements(type)), result.elements(type))
            ThreadPool.forEach(samples * smallHeight, serial: isSmall) { row in
                let (sample, i) = row.quotientAndRemainder(dividingBy: smallHeight)
                let rows = taps(i, of: height)
                for j in 0..<smallWidth {
                    let columns = taps(j, of: width)
                    let target = result + (row * smallWidth + j) * channels
                    Chunk.forEach(channels) { offset, count in
                        var sum = Lanes.zero
                        for k in rows {
                            let line = x + (sample * height + 2 * i + k - padding) * width * channels + offset
                            var part = Lanes.zero
                            for l in columns {
                                part += Chunk.load(line + (2 * j + l - padding) * channels, count) * Self.weight(l)
                            }
                            sum += part * Self.weight(k)
                        }
                        Chunk.store(sum * factor, target + offset, count)
                    }
                }
            }
        }
        kernel(.binomialDownsample, byteCount: byteCount(x.type)) { memory in
            var value = memory.readFloats(x, [samples, height, width, channels])
            for axis in [1, 2] {
                let count = axis == 1 ? smallHeight : smallWidth
                let padded = value.padded(axis, low: padding, high: padding)
                value = Self.sumOfTaps { tap in padded.slice(tap..<tap + 2 * count - 1, axis: axis, stride: 2) }
            }
            memory.write(value * factor, to: result)
        } computed: {
            x.type.withElements { run($0) }
        }
    }

    /// `[N, smallHeight, smallWidth, C]` to `[N, height, width, C]`.
    package func up(_ y: ActivationPointer, into result: ActivationPointer) {
        func run<Element: VectorElement>(_ type: Element.Type) {
            let (y, result) = (UnsafePointer(y.elements(type)), result.elements(type))
            ThreadPool.forEach(samples * height, serial: isSmall) { row in
                let (sample, o) = row.quotientAndRemainder(dividingBy: height)
                for p in 0..<width {
                    let target = result + (row * width + p) * channels
                    Chunk.forEach(channels) { offset, count in
                        var sum = Lanes.zero
                        // Only every second tap reaches an output, so there are at most two.
                        var k = (o + padding) & 1
                        while k < 4 {
                            let i = (o + padding - k) >> 1
                            if (0..<smallHeight).contains(i) {
                                let line = y + (sample * smallHeight + i) * smallWidth * channels + offset
                                var part = Lanes.zero
                                var l = (p + padding) & 1
                                while l < 4 {
                                    let j = (p + padding - l) >> 1
                                    if (0..<smallWidth).contains(j) {
                                        part += Chunk.load(line + j * channels, count) * Self.weight(l)
                                    }
                                    l += 2
                                }
                                sum += part * Self.weight(k)
                            }
                            k += 2
                        }
                        Chunk.store(sum * factor, target + offset, count)
                    }
                }
            }
        }
        kernel(.binomialUpsample, byteCount: byteCount(y.type)) { memory in
            var value = memory.readFloats(y, [samples, smallHeight, smallWidth, channels])
            for axis in [1, 2] {
                let (small, size) = (value, axis == 1 ? height : width)
                let spread = 2 * small.shape[axis] - 1
                // Tap k puts row i at 2i + k - P.
                value = Self.sumOfTaps { tap in
                    small.padded(axis, low: tap - padding, high: size - spread - (tap - padding), between: 1)
                }
            }
            memory.write(value * factor, to: result)
        } computed: {
            y.type.withElements { run($0) }
        }
    }

    /// Σ f[k] part(k), for one side of the filter.
    private static func sumOfTaps(_ part: (Int) -> TracedMemory.Value) -> TracedMemory.Value {
        (1..<4).reduce(part(0) * weight(0)) { $0 + part($1) * weight($1) }
    }

    /// The taps of the smaller image's row or column that lie within the larger one.
    private func taps(_ index: Int, of extent: Int) -> Range<Int> {
        max(0, padding - 2 * index)..<min(4, extent + padding - 2 * index)
    }

    private var isSmall: Bool { samples * height * width * channels < 16_384 }

    /// The smaller image is a quarter of the larger.
    private func byteCount(_ type: ElementType) -> Int { samples * height * width * channels * type.byteCount * 5 / 4 }
}

/// The order of an image's axes, and images whose last column touches the first, NHWC.
///
/// All activations of one call are of one type.
package enum ImageAxes {
    /// Copies each image, and `margin` columns of its other end to each side: `[rows, width, C]` to `[rows, width + 2
    /// margin, C]`.
    package static func wrapColumns(
        _ x: ActivationPointer, into result: ActivationPointer, rows: Int, width: Int, channels: Int, margin: Int
    ) {
        let size = channels * x.type.byteCount
        let wide = width + 2 * margin
        kernel(.wrapColumns, byteCount: 2 * rows * wide * size) { memory in
            let x = memory.read(x, [rows, width, channels])
            let parts = [x.slice(width - margin..<width, axis: 1), x, x.slice(0..<margin, axis: 1)]
            memory.write(memory.module.concatenate(parts, axis: 1), to: result)
        } computed: {
            ThreadPool.forRanges(rows, grain: 64) { range in
                for row in range {
                    let (source, target) = (x.address + row * width * size, result.address + row * wide * size)
                    target.copyMemory(from: source + (width - margin) * size, byteCount: margin * size)
                    (target + margin * size).copyMemory(from: source, byteCount: width * size)
                    (target + (margin + width) * size).copyMemory(from: source, byteCount: margin * size)
                }
            }
        }
    }

    /// The gradient of ``wrapColumns(_:into:rows:width:channels:margin:)``: adds the columns on the sides to those that
    /// they are copies of. `[rows, width + 2 margin, C]` to `[rows, width, C]`.
    package static func foldColumns(
        _ x: ActivationPointer, into result: ActivationPointer, rows: Int, width: Int, channels: Int, margin: Int
    ) {
        func run<Element: VectorElement>(_ type: Element.Type) {
            let (x, result) = (UnsafePointer(x.elements(type)), result.elements(type))
            ThreadPool.forRanges(rows, grain: 64) { range in
                for row in range {
                    let source = x + row * (width + 2 * margin) * channels
                    let target = result + row * width * channels
                    func add(_ columns: UnsafePointer<Element>, to end: UnsafeMutablePointer<Element>) {
                        Chunk.forEach(margin * channels) { offset, count in
                            let sum = Chunk.load(end + offset, count) + Chunk.load(columns + offset, count)
                            Chunk.store(sum, end + offset, count)
                        }
                    }
                    target.update(from: source + margin * channels, count: width * channels)
                    add(source, to: target + (width - margin) * channels)
                    add(source + (margin + width) * channels, to: target)
                }
            }
        }
        kernel(.foldColumns, byteCount: 2 * rows * width * channels * x.type.byteCount) { memory in
            let x = memory.readFloats(x, [rows, width + 2 * margin, channels])
            let (left, right) = (x.slice(0..<margin, axis: 1), x.slice(margin + width..<width + 2 * margin, axis: 1))
            memory.write(
                x.slice(margin..<margin + width, axis: 1) + left.padded(1, low: width - margin, high: 0)
                    + right.padded(1, low: 0, high: width - margin), to: result)
        } computed: {
            x.type.withElements { run($0) }
        }
    }

    /// Reorders the axes of each sample: axis `order[i]` of `x` becomes axis i of the result. `sizes` are those of `x`,
    /// without the samples.
    package static func reorder(
        _ x: ActivationPointer, sizes: [Int], order: [Int], into result: ActivationPointer, samples: Int
    ) {
        let count = sizes.reduce(1, *)
        let steps = [sizes[1] * sizes[2], sizes[2], 1]
        func run<Element: VectorElement>(_ type: Element.Type) {
            let (x, result) = (UnsafePointer(x.elements(type)), result.elements(type))
            let (rows, columns, channels) = (sizes[order[0]], sizes[order[1]], sizes[order[2]])
            let (rowStep, columnStep, channelStep) = (steps[order[0]], steps[order[1]], steps[order[2]])
            ThreadPool.forRanges(samples, grain: max(1, 16_384 / count)) { range in
                var target = result + range.lowerBound * count
                for sample in range {
                    for row in 0..<rows {
                        for column in 0..<columns {
                            let source = x + sample * count + row * rowStep + column * columnStep
                            for channel in 0..<channels { target[channel] = source[channel * channelStep] }
                            target += channels
                        }
                    }
                }
            }
        }
        kernel(.reorder, byteCount: 2 * samples * count * x.type.byteCount) { memory in
            memory.write(memory.read(x, [samples] + sizes).transpose([0] + order.map { $0 + 1 }), to: result)
        } computed: {
            x.type.withElements { run($0) }
        }
    }
}
