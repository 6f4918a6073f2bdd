import Foundation

/// How one tensor differs between two collections.
package struct TensorDifference: Sendable, Equatable {
    package enum Finding: Sendable, Equatable {
        /// Every bit is the same.
        case same
        /// The largest |a - b|, and this divided by the largest |a| or |b| in the tensor. The first is NaN if one
        /// tensor has a NaN where the other does not.
        case values(maxAbsolute: Float, maxRelative: Float)
        case shapes([Int], [Int])
        /// Only the first collection has it.
        case onlyInFirst
        case onlyInSecond
    }

    package let name: String
    package let finding: Finding

    /// Compares all tensors of two collections, in alphabetical order.
    package static func all(
        between first: TensorCollection, and second: TensorCollection
    ) throws(CheckpointError) -> [TensorDifference] {
        var differences: [TensorDifference] = []
        for name in Set(first.shapes.keys).union(second.shapes.keys).sorted() {
            let finding: Finding
            switch (first.shapes[name], second.shapes[name]) {
            case (let a?, let b?) where a == b:
                finding = compare(try first.values(name), try second.values(name))
            case (let a?, let b?): finding = .shapes(a, b)
            case (_?, nil): finding = .onlyInFirst
            default: finding = .onlyInSecond
            }
            differences.append(TensorDifference(name: name, finding: finding))
        }
        return differences
    }

    /// Compares the values of two tensors of one shape.
    static func compare(_ a: [Float], _ b: [Float]) -> Finding {
        precondition(a.count == b.count, "compare: \(a.count) values with \(b.count)")
        var isSame = true
        var (absolute, scale): (Float, Float) = (0, 0)
        for (x, y) in zip(a, b) {
            if x.bitPattern != y.bitPattern { isSame = false }
            // Once a NaN is found, the maximum stays NaN.
            let distance = x.bitPattern == y.bitPattern ? 0 : abs(x - y)
            absolute = distance.isNaN || absolute.isNaN ? .nan : max(absolute, distance)
            scale = max(scale, max(abs(x), abs(y)))
        }
        if isSame { return .same }
        // Zeros with different signs differ by 0.
        return .values(maxAbsolute: absolute, maxRelative: absolute == 0 ? 0 : absolute / scale)
    }
}

/// Named tensors on the disk, read as float32: a published checkpoint, or one safetensors file.
package final class TensorCollection {
    package let path: String
    /// The shape of every tensor, by name.
    package let shapes: [String: [Int]]
    private let read: (TensorDestination) throws(CheckpointError) -> Void

    /// Opens what is at `path`. A checkpoint's files are read and their hashes compared first.
    ///
    /// Throws `unknownStep` if the checkpoint does not exist, and `damaged` if it does not verify. Throws `mismatch` if
    /// a file has a tensor that cannot be read as float32.
    package init(path: String) throws(CheckpointError) {
        self.path = path
        let name = (path as NSString).lastPathComponent
        if let step = CheckpointStore.step(ofName: name) {
            let store = CheckpointStore(folder: path.parentFolder)
            switch try store.judge(namedStep: step) {
            case .sound(let checkpoint):
                let reader = try CheckpointReader(checkpoint)
                shapes = checkpoint.manifest.tensors.mapValues(\.shape)
                read = { destination throws(CheckpointError) in try reader.read(destination) }
            case .rejected(let rejected):
                throw .damaged(path: path, reason: rejected.detail)
            }
        } else {
            let file = try SafetensorsFile(path: path)
            if let other = file.entries.filter({ !$0.value.type.isReadAsFloat32 }).keys.min() {
                throw .mismatch(path: path, reason: "tensor \(other) is not F32, F16 or BF16")
            }
            shapes = file.entries.mapValues(\.shape)
            read = { destination throws(CheckpointError) in try file.read(destination) }
        }
    }

    /// The values of a tensor of the collection.
    func values(_ name: String) throws(CheckpointError) -> [Float] {
        let shape = shapes[name] ?? []
        return try [Float](count: shape.reduce(1, *)) { elements throws(CheckpointError) in
            try read(TensorDestination(name: name, shape: shape, elements: elements))
        }
    }
}
