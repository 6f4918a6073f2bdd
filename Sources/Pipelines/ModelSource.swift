import DMDModels
package import DMDPublished

/// What a path names where people give a network. ONNX files are only teachers: see ``ONNXBackbone``.
package enum ModelSource: Sendable {
    /// A file with the weights of one network. If diffusers wrote it, the folder says what the network looks like.
    case weights(path: String, UNet2DFolder?)
    /// A published model that draws pictures of texts.
    case model(ModelFolder)

    /// Nil for anything else, such as the folder of a run or its configuration. The path may also name weights that come
    /// with the programs, or a model in Hugging Face's cache.
    ///
    /// Throws: if it is a model in a form that is not read, or if files of the model are missing.
    package init?(path given: String) throws(ModelFolderError) {
        let path = try HuggingFaceCache().place(of: ShippedWeights.path(of: given))
        if let folder = try UNet2DFolder(path: path) {
            self = .weights(path: folder.weights, folder)
            return
        }
        try SingleFileModel.refuse(path)
        if ModelFiles.exists(path) {
            self = .model(try ModelFolder(path: path))
        } else if path.hasSuffix(".safetensors") {
            self = .weights(path: path, nil)
        } else if path != given, HuggingFaceCache.name(at: path) != nil {
            throw .notModel(path: path)
        } else {
            return nil
        }
    }
}
