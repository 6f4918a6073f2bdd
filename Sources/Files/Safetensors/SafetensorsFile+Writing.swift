import Foundation
import Glibc

extension SafetensorsFile {
    /// How far the writing of a file has come.
    enum WritingProgress {
        case halfWritten
        case written
    }

    /// Writes `tensors`, in the order given, straight from their memory, and hashes them meanwhile.
    ///
    /// The elements have `type`: float32, or one of 16 bits rounded to nearest even. The content is on the disk when this
    /// returns. The name of a new file is on the disk only after its folder is flushed. Traps if two tensors share a
    /// name.
    package static func write(
        _ tensors: [TensorView], as type: SafetensorsType = .float32, metadata: [String: String] = [:], to path: String
    ) throws(CheckpointError) -> FileFingerprint {
        try write(tensors, as: type, metadata: metadata, to: path) { _ in }.0
    }

    /// The same, but calls `reached` half-way and again before the flush. An error from `reached` stops the writing.
    static func write(
        _ tensors: [TensorView], as type: SafetensorsType = .float32, metadata: [String: String] = [:], to path: String,
        reached: (WritingProgress) throws(CheckpointError) -> Void
    ) throws(CheckpointError) -> (FileFingerprint, WritingSeconds) {
        let begun = ContinuousClock.now
        let beginning = try beginning(tensors.map { ($0.name, $0.shape, type) }, metadata: metadata, path: path)
        var file = try OutputFile(path: path)
        let hash = BackgroundHash(of: beginning, tensors, as: type)
        defer { hash.finish() }
        try file.write(beginning)
        for (index, tensor) in tensors.enumerated() {
            if index == tensors.count / 2 { try reached(.halfWritten) }
            try tensor.forEachPiece(as: type) { bytes throws(CheckpointError) in try file.write(bytes) }
        }
        try reached(.written)
        let byteCount = file.byteCount
        try file.finish()
        let flushed = ContinuousClock.now
        let sha256 = hash.finish()
        let hashed = ContinuousClock.now
        let seconds = WritingSeconds(
            total: (hashed - begun) / .seconds(1), hashing: hash.processorSeconds,
            waitingForHash: (hashed - flushed) / .seconds(1))
        return (FileFingerprint(byteCount: byteCount, sha256: sha256), seconds)
    }

    /// The same, but under a temporary name that then becomes `path`. So a reader always finds the whole old file or
    /// the whole new one, even after a crash.
    package static func replace(
        _ path: String, by tensors: [TensorView], as type: SafetensorsType = .float32, metadata: [String: String] = [:]
    ) throws(CheckpointError) -> FileFingerprint {
        try AtomicFile.replace(path) { temporary throws(CheckpointError) in
            try write(tensors, as: type, metadata: metadata, to: temporary)
        }
    }

    /// The bytes of a file before the values. The values follow in the order of `tensors`. Traps if two tensors share a
    /// name.
    static func beginning(
        _ tensors: [(name: String, shape: [Int], type: SafetensorsType)], metadata: [String: String], path: String
    ) throws(CheckpointError) -> [UInt8] {
        var header = SafetensorsHeader(metadata: metadata)
        var end = 0
        for (name, shape, type) in tensors {
            let start = end
            end += shape.reduce(type.byteCount, *)
            let entry = SafetensorsEntry(type: type, shape: shape, byteRange: start..<end)
            let former = header.entries.updateValue(entry, forKey: name)
            precondition(former == nil, "safetensors: two tensors are called \(name)")
        }
        do {
            let json = try header.encoded()
            return (0..<lengthByteCount).map { UInt8(truncatingIfNeeded: json.count >> (8 * $0)) } + json
        } catch {
            throw .system(operation: "write", path: path, reason: error.reason)
        }
    }
}

/// Writes a safetensors file one tensor after the other, so that memory need not hold all of them.
package struct SafetensorsWriter: ~Copyable {
    private let tensors: [(name: String, shape: [Int], type: SafetensorsType)]
    private var writtenCount: Int
    /// How much of the first axis of the next tensor is written.
    private var writtenRows = 0
    private var file: OutputFile
    private var hasher: SHA256Hasher

    /// Begins a file that will hold `tensors` in this order. Their types are float32, float16 or bfloat16.
    ///
    /// Traps if two tensors share a name.
    package init(
        path: String, _ tensors: [(name: String, shape: [Int], type: SafetensorsType)], metadata: [String: String]
    ) throws(CheckpointError) {
        let beginning = try SafetensorsFile.beginning(tensors, metadata: metadata, path: path)
        var file = try OutputFile(path: path)
        try file.write(beginning)
        var hasher = SHA256Hasher()
        beginning.withUnsafeBytes { hasher.update($0) }
        (self.tensors, writtenCount) = (tensors, 0)
        self.file = file
        self.hasher = hasher
    }

    /// Writes the next tensor, or its next rows. Traps if `tensor` is not the next one of the list.
    package mutating func append(_ tensor: TensorView) throws(CheckpointError) {
        let (name, shape, type) = tensors[writtenCount]
        precondition(
            name == tensor.name && shape.dropFirst() == tensor.shape.dropFirst(),
            "SafetensorsWriter: \(tensor.name) \(tensor.shape) instead of \(name) \(shape)")
        writtenRows += tensor.shape.first ?? 1
        if writtenRows == shape.first ?? 1 { (writtenCount, writtenRows) = (writtenCount + 1, 0) }
        try tensor.forEachPiece(as: type) { bytes throws(CheckpointError) in
            hasher.update(bytes)
            try file.write(bytes)
        }
    }

    /// Forces the file to the disk. Traps if tensors are missing.
    package consuming func finish() throws(CheckpointError) -> FileFingerprint {
        precondition(writtenCount == tensors.count, "SafetensorsWriter: \(writtenCount) of \(tensors.count) tensors")
        let byteCount = file.byteCount
        try file.finish()
        return FileFingerprint(byteCount: byteCount, sha256: hasher.finish())
    }
}

/// SHA-256 of a file of tensors, computed by a background thread while the caller writes the same memory to disk.
final class BackgroundHash: @unchecked Sendable {  // nobody reads the results before the thread is done
    private let isRunning = DispatchGroup()
    private let header: [UInt8]
    private let tensors: [TensorView]
    private let type: SafetensorsType
    private var digest = ""
    /// Processor time that the thread took; 0 until `finish` has returned.
    private(set) var processorSeconds = 0.0

    /// Begins to hash `header` and then `tensors` as elements of `type`. Their memory must stay as it is until `finish`
    /// has returned.
    init(of header: [UInt8], _ tensors: [TensorView], as type: SafetensorsType) {
        (self.header, self.tensors, self.type) = (header, tensors, type)
        isRunning.enter()
        Thread.detachNewThread { self.run() }
    }

    private func run() {
        var hasher = SHA256Hasher()
        header.withUnsafeBytes { hasher.update($0) }
        for tensor in tensors { tensor.forEachPiece(as: type) { hasher.update($0) } }
        digest = hasher.finish()
        var time = timespec()
        // This thread does nothing but hash, so all its time counts. Every Linux has this clock.
        clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time)
        processorSeconds = Double(time.tv_sec) + Double(time.tv_nsec) * 1e-9
        isRunning.leave()
    }

    /// Waits for the hash and returns it as 64 lower-case hexadecimal digits. May be called again.
    @discardableResult
    func finish() -> String {
        isRunning.wait()
        return digest
    }
}

extension TensorView {
    /// Converts the tensor to `type` and passes its bytes to `body`, piece by piece.
    ///
    /// It rounds to nearest even. Traps for types other than float32, float16 and bfloat16.
    func forEachPiece<Failure>(
        as type: SafetensorsType, _ body: (UnsafeRawBufferPointer) throws(Failure) -> Void
    ) throws(Failure) {
        switch type {
        case .float32: try body(UnsafeRawBufferPointer(elements))
        case .float16, .bfloat16:
            let countMax = 1 << 16
            for start in stride(from: 0, to: elements.count, by: countMax) {
                let piece = elements[start..<min(start + countMax, elements.count)].map {
                    type == .float16 ? Float16($0).bitPattern : ShortFloat.bfloat16($0)
                }
                try piece.span.withUnsafeBytes(body)
            }
        default: preconditionFailure("TensorView: values are not written as \(type.rawValue)")
        }
    }
}
