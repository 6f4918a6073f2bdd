import DMDFiles

/// A type of stored numbers: their kind, and the order of their bytes.
struct NumberType: Sendable {
    let kind: NumberKind
    private let isBigEndian: Bool
    let byteCount: Int

    init(_ kind: NumberKind, isBigEndian: Bool) {
        (self.kind, self.isBigEndian, byteCount) = (kind, isBigEndian, kind.byteCount)
    }

    /// `name` is like `<f4`. Nil if these are no numbers.
    init?(_ name: String) {
        guard let kind = NumberKind(rawValue: String(name.dropFirst())) else { return nil }
        self.init(kind, isBigEndian: name.hasPrefix(">"))
    }

    func doubles(_ stored: [UInt8]) -> [Double] {
        switch kind {
        case .float16: all(stored, Float16.self) { Double($0) }
        case .float32: all(stored, Float.self) { Double($0) }
        case .float64: all(stored, Double.self) { $0 }
        // NumPy's longdouble has 10 bytes on such processors, and fills them up to 16.
        case .float80: all(stored, Float80.self) { Double($0) }
        case .uint8, .bool: all(stored, UInt8.self) { Double($0) }
        case .int8: all(stored, Int8.self) { Double($0) }
        case .int16: all(stored, Int16.self) { Double($0) }
        case .int32: all(stored, Int32.self) { Double($0) }
        case .int64: all(stored, Int64.self) { Double($0) }
        case .uint16: all(stored, UInt16.self) { Double($0) }
        case .uint32: all(stored, UInt32.self) { Double($0) }
        case .uint64: all(stored, UInt64.self) { Double($0) }
        }
    }

    private func all<Number>(_ stored: [UInt8], _ type: Number.Type, _ convert: (Number) -> Double) -> [Double] {
        var stored = stored
        if isBigEndian && byteCount > 1 {
            for start in stride(from: 0, to: stored.count, by: byteCount) {
                stored[start..<start + byteCount].reverse()
            }
        }
        return stored.withUnsafeBytes { bytes in
            (0..<bytes.count / byteCount).map {
                convert(bytes.loadUnaligned(fromByteOffset: $0 * byteCount, as: type))
            }
        }
    }
}
