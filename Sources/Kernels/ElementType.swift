import CDMDVector

/// How the elements of an activation are stored. Sums, statistics and everything between load and store are float32.
package enum ElementType: String, Sendable, Hashable, CaseIterable, Codable {
    case float32
    /// The upper half of a float32: its range, and 8 bits of precision.
    case bfloat16

    package var byteCount: Int { self == .float32 ? 4 : 2 }

    /// Calls `body` with the type of the elements. It is inlined, so the compiler makes a loop for each of them.
    @inline(always)
    func withElements(_ body: (any VectorElement.Type) -> Void) {
        switch self {
        case .float32: body(Float.self)
        case .bfloat16: body(BFloat16.self)
        }
    }
}

/// Points to the first element of an activation, of either type. The caller guarantees that enough elements follow.
package struct ActivationPointer {
    package let address: UnsafeMutableRawPointer
    package let type: ElementType

    package init(_ address: UnsafeMutableRawPointer, _ type: ElementType) {
        (self.address, self.type) = (address, type)
    }

    package init(_ pointer: UnsafeMutablePointer<Float>) { self.init(pointer, .float32) }

    /// The elements as floats.
    ///
    /// Traps: if they are of another type.
    package var floats: UnsafeMutablePointer<Float> { elements(Float.self) }

    /// The element `count` further on.
    package static func + (pointer: ActivationPointer, count: Int) -> ActivationPointer {
        ActivationPointer(pointer.address + count * pointer.type.byteCount, pointer.type)
    }

    /// The same address for a loop over elements of `type`.
    ///
    /// Traps: if the elements are of another type.
    func elements<Element: VectorElement>(_: Element.Type) -> UnsafeMutablePointer<Element> {
        precondition(type == Element.type, "ActivationPointer: \(type) read as \(Element.type)")
        return address.assumingMemoryBound(to: Element.self)
    }
}

/// An element type in memory. Loops load it into vectors of floats, and store it from them.
protocol VectorElement: BitwiseCopyable {
    static var type: ElementType { get }
    init(_ value: Float)
    var float: Float { get }
    /// Sixteen elements from `pointer` on; no alignment is needed.
    static func load(_ pointer: UnsafePointer<Self>) -> Lanes
    /// Stores sixteen elements from `pointer` on, rounded to nearest even.
    static func store(_ value: Lanes, _ pointer: UnsafeMutablePointer<Self>)
    /// The same for fewer than sixteen. A load puts `fill` into the other lanes.
    static func load(_ pointer: UnsafePointer<Self>, first count: Int, fill: Float) -> Lanes
    static func store(_ value: Lanes, _ pointer: UnsafeMutablePointer<Self>, first count: Int)
}

extension Float: VectorElement {
    static var type: ElementType { .float32 }
    var float: Float { self }
    @inline(always)
    static func load(_ pointer: UnsafePointer<Float>) -> Lanes { pointer.lanes(0) }
    @inline(always)
    static func store(_ value: Lanes, _ pointer: UnsafeMutablePointer<Float>) { pointer.store(value, 0) }
    @inline(always)
    static func load(_ pointer: UnsafePointer<Float>, first count: Int, fill: Float) -> Lanes {
        shim_load_first(pointer, count, fill)
    }
    @inline(always)
    static func store(_ value: Lanes, _ pointer: UnsafeMutablePointer<Float>, first count: Int) {
        shim_store_first(value, pointer, count)
    }
}

/// The upper half of a float32.
struct BFloat16: VectorElement {
    let bits: UInt16

    static var type: ElementType { .bfloat16 }

    init(_ value: Float) {
        // This rounds in the same way as `shim_float_to_bfloat16`.
        let bits = value.bitPattern
        self.bits = UInt16(truncatingIfNeeded: (bits &+ 0x7FFF &+ ((bits >> 16) & 1)) >> 16)
    }

    var float: Float { Float(bitPattern: UInt32(bits) << 16) }

    @inline(always)
    static func load(_ pointer: UnsafePointer<BFloat16>) -> Lanes {
        shim_bfloat16_to_float(UnsafeRawPointer(pointer).loadUnaligned(as: SIMD16<UInt16>.self))
    }

    @inline(always)
    static func store(_ value: Lanes, _ pointer: UnsafeMutablePointer<BFloat16>) {
        UnsafeMutableRawPointer(pointer).storeBytes(of: shim_float_to_bfloat16(value), as: SIMD16<UInt16>.self)
    }

    @inline(always)
    static func load(_ pointer: UnsafePointer<BFloat16>, first count: Int, fill: Float) -> Lanes {
        var value = Lanes(repeating: fill)
        for lane in 0..<count { value[lane] = pointer[lane].float }
        return value
    }

    @inline(always)
    static func store(_ value: Lanes, _ pointer: UnsafeMutablePointer<BFloat16>, first count: Int) {
        for lane in 0..<count { pointer[lane] = BFloat16(value[lane]) }
    }
}

/// Sixteen elements or, at the end of a run, fewer.
enum Chunk {
    /// `count` elements from `pointer` on, the rest of the lanes filled with `fill`.
    @inline(always)
    static func load<Element: VectorElement>(
        _ pointer: UnsafePointer<Element>, _ count: Int, fill: Float = 0
    ) -> Lanes {
        count >= 16 ? Element.load(pointer) : Element.load(pointer, first: count, fill: fill)
    }

    /// Stores the first `count` lanes from `pointer` on.
    @inline(always)
    static func store<Element: VectorElement>(_ value: Lanes, _ pointer: UnsafeMutablePointer<Element>, _ count: Int) {
        if count >= 16 { Element.store(value, pointer) } else { Element.store(value, pointer, first: count) }
    }

    /// Calls `body` with the offset and length of each run of up to sixteen in `0..<count`.
    @inline(always)
    static func forEach(_ count: Int, _ body: (Int, Int) -> Void) {
        var offset = 0
        while offset + 16 <= count {
            body(offset, 16)
            offset += 16
        }
        if offset < count { body(offset, count - offset) }
    }

    /// The same for runs of up to `length`.
    @inline(always)
    static func forBlocks(_ count: Int, of length: Int, _ body: (Int, Int) -> Void) {
        var offset = 0
        while offset < count {
            body(offset, min(length, count &- offset))
            offset &+= length
        }
    }
}
