import DMDKernels
import Testing

/// Below, at and above the width of a vector, and one past the grain of the thread pool.
private let counts = [1, 3, 7, 16, 17, 64, 65, 16_401]

@Suite struct ElementwiseTests {
    @Test("Sum and scaling have exactly the bits of the float operations", arguments: counts)
    func sumAndScale(count: Int) {
        let (a, b) = (numbers(count, seed: 1), numbers(count, seed: 2))
        var sum = a
        Elementwise.add(sum, b, into: &sum, count: count)
        #expect(sum == zip(a, b).map { $0 + $1 })
        var scaled = [Float](repeating: .nan, count: count)
        Elementwise.scale(a, by: -2.5, into: &scaled, count: count)
        #expect(scaled == a.map { $0 * -2.5 })
    }

    @Test("Filling sets the requested elements, and no others", arguments: counts)
    func fill(count: Int) {
        var values = [Float](repeating: 1, count: count + 1)
        Elementwise.fill(&values, with: 2.5, count: count)
        #expect(values == [Float](repeating: 2.5, count: count) + [1])
    }

    @Test("SiLU and its gradient equal the definition", arguments: counts)
    func silu(count: Int) {
        let (x, gradient) = (numbers(count, seed: 3).map { $0 * 20 }, numbers(count, seed: 4))
        var (y, dx) = (x, x)
        Elementwise.silu(x, into: &y, count: count)
        Elementwise.siluBackward(x, gradient: gradient, into: &dx, count: count)
        // Each a few roundings of 6e-8, relative to the value and, for the derivative, to x up to 20.
        #expect(largestError(y, x.map { plainSilu(Double($0)).value }) < 5e-7)
        #expect(largestError(dx, zip(x, gradient).map { plainSilu(Double($0)).derivative * Double($1) }) < 2e-6)
    }

    @Test("SiLU of huge arguments is finite, and right at both ends")
    func siluOfHugeArguments() {
        let x: [Float] = [-1e30, -200, -88, 0, 88, 200, 1e30]
        var y = x
        var slope = x
        Elementwise.silu(x, into: &y, count: x.count)
        Elementwise.siluBackward(x, gradient: x.map { _ in 1 }, into: &slope, count: x.count)
        #expect(y[1...2].allSatisfy { abs($0) < 1e-35 } && y[3...] == [0, 88, 200, 1e30])
        #expect(slope[1...2].allSatisfy { abs($0) < 1e-35 } && slope[3...] == [0.5, 1, 1, 1])
    }

    @Test("All forms of GELU and their gradients equal the definition", arguments: counts, GELU.allCases)
    func gelu(count: Int, form: GELU) {
        for type in ElementType.allCases {
            let (x, gradient) = (
                Activations(numbers(count, seed: 3).map { $0 * 8 }, as: type),
                Activations(numbers(count, seed: 4), as: type)
            )
            let (y, dx) = (Activations(unwritten: count, as: type), Activations(unwritten: count, as: type))
            Elementwise.gelu(form, x.pointer, into: y.pointer, count: count)
            Elementwise.geluBackward(form, x.pointer, gradient: gradient.pointer, into: dx.pointer, count: count)
            let expected = x.values.map { plainGELU(form, Double($0)) }
            // Φ is right to 2e-7. In bfloat16 the results are rounded to 8 bits: 4e-3 of them, at most.
            let tolerance = type == .float32 ? 1e-6 : 4e-3
            #expect(largestError(y.values, expected.map(\.value)) < tolerance)
            // With tanh, the derivative multiplies the rounding of 1 - σ, 6e-8, by up to 35.
            let slopes = zip(expected, gradient.values).map { $0.derivative * Double($1) }
            #expect(largestError(dx.values, slopes) < max(tolerance, form == .tanh ? 3e-6 : 0))
        }
    }

    @Test("GELU of huge arguments is finite, and right at both ends", arguments: GELU.allCases)
    func geluOfHugeArguments(form: GELU) {
        let x = Activations([-1e30, -200, -60, 0, 60, 200, 1e30])
        let (y, slope) = (Activations(unwritten: 7), Activations(unwritten: 7))
        Elementwise.gelu(form, x.pointer, into: y.pointer, count: 7)
        Elementwise.geluBackward(
            form, x.pointer, gradient: Activations([1, 1, 1, 1, 1, 1, 1]).pointer, into: slope.pointer, count: 7)
        #expect(y.values[1...2].allSatisfy { abs($0) < 1e-35 } && y.values[3...] == [0, 60, 200, 1e30])
        #expect(slope.values[1...2].allSatisfy { abs($0) < 1e-35 } && slope.values[3...] == [0.5, 1, 1, 1])
    }

    @Test("The gated form multiplies the first half of a row by GELU of the second", arguments: [1, 16, 65])
    func gatedGELU(channels: Int) {
        let rows = 300  // several pieces of work where there are many channels
        let x = numbers(2 * rows * channels, seed: 7).map { $0 * 4 }
        let gradient = numbers(rows * channels, seed: 8)
        var y = [Double](), dx = x.map { _ in 0.0 }
        for index in gradient.indices {
            let place = index / channels * 2 * channels + index % channels
            let (value, slope) = (Double(x[place]), Double(gradient[index]))
            let gate = plainGELU(.exact, Double(x[place + channels]))
            y.append(value * gate.value)
            (dx[place], dx[place + channels]) = (slope * gate.value, slope * value * gate.derivative)
        }
        for type in ElementType.allCases {
            let (input, slopes) = (Activations(x, as: type), Activations(gradient, as: type))
            let (result, change) = (
                Activations(unwritten: y.count, as: type), Activations(unwritten: x.count, as: type)
            )
            Elementwise.gatedGELU(input.pointer, into: result.pointer, rows: rows, channels: channels)
            Elementwise.gatedGELUBackward(
                input.pointer, gradient: slopes.pointer, into: change.pointer, rows: rows, channels: channels)
            // In bfloat16 three arguments are rounded too, each by up to 4e-3.
            let tolerance = type == .float32 ? 1e-6 : 1.6e-2
            #expect(largestError(result.values, y) < tolerance)
            #expect(largestError(change.values, dx) < tolerance)
        }
    }

    @Test("Each sample has its own factors", arguments: [1, 16, 65])
    func perSample(count: Int) {
        let (x, z) = (numbers(3 * count, seed: 5), numbers(3 * count, seed: 6))
        let (a, b): ([Float], [Float]) = ([2, 0, -1], [0.5, 3, 0])
        var scaled = x
        Elementwise.scaleSamples(x, factors: a, into: &scaled, samples: 3, count: count)
        #expect(scaled == x.indices.map { a[$0 / count] * x[$0] })
        var blended = x
        Elementwise.blendSamples(x, a, z, b, into: &blended, samples: 3, count: count)
        #expect(blended == x.indices.map { a[$0 / count] * x[$0] + b[$0 / count] * z[$0] })
    }
}
