import CDMDVector

/// Elementary functions of sixteen floats. They are our own, so that every machine computes the same bits.
package enum VectorMath {
    /// Adding and subtracting 1.5 * 2^23 rounds a float below 2^22 to the nearest integer.
    private static let roundingShift: Float = 12_582_912

    /// a b + c, rounded once.
    @inline(always)
    static func multiplyAdd(_ a: Lanes, _ b: Lanes, _ c: Lanes) -> Lanes { shim_fused_multiply_add(a, b, c) }

    /// a b + c, rounded once.
    @inline(always)
    private static func multiplyAdd(_ a: Lanes, _ b: Float, _ c: Float) -> Lanes {
        shim_fused_multiply_add(a, Lanes(repeating: b), Lanes(repeating: c))
    }

    /// a b + c, rounded once.
    @inline(always)
    private static func multiplyAdd(_ a: Lanes, _ b: Lanes, _ c: Float) -> Lanes {
        shim_fused_multiply_add(a, b, Lanes(repeating: c))
    }

    /// The square root, rounded correctly.
    @inline(always)
    package static func squareRoot(_ x: Lanes) -> Lanes { shim_square_root(x) }

    /// e^x, to 2 ulps; arguments are clamped to -87...88, where the result is finite and not subnormal.
    ///
    /// Formula: x = n ln 2 + r with |r| <= ln 2 / 2; e^x = 2^n e^r, e^r by its Taylor polynomial of degree 7.
    @inline(always)
    package static func exp(_ argument: Lanes) -> Lanes {
        let x = argument.limited(to: -87...88)
        let shifted = multiplyAdd(x, 1.442_695_04, roundingShift)
        let n = shifted - roundingShift
        let r = multiplyAdd(n, Lanes(repeating: 2.121_944_4e-4), multiplyAdd(n, Lanes(repeating: -0.693_359_375), x))
        var p = multiplyAdd(r, 1.0 / 5040, 1.0 / 720)
        p = multiplyAdd(p, r, 1.0 / 120)
        p = multiplyAdd(p, r, 1.0 / 24)
        p = multiplyAdd(p, r, 1.0 / 6)
        p = multiplyAdd(p, r, 0.5)
        p = multiplyAdd(p, r, 1)
        p = multiplyAdd(p, r, 1)
        // 2^n by way of the exponent field.
        let exponent = unsafeBitCast(shifted, to: SIMD16<Int32>.self) &<< 23
        let one = SIMD16<Int32>(repeating: 0x3F80_0000)
        return p * unsafeBitCast(exponent &+ one, to: Lanes.self)
    }

    /// ln x for positive, normal x, to 3 ulps.
    ///
    /// Formula: x = 2^e m with m in (sqrt ½, sqrt 2]; ln m = 2 artanh((m-1)/(m+1)) by its series to the ninth power.
    @inline(always)
    package static func log(_ x: Lanes) -> Lanes {
        let bits = unsafeBitCast(x, to: SIMD16<Int32>.self)
        // 0x3F3504F3 is sqrt ½: the exponent rises where the mantissa passes it.
        let offset = bits &- SIMD16<Int32>(repeating: 0x3F35_04F3)
        let e = offset &>> 23
        let m = unsafeBitCast(bits &- (e &<< 23), to: Lanes.self)
        let s = (m - 1) / (m + 1)
        let q = s * s
        var p = q * (1.0 / 9) + (1.0 / 7)
        p = p * q + (1.0 / 5)
        p = p * q + (1.0 / 3)
        p = p * q + 1
        return Lanes(e) * 0.693_147_18 + 2 * s * p
    }

    /// (sin 2πu, cos 2πu) for u in 0..<1, to 3e-7 absolute.
    ///
    /// Formula: u = k/4 + v with |v| <= 1/8; Taylor polynomials of degree 9 and 8 on |2πv| <= π/4, then a quarter turn
    /// k times.
    @inline(always)
    package static func sinCosOfTurns(_ u: Lanes) -> (sin: Lanes, cos: Lanes) {
        let shifted = u * 4 + roundingShift
        let k = shifted - roundingShift
        let x = (u - k * 0.25) * 6.283_185_3
        let q = x * x
        var s = q * (1.0 / 362_880) - (1.0 / 5040)
        s = s * q + (1.0 / 120)
        s = s * q - (1.0 / 6)
        s = s * q * x + x
        var c = q * (1.0 / 40_320) - (1.0 / 720)
        c = c * q + (1.0 / 24)
        c = c * q - 0.5
        c = c * q + 1
        @inline(always) func byQuarter(_ k0: Lanes, _ k1: Lanes, _ k2: Lanes, _ k3: Lanes) -> Lanes {
            let firstHalf = k.ifBelow(Lanes(repeating: 1), k0, otherwise: k1)
            let secondHalf = k.ifBelow(Lanes(repeating: 3), k2, otherwise: k3)
            return k.ifBelow(
                Lanes(repeating: 4), k.ifBelow(Lanes(repeating: 2), firstHalf, otherwise: secondHalf), otherwise: k0)
        }
        return (byQuarter(s, c, -s, -c), byQuarter(c, -s, -c, s))
    }

    /// Normal numbers from uniform ones (Box and Muller 1958). Each 16 of `u` and of `turns` give sqrt(-2 ln u) times the 16
    /// cosines, then times the 16 sines.
    package static func boxMuller(
        _ u: UnsafePointer<Float>, turns: UnsafePointer<Float>, into result: UnsafeMutableBufferPointer<Float>
    ) {
        guard let target = result.baseAddress else { return }
        for first in stride(from: 0, to: result.count, by: 32) {
            let (radius, rest) = (squareRoot(log(u.lanes(first / 2)) * -2), result.count - first)
            let (sin, cos) = sinCosOfTurns(turns.lanes(first / 2))
            Chunk.store(radius * cos, target + first, rest)
            if rest > 16 { Chunk.store(radius * sin, target + first + 16, rest - 16) }
        }
    }

    /// For each number x a row with cos 2πfx for each of the frequencies f, and then the sines.
    package static func waves(of numbers: [Float], turnsPerUnit: [Float], into result: UnsafeMutablePointer<Float>) {
        let count = turnsPerUnit.count
        turnsPerUnit.withUnsafeBufferPointer { frequencies in
            guard let frequencies = frequencies.baseAddress else { return }
            for (row, x) in numbers.enumerated() {
                Chunk.forEach(count) { offset, lanes in
                    let turns = Chunk.load(frequencies + offset, lanes) * x
                    let (sin, cos) = sinCosOfTurns(turns - turns.rounded(.down))
                    Chunk.store(cos, result + 2 * row * count + offset, lanes)
                    Chunk.store(sin, result + (2 * row + 1) * count + offset, lanes)
                }
            }
        }
    }

    /// Replaces each x by asinh x = ±ln(|x| + √(x² + 1)), to 2e-7 of the larger of 1 and the result. Above 1e18, x counts as that.
    package static func inverseHyperbolicSines(_ x: UnsafeMutablePointer<Float>, count: Int) {
        Chunk.forEach(count) { offset, lanes in
            let own = Chunk.load(x + offset, lanes)
            let size = own.ifBelow(.zero, -own, otherwise: own).limited(to: 0...1e18)
            let result = log(size + squareRoot(size * size + 1))
            Chunk.store(own.ifBelow(.zero, -result, otherwise: result) + 0 * own, x + offset, lanes)
        }
    }

    /// The sums of x - y, of its magnitude and of its square, in a fixed order. Without `y` it is 0.
    package static func sums(of x: UnsafePointer<Float>, minus y: UnsafePointer<Float>? = nil, count: Int) -> (
        values: Double, magnitudes: Double, squares: Double
    ) {
        var (values, magnitudes, squares) = (SIMD16<Double>.zero, SIMD16<Double>.zero, SIMD16<Double>.zero)
        Chunk.forEach(count) { offset, lanes in
            let difference = Chunk.load(x + offset, lanes) - (y.map { Chunk.load($0 + offset, lanes) } ?? .zero)
            shim_add_to_sums(difference, &values, &magnitudes, &squares)
        }
        return (values.sum(), magnitudes.sum(), squares.sum())
    }

    /// 1 / (1 + e^-x).
    @inline(always)
    static func logistic(_ x: Lanes) -> Lanes { 1 / (1 + exp(-x)) }

    /// x / (1 + e^-x).
    @inline(always)
    static func silu(_ x: Lanes) -> Lanes { x / (1 + exp(-x)) }

    /// d silu / dx = s (1 + x (1 - s)) with s the logistic function of x.
    @inline(always)
    static func siluDerivative(_ x: Lanes) -> Lanes {
        let s = logistic(x)
        return s * (1 + x * (1 - s))
    }

    /// The normal distribution: the share below x, Φ(x), and the density at x, φ(x). Both to 2e-7.
    ///
    /// Formula: Φ(-|x|) = t q(t) e^(-x²/2) with t = 1 / (1 + 0.31 |x|). The polynomial q of degree 7 is our own fit, to
    /// 1.4e-8 of Φ and 7e-6 of its value far below 0.
    @inline(always)
    static func normalDistribution(_ x: Lanes) -> (share: Lanes, density: Lanes) {
        let t = 1 / multiplyAdd(x.ifBelow(.zero, x, otherwise: -x), -0.31, 1)
        var q = multiplyAdd(t, 0.031_695_438, -0.124_446_922)
        q = multiplyAdd(q, t, 0.126_207_435)
        q = multiplyAdd(q, t, 0.010_330_309)
        q = multiplyAdd(q, t, 0.097_968_561)
        q = multiplyAdd(q, t, 0.110_890_837)
        q = multiplyAdd(q, t, 0.123_681_429)
        q = multiplyAdd(q, t, 0.123_672_926)
        let bell = exp(x * x * -0.5)
        let tail = t * q * bell
        return (x.ifBelow(.zero, tail, otherwise: 1 - tail), bell * 0.398_942_28)
    }

    /// x Φ(x).
    @inline(always)
    static func gelu(_ x: Lanes) -> Lanes { x * normalDistribution(x).share }

    /// x Φ(x), and its derivative Φ(x) + x φ(x).
    @inline(always)
    static func geluWithDerivative(_ x: Lanes) -> (value: Lanes, derivative: Lanes) {
        let normal = normalDistribution(x)
        return (x * normal.share, normal.share + x * normal.density)
    }

    /// x σ(1.702 x) with σ the logistic function.
    @inline(always)
    static func quickGELU(_ x: Lanes) -> Lanes { x * logistic(x * 1.702) }

    /// d quickGELU / dx. This is the derivative of silu at 1.702 x.
    @inline(always)
    static func quickGELUDerivative(_ x: Lanes) -> Lanes { siluDerivative(x * 1.702) }

    /// The argument of the logistic function in ``GELU/tanh`` is x (linear + cubic x²).
    static var tanhGELUFactors: (linear: Float, cubic: Float) { (1.595_769_1, 0.071_354_816) }

    @inline(always)
    static func tanhGELU(_ x: Lanes) -> Lanes {
        x / (1 + exp(x * multiplyAdd(x * x, -tanhGELUFactors.cubic, -tanhGELUFactors.linear)))
    }

    @inline(always)
    static func tanhGELUDerivative(_ x: Lanes) -> Lanes {
        // Beyond 10 the derivative is constant, and powers of x could overflow.
        let (x, (linear, cubic)) = (x.limited(to: -10...10), tanhGELUFactors)
        let s = logistic(x * multiplyAdd(x * x, cubic, linear))
        return s * (1 + x * (1 - s) * multiplyAdd(x * x, 3 * cubic, linear))
    }
}
