import DMDFiles
import DMDModels

/// Opens one that comes with the programs, or a file or folder of TAESD. Nil for that of a model's folder.
package func openTinyAutoencoder(_ place: String) throws -> TinyAutoencoder? {
    let path = try autoencoderPath(place)
    return ModelFiles.exists(path) ? nil : try TinyAutoencoder(SafetensorsFile(weights: path))
}

/// Identifies the weights of the same autoencoder.
package func autoencoderSHA256(_ place: String) throws -> String {
    let path = try autoencoderPath(place)
    return ModelFiles.exists(path)
        ? try ModelFiles(path: path).sha256(of: "vae") : try SafetensorsFile(path: path).sha256()
}

/// The file of the same autoencoder, or the folder of its model. A folder may be named as in Hugging Face's cache.
package func autoencoderPath(_ place: String) throws(ModelFolderError) -> String {
    let path = try HuggingFaceCache().place(of: ShippedWeights.path(of: place))
    guard DurableFolder.isFolder(path), !ModelFiles.exists(path) else { return path }
    guard (try? JSONFile("\(path)/config.json"))?["_class_name"] == "AutoencoderTiny" else {
        throw .otherForm(
            path: path, cure: "is neither the folder of TAESD nor that of a whole model; name one of these")
    }
    return try WeightFiles(in: path, stem: WeightFiles.diffusersStem).paths[0]
}
