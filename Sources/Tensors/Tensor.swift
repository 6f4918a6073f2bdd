package import DMDKernels

/// An array in row-major order: a shape, an element type and a place in a storage. Copies share the storage.
///
/// Weights, losses and images are float32; activations inside a network may be bfloat16.
package struct Tensor: Sendable {
    package let shape: Shape
    package let elementType: ElementType
    package private(set) var storage: Storage
    /// The first element's index in the storage, in elements.
    package let offset: Int

    /// A new tensor, contents undefined.
    package init(uninitialized shape: Shape, _ elementType: ElementType = .float32) {
        (self.shape, self.elementType) = (shape, elementType)
        storage = StoragePool.take((shape.count * elementType.byteCount + 3) / 4)
        offset = 0
    }

    /// A view of `shape.count` elements from `offset` on.
    ///
    /// Traps: if the view does not fit.
    package init(_ storage: Storage, offset: Int, shape: Shape, _ elementType: ElementType = .float32) {
        precondition(
            offset >= 0 && (offset + shape.count) * elementType.byteCount <= storage.capacity * 4,
            "Tensor: a view of \(shape.count) elements at \(offset) exceeds \(storage.capacity) floats")
        (self.shape, self.elementType, self.storage, self.offset) = (shape, elementType, storage, offset)
    }

    /// A new tensor of one value.
    package init(repeating value: Float, _ shape: Shape) {
        self.init(uninitialized: shape)
        Elementwise.fill(pointer, with: value, count: shape.count)
    }

    /// A new tensor with the given elements.
    ///
    /// Traps: if the counts differ.
    package init(_ elements: some Collection<Float>, _ shape: Shape) {
        precondition(elements.count == shape.count, "Tensor: \(elements.count) elements for shape \(shape)")
        self.init(uninitialized: shape)
        _ = buffer.update(fromContentsOf: elements)
    }

    /// The first element. Valid while a tensor on this storage lives.
    ///
    /// Traps: if the elements are not floats.
    package var pointer: UnsafeMutablePointer<Float> {
        // A pattern, because `==` of another module's enumeration is a slow call.
        guard case .float32 = elementType else {
            preconditionFailure("Tensor.pointer: the elements are \(elementType)")
        }
        return storage.pointer + offset
    }
    /// The first element, of any type. Valid while a tensor on this storage lives. A local tensor may be released after
    /// its last use. So use `withExtendedLifetime` for a call that gets only the pointer.
    package var activations: ActivationPointer {
        ActivationPointer(
            UnsafeMutableRawPointer(storage.pointer) + offset * elementType.byteCount, elementType)
    }
    /// All elements. Valid while a tensor on this storage lives.
    package var buffer: UnsafeMutableBufferPointer<Float> { UnsafeMutableBufferPointer(start: pointer, count: count) }
    package var count: Int { shape.count }
    package var elements: [Float] { Array(buffer) }

    /// The same elements under another shape.
    ///
    /// Traps: if the counts differ.
    package func reshaped(_ shape: Shape) -> Tensor {
        precondition(shape.count == count, "Tensor.reshaped: \(self.shape) to \(shape)")
        return Tensor(storage, offset: offset, shape: shape, elementType)
    }

    /// The same values as elements of another type, rounded to nearest even. The same tensor if it has that type
    /// already.
    package func converted(to type: ElementType) -> Tensor {
        if type == elementType { return self }
        let result = Tensor(uninitialized: shape, type)
        Elementwise.convert(activations, into: result.activations, count: count)
        return result
    }

    /// A copy of the elements in new memory.
    package func copied() -> Tensor {
        let copy = Tensor(uninitialized: shape, elementType)
        Elementwise.convert(activations, into: copy.activations, count: count)
        return copy
    }

    /// The samples `range` of the first axis, as a view.
    package func samples(_ range: Range<Int>) -> Tensor {
        Tensor(
            storage, offset: offset + range.lowerBound * shape.countPerSample,
            shape: Shape([range.count] + shape.list.dropFirst()), elementType)
    }

    /// Copies the elements if something else uses the storage.
    mutating func makeUnique() {
        if !isKnownUniquelyReferenced(&storage) { self = copied() }
    }

    /// Adds `other`. This happens in place if nothing else uses the storage, and otherwise in new memory.
    mutating func accumulate(_ other: Tensor) {
        precondition(
            other.shape == shape && other.elementType == elementType,
            "Tensor.accumulate: \(other.elementType) \(other.shape) to \(elementType) \(shape)")
        let target = isKnownUniquelyReferenced(&storage) ? self : Tensor(uninitialized: shape, elementType)
        Elementwise.add(activations, other.activations, into: target.activations, count: count)
        self = target
    }
}

/// The extents of a tensor, at most eight, first index slowest. Images are `[N, H, W, C]`, features `[N, K]`.
package struct Shape: Hashable, Sendable, CustomStringConvertible {
    private let extents: SIMD8<Int>
    package let rank: Int

    /// Traps: with more than eight extents, or a negative one.
    package init(_ extents: Int...) { self.init(extents) }

    /// Traps: with more than eight extents, or a negative one.
    package init(_ list: [Int]) {
        precondition(list.count <= 8, "Shape: rank \(list.count) is above 8")
        var extents = SIMD8<Int>(repeating: 1)
        for (axis, extent) in list.enumerated() {
            precondition(extent >= 0, "Shape: extent \(extent) of axis \(axis) is negative")
            extents[axis] = extent
        }
        self.extents = extents
        rank = list.count
    }

    /// The extent of an axis.
    package subscript(axis: Int) -> Int {
        precondition(axis < rank, "Shape: axis \(axis) of rank \(rank)")
        return extents[axis]
    }

    package var count: Int { extents[0] * countPerSample }

    /// The elements of one sample: all but the first axis.
    package var countPerSample: Int { (1..<8).reduce(1) { $0 * extents[$1] } }

    /// The extent of the last axis.
    package var channels: Int { self[rank - 1] }

    package var list: [Int] { (0..<rank).map { extents[$0] } }

    package var description: String { "[" + list.map(String.init).joined(separator: ", ") + "]" }
}

/// The matrix product a b, or a bᵀ, outside of any tape.
package func product(_ a: Tensor, _ b: Tensor, transposed: Bool = false, isSymmetric: Bool = false) -> Tensor {
    let result = Tensor(uninitialized: Shape(a.shape[0], b.shape[transposed ? 0 : 1]))
    MatrixProduct.multiply(
        a.pointer, b.pointer, transposedB: transposed, into: result.pointer, rows: a.shape[0], inner: a.shape[1],
        columns: result.shape[1], isSymmetric: isSymmetric)
    return result
}
