import DMDDevices

/// Multi-head attention. T queries and S keys with their values in each sample, D channels of a head.
///
/// Formula, per sample and head: Z = softmax(Q Kᵀ / sqrt D), output Z V. Z is never in memory as a whole. Both passes
/// make it for a tile of queries at a time. The forward pass keeps only the logarithm of each row's sum.
package struct Attention: Hashable, Sendable {
    /// Samples, queries and keys of a sample, heads, and channels of one head.
    package let samples: Int, queries: Int, keys: Int, heads: Int, headChannels: Int
    /// True if query i sees only the keys 0...i.
    package let isCausal: Bool

    package init(samples: Int, queries: Int, keys: Int, heads: Int, headChannels: Int, isCausal: Bool = false) {
        (self.samples, self.queries, self.keys, self.isCausal) = (samples, queries, keys, isCausal)
        (self.heads, self.headChannels) = (heads, headChannels)
    }

    /// Rows with the channels of all heads, one row for each query or key: `[samples, queries or keys, heads *
    /// headChannels]`.
    package struct Rows {
        /// The first sample's first row.
        package let start: ActivationPointer
        /// The elements from one row to the next.
        package let stride: Int

        package init(_ start: ActivationPointer, stride: Int) { (self.start, self.stride) = (start, stride) }

        fileprivate func elements<Element: VectorElement>(_ type: Element.Type) -> ElementRows<Element> {
            ElementRows(start: start.elements(type), stride: stride)
        }
    }

    /// Queries, keys and values, or their gradients, all of one type.
    package struct Operands {
        package let queries: Rows, keys: Rows, values: Rows
        /// `[samples]`: how many keys come before the padding, which no query sees; whole numbers from 1. Nil: all.
        package var keyCounts: UnsafePointer<Float>?

        package init(queries: Rows, keys: Rows, values: Rows, keyCounts: UnsafePointer<Float>? = nil) {
            (self.queries, self.keys, self.values, self.keyCounts) = (queries, keys, values, keyCounts)
        }

        fileprivate var type: ElementType { queries.start.type }

        fileprivate func elements<Element: VectorElement>(_ type: Element.Type) -> ElementOperands<Element> {
            ElementOperands(
                queries: queries.elements(type), keys: keys.elements(type), values: values.elements(type),
                keyCounts: keyCounts)
        }
    }

    struct ElementRows<Element: VectorElement> {
        let start: UnsafeMutablePointer<Element>
        let stride: Int
    }

    struct ElementOperands<Element: VectorElement> {
        let queries: ElementRows<Element>, keys: ElementRows<Element>, values: ElementRows<Element>
        let keyCounts: UnsafePointer<Float>?
    }

    /// The keys before the padding, for a head that is counted through all samples.
    func keyCount<Element>(_ operands: ElementOperands<Element>, of head: Int) -> Int {
        operands.keyCounts.map { min(keys, Int($0[head / heads])) } ?? keys
    }

    /// The number of parts of a head that different threads compute in the forward pass. An autoencoder has one head
    /// with thousands of queries. The backward pass sums over the queries, so it does not divide them.
    func forwardParts(tiles: Int) -> Int { min(tiles, max(1, 16 / (samples * heads))) }

    var channels: Int { heads * headChannels }
    var scale: Float { 1 / Float(headChannels).squareRoot() }
    var isSmall: Bool { samples * max(queries, keys) * channels < 4096 }

    /// The floats that ``forward(_:into:logSums:)`` keeps for the backward pass.
    package var logSumCount: Int { samples * heads * queries }

    /// Shapes: `result` `[samples, queries, heads * headChannels]`, of the operands' type; `logSums`
    /// `[samples, heads, queries]`, written: ln of the sum over a row of exp(Q Kᵀ / sqrt D).
    package func forward(
        _ operands: Operands, into result: ActivationPointer, logSums: UnsafeMutablePointer<Float>
    ) {
        kernel(.attention(.forward, self, operands.type), .attention) { memory in
            traceForward(memory, operands, result, logSums)
        } computed: {
            let result = Rows(result, stride: channels)
            switch operands.type {
            case .float32: forwardFloat32(operands.elements(Float.self), result.elements(Float.self), logSums)
            case .bfloat16: forwardBFloat16(operands.elements(BFloat16.self), result.elements(BFloat16.self), logSums)
            }
        }
    }

    /// Writes the gradients of the operands, given that of the result and what the forward pass kept.
    ///
    /// Shapes: as in the forward pass. `gradient` has the shape of its result. All are of one type.
    package func backward(
        _ operands: Operands, logSums: UnsafePointer<Float>, gradient: ActivationPointer, into result: Operands
    ) {
        kernel(.attention(.backwardData, self, operands.type), .attention) { memory in
            traceBackward(memory, operands, logSums, gradient, result)
        } computed: {
            let gradient = Rows(gradient, stride: channels)
            switch operands.type {
            case .float32:
                backwardFloat32(
                    operands.elements(Float.self), logSums, gradient.elements(Float.self), result.elements(Float.self))
            case .bfloat16:
                backwardBFloat16(
                    operands.elements(BFloat16.self), logSums, gradient.elements(BFloat16.self),
                    result.elements(BFloat16.self))
            }
        }
    }

    /// Returns the beginning of row `first` for one head of one sample. Each sample has `count` rows.
    func place<Element: VectorElement>(
        _ rows: ElementRows<Element>, _ index: Int, _ first: Int, of count: Int
    ) -> UnsafeMutablePointer<Element> {
        rows.start + (index / heads * count + first) * rows.stride + index % heads * headChannels
    }

    /// Copies `headChannels` elements of each of `count` rows, converting.
    func copyRows<Source: VectorElement, Target: VectorElement>(
        _ source: UnsafePointer<Source>, stride sourceStride: Int, into target: UnsafeMutablePointer<Target>,
        stride targetStride: Int, count rows: Int
    ) {
        for row in 0..<rows {
            let (source, target) = (source + row * sourceStride, target + row * targetStride)
            Chunk.forEach(headChannels) { offset, count in
                Chunk.store(Chunk.load(source + offset, count), target + offset, count)
            }
        }
    }
}
