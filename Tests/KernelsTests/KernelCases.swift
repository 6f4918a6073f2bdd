import DMDKernels
import Foundation
import Testing

/// Calls of every kernel with small arrays of a type. A new kernel belongs here.
///
/// The cases of bfloat16 are the first ones of float32, with equal arguments. Some kernels have no other type than float32.
func kernelCases(_ type: ElementType) -> [KernelCase] {
    elementwiseCases(type) + resamplingCases(type) + normalizationCases(type) + attentionCases(type)
        // oneDNN makes no convolution of bfloat16 for a processor without instructions for it.
        + (type == .float32 || Processor.hasBFloat16 ? convolutionCases(type) : [])
        + (type == .float32 ? floatCases() + stridedCases() + optimizerCases() : [])
}

/// Arrays of random numbers, others at each call. Both types can hold the numbers.
struct RandomArrays {
    private var seed: UInt64 = 0

    mutating func callAsFunction(_ count: Int, _ type: ElementType = .float32) -> ActivationPointer {
        seed += 1
        let values = numbers(count, seed: seed).map { Float(bitPattern: $0.bitPattern & 0xFFFF_0000) }
        return Activations(values, as: type).pointer
    }
}

/// A call that writes `count` elements of a type.
private func writing(
    _ count: Int, _ type: ElementType = .float32, _ run: @escaping (ActivationPointer) -> Void
) -> KernelCase {
    var new = RandomArrays()
    let result = new(count, type)
    return KernelCase([(result, count)]) { run(result) }
}

private func elementwiseCases(_ type: ElementType) -> [KernelCase] {
    var new = RandomArrays()
    let (a, b, half) = (new(300, type), new(300, type), new(150, type))
    let (x, shift) = (new(300), new(30).floats)
    let gelu = GELU.allCases.flatMap { form in
        [
            writing(300, type) { Elementwise.gelu(form, a, into: $0, count: 300) },
            writing(300, type) { Elementwise.geluBackward(form, a, gradient: b, into: $0, count: 300) },
        ]
    }
    return gelu + [
        .add(count: 300, type) { new($0, $1) },
        writing(300, type) { Elementwise.scale(a, by: 1.7, into: $0, count: 300) },
        writing(300, type) { Elementwise.convert(x, into: $0, count: 300) },
        writing(150, type) { Elementwise.gatedGELU(a, into: $0, rows: 10, channels: 15) },
        writing(300, type) { Elementwise.gatedGELUBackward(a, gradient: half, into: $0, rows: 10, channels: 15) },
        writing(300, type) { Elementwise.addToPixels(a, shift, into: $0, samples: 2, pixels: 10, channels: 15) },
        writing(30) { Elementwise.sumOverPixels(a, into: $0.floats, samples: 2, pixels: 10, channels: 15) },
        writing(300, type) {
            Elementwise.scalePixels(a, by: shift, adding: b, into: $0, samples: 2, pixels: 10, channels: 15)
        },
        writing(30) { Elementwise.sumOfPixelProducts(a, b, into: $0.floats, samples: 2, pixels: 10, channels: 15) },
        writing(8, type) { Gather([[149], [], [3, 0, 3], [7]], of: 150)(a, into: $0, samples: 2) },
        writing(150, type) { Gather([[5], [], [3, 0, 3]], of: 6, width: 25)(a, into: $0, samples: 2) },
        writing(6, type) { Gather([[5], [2], [5]], of: 150)(a, into: $0, samples: 2) },
    ]
}

/// Kernels that have no other type.
private func floatCases() -> [KernelCase] {
    var new = RandomArrays()
    let (x, y, factors) = (new(300).floats, new(300).floats, new(10).floats)
    let waves = CoordinateWaves(rows: 5, count: 3, frequencies: [0.5, 2, 7])
    let pooling = MaxPooling(samples: 1, height: 3, width: 4, channels: 18)
    let sums = RowSums([[2], [], [0, 3, 3]], tableRows: 5, channels: 3)
    let products = [(false, false, 0), (true, false, 0.5), (false, true, 1)] as [(Bool, Bool, Float)]
    return [
        writing(300) { Elementwise.fill($0.floats, with: 0.3, count: 300) },
        writing(300) { Elementwise.add($0.floats, x, into: $0.floats, count: 300) },
        writing(300) { Elementwise.repeatRow(x, into: $0.floats, rows: 20, count: 15) },
        writing(300) { Elementwise.scale(x, by: -2, into: $0.floats, count: 300) },
        writing(300) { Elementwise.multiply(x, y, into: $0.floats, count: 300) },
        writing(300) { Elementwise.relu(x, into: $0.floats, count: 300) },
        writing(300) { Elementwise.reluBackward(x, gradient: y, into: $0.floats, count: 300) },
        writing(72) { pooling.forward(x, into: $0.floats) },
        writing(216) { pooling.backward(x, y, gradient: y + 100, addingTo: $0.floats) },
        writing(300) { Elementwise.logistic(x, into: $0.floats, count: 300) },
        writing(300) { Elementwise.logisticBackward(x, gradient: y, into: $0.floats, count: 300) },
        writing(300) { Elementwise.silu(x, into: $0.floats, count: 300) },
        writing(300) { Elementwise.siluBackward(x, gradient: y, into: $0.floats, count: 300) },
        writing(300) { Elementwise.scaleSamples(x, factors: factors, into: $0.floats, samples: 5, count: 60) },
        writing(300) { Elementwise.blendSamples(x, factors, y, factors + 5, into: $0.floats, samples: 5, count: 60) },
        writing(105) { waves.forward(x, into: $0.floats) },
        writing(15) { waves.backward(x, gradient: y, into: $0.floats) },
        writing(9) { sums.forward(x, addingTo: $0.floats) },
        writing(15) { sums.backward(x, addingTo: $0.floats) },
    ]
        + products.map { transposedA, transposedB, beta in
            .matrixProduct(
                rows: 6, inner: 8, columns: 10, transposedA: transposedA, transposedB: transposedB, alpha: 0.7,
                beta: beta
            ) { new($0, $1) }
        }
        + products.map { transposedA, transposedB, beta in
            let (a, b) = (new(3 * 6 * 8).floats, new(3 * 8 * 10).floats)
            return writing(3 * 6 * 10) {
                MatrixProduct.multiply(
                    pairs: 3, a, transposedA: transposedA, b, transposedB: transposedB, into: $0.floats, rows: 6,
                    inner: 8,
                    columns: 10, adds: beta != 0)
            }
        }
}

private func stridedCases() -> [KernelCase] {
    var new = RandomArrays()
    let sizes = [2, 3, 18]
    let positive = Activations(numbers(300, seed: 9).map { abs($0) + 0.5 }, as: .float32).pointer.floats
    let gaps = Strides([2, 7, 20], order: [2, 0, 1]).sliced(axis: 1, from: 1, count: 3, step: 2).sliced(
        axis: 2, from: 1, count: 18)
    let repeating = [[3, 1], [2, 1, 18]].compactMap { Strides($0).broadcast(to: sizes) }
    let (a, b, dy) = (
        StridedArray(positive, gaps), StridedArray(new(3).floats, repeating[0]),
        StridedArray(new(108).floats, Strides(sizes))
    )
    return ElementFunction.allCases.flatMap { function in
        [writing(108) { StridedArray($0.floats, Strides(sizes)).update(.replace, with: function, a, b) }]
            + [0, 1].map { operand in
                writing(300) {
                    StridedArray($0.floats, gaps).update(.add, withSlopeOf: function, by: operand, a, b, gradient: dy)
                }
            }
    }
        + repeating.flatMap { target in
            [StridedArray.Update.add, .maximum].map { update in
                writing(36) { StridedArray($0.floats, target).update(update, with: .multiply, a, dy) }
            }
        }
}

private func resamplingCases(_ type: ElementType) -> [KernelCase] {
    var new = RandomArrays()
    let (x, wide, other) = (new(2 * 4 * 6 * 5, type), new(8 * 10 * 5, type), new(48 * 3, type))
    let binomial = [1, 2].flatMap { padding in
        let filter = BinomialResampling(
            samples: 2, height: 4, width: 6, channels: 5, padding: padding, factor: 1 / 64)
        return [
            writing(2 * filter.smallHeight * filter.smallWidth * 5, type) { filter.down(x, into: $0) },
            writing(240, type) { filter.up(wide, into: $0) },
        ]
    }
    return binomial + [
        writing(960, type) {
            Resampling.upsample(x, into: $0, samples: 2, height: 4, width: 6, channels: 5, factor: 0.5)
        },
        writing(60, type) {
            Resampling.downsample(x, into: $0, samples: 2, height: 2, width: 3, channels: 5, factor: 0.25)
        },
        writing(48 * 8, type) {
            Resampling.concatenate(x, channelsA: 5, other, channelsB: 3, into: $0, pixels: 48)
        },
        writing(48 * 3, type) {
            Resampling.slice(wide, totalChannels: 8, offset: 4, channels: 3, into: $0, pixels: 48)
        },
        writing(400, type) { ImageAxes.wrapColumns(x, into: $0, rows: 8, width: 6, channels: 5, margin: 2) },
        writing(240, type) { ImageAxes.foldColumns(wide, into: $0, rows: 8, width: 6, channels: 5, margin: 2) },
        writing(240, type) { ImageAxes.reorder(x, sizes: [4, 6, 5], order: [2, 0, 1], into: $0, samples: 2) },
    ]
}

private func normalizationCases(_ type: ElementType) -> [KernelCase] {
    var new = RandomArrays()
    let layer = [(1, true), (3, true), (1, false)].flatMap { samples, centres in
        let layer = LayerNormalization(rows: 24, channels: 8, epsilon: 1e-5, samples: samples, centres: centres)
        let (x, dy, dx, count) = (new(192, type), new(192, type), new(192, type), 8 * samples)
        let (gamma, beta, dGamma, dBeta) = (new(count), new(count), new(count), new(count))
        return [
            writing(192, type) { layer.forward(x, gamma: gamma.floats, beta: beta.floats, into: $0) },
            KernelCase([(dx, 192), (dGamma, count), (dBeta, count)]) {
                layer.backward(
                    x, gamma: gamma.floats, gradient: dy, into: dx, gammaGradient: dGamma.floats,
                    betaGradient: dBeta.floats)
            },
        ]
    }
    let group = [(true, false), (false, true), (true, true)].flatMap { activates, isModulated in
        KernelCase.normalization(
            GroupNormalization(samples: 2, pixels: 12, channels: 8, groups: 2, epsilon: 1e-5, activates: activates),
            type, isModulated: isModulated, isWhole: true
        ) { new($0, $1) }
    }
    return group + layer
}

/// They have no results to compare with a program.
private func optimizerCases() -> [KernelCase] {
    var new = RandomArrays()
    let (a, b, c, d) = (new(20).floats, new(20).floats, new(20).floats, new(20).floats)
    let step = OptimizerStep.AdamW(
        learningRate: 0.1, beta1: 0, beta2: 0, epsilon: 1, weightDecay: 0, gradientScale: 1, update: 1)
    return [
        KernelCase([]) {
            OptimizerStep.adamW(
                a, gradient: b, firstMoment: c, secondMoment: d, average: nil, averageKeep: 0, count: 20, step)
        },
        KernelCase([]) { OptimizerStep.average(a, towards: b, keep: 0.5, count: 20) },
        KernelCase([]) { _ = OptimizerStep.sumOfSquares(a, count: 20) },
    ]
}

private func attentionCases(_ type: ElementType) -> [KernelCase] {
    var new = RandomArrays()
    let keyCounts = UnsafePointer(Activations([2, 6], as: .float32).pointer.floats)
    return [(5, false, true), (5, true, true), (3, false, false), (7, false, false)].flatMap {
        keys, isCausal, isJoined in
        KernelCase.attention(
            Attention(samples: 2, queries: 5, keys: keys, heads: 2, headChannels: 4, isCausal: isCausal), type,
            isJoined: isJoined, keyCounts: keys == 7 ? keyCounts : nil
        ) { new($0, $1) }
    }
}

private func convolutionCases(_ type: ElementType) -> [KernelCase] {
    func shape(
        _ samples: Int, _ height: Int, _ width: Int, _ inputs: Int, _ outputs: Int, kernel: Int = 3, stride: Int = 1,
        padding: Int, endPadding: Int? = nil, padsColumns: Bool = true
    ) -> ConvolutionShape {
        ConvolutionShape(
            samples: samples, height: height, width: width, inputChannels: inputs, outputChannels: outputs,
            kernel: kernel, stride: stride, padding: padding, endPadding: endPadding, padsColumns: padsColumns)
    }
    let shapes =
        [
            shape(2, 5, 7, 3, 4, padding: 1),
            // The last column and row of the image do not count, and the zeros are behind it.
            shape(2, 6, 8, 3, 4, stride: 2, padding: 0, endPadding: 1),
            shape(1, 6, 8, 2, 3, padding: 1, padsColumns: false),
            shape(2, 4, 4, 5, 2, kernel: 1, padding: 0),
            shape(1, 8, 8, 3, 4, kernel: 4, stride: 4, padding: 0),
            // An odd side, of which half is rounded down.
            shape(2, 7, 5, 3, 4, kernel: 4, stride: 2, padding: 1),
            // Large enough for Winograd's algorithm.
            shape(2, 32, 32, 16, 16, padding: 1),
        ] + [shape(2, 13, 7, 16, 32, padding: 1).wrapped].compactMap(\.self)
    var new = RandomArrays()
    return shapes.flatMap { shape in
        [false, true].flatMap { adds in KernelCase.convolution(shape, type, addsToResult: adds) { new($0, $1) } }
    }
}

@Test("Every kernel has a case")
func everyKernelHasCase() {
    let cases = kernelCases(.float32)
    let called = Set(KernelCall.trace { for kernel in cases { kernel.run() } }.keys.map(\.kernel))
    #expect(Set(Kernel.allCases).subtracting(called) == [], "add a call to kernelCases")
}

@Test("No two functions share the name of a kernel, so that none hides behind the case of another")
func kernelNamesAreUnique() throws {
    let tests = URL(filePath: #filePath).deletingLastPathComponent().deletingLastPathComponent()
    let folder = tests.deletingLastPathComponent().appending(path: "Sources/Kernels")
    var functions: [Substring: Set<String>] = [:]
    for file in try FileManager.default.contentsOfDirectory(atPath: folder.path) where file.hasSuffix(".swift") {
        var function = file
        let text = try String(contentsOf: folder.appending(path: file), encoding: .utf8)
        for match in text.matches(of: /func (\w+)\(|\b(?:kernel|map)\(\s*\.(\w+),/) {
            if let name = match.1 { function = "\(name) in \(file)" }
            if let kernel = match.2 { functions[kernel, default: []].insert(function) }
        }
    }
    #expect(functions.count > 30 && functions.filter { $0.value.count > 1 } == [:])
}
