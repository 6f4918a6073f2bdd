import DMDDevices

// The functions of `VectorMath`, for programs.

extension TracedMemory.Value {
    var silu: Self { self * logistic() }

    /// σ (1 + x (1 - σ)).
    var siluDerivative: Self {
        let y = logistic()
        return y * (self * (1 - y) + 1)
    }

    /// The normal distribution at x.
    private var normal: Self { ((self * Float(0.5).squareRoot()).erf() + 1) * 0.5 }

    /// The exact form: x Φ(x).
    var gelu: Self { self * normal }

    /// Φ(x) + x φ(x).
    var geluDerivative: Self {
        let density = (self * self * -0.5).exponential() * (1 / (2 * Float.pi).squareRoot())
        return normal + self * density
    }

    /// x σ(1.702 x).
    var quickGELU: Self { self * (self * 1.702).logistic() }

    var quickGELUDerivative: Self {
        let y = (self * 1.702).logistic()
        return y * (self * (1 - y) * 1.702 + 1)
    }

    private var tanhGELUGate: Self {
        (self * (self * self * VectorMath.tanhGELUFactors.cubic + VectorMath.tanhGELUFactors.linear)).logistic()
    }

    var tanhGELU: Self { self * tanhGELUGate }

    var tanhGELUDerivative: Self {
        let (y, (linear, cubic)) = (tanhGELUGate, VectorMath.tanhGELUFactors)
        let slope = self * self * (3 * cubic) + linear
        return y * (self * (1 - y) * slope + 1)
    }
}

extension TracedMemory.Value {
    /// Zeros around one axis, and between its elements. Negative numbers cut it.
    func padded(_ axis: Int, low: Int, high: Int, between: Int = 0) -> Self {
        func only(_ number: Int) -> [Int] { shape.indices.map { $0 == axis ? number : 0 } }
        return pad(low: only(low), high: only(high), interior: only(between))
    }
}

extension TracedMemory.Value {
    /// Repeats what `reduce` over these axes has left.
    func spread(_ shape: [Int], over axes: [Int]) -> Self {
        broadcastInDim(shape, axes: shape.indices.filter { !axes.contains($0) })
    }

    /// In the shape of this value. `then` is applied before that, once to each mean.
    private func mean(over axes: [Int], then: (Self) -> Self = { $0 }) -> Self {
        then(reduce(.add, over: axes) * (1 / Float(axes.reduce(1) { $0 * shape[$1] }))).spread(shape, over: axes)
    }

    /// (x - mean) rstd, and rstd = 1 / √(variance + ε), both in the shape of x. Without `centres` the mean counts as 0.
    func normalized(over axes: [Int], epsilon: Float, centres: Bool = true) -> (value: Self, rstd: Self) {
        let centred = centres ? self - mean(over: axes) : self
        let rstd = (centred * centred).mean(over: axes) { ($0 + epsilon).rsqrt() }
        return (centred * rstd, rstd)
    }

    /// The gradient of x, if this is that of the normalised value: (g - mean(g) - xhat mean(g xhat)) rstd.
    func normalizationGradient(_ normalized: Self, _ rstd: Self, over axes: [Int], centres: Bool = true) -> Self {
        ((centres ? self - mean(over: axes) : self) - normalized * (self * normalized).mean(over: axes)) * rstd
    }
}

extension TracedMemory {
    /// A factor for each sample, spread over an array whose first axis is the samples. The factors are given to the program.
    func factors(_ factors: UnsafePointer<Float>, _ shape: [Int]) -> Value {
        readNow(factors, [shape[0]]).broadcastInDim(shape, axes: [0])
    }
}
