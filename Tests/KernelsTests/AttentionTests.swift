import DMDKernels
import Glibc
import Testing

/// Attention and its gradient by their definition, in double precision.
private struct PlainAttention {
    private(set) var output: [Double]
    private(set) var gradient: [Double]

    init(_ s: AttentionCase) {
        let (x, dy) = (s.operands.map(Double.init), s.outputGradient.map(Double.init))
        output = dy.map { _ in 0 }
        gradient = x.map { _ in 0 }
        for n in 0..<s.samples {
            for head in 0..<s.heads {
                for row in 0..<s.queries { addRow(n, head, row, s, x, dy) }
            }
        }
    }

    /// One query: its weights over the keys, its output, and what its gradient adds to q, k and v.
    private mutating func addRow(
        _ n: Int, _ head: Int, _ row: Int, _ s: AttentionCase, _ x: [Double], _ dy: [Double]
    ) {
        let scale = 1 / Double(s.headChannels).squareRoot()
        let firstChannel = head * s.headChannels
        func place(_ d: Int) -> Int { (n * s.queries + row) * s.channels + firstChannel + d }
        func part(_ row: Int, _ d: Int, _ kind: AttentionCase.Part) -> Int {
            let (start, stride) = s.place(kind)
            return start + (n * (kind == .queries ? s.queries : s.keys) + row) * stride + firstChannel + d
        }
        func sum(_ term: (Int) -> Double) -> Double { (0..<s.headChannels).reduce(0) { $0 + term($1) } }
        let keys = s.keyCounts.isEmpty ? s.keys : Int(s.keyCounts[n])
        let visible = 0..<(s.isCausal ? min(keys, row + 1) : keys)
        let powers = visible.map { t in exp(scale * sum { x[part(row, $0, .queries)] * x[part(t, $0, .keys)] }) }
        let total = powers.reduce(0, +)
        let z = powers.map { $0 / total }
        let dz = visible.map { t in sum { dy[place($0)] * x[part(t, $0, .values)] } }
        let mean = zip(z, dz).reduce(0) { $0 + $1.0 * $1.1 }
        for t in visible {
            let slope = scale * z[t] * (dz[t] - mean)
            for d in 0..<s.headChannels {
                output[place(d)] += z[t] * x[part(t, d, .values)]
                gradient[part(row, d, .queries)] += slope * x[part(t, d, .keys)]
                gradient[part(t, d, .keys)] += slope * x[part(row, d, .queries)]
                gradient[part(t, d, .values)] += z[t] * dy[place(d)]
            }
        }
    }
}

@Test(
    "Attention and its gradient equal the definition",
    arguments: [
        AttentionCase(pixels: 1, heads: 1, headChannels: 3), AttentionCase(pixels: 7, heads: 1, headChannels: 16),
        AttentionCase(pixels: 16, heads: 2, headChannels: 8), AttentionCase(pixels: 17, heads: 2, headChannels: 5),
        AttentionCase(pixels: 4, heads: 3, headChannels: 17),
        AttentionCase(samples: 1, pixels: 260, heads: 1, headChannels: 4),  // two tiles of rows
        AttentionCase(queries: 5, keys: 19, heads: 2, headChannels: 8),
        AttentionCase(samples: 1, queries: 45, keys: 131, heads: 2, headChannels: 40),  // panels of both widths
        AttentionCase(queries: 33, keys: 1, heads: 3, headChannels: 4),
        AttentionCase(samples: 1, queries: 70, keys: 1500, heads: 1, headChannels: 4),  // two tiles of rows
        AttentionCase(queries: 18, keys: 18, heads: 2, headChannels: 8, isCausal: true),
        AttentionCase(samples: 1, queries: 260, keys: 260, heads: 1, headChannels: 4, isCausal: true),
        AttentionCase(queries: 20, keys: 3, heads: 1, headChannels: 8, isCausal: true),
        AttentionCase(samples: 3, queries: 70, keys: 300, heads: 2, headChannels: 8, keyCounts: [1, 131, 300]),
    ])
func attentionEqualsDefinition(sample: AttentionCase) {
    let expected = PlainAttention(sample)
    let actual = AttentionResults(sample)
    // Products of up to 17 terms and a softmax, roundings of 6e-8 on values up to 10.
    #expect(largestError(actual.output, expected.output) < 2e-6)
    #expect(largestError(actual.gradient, expected.gradient) < 2e-6)
}

@Test("The logarithms kept for the backward pass are those of each row's sum")
func attentionLogSums() {
    let sample = AttentionCase(samples: 1, pixels: 3, heads: 1, headChannels: 2)
    let qkv = sample.operands
    for (row, logSum) in AttentionResults(sample).logSums.enumerated() {
        let total = (0..<3).reduce(0.0) { total, t in
            let product = (0..<2).reduce(0.0) { $0 + Double(qkv[row * 6 + $1]) * Double(qkv[t * 6 + 2 + $1]) }
            return total + exp(product / 2.0.squareRoot())
        }
        // A handful of roundings of values up to 10.
        #expect(abs(Double(logSum) - log(total)) < 5e-6)
    }
}

@Test(
    "In bfloat16 attention stays near the definition",
    .enabled(if: Processor.hasBFloat16, "needs AVX512-BF16"),
    arguments: [
        AttentionCase(samples: 1, pixels: 260, heads: 2, headChannels: 16),
        AttentionCase(queries: 50, keys: 77, heads: 2, headChannels: 16),
        AttentionCase(queries: 77, keys: 77, heads: 2, headChannels: 16, isCausal: true),
    ])
func bfloat16Attention(sample: AttentionCase) {
    let expected = PlainAttention(sample)
    let actual = AttentionResults(sample, as: .bfloat16)
    // Operands and results rounded to 8 bits, 4e-3 at most of values up to 3, and scores of up to 10 made of them.
    #expect(largestError(actual.output, expected.output) < 5e-2)
    #expect(largestError(actual.gradient, expected.gradient) < 5e-2)
}
