package import DMDFiles
import DMDMigrations
package import DMDModels
import Foundation

/// The description of a network in the free text of its file of weights. It is enough to build the network again.
package struct NetworkDescription: Equatable {
    /// The shape of the network. JSON under the key `network`.
    package let network: NetworkConfiguration
    /// The noise levels of a student's calls, descending. JSON under the key `student.sigmas`; nil for other networks.
    package let studentSigmas: [Double]?
    /// The autoencoder that turns the network's images into pictures: `taef2`, or the path of a file. Text under the
    /// key `autoencoder`; nil if the images are pictures.
    package let autoencoder: String?
    /// Turns the network's numbers into those of the data. JSON under the key `transform`; nil for images.
    package var transform: ArrayTransform?
    /// What the numbers of a sample mean, as JSON under the keys `classes`, `levels` and `units`.
    package var legend: [String: String] = [:]

    package init(
        _ network: NetworkConfiguration, studentSigmas: [Double]? = nil, autoencoder: String? = nil,
        transform: ArrayTransform? = nil
    ) {
        (self.network, self.studentSigmas, self.autoencoder) = (network, studentSigmas, autoencoder)
        self.transform = transform
    }

    private static let sigmasKey = "student.sigmas"
    private static let autoencoderKey = "autoencoder"
    private static let transformKey = "transform"

    /// The description as free text of a safetensors file.
    package var metadata: [String: String] {
        var metadata = legend
        metadata[SafetensorsFile.networkKey] = network.json
        metadata[Self.sigmasKey] = studentSigmas.map(JSONEncoder.sorted().text)
        metadata[Self.autoencoderKey] = autoencoder
        metadata[Self.transformKey] = transform?.json
        return metadata
    }

    /// Reads the description of an open file.
    ///
    /// Throws `CheckpointError.mismatch` if the file has none, or one that cannot be read.
    package init(_ file: SafetensorsFile) throws(CheckpointError) {
        let metadata = StoredRecords.metadata(ofWeights: file.metadata)
        func value<Value>(_ key: String, _ decode: (Data) throws -> Value) throws(CheckpointError) -> Value? {
            guard let text = metadata[key] else { return nil }
            do {
                return try decode(Data(text.utf8))
            } catch {
                throw .mismatch(path: file.path, reason: "its description of the network is damaged at \(key): \(text)")
            }
        }
        guard let network = try value(SafetensorsFile.networkKey, NetworkConfiguration.init(json:)) else {
            let isLoRA = file.entries.keys.contains { $0.contains("lora_") }
            throw .mismatch(
                path: file.path,
                reason: isLoRA
                    ? "it is a LoRA file, which dmd2 cannot draw with; name the run, or the folder of a model"
                    : "it does not describe its network; write it with dmd2 checkpoint export, or name the folder of a model"
            )
        }
        let sigmas = try value(Self.sigmasKey) { try JSONDecoder().decode([Double].self, from: $0) }
        let transform = try value(Self.transformKey) { try JSONDecoder().decode(ArrayTransform.self, from: $0) }
        guard transform?.fits(width: network.imageChannels, numberCount: network.numberCount) ?? true else {
            throw .mismatch(path: file.path, reason: "its transform belongs to another network")
        }
        self.init(
            network, studentSigmas: sigmas, autoencoder: metadata[Self.autoencoderKey], transform: transform)
        legend = metadata.filter { ["classes", "levels", "units"].contains($0.key) }
    }
}
