import DMDDevices

/// The forms of the Gaussian error linear unit (Hendrycks and Gimpel 2016).
package enum GELU: Sendable, CaseIterable {
    /// x Φ(x), Φ the normal distribution.
    case exact
    /// x σ(1.702 x), σ the logistic function.
    case quick
    /// x (1 + tanh(u)) / 2 = x σ(2u), with u = √(2/π) (x + 0.044715 x³).
    case tanh
}

/// Loops over flat buffers. Every function takes the element count last; buffers may not overlap unless said otherwise.
package enum Elementwise {
    private typealias Value = TracedMemory.Value

    /// Applies `body` to whole vectors and then once to the tail, padded with zeros. `traced` is the same for other
    /// devices.
    @inline(always)
    private static func map<A: VectorElement, Result: VectorElement>(
        _ name: Kernel, _ a: UnsafePointer<A>, _ b: UnsafePointer<A>, _ result: UnsafeMutablePointer<Result>,
        _ count: Int, _ body: (Lanes, Lanes) -> Lanes, _ traced: (Value, Value) -> Value
    ) {
        let byteCount = count * ((a == b ? 1 : 2) * A.type.byteCount + Result.type.byteCount)
        kernel(name, byteCount: byteCount) { memory in
            let values = (memory.readFloats(a, [count], A.type), memory.readFloats(b, [count], A.type))
            memory.write(traced(values.0, values.1), to: result, Result.type)
        } computed: {
            ThreadPool.forRanges(count) { range in
                Chunk.forEach(range.count) { offset, lanes in
                    let index = range.lowerBound + offset
                    Chunk.store(
                        body(Chunk.load(a + index, lanes), Chunk.load(b + index, lanes)), result + index, lanes)
                }
            }
        }
    }

    /// The same for activations of one type.
    @inline(always)
    private static func map(
        _ name: Kernel, _ a: ActivationPointer, _ b: ActivationPointer, _ result: ActivationPointer, _ count: Int,
        _ body: (Lanes, Lanes) -> Lanes, _ traced: (Value, Value) -> Value
    ) {
        switch result.type {
        case .float32: map(name, UnsafePointer(a.floats), UnsafePointer(b.floats), result.floats, count, body, traced)
        case .bfloat16:
            map(
                name, UnsafePointer(a.elements(BFloat16.self)), UnsafePointer(b.elements(BFloat16.self)),
                result.elements(BFloat16.self), count, body, traced)
        }
    }

    /// Sets `count` elements to `value`.
    package static func fill(_ result: UnsafeMutablePointer<Float>, with value: Float, count: Int) {
        kernel(.fill, byteCount: 4 * count) { memory in
            memory.write(memory.module.constant(value, ArrayType([count])), to: result)
        } computed: {
            ThreadPool.forRanges(count) { range in
                (result + range.lowerBound).update(repeating: value, count: range.count)
            }
        }
    }

    /// `result = a + b`; `result` may be `a` or `b`.
    package static func add(
        _ a: UnsafePointer<Float>, _ b: UnsafePointer<Float>, into result: UnsafeMutablePointer<Float>, count: Int
    ) {
        map(.add, a, b, result, count, { $0 + $1 }, { $0 + $1 })
    }

    /// `result = a + b`, all of one type; `result` may be `a` or `b`.
    package static func add(
        _ a: ActivationPointer, _ b: ActivationPointer, into result: ActivationPointer, count: Int
    ) {
        map(.add, a, b, result, count, { $0 + $1 }, { $0 + $1 })
    }

    /// Copies `row` to each of `rows` rows of `count` elements.
    package static func repeatRow(
        _ row: UnsafePointer<Float>, into result: UnsafeMutablePointer<Float>, rows: Int, count: Int
    ) {
        kernel(.repeatRow, byteCount: 4 * rows * count) { memory in
            memory.write(memory.read(row, [count]).broadcastInDim([rows, count], axes: [1]), to: result)
        } computed: {
            for index in 0..<rows {
                Chunk.forEach(count) { Chunk.store(Chunk.load(row + $0, $1), result + index * count + $0, $1) }
            }
        }
    }

    /// Copies `count` elements to another type, rounding to nearest even.
    package static func convert(_ x: ActivationPointer, into result: ActivationPointer, count: Int) {
        func run<Source: VectorElement, Target: VectorElement>(_ source: Source.Type, _ target: Target.Type) {
            let x = UnsafePointer(x.elements(source))
            map(.convert, x, x, result.elements(target), count, { value, _ in value }, { value, _ in value })
        }
        switch (x.type, result.type) {
        case (.float32, .float32): run(Float.self, Float.self)
        case (.float32, .bfloat16): run(Float.self, BFloat16.self)
        case (.bfloat16, .float32): run(BFloat16.self, Float.self)
        case (.bfloat16, .bfloat16): run(BFloat16.self, BFloat16.self)
        }
    }

    /// `result = factor a`; `result` may be `a`.
    package static func scale(
        _ a: UnsafePointer<Float>, by factor: Float, into result: UnsafeMutablePointer<Float>, count: Int
    ) {
        map(.scale, a, a, result, count, { value, _ in value * factor }, { value, _ in value * factor })
    }

    /// `result = factor a`, both of one type; `result` may be `a`.
    package static func scale(
        _ a: ActivationPointer, by factor: Float, into result: ActivationPointer, count: Int
    ) {
        map(.scale, a, a, result, count, { value, _ in value * factor }, { value, _ in value * factor })
    }

    /// Adds `shift` `[samples, channels]` to every pixel of `x` `[samples, pixels, channels]`; `result` may be `x`.
    package static func addToPixels(
        _ x: ActivationPointer, _ shift: UnsafePointer<Float>, into result: ActivationPointer, samples: Int,
        pixels: Int, channels: Int
    ) {
        func run<Element: VectorElement>(_ type: Element.Type) {
            let (x, result) = (UnsafePointer(x.elements(type)), result.elements(type))
            ThreadPool.forRanges(samples * pixels, grain: pixelGrain(channels)) { range in
                for pixel in range {
                    let (place, row) = (pixel * channels, shift + pixel / pixels * channels)
                    Chunk.forEach(channels) { offset, count in
                        Chunk.store(
                            Chunk.load(x + place + offset, count) + Chunk.load(row + offset, count),
                            result + place + offset, count)
                    }
                }
            }
        }
        kernel(.addToPixels, byteCount: 2 * samples * pixels * channels * result.type.byteCount) { memory in
            let shape = [samples, pixels, channels]
            let shift = memory.read(shift, [samples, channels]).broadcastInDim(shape, axes: [0, 2])
            memory.write(memory.readFloats(x, shape) + shift, to: result)
        } computed: {
            result.type.withElements { run($0) }
        }
    }

    /// Writes the sum `[samples, channels]` over the pixels of `x` `[samples, pixels, channels]`. This is the gradient
    /// of the shift of ``addToPixels(_:_:into:samples:pixels:channels:)``.
    package static func sumOverPixels(
        _ x: ActivationPointer, into result: UnsafeMutablePointer<Float>, samples: Int, pixels: Int, channels: Int
    ) {
        func run<Element: VectorElement>(_ type: Element.Type) {
            let x = UnsafePointer(x.elements(type))
            ThreadPool.forEach(samples, serial: samples * pixels * channels < 16_384) { sample in
                let (source, sum) = (x + sample * pixels * channels, result + sample * channels)
                Chunk.forEach(channels) { offset, count in
                    var total = Lanes.zero
                    for pixel in 0..<pixels { total += Chunk.load(source + pixel * channels + offset, count) }
                    Chunk.store(total, sum + offset, count)
                }
            }
        }
        kernel(.sumOverPixels, byteCount: samples * pixels * channels * x.type.byteCount) { memory in
            memory.write(memory.readFloats(x, [samples, pixels, channels]).reduce(.add, over: [1]), to: result)
        } computed: {
            x.type.withElements { run($0) }
        }
    }

    /// `result = addend + factors x`, with `factors` `[samples, channels]` at every pixel of the others, `[samples, pixels,
    /// channels]`. `result` may be `addend`.
    package static func scalePixels(
        _ x: ActivationPointer, by factors: UnsafePointer<Float>, adding addend: ActivationPointer?,
        into result: ActivationPointer, samples: Int, pixels: Int, channels: Int
    ) {
        func run<Element: VectorElement>(_ type: Element.Type) {
            let (x, result) = (UnsafePointer(x.elements(type)), result.elements(type))
            let addend = addend.map { UnsafePointer($0.elements(type)) }
            ThreadPool.forRanges(samples * pixels, grain: pixelGrain(channels)) { range in
                for pixel in range {
                    let row = factors + pixel / pixels * channels
                    Chunk.forEach(channels) { offset, count in
                        let place = pixel * channels + offset
                        var y = Chunk.load(x + place, count) * Chunk.load(row + offset, count)
                        if let addend { y += Chunk.load(addend + place, count) }
                        Chunk.store(y, result + place, count)
                    }
                }
            }
        }
        let arrays = addend == nil ? 2 : 3
        kernel(.scalePixels, byteCount: arrays * samples * pixels * channels * x.type.byteCount) { memory in
            let shape = [samples, pixels, channels]
            let product =
                memory.readFloats(x, shape) * memory.read(factors, [samples, channels]).spread(shape, over: [1])
            memory.write(addend.map { product + memory.readFloats($0, shape) } ?? product, to: result)
        } computed: {
            x.type.withElements { run($0) }
        }
    }

    /// Writes the sum `[samples, channels]` over the pixels of x y, both `[samples, pixels, channels]`. This is the
    /// gradient of the factors of ``scalePixels(_:by:adding:into:samples:pixels:channels:)``.
    package static func sumOfPixelProducts(
        _ x: ActivationPointer, _ y: ActivationPointer, into result: UnsafeMutablePointer<Float>, samples: Int,
        pixels: Int, channels: Int
    ) {
        func run<Element: VectorElement>(_ type: Element.Type) {
            let (x, y) = (UnsafePointer(x.elements(type)), UnsafePointer(y.elements(type)))
            ThreadPool.forEach(samples, serial: samples * pixels * channels < 16_384) { sample in
                Chunk.forEach(channels) { offset, count in
                    var total = Lanes.zero
                    for pixel in sample * pixels..<(sample + 1) * pixels {
                        let place = pixel * channels + offset
                        total += Chunk.load(x + place, count) * Chunk.load(y + place, count)
                    }
                    Chunk.store(total, result + sample * channels + offset, count)
                }
            }
        }
        kernel(.sumOfPixelProducts, byteCount: 2 * samples * pixels * channels * x.type.byteCount) { memory in
            let shape = [samples, pixels, channels]
            memory.write(
                (memory.readFloats(x, shape) * memory.readFloats(y, shape)).reduce(.add, over: [1]), to: result)
        } computed: {
            x.type.withElements { run($0) }
        }
    }

    /// Pixels of one piece of work.
    private static func pixelGrain(_ channels: Int) -> Int { max(1, 16_384 / channels) }

    /// `result = x y`.
    package static func multiply(
        _ x: UnsafePointer<Float>, _ y: UnsafePointer<Float>, into result: UnsafeMutablePointer<Float>, count: Int
    ) {
        map(.multiply, x, y, result, count, { x, y in x * y }, { x, y in x * y })
    }

    /// `result = 1 / (1 + e^-x)`.
    package static func logistic(_ x: UnsafePointer<Float>, into result: UnsafeMutablePointer<Float>, count: Int) {
        map(
            .logistic, x, x, result, count, { value, _ in VectorMath.logistic(value) }, { value, _ in value.logistic() }
        )
    }

    /// `result = gradient y (1 - y)`, where y is the logistic function's result.
    package static func logisticBackward(
        _ y: UnsafePointer<Float>, gradient: UnsafePointer<Float>, into result: UnsafeMutablePointer<Float>, count: Int
    ) {
        map(
            .logisticBackward, y, gradient, result, count, { y, gradient in gradient * y * (1 - y) },
            { y, gradient in gradient * y * (1 - y) })
    }

    /// `result = silu(x)`.
    package static func silu(_ x: UnsafePointer<Float>, into result: UnsafeMutablePointer<Float>, count: Int) {
        // A closure of this size would be called for each vector.
        @inline(always) func body(_ value: Lanes, _: Lanes) -> Lanes { VectorMath.silu(value) }
        map(.silu, x, x, result, count, body, { value, _ in value.silu })
    }

    /// `result = gradient * silu'(x)`.
    package static func siluBackward(
        _ x: UnsafePointer<Float>, gradient: UnsafePointer<Float>, into result: UnsafeMutablePointer<Float>, count: Int
    ) {
        @inline(always) func body(_ value: Lanes, _ gradient: Lanes) -> Lanes {
            gradient * VectorMath.siluDerivative(value)
        }
        map(.siluBackward, x, gradient, result, count, body, { value, gradient in gradient * value.siluDerivative })
    }

    /// `result = gelu(x)`, both of one type.
    package static func gelu(_ form: GELU, _ x: ActivationPointer, into result: ActivationPointer, count: Int) {
        switch form {
        case .exact: map(.gelu, x, x, result, count, { value, _ in VectorMath.gelu(value) }, { value, _ in value.gelu })
        case .quick:
            map(
                .gelu, x, x, result, count, { value, _ in VectorMath.quickGELU(value) }, { value, _ in value.quickGELU }
            )
        case .tanh:
            map(.gelu, x, x, result, count, { value, _ in VectorMath.tanhGELU(value) }, { value, _ in value.tanhGELU })
        }
    }

    /// `result = gradient * gelu'(x)`, all of one type.
    package static func geluBackward(
        _ form: GELU, _ x: ActivationPointer, gradient: ActivationPointer, into result: ActivationPointer, count: Int
    ) {
        switch form {
        case .exact:
            map(
                .geluBackward, x, gradient, result, count, { $1 * VectorMath.geluWithDerivative($0).derivative },
                { $1 * $0.geluDerivative })
        case .quick:
            map(
                .geluBackward, x, gradient, result, count, { $1 * VectorMath.quickGELUDerivative($0) },
                { $1 * $0.quickGELUDerivative })
        case .tanh:
            map(
                .geluBackward, x, gradient, result, count, { $1 * VectorMath.tanhGELUDerivative($0) },
                { $1 * $0.tanhGELUDerivative })
        }
    }

    /// `result = value * gelu(gate)`, the exact form. x `[rows, 2 channels]` has in each row the values, then the
    /// gates; `result` `[rows, channels]`.
    package static func gatedGELU(
        _ x: ActivationPointer, into result: ActivationPointer, rows: Int, channels: Int
    ) {
        func run<Element: VectorElement>(_ type: Element.Type) {
            let (x, result) = (UnsafePointer(x.elements(type)), result.elements(type))
            ThreadPool.forRanges(rows, grain: pixelGrain(channels)) { range in
                for row in range {
                    let (values, target) = (x + 2 * row * channels, result + row * channels)
                    Chunk.forEach(channels) { offset, count in
                        let gate = Chunk.load(values + channels + offset, count)
                        Chunk.store(
                            Chunk.load(values + offset, count) * VectorMath.gelu(gate), target + offset, count)
                    }
                }
            }
        }
        kernel(.gatedGELU, byteCount: 3 * rows * channels * result.type.byteCount) { memory in
            let x = memory.readFloats(x, [rows, 2, channels])
            let (values, gates) = (x.slice(0..<1, axis: 1), x.slice(1..<2, axis: 1))
            memory.write(values * gates.gelu, to: result)
        } computed: {
            result.type.withElements { run($0) }
        }
    }

    /// The gradient of x of ``gatedGELU(_:into:rows:channels:)``, given that of its result.
    package static func gatedGELUBackward(
        _ x: ActivationPointer, gradient: ActivationPointer, into result: ActivationPointer, rows: Int, channels: Int
    ) {
        func run<Element: VectorElement>(_ type: Element.Type) {
            let (x, gradient) = (UnsafePointer(x.elements(type)), UnsafePointer(gradient.elements(type)))
            let result = result.elements(type)
            ThreadPool.forRanges(rows, grain: pixelGrain(channels)) { range in
                for row in range {
                    let (values, slopes, target) = (
                        x + 2 * row * channels, gradient + row * channels, result + 2 * row * channels
                    )
                    Chunk.forEach(channels) { offset, count in
                        let gate = VectorMath.geluWithDerivative(Chunk.load(values + channels + offset, count))
                        let slope = Chunk.load(slopes + offset, count)
                        Chunk.store(slope * gate.value, target + offset, count)
                        Chunk.store(
                            slope * Chunk.load(values + offset, count) * gate.derivative, target + channels + offset,
                            count)
                    }
                }
            }
        }
        kernel(.gatedGELUBackward, byteCount: 5 * rows * channels * result.type.byteCount) { memory in
            let x = memory.readFloats(x, [rows, 2, channels])
            let (values, gates) = (x.slice(0..<1, axis: 1), x.slice(1..<2, axis: 1))
            let slope = memory.readFloats(gradient, [rows, 1, channels])
            let parts = [slope * gates.gelu, slope * values * gates.geluDerivative]
            memory.write(memory.module.concatenate(parts, axis: 1), to: result)
        } computed: {
            result.type.withElements { run($0) }
        }
    }

    /// `result = max(x, 0)`; `result` may be `x`.
    package static func relu(_ x: UnsafePointer<Float>, into result: UnsafeMutablePointer<Float>, count: Int) {
        map(
            .relu, x, x, result, count, { value, _ in value.ifBelow(.zero, .zero, otherwise: value) },
            { value, _ in value.maximum(0) })
    }

    /// `result = gradient` where `y`, the result of a ReLU, is above 0. Elsewhere it is 0.
    package static func reluBackward(
        _ y: UnsafePointer<Float>, gradient: UnsafePointer<Float>, into result: UnsafeMutablePointer<Float>, count: Int
    ) {
        map(
            .reluBackward, y, gradient, result, count,
            { y, gradient in Lanes.zero.ifBelow(y, gradient, otherwise: .zero) },
            { y, gradient in y.constant(0).ifBelow(y, gradient, otherwise: y.constant(0)) })
    }

    /// `result[n] = factors[n] * x[n]` for `samples` runs of `count` elements each; `result` may be `x`.
    package static func scaleSamples(
        _ x: UnsafePointer<Float>, factors: UnsafePointer<Float>, into result: UnsafeMutablePointer<Float>,
        samples: Int, count: Int
    ) {
        // The factors differ from call to call, so a program is given them. The loop would make them constants.
        kernel(.scaleSamples, byteCount: 8 * samples * count) { memory in
            memory.write(
                memory.read(x, [samples, count]) * memory.factors(factors, [samples, count]), to: result)
        } computed: {
            forEachChunk(samples: samples, count: count) { n, index, lanes in
                Chunk.store(Chunk.load(x + index, lanes) * factors[n], result + index, lanes)
            }
        }
    }

    /// `result[n] = a[n] x[n] + b[n] y[n]` for `samples` runs of `count` elements each; `result` may be `x` or `y`.
    package static func blendSamples(
        _ x: UnsafePointer<Float>, _ a: UnsafePointer<Float>, _ y: UnsafePointer<Float>, _ b: UnsafePointer<Float>,
        into result: UnsafeMutablePointer<Float>, samples: Int, count: Int
    ) {
        kernel(.blendSamples, byteCount: 12 * samples * count) { memory in
            let shape = [samples, count]
            memory.write(
                memory.read(x, shape) * memory.factors(a, shape) + memory.read(y, shape) * memory.factors(b, shape),
                to: result)
        } computed: {
            forEachChunk(samples: samples, count: count) { n, index, lanes in
                Chunk.store(
                    Chunk.load(x + index, lanes) * a[n] + Chunk.load(y + index, lanes) * b[n], result + index, lanes)
            }
        }
    }

    /// Visits runs of at most sixteen elements, each within one of the `samples` of `count` elements.
    @inline(always)
    private static func forEachChunk(
        samples: Int, count: Int, _ body: (_ sample: Int, _ index: Int, _ lanes: Int) -> Void
    ) {
        ThreadPool.forRanges(samples * count) { range in
            var (sample, start) = (range.lowerBound / count, range.lowerBound)
            while start < range.upperBound {
                let end = min(range.upperBound, (sample + 1) * count)
                Chunk.forEach(end - start) { offset, lanes in body(sample, start &+ offset, lanes) }
                (sample, start) = (sample + 1, end)
            }
        }
    }
}
