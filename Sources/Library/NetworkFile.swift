import DMDDiffusion
import DMDFiles
import DMDModels
import DMDPipelines
import DMDPublished
import DMDTensors
import DMDTransforms

/// The autoencoder that turns a network's images into pictures.
struct PictureDecoder {
    /// The name of the autoencoder in the network's file.
    let name: String
    let autoencoder: any Autoencoder

    /// Throws: if the autoencoder's file cannot be read.
    init(name: String) throws(DMDError) {
        self.name = name
        do { autoencoder = try openAutoencoder(name) } catch { throw .file("\(error)") }
    }
}

/// One network of a safetensors file that describes it, as `dmd2 checkpoint export` writes it.
struct NetworkFile {
    let network: Network
    /// The noise levels of a student's calls; nil for other networks.
    let studentSigmas: [Float]?
    let weights: NetworkWeights
    /// Nil if the network's images are pictures themselves.
    let decoder: PictureDecoder?
    /// Nil if the network makes images.
    let transform: ArrayTransform?
    let legend: [String: String]

    /// Throws if the file cannot be read, or does not hold exactly the weights of the network that it describes.
    init(path: String) throws(DMDError) {
        let (file, description) = try withFileErrors { () throws(CheckpointError) in
            let file = try SafetensorsFile(path: path)
            return (file, try NetworkDescription(file))
        }
        do { network = try Network(description.network) } catch {
            throw .file("\(path) describes a network that cannot be built: \(error)")
        }
        studentSigmas = description.studentSigmas.map { sigmas in sigmas.map { Float($0) } }
        weights = try Self.weights(of: network, in: file)
        decoder = try description.autoencoder.map(PictureDecoder.init)
        (transform, legend) = (description.transform, description.legend)
    }

    /// Reads the weights of a network. Throws if the file cannot be read, or does not hold exactly these weights.
    static func weights(of network: Network, path: String) throws(DMDError) -> NetworkWeights {
        let file = try withFileErrors { () throws(CheckpointError) in try SafetensorsFile(weights: path) }
        return try weights(of: network, in: file)
    }

    private static func weights(of network: Network, in file: SafetensorsFile) throws(DMDError) -> NetworkWeights {
        try withFileErrors { () throws(CheckpointError) in
            try NetworkWeights(network.denoiser.layout, [file], storedName: file.storedName)
        }
    }
}
