package import DMDFiles
package import DMDKernels
package import DMDTensors
import Foundation

extension NetworkWeights {
    /// Reads the weights from files. Together these must have all weights and no other tensors, except those in
    /// `ignored`.
    ///
    /// `storedName` gives the name that a weight has in the files. Throws `mismatch`, which names the first difference.
    package convenience init(
        _ layout: ParameterLayout, precision: DMDKernels.ElementType = .float32, _ files: [SafetensorsFile],
        ignoring ignored: Set<String> = [], storedName: (String) -> String = { $0 }
    ) throws(CheckpointError) {
        self.init(layout, precision: precision)
        let places = try Self.places(of: layout, in: files, ignoring: ignored, storedName: storedName)
        for (index, place) in places.enumerated() {
            try place.file.read(TensorDestination(place.name, self[index]))
            try self[index].checkIsFinite(place.name, in: place.file.path)
        }
    }

    /// Frozen weights that stay in such files: see ``init(_:precision:savesMemory:reading:)``.
    ///
    /// A file that can no longer be read ends the process. A run then goes on from its last checkpoint.
    package convenience init(
        _ layout: ParameterLayout, precision: DMDKernels.ElementType, savesMemory: Bool, in files: [SafetensorsFile],
        ignoring ignored: Set<String> = [], storedName: (String) -> String = { $0 }
    ) throws(CheckpointError) {
        let places = try Self.places(of: layout, in: files, ignoring: ignored, storedName: storedName)
        self.init(layout, precision: precision, savesMemory: savesMemory) { index in
            let entry = layout.entries[index]
            let value = Tensor(uninitialized: Shape(entry.shape))
            if KernelCall.areTraced { return value }
            do throws(CheckpointError) {
                try places[index].file.read(TensorDestination(places[index].name, value))
            } catch {
                fatalError("\(error)")
            }
            return value
        }
    }

    /// The file of each weight and its name there. Throws the same errors as reading, but reads no weights.
    @discardableResult
    package static func places(
        of layout: ParameterLayout, in files: [SafetensorsFile], ignoring ignored: Set<String> = [],
        storedName: (String) -> String = { $0 }
    ) throws(CheckpointError) -> [(file: SafetensorsFile, name: String)] {
        let names = layout.entries.map { storedName($0.name) }
        // If no file has a weight, the error names the first file.
        let places = names.map { name in files.firstIndex { $0.entries[name] != nil } ?? 0 }
        for (place, file) in files.enumerated() {
            let part = names.indices.filter { places[$0] == place }
            try file.checkHolds(exactly: part.map { (names[$0], layout.entries[$0].shape) }, ignoring: ignored)
        }
        return zip(places, names).map { (files[$0], $1) }
    }
}

extension Tensor {
    /// Throws if these weights, which a file has under `name`, have a number that is not finite.
    package func checkIsFinite(_ name: String, in path: String) throws(CheckpointError) {
        // Without an early end, the loop is vectorised.
        let exponent = Float.infinity.bitPattern
        guard buffer.reduce(0, { max($0, $1.bitPattern & exponent) }) == exponent,
            let place = buffer.firstIndex(where: { !$0.isFinite })
        else { return }
        throw .notFinite(path: path, place: "number \(place) of \(name) is \(buffer[place])")
    }
}

extension SafetensorsFile {
    /// Writes a file with these tensors, as numbers of a type. If that fails, an older file at the path stays as it is.
    /// Returns the length and hash of the file.
    package static func replace(
        _ path: String, by tensors: [(name: String, value: Tensor)], metadata: [String: String] = [:],
        as type: SafetensorsType = .float32
    ) throws(CheckpointError) -> FileFingerprint {
        let views = tensors.map { name, value in
            TensorView(name: name, shape: value.shape.list, elements: UnsafeBufferPointer(value.buffer))
        }
        // The views point into the memory of the tensors.
        return try withExtendedLifetime(tensors) { () throws(CheckpointError) in
            try replace(path, by: views, as: type, metadata: metadata)
        }
    }
}

extension SafetensorsWriter {
    /// Writes the next tensor.
    package mutating func append(_ name: String, _ tensor: Tensor) throws(CheckpointError) {
        // The view points into the memory of the tensor.
        try withExtendedLifetime(tensor) { () throws(CheckpointError) in
            try append(
                TensorView(name: name, shape: tensor.shape.list, elements: UnsafeBufferPointer(tensor.buffer)))
        }
    }
}

extension TensorDestination {
    /// The memory of `tensor`, which the caller keeps alive.
    package init(_ name: String, _ tensor: Tensor) {
        self.init(name: name, shape: tensor.shape.list, elements: tensor.buffer)
    }
}

/// Files of weights that come with the programs. They lie in a folder beside them.
package enum ShippedWeights: String, Sendable, CaseIterable {
    /// TAEF2, a tiny autoencoder: 64x64 pixels become latents of 8x8x32.
    case taef2
    /// The networks of `configs/emoji.yaml`.
    case emojiTeacher = "emoji-teacher"
    case emojiStudent = "emoji-student"
    /// ``ResNet18``.
    case resnet18

    /// The path where the file should be. The file is missing if somebody copied a program without its folder.
    package var path: String {
        Bundle.main.bundleURL.appending(path: "swift-dmd2_DMDModels.resources/Weights/\(rawValue).safetensors").path
    }

    /// The path of one of these files by its name. Any other `name` is a path already.
    package static func path(of name: String) -> String { Self(rawValue: name)?.path ?? name }
}
