/// A safetensors file that is open for reading. Every length in it is checked before it is used.
///
/// Layout: 8 bytes of header length (little-endian), the JSON header, then the tensors' values without gaps, in the
/// byte order of the machines we run on.
package final class SafetensorsFile: Sendable {
    /// The tensors by name.
    package let entries: [String: SafetensorsEntry]
    /// Free text from the writer.
    package let metadata: [String: String]
    /// The names in the file of the tensors that `entries` has under another name, or not at all.
    package let changedNames: [String]
    private let file: InputFile
    private let dataOffset: Int

    /// The largest header that is accepted, in bytes; the reference implementation's limit.
    static let headerByteCountMax = 100_000_000
    static let lengthByteCount = 8

    /// Opens the file and reads its header.
    package convenience init(path: String) throws(CheckpointError) { try self.init(path: path) { $0 } }

    /// The same, but `naming` gives each tensor its name, or nil to leave it out. If that name is taken, it keeps its own.
    package init(path: String, naming: (String) -> String?) throws(CheckpointError) {
        file = try InputFile(path: path)
        guard file.byteCount >= Self.lengthByteCount else {
            throw .damaged(path: path, reason: "\(file.byteCount) bytes are too few for a safetensors file")
        }
        if LFSPointer.isIn(file) { throw .notDownloaded(path: path) }
        let length = try file.bytes(at: 0, count: Self.lengthByteCount).reversed().reduce(UInt64(0)) {
            $0 << 8 | UInt64($1)
        }
        guard length <= UInt64(min(Self.headerByteCountMax, file.byteCount - Self.lengthByteCount)) else {
            throw .damaged(path: path, reason: "its header cannot have \(length) bytes in a file of \(file.byteCount)")
        }
        dataOffset = Self.lengthByteCount + Int(length)
        let json = try file.bytes(at: Self.lengthByteCount, count: Int(length))
        do {
            let header = try SafetensorsHeader(json: json, dataByteCount: file.byteCount - dataOffset)
            var named = header.entries
            changedNames = named.keys.filter { naming($0) != $0 }.sorted()
            for stored in changedNames {
                let entry = named.removeValue(forKey: stored)
                if let name = naming(stored) { named[named[name] == nil ? name : stored] = entry }
            }
            entries = named
            metadata = header.metadata
        } catch {
            throw .damaged(path: path, reason: error.reason)
        }
    }

    package var path: String { file.path }

    /// Returns the SHA-256 of the whole file, as 64 lower-case hexadecimal digits.
    package func sha256() throws(CheckpointError) -> String { try file.hash() }

    /// Throws `mismatch` with the first difference, unless the file holds exactly these tensors and they can be read as
    /// float32. The file may also hold tensors in `ignored`.
    package func checkHolds(
        exactly wanted: [(name: String, shape: [Int])], ignoring ignored: Set<String> = []
    ) throws(CheckpointError) {
        for (name, shape) in wanted { _ = try entry(name, shape: shape) }
        let others = Set(entries.keys).subtracting(ignored).subtracting(wanted.map(\.name))
        if let first = others.min() { throw .mismatch(path: path, reason: "it has an unexpected tensor \(first)") }
    }

    /// Returns the values of a tensor. Throws if the file has no tensor with this name and element type. Floats of 8
    /// and 16 bits are read as `Float`.
    package func values<Element: SafetensorsElement>(
        _ name: String, as type: Element.Type = Element.self
    ) throws(CheckpointError) -> [Element] {
        let entry = try entry(name, type: Element.elementType)
        return try [Element](count: entry.elementCount) { elements throws(CheckpointError) in
            try read(entry, into: UnsafeMutableRawBufferPointer(elements))
        }
    }

    /// Returns the values `range` of a float32 tensor, in the order of the file.
    ///
    /// Throws `mismatch` if the file has no such tensor or too few values.
    package func values(_ name: String, range: Range<Int>) throws(CheckpointError) -> [Float] {
        let entry = try entry(name, type: .float32)
        guard entry.type == .float32, range.upperBound <= entry.elementCount else {
            throw .mismatch(path: path, reason: "its tensor \(name) does not have float32 values at \(range)")
        }
        let size = MemoryLayout<Float>.size
        let bytes = try file.bytes(
            at: dataOffset + entry.byteRange.lowerBound + range.lowerBound * size, count: range.count * size)
        return bytes.withUnsafeBytes { Array($0.bindMemory(to: Float.self)) }
    }

    /// Copies the tensor with this name into `destination`, as float32. Throws if the file has no such tensor of this
    /// shape.
    package func read(_ destination: TensorDestination) throws(CheckpointError) { try read(destination) { _ in } }

    /// The same, but `willConvert` first gets the bytes as they are in the file.
    private func read(
        _ destination: TensorDestination, willConvert: (UnsafeRawBufferPointer) -> Void
    ) throws(CheckpointError) {
        let entry = try entry(destination.name, shape: destination.shape)
        try read(entry, into: UnsafeMutableRawBufferPointer(destination.elements), willConvert: willConvert)
    }

    /// Fills `memory` with the elements in the type that the reader gets. Narrower elements first go to the end of
    /// `memory`, so that no other memory is needed.
    private func read(
        _ entry: SafetensorsEntry, into memory: UnsafeMutableRawBufferPointer,
        willConvert: (UnsafeRawBufferPointer) -> Void = { _ in }
    ) throws(CheckpointError) {
        let stored = UnsafeMutableRawBufferPointer(rebasing: memory.suffix(entry.byteRange.count))
        try file.read(into: stored, at: dataOffset + entry.byteRange.lowerBound)
        willConvert(UnsafeRawBufferPointer(stored))
        switch entry.type {
        case .float16: ShortFloat.widen(memory, ShortFloat.float)
        case .bfloat16: ShortFloat.widen(memory) { (bits: UInt16) in Float(bitPattern: UInt32(bits) << 16) }
        case .e4m3, .e5m2, .e4m3fnuz, .e5m2fnuz:
            let values = ShortFloat.values(ofFloat8: entry.type)
            ShortFloat.widen(memory) { (byte: UInt8) in values[Int(byte)] }
        default: break
        }
    }

    /// Overwrites `destinations`, which must be all tensors of the file, and returns the SHA-256 of the whole file.
    /// Reads it once, from the beginning to the end, unless names were changed.
    package func readAll(into destinations: [TensorDestination]) throws(CheckpointError) -> String {
        try checkHolds(exactly: destinations.map { ($0.name, $0.shape) })
        var hasher = SHA256Hasher()
        try file.bytes(at: 0, count: dataOffset).withUnsafeBytes { hasher.update($0) }
        // The tensors fill the rest of the file without gaps.
        let inOrder = destinations.map { (entries[$0.name]?.byteRange.lowerBound ?? 0, $0) }.sorted { $0.0 < $1.0 }
        for (_, destination) in inOrder { try read(destination) { hasher.update($0) } }
        return changedNames.isEmpty ? hasher.finish() : try sha256()
    }

    /// Writes a new file that has the tensors of `entries` under these names, with all their bits.
    package func copy(to path: String) throws(CheckpointError) {
        if changedNames.isEmpty { return try file.copy(to: path) }
        let tensors = entries.sorted { $0.value.byteRange.lowerBound < $1.value.byteRange.lowerBound }
        var output = try OutputFile(path: path)
        try output.write(Self.beginning(tensors.map { ($0, $1.shape, $1.type) }, metadata: metadata, path: path))
        for (_, entry) in tensors {
            try output.write(entry.byteRange.count, of: file, at: dataOffset + entry.byteRange.lowerBound)
        }
        try output.finish()
    }

    /// That of a tensor which has this shape and can be read as float32.
    private func entry(_ name: String, shape: [Int]) throws(CheckpointError) -> SafetensorsEntry {
        let entry = try entry(name, type: .float32)
        guard entry.shape == shape else {
            throw .mismatch(path: path, reason: "tensor \(name) has shape \(entry.shape), not \(shape)")
        }
        return entry
    }

    private func entry(_ name: String, type: SafetensorsType) throws(CheckpointError) -> SafetensorsEntry {
        guard let entry = entries[name] else { throw .mismatch(path: file.path, reason: "it has no tensor \(name)") }
        guard entry.type == type || type == .float32 && entry.type.isReadAsFloat32 else {
            throw .mismatch(path: file.path, reason: "tensor \(name) is \(entry.type.rawValue), not \(type.rawValue)")
        }
        return entry
    }
}

/// A Swift type whose values have the same bytes in a file as in memory.
package protocol SafetensorsElement: BitwiseCopyable {
    /// The format's name for the type.
    static var elementType: SafetensorsType { get }
}

extension Float: SafetensorsElement {
    package static var elementType: SafetensorsType { .float32 }
}

extension Double: SafetensorsElement {
    package static var elementType: SafetensorsType { .float64 }
}

extension Int64: SafetensorsElement {
    package static var elementType: SafetensorsType { .int64 }
}

/// A named tensor in memory that the caller keeps alive.
package struct NamedTensor<Elements: RandomAccessCollection> {
    /// The stable dotted name, such as `model.enc.16x16_conv.weight`.
    package var name: String
    /// The extents, slowest index first; empty for a scalar.
    package var shape: [Int]
    /// The values, in the order of `shape`.
    package var elements: Elements

    /// Traps unless `elements` has as many elements as `shape` says.
    package init(name: String, shape: [Int], elements: Elements) {
        precondition(
            shape.reduce(1, *) == elements.count, "tensor \(name): shape \(shape) for \(elements.count) elements")
        (self.name, self.shape, self.elements) = (name, shape, elements)
    }
}

/// A tensor to be written, which must not change meanwhile.
package typealias TensorView = NamedTensor<UnsafeBufferPointer<Float>>
/// A tensor to be read: the memory that is overwritten. What is read must have exactly its shape.
package typealias TensorDestination = NamedTensor<UnsafeMutableBufferPointer<Float>>
