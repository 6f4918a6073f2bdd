import CDMDVector

/// Sixteen floats: one AVX-512 register or two AVX2 ones. Every loop of this module works on these.
package typealias Lanes = SIMD16<Float>

extension UnsafePointer<Float> {
    /// The sixteen floats from `index` on; no alignment is needed.
    @inline(always)
    func lanes(_ index: Int) -> Lanes { shim_load(self + index) }
}

extension UnsafeMutablePointer<Float> {
    /// The sixteen floats from `index` on; no alignment is needed.
    @inline(always)
    func lanes(_ index: Int) -> Lanes { shim_load(self + index) }

    /// Stores sixteen floats from `index` on; no alignment is needed.
    @inline(always)
    func store(_ value: Lanes, _ index: Int) { shim_store(value, self + index) }
}

// These operators hide the standard library's, and give the same bits with one instruction for each register.
extension Lanes {
    @inline(always) static func + (a: Lanes, b: Lanes) -> Lanes { shim_add(a, b) }
    @inline(always) static func + (a: Lanes, b: Float) -> Lanes { shim_add(a, Lanes(repeating: b)) }
    @inline(always) static func + (a: Float, b: Lanes) -> Lanes { shim_add(Lanes(repeating: a), b) }
    @inline(always) static func - (a: Lanes, b: Lanes) -> Lanes { shim_subtract(a, b) }
    @inline(always) static func - (a: Lanes, b: Float) -> Lanes { shim_subtract(a, Lanes(repeating: b)) }
    @inline(always) static func - (a: Float, b: Lanes) -> Lanes { shim_subtract(Lanes(repeating: a), b) }
    @inline(always) static func * (a: Lanes, b: Lanes) -> Lanes { shim_multiply(a, b) }
    @inline(always) static func * (a: Lanes, b: Float) -> Lanes { shim_multiply(a, Lanes(repeating: b)) }
    @inline(always) static func * (a: Float, b: Lanes) -> Lanes { shim_multiply(Lanes(repeating: a), b) }
    @inline(always) static func / (a: Lanes, b: Lanes) -> Lanes { shim_divide(a, b) }
    @inline(always) static func / (a: Lanes, b: Float) -> Lanes { shim_divide(a, Lanes(repeating: b)) }
    @inline(always) static func / (a: Float, b: Lanes) -> Lanes { shim_divide(Lanes(repeating: a), b) }
    @inline(always) static func += (a: inout Lanes, b: Lanes) { a = shim_add(a, b) }
    @inline(always) static prefix func - (a: Lanes) -> Lanes { shim_subtract(.zero, a) }

    /// `then` in the lanes that are below `limit`, and `otherwise` in the others.
    @inline(always)
    func ifBelow(_ limit: Lanes, _ then: Lanes, otherwise: Lanes) -> Lanes {
        shim_if_less(self, limit, then, otherwise)
    }

    /// A lane that is not a number stays so.
    @inline(always)
    func limited(to range: ClosedRange<Float>) -> Lanes {
        let (low, high) = (Lanes(repeating: range.lowerBound), Lanes(repeating: range.upperBound))
        let x = high.ifBelow(self, high, otherwise: self)
        return x.ifBelow(low, low, otherwise: x)
    }
}
