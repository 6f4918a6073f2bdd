import DMDArrays
package import DMDConfiguration
import DMDDiffusion
package import DMDFiles
import DMDJobs
import DMDLibrary
import DMDModels
import DMDRuns
package import DMDTensors
import DMDTraining
package import DMDTransforms

/// The weights of one network in a checkpoint, with the names and shapes of PyTorch's state dict. They are read when
/// they are needed.
package struct WeightsExport: Sendable {
    /// Which network, and which of its weights.
    package let role: ExportedRole
    package let values: ExportedValues
    /// The network that the weights belong to.
    package private(set) var description: NetworkDescription
    /// The origin of the weights, as free text for the file's header.
    let origin: [String: String]
    /// `origin` with the description of the network and the whole configuration.
    package private(set) var metadata: [String: String]
    /// The number of updates of the network. Empty if the checkpoint does not say.
    package let updates: String
    /// The names and shapes of the tensors, in the order of the checkpoint's names.
    package let tensors: [(name: String, shape: [Int])]

    private let reader: CheckpointReader
    private let folder: String
    private let storedNames: [String: String]

    /// Finds the weights of `role`. Without `values` they are those that the run itself uses. For a student,
    /// `evaluate.student` chooses them. For other networks it is the moving average, if there is one.
    ///
    /// Throws `CheckpointError.noAverage` if the checkpoint does not have this average. A critic never has one. Throws
    /// `mismatch` if the checkpoint has no such network.
    package init(
        _ checkpoint: Checkpoint, role: ExportedRole, values: ExportedValues?, configuration: RunConfiguration
    ) throws {
        let manifest = checkpoint.manifest
        func names(_ values: ExportedValues) -> [(stored: String, name: String)] {
            StageState.names(in: manifest, role: role.rawValue, values)
        }
        self.role = role
        self.values =
            values ?? (role == .student ? configuration.evaluate.student : names(.average).isEmpty ? .raw : .average)
        let found = names(self.values)
        guard !found.isEmpty else {
            if !names(.raw).isEmpty { throw CheckpointError.noAverage(path: checkpoint.folder, network: role.rawValue) }
            throw CheckpointError.mismatch(path: checkpoint.folder, reason: "it has no weights of a \(role)")
        }
        (reader, folder) = (try CheckpointReader(checkpoint), checkpoint.folder)
        tensors = found.map { ($0.name, manifest.tensors[$0.stored]?.shape ?? []) }
        storedNames = Dictionary(uniqueKeysWithValues: found.map { ($0.name, $0.stored) })
        updates = manifest.metadata["updates.\(role)"] ?? ""
        description = NetworkDescription(
            configuration.network, studentSigmas: role == .student ? configuration.distil.studentSigmas : nil,
            autoencoder: configuration.data.autoencoder.isEmpty ? nil : configuration.data.autoencoder,
            transform: try configuration.kind.transform())
        origin = [
            // Other programs look for this entry before they accept a file of PyTorch weights.
            "format": "pt",
            Version.metadataKey: Version.current,
            "run": configuration.run.name, "role": role.rawValue, "weights": self.values.name,
            "stage": manifest.stage, "step": String(manifest.step), "generation": String(manifest.launchNumber),
            "updates": updates,
            "manifest.sha256": checkpoint.manifestSHA256,
        ]
        metadata = origin.merging([
            "configuration": configuration.canonicalText
        ]) { $1 }
        if role == .student, let transform = description.transform, transform.table != nil {
            let student = try network(Denoiser(configuration.network).layout)
            description.transform = try PlainArrayKind(configuration).calibrated(transform, for: student)
        }
        description.legend = try configuration.legend(description.transform).metadata
        metadata.merge(description.metadata) { $1 }
    }

    /// The weights as a network of this layout, in float32.
    ///
    /// Throws `CheckpointError.mismatch` if they are not those of the configured network.
    package func network(_ layout: ParameterLayout) throws(CheckpointError) -> NetworkWeights {
        try checkHolds(layout)
        let network = NetworkWeights(layout)
        for (name, value) in network.named { try read(name, into: value) }
        return network
    }

    /// Throws `CheckpointError.mismatch` if a weight of the configured network is missing, or has another shape.
    func checkHolds(_ layout: ParameterLayout) throws(CheckpointError) {
        let shapes = Dictionary(uniqueKeysWithValues: tensors.map { ($0.name, $0.shape) })
        if let missing = layout.entries.first(where: { shapes[$0.name] != $0.shape }) {
            throw .mismatch(
                path: "the exported \(role)",
                reason: "it has no \(missing.name) \(missing.shape), which the run's configuration asks for")
        }
    }

    /// Reads a tensor. Its name must be in `tensors`.
    func read(_ name: String, into value: Tensor) throws(CheckpointError) {
        guard let stored = storedNames[name] else { preconditionFailure("WeightsExport: no tensor \(name)") }
        try reader.read(TensorDestination(stored, value))
        try value.checkIsFinite(name, in: folder)
    }

    /// Writes the file, whole or not at all, with numbers of 32 or 16 bits. Returns its length and hash.
    package func write(to path: String, inHalfPrecision: Bool = false) throws(CheckpointError) -> FileFingerprint {
        try AtomicFile.replace(path) { temporary throws(CheckpointError) in
            var writer = try SafetensorsWriter(
                path: temporary, tensors.map { ($0.name, $0.shape, inHalfPrecision ? .float16 : .float32) },
                metadata: metadata.merging(ForeignSampler(description)?.metadata ?? [:]) { $1 })
            for (name, shape) in tensors {
                let value = Tensor(uninitialized: Shape(shape))
                try read(name, into: value)
                try writer.append(name, value)
            }
            return try writer.finish()
        }
    }
}

/// A network that can be exported from a run.
package enum ExportedRole: String, Sendable, CaseIterable {
    case teacher, student, critic

    /// The stage that trains it.
    package var stage: String { self == .teacher ? "teacher" : "distil" }
}

extension RunConfiguration {
    /// Where a student comes from, for people.
    package func origin(of export: WeightsExport) -> String {
        "Run \(run.name), step \(export.origin["step", default: ""]), \(export.values.name) weights, dmd2 \(Version.current)."
    }
}
