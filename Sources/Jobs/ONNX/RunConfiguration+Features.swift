import DMDConfiguration
import DMDCoordination
import DMDDiffusion
import DMDFiles
import DMDModels
import DMDONNX
import DMDPublished
import DMDRuns
import DMDTraining
import DMDTransforms

extension RunConfiguration {
    /// The name of the run's copy of `distil.features`.
    static let featuresCopy = "features.onnx"

    /// Why the run cannot have its `distil.featureShare`; nil if it can.
    var problemOfFeatures: String? {
        guard distil.featureShare > 0 else {
            return distil.features.isEmpty ? nil : "0 leaves distil.features unused; make it positive, such as 3"
        }
        if data.transform.dividesEnergy { return "does not go with data.transform \(data.transform.rawValue); use 0" }
        return distil.readsResNet && shapeForFeatures.gridSizes.count != 2
            ? "needs pictures or maps for the ResNet; name a network for your data in distil.features, or use 0" : nil
    }

    /// Throws unless the run has a small decoder for its latents, if it needs one. Other runs must not name any.
    private func checkFeatureDecoder() throws(ConfigurationError) {
        func fault(_ reason: String) -> ConfigurationError {
            .unusableFile(key: "distil.featureDecoder", reason: reason, status: .badConfiguration)
        }
        guard distil.featureShare > 0, !data.autoencoder.isEmpty else {
            if distil.featureDecoder.isEmpty { return }
            throw fault("is for latents with a distil.featureShare above 0; leave it out")
        }
        let decoder: TinyAutoencoder?
        do { decoder = try loadFeatureDecoder() } catch { throw fault("\(error)") }
        guard let decoder else {
            throw fault(
                "distil.featureShare needs a small decoder for these latents; name the model's TAESD, such as madebyollin/taesd"
            )
        }
        guard decoder.latentChannels == network.imageChannels else {
            throw fault(
                "it reads latents of \(decoder.latentChannels) channels, but those of the run have \(network.imageChannels); name the model's TAESD"
            )
        }
    }

    /// Throws unless the graph of `distil.features` reads the examples, and is the one with which the run began. A run whose file is
    /// gone takes its copy.
    mutating func checkFeatures(continuesRun: Bool) throws(ConfigurationError) {
        try checkFeatureDecoder()
        guard !distil.features.isEmpty else { return }
        let (key, copy) = ("distil.features", layout.copy(Self.featuresCopy))
        func fault(_ reason: String) -> ConfigurationError {
            .unusableFile(key: key, reason: reason, status: .badConfiguration)
        }
        let hasCopy = continuesRun && DurableFolder.isFile(copy)
        if hasCopy, !DurableFolder.isFile(distil.features) { distil.features = copy }
        let graph: FeatureGraph
        do { graph = try FeatureGraph(path: distil.features) } catch {
            throw ConfigurationError(error, key: key, path: distil.features)
        }
        if hasCopy, (try? FeatureGraph(path: copy))?.sha256 != graph.sha256 {
            throw fault("\(distil.features) is not the network with which the run began; name \(copy), or add --fresh")
        }
        let shape = shapeForFeatures
        let sizes = network.resolution > 1 ? [shape.channelCount] + shape.gridSizes : shape.sizes
        // A network for rows does not know the axes of its arrays.
        let isFlat = network.resolution == 1 && network.arraySizes.isEmpty
        guard
            isFlat
                ? graph.sizes.reduce(1, *) == shape.count : graph.sizes.filter({ $0 != 1 }) == sizes.filter({ $0 != 1 })
        else {
            throw fault(
                "\(distil.features) reads examples of \(graph.sizes), but those of the run have \(isFlat ? [shape.count] : sizes); export it with these"
            )
        }
    }
}
