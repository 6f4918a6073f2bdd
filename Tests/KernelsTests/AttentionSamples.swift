import DMDKernels
import Testing

/// The sizes of an attention, with random arguments.
///
/// Queries, keys and values lie in one array: `[samples, pixels, 3 channels]` where an image attends to itself, else
/// `[samples, queries, channels]` and after it `[samples, keys, 2 channels]`.
struct AttentionCase: Sendable, CustomTestStringConvertible {
    let samples: Int, queries: Int, keys: Int, heads: Int, headChannels: Int
    let isCausal: Bool
    /// The keys of each sample before its padding; empty if there is none.
    var keyCounts: [Float] = []
    private let isSelfAttention: Bool

    init(samples: Int = 2, pixels: Int, heads: Int, headChannels: Int) {
        (self.samples, queries, keys, isCausal, isSelfAttention) = (samples, pixels, pixels, false, true)
        (self.heads, self.headChannels) = (heads, headChannels)
    }

    init(
        samples: Int = 2, queries: Int, keys: Int, heads: Int, headChannels: Int, isCausal: Bool = false,
        keyCounts: [Float] = []
    ) {
        self.keyCounts = keyCounts
        (self.samples, self.queries, self.keys, self.isCausal) = (samples, queries, keys, isCausal)
        (self.heads, self.headChannels, isSelfAttention) = (heads, headChannels, false)
    }

    var channels: Int { heads * headChannels }
    var operands: [Float] { numbers(samples * (queries + 2 * keys) * channels, seed: 1).map { $0 * 3 } }
    var outputGradient: [Float] { numbers(samples * queries * channels, seed: 2) }
    var testDescription: String {
        "\(queries) queries, \(keys) keys, \(heads) heads of \(headChannels)" + (isCausal ? ", causal" : "")
    }

    enum Part: Int { case queries, keys, values }

    /// The index of a part's first number in the array of operands, and the distance between its rows.
    func place(_ part: Part) -> (start: Int, stride: Int) {
        if isSelfAttention { return (part.rawValue * channels, 3 * channels) }
        let keysStart = samples * queries * channels
        return switch part {
        case .queries: (0, channels)
        case .keys: (keysStart, 2 * channels)
        case .values: (keysStart + channels, 2 * channels)
        }
    }
}

/// The kernel's results for the operands of a case.
struct AttentionResults: Equatable {
    private(set) var output: [Float]
    private(set) var logSums: [Float]
    private(set) var gradient: [Float]

    init(_ s: AttentionCase, as type: ElementType = .float32) {
        let kernel = Attention(
            samples: s.samples, queries: s.queries, keys: s.keys, heads: s.heads, headChannels: s.headChannels,
            isCausal: s.isCausal)
        let (x, dy) = (Activations(s.operands, as: type), Activations(s.outputGradient, as: type))
        let y = Activations(unwritten: s.outputGradient.count, as: type)
        let dx = Activations(unwritten: s.operands.count, as: type)
        let keyCounts = s.keyCounts.isEmpty ? nil : UnsafePointer(Activations(s.keyCounts, as: .float32).pointer.floats)
        func operands(_ x: Activations) -> Attention.Operands {
            func rows(_ part: AttentionCase.Part) -> Attention.Rows {
                let (start, stride) = s.place(part)
                return .init(x.pointer + start, stride: stride)
            }
            return .init(queries: rows(.queries), keys: rows(.keys), values: rows(.values), keyCounts: keyCounts)
        }
        logSums = [Float](repeating: .nan, count: kernel.logSumCount)
        kernel.forward(operands(x), into: y.pointer, logSums: &logSums)
        kernel.backward(operands(x), logSums: logSums, gradient: dy.pointer, into: operands(dx))
        (output, gradient) = (y.values, dx.values)
    }
}
