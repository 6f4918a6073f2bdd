import DMDDiffusion
import DMDFiles
import DMDKernels
import DMDPublished
import DMDTensors

/// CLIP's text encoders: one in SD v1.5, two in SDXL and SD 3.
struct CLIPTextEncoders: TextEncoders {
    let files: ModelFiles
    let encoders: [TextEncoderConfiguration]
    let zerosForNoPrompt: Bool
    /// True in SDXL.
    let readsSizes: Bool
    let readableLength = "60 words or so"

    var folders: [String] { encoders.indices.map { "text_encoder" + Self.suffix($0) } }
    /// The channels of a token, of all encoders together.
    var width: Int { encoders.map(\.width).reduce(0, +) }
    var tokenStateCount: Int { CLIPTokenizer.length * width }
    var pooledStateCount: Int { encoders.compactMap(\.projectionWidth).reduce(0, +) }

    func sizes(height: Int, width: Int) -> [Float] {
        let (height, width) = (Float(height), Float(width))
        return readsSizes ? [height, width, 0, 0, height, width] : []
    }

    func states(of prompts: [String], precision: ElementType) throws(ModelFolderError) -> [EncodedText.States] {
        let byEncoder = try encoders.indices.map { index throws(ModelFolderError) in
            let (tokenizer, encoder) = (try tokenizer(index), CLIPTextEncoder(encoders[index]))
            let weights = try files.reading(folders[index]) { files throws(CheckpointError) in
                try encoder.loadWeights(files, precision: precision)
            }
            return prompts.map { encoder([tokenizer.ids($0)], weights) }
        }
        return prompts.indices.map { prompt in Self.joined(byEncoder.map { $0[prompt] }) }
    }

    /// Returns the denoiser's input for one prompt. Of two encoders it has the channels side by side.
    private static func joined(_ states: [CLIPTextEncoder.States]) -> EncodedText.States {
        let areTwo = states.count > 1
        let parts = states.map { (width: $0.last.shape.channels, values: (areTwo ? $0.lastButOne : $0.last).elements) }
        let tokens = (0..<CLIPTokenizer.length).flatMap { token in
            parts.flatMap { $0.values[token * $0.width..<(token + 1) * $0.width] }
        }
        return EncodedText.States(tokens: tokens, pooled: states.flatMap { $0.pooled?.elements ?? [] })
    }

    func tooLong(_ prompts: [String]) throws(ModelFolderError) -> [String] {
        let tokenizer = try tokenizer(0)
        return prompts.filter(tokenizer.isTooLong)
    }

    func check() throws(ModelFolderError) {
        for (index, encoder) in encoders.enumerated() {
            _ = try tokenizer(index)
            try files.reading(folders[index]) { files throws(CheckpointError) in
                try CLIPTextEncoder(encoder).checkWeights(files)
            }
        }
    }

    private func tokenizer(_ index: Int) throws(ModelFolderError) -> CLIPTokenizer {
        let (folder, known) = ("\(files.path)/tokenizer\(Self.suffix(index))", encoders[index].vocabularySize)
        let tokenizer = try CLIPTokenizer(folder: folder)
        guard tokenizer.idCount <= known else {
            throw .damaged(
                path: folder, reason: "it has \(tokenizer.idCount) tokens, but \(folders[index]) knows only \(known)")
        }
        return tokenizer
    }

    /// Returns the ending of a text encoder's or tokenizer's name: nothing for the first, `_2` for the second.
    private static func suffix(_ index: Int) -> String { index == 0 ? "" : "_\(index + 1)" }
}
