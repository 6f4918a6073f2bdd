/// Converts between values of 8 or 16 bits in files and 32-bit values in memory.
enum ShortFloat {
    /// Converts the values at the end of `memory` to floats, which then fill all of it.
    @inline(always)
    static func widen<Bits: FixedWidthInteger>(_ memory: UnsafeMutableRawBufferPointer, _ value: (Bits) -> Float) {
        let (count, run, size) = (memory.count / 4, 4096, MemoryLayout<Bits>.size)
        let floats = memory.assumingMemoryBound(to: Float.self)
        // Float i ends at byte 4 (i + 1). Value i + 1 begins at byte (4 - size) count + size (i + 1), which is never before
        // that. The compiler only uses vectors for a copy of the values.
        withUnsafeTemporaryAllocation(of: Bits.self, capacity: run) { values in
            for start in stride(from: 0, to: count, by: run) {
                let length = min(run, count - start)
                let stored = memory[((4 - size) * count + size * start)...].prefix(size * length)
                UnsafeMutableRawBufferPointer(values).copyMemory(from: UnsafeRawBufferPointer(rebasing: stored))
                for index in 0..<length { floats[start &+ index] = value(values[index]) }
            }
        }
    }

    /// The value of an IEEE 754 binary16, without a branch. Swift's own conversion is slow here, because this module is built
    /// for all processors.
    @inline(always)
    static func float(binary16 half: UInt16) -> Float {
        let bits = UInt32(half)
        let exponent = bits & 0x7C00
        let small = (Float(Int32(truncatingIfNeeded: bits & 0x3FF)) * 0x1p-24).bitPattern
        // The exponents' biases are 15 and 127. Infinity and NaN have the largest exponent, 31 and 255.
        let shift: UInt32 = exponent == 0x7C00 ? 255 - 31 : 127 - 15
        let large = (bits & 0x7FFF) << 13 &+ shift << 23
        return Float(bitPattern: (bits & 0x8000) << 16 | (exponent == 0 ? small : large))
    }

    /// The value of each byte in a type of 8 bits, as in PyTorch.
    ///
    /// E5M2 is the upper half of a binary16. E4M3 has no infinity, and only its largest pattern is NaN. The types FNUZ
    /// have a bias that is larger by one, and their only NaN in the place of -0.
    static func values(ofFloat8 type: SafetensorsType) -> [Float] {
        if type == .e5m2 { return (0..<256).map { float(binary16: $0 << 8) } }
        let (mantissaBits, bias) = type == .e4m3 ? (3, 7) : type == .e4m3fnuz ? (3, 8) : (2, 16)
        return (0..<256).map { (byte: Int) in
            if type == .e4m3 ? byte & 0x7F == 0x7F : byte == 0x80 { return .nan }
            let (exponent, unit) = ((byte & 0x7F) >> mantissaBits, 1 << mantissaBits)
            return Float(
                sign: byte < 0x80 ? .plus : .minus, exponent: max(exponent, 1) - bias - mantissaBits,
                significand: Float(byte % unit + (exponent == 0 ? 0 : unit)))
        }
    }

    /// The nearest bfloat16, with ties to even.
    static func bfloat16(_ value: Float) -> UInt16 {
        let bits = value.bitPattern
        return value.isNaN ? 0x7FC0 : UInt16((bits + 0x7FFF + (bits >> 16 & 1)) >> 16)
    }
}
