import DMDDevices

/// Layer normalisation, as transformers use it for their tokens: each row of an array is normalised by itself.
///
/// Formula: y = (x - mean) / sqrt(variance + epsilon) gamma + beta, with mean and variance of the row. Nothing is kept
/// for the backward pass, which measures each row again while it is in a near cache.
package struct LayerNormalization: Sendable {
    package let rows: Int, channels: Int
    /// Added to the variance.
    package let epsilon: Float
    /// The rows are this many equal runs, each with a gamma and a beta of its own.
    package let samples: Int
    /// False takes the mean for 0, which makes it the RMS normalisation of Zhang and Sennrich 2019.
    package let centres: Bool

    package init(rows: Int, channels: Int, epsilon: Float, samples: Int = 1, centres: Bool = true) {
        (self.rows, self.channels, self.epsilon, self.samples) = (rows, channels, epsilon, samples)
        self.centres = centres
    }

    /// The number of rows in one piece of work. It depends only on the sizes. There are at most 64 pieces, or one for
    /// each sample, since each has its own sums for the gradients of gamma and beta.
    private var rowsPerPiece: Int { samples > 1 ? rows / samples : max(1, 16_384 / channels, (rows + 63) / 64) }
    private var pieces: Int { (rows + rowsPerPiece - 1) / rowsPerPiece }
    private func rows(of piece: Int) -> Range<Int> {
        piece * rowsPerPiece..<min(rows, (piece + 1) * rowsPerPiece)
    }

    /// Where gamma and beta of a piece begin.
    private func firstWeight(of piece: Int) -> Int { samples > 1 ? piece * channels : 0 }

    /// Gamma or beta for each row.
    private func spread(_ weights: UnsafePointer<Float>, _ memory: TracedMemory) -> TracedMemory.Value {
        guard samples > 1 else { return memory.read(weights, [channels]).broadcastInDim([rows, channels], axes: [1]) }
        return memory.read(weights, [samples, channels]).spread([samples, rows / samples, channels], over: [1])
            .reshape([rows, channels])
    }

    private func normalized(
        _ x: ActivationPointer, _ memory: TracedMemory
    ) -> (value: TracedMemory.Value, rstd: TracedMemory.Value) {
        memory.readFloats(x, [rows, channels]).normalized(over: [1], epsilon: epsilon, centres: centres)
    }

    /// The sums over the rows of each sample.
    private func sums(_ value: TracedMemory.Value) -> TracedMemory.Value {
        samples > 1
            ? value.reshape([samples, rows / samples, channels]).reduce(.add, over: [1]) : value.reduce(.add, over: [0])
    }

    /// Shapes: `x` and `result` `[rows, channels]` of one type, `gamma` and `beta` `[samples, channels]`.
    package func forward(
        _ x: ActivationPointer, gamma: UnsafePointer<Float>, beta: UnsafePointer<Float>, into result: ActivationPointer
    ) {
        func run<Element: VectorElement>(_ type: Element.Type) {
            let (x, result) = (UnsafePointer(x.elements(type)), result.elements(type))
            ThreadPool.forEach(pieces) { piece in
                let (gamma, beta) = (gamma + firstWeight(of: piece), beta + firstWeight(of: piece))
                for row in rows(of: piece) {
                    let (source, target) = (x + row * channels, result + row * channels)
                    let (mean, rstd) = measure(source)
                    Chunk.forEach(channels) { offset, count in
                        let normalized = (Chunk.load(source + offset, count) - mean) * rstd
                        let y = VectorMath.multiplyAdd(
                            normalized, Chunk.load(gamma + offset, count), Chunk.load(beta + offset, count))
                        Chunk.store(y, target + offset, count)
                    }
                }
            }
        }
        kernel(.layerNormalization, byteCount: 2 * rows * channels * x.type.byteCount, .normalization) { memory in
            let (normalized, _) = self.normalized(x, memory)
            let (gamma, beta) = (spread(gamma, memory), spread(beta, memory))
            memory.write(normalized * gamma + beta, to: result)
        } computed: {
            x.type.withElements { run($0) }
        }
    }

    /// Writes the gradient of x, and adds those of gamma and beta if they are wanted.
    ///
    /// Shapes: as in the forward pass. `gradient` has the shape of its result.
    package func backward(
        _ x: ActivationPointer, gamma: UnsafePointer<Float>, gradient: ActivationPointer,
        into result: ActivationPointer,
        gammaGradient: UnsafeMutablePointer<Float>?, betaGradient: UnsafeMutablePointer<Float>?
    ) {
        kernel(.layerNormalizationBackward, byteCount: 3 * rows * channels * x.type.byteCount, .normalization) {
            memory in
            let (normalized, rstd) = self.normalized(x, memory)
            let dy = memory.readFloats(gradient, [rows, channels])
            let g = dy * spread(gamma, memory)
            memory.write(g.normalizationGradient(normalized, rstd, over: [1], centres: centres), to: result)
            if let gammaGradient { memory.add(sums(dy * normalized), to: gammaGradient) }
            if let betaGradient { memory.add(sums(dy), to: betaGradient) }
        } computed: {
            // The sums over the rows of each piece: first of dy xhat, then of dy.
            let sums = ThreadPool.callerScratch(pieces * 2 * channels)
            func run<Element: VectorElement>(_ type: Element.Type) {
                let (x, dy) = (UnsafePointer(x.elements(type)), UnsafePointer(gradient.elements(type)))
                let dx = result.elements(type)
                ThreadPool.forEach(pieces) { piece in
                    let (sums, gamma) = (sums + piece * 2 * channels, gamma + firstWeight(of: piece))
                    sums.update(repeating: 0, count: 2 * channels)
                    for row in rows(of: piece) {
                        let place = row * channels
                        backward(x + place, gamma, dy + place, dx + place, gammaSums: sums, betaSums: sums + channels)
                    }
                }
            }
            x.type.withElements { run($0) }
            for piece in 0..<pieces {
                let sums = sums + piece * 2 * channels
                if let gammaGradient { add(sums, to: gammaGradient + firstWeight(of: piece)) }
                if let betaGradient { add(sums + channels, to: betaGradient + firstWeight(of: piece)) }
            }
        }
    }

    /// One row: dx = (g - mean(g) - xhat mean(g xhat)) rstd with g = dy gamma.
    @inline(always)
    private func backward<Element: VectorElement>(
        _ x: UnsafePointer<Element>, _ gamma: UnsafePointer<Float>, _ dy: UnsafePointer<Element>,
        _ dx: UnsafeMutablePointer<Element>, gammaSums: UnsafeMutablePointer<Float>,
        betaSums: UnsafeMutablePointer<Float>
    ) {
        let (mean, rstd) = measure(x)
        var (sum, product) = (Lanes.zero, Lanes.zero)
        Chunk.forEach(channels) { offset, count in
            // Past the end of the row, dy is 0, so the value of xhat there does not matter.
            let (normalized, slope) = ((Chunk.load(x + offset, count) - mean) * rstd, Chunk.load(dy + offset, count))
            let g = slope * Chunk.load(gamma + offset, count)
            sum += g
            product = VectorMath.multiplyAdd(g, normalized, product)
            Chunk.store(
                VectorMath.multiplyAdd(slope, normalized, Chunk.load(gammaSums + offset, count)), gammaSums + offset,
                count)
            Chunk.store(Chunk.load(betaSums + offset, count) + slope, betaSums + offset, count)
        }
        let (meanG, meanProduct) = (centres ? sum.sum() / Float(channels) : 0, product.sum() / Float(channels))
        Chunk.forEach(channels) { offset, count in
            let normalized = (Chunk.load(x + offset, count) - mean) * rstd
            let g = Chunk.load(dy + offset, count) * Chunk.load(gamma + offset, count)
            Chunk.store((g - meanG - normalized * meanProduct) * rstd, dx + offset, count)
        }
    }

    /// Mean and reciprocal standard deviation of a row. Two passes keep the variance exact even if the mean is large.
    @inline(always)
    private func measure<Element: VectorElement>(_ x: UnsafePointer<Element>) -> (mean: Float, rstd: Float) {
        var sum = Lanes.zero
        if centres { Chunk.forEach(channels) { offset, count in sum += Chunk.load(x + offset, count) } }
        let mean = sum.sum() / Float(channels)
        var squares = Lanes.zero
        Chunk.forEach(channels) { offset, count in
            let difference = Chunk.load(x + offset, count, fill: mean) - mean
            squares = VectorMath.multiplyAdd(difference, difference, squares)
        }
        return (mean, 1 / (squares.sum() / Float(channels) + epsilon).squareRoot())
    }

    private func add(_ sums: UnsafePointer<Float>, to total: UnsafeMutablePointer<Float>) {
        Chunk.forEach(channels) { offset, count in
            Chunk.store(Chunk.load(total + offset, count) + Chunk.load(sums + offset, count), total + offset, count)
        }
    }
}
