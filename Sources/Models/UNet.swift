package import DMDDiffusion
package import DMDTensors

/// A network with an encoder that halves the resolution from level to level, and a decoder that reads all its outputs.
///
/// Its features are the encoder's last output at each level, finest first.
package protocol UNet: Backbone {
    /// The outputs of the encoder's first levels, finest first. Each is `[N, h, w, channels]` in the weights' precision.
    func encode(_ x: Variable, _ embedding: Embedding, levels: Int, _ weights: BoundWeights) -> [Variable]

    /// Computes the network's output F, `[N, H, W, C]` in float32, from all outputs of the encoder. Releases each of them
    /// after its use.
    func decode(_ outputs: consuming [Variable], _ embedding: Embedding, _ weights: BoundWeights) -> Variable
}

extension UNet {
    package func callAsFunction(
        _ x: Variable, _ embedding: Embedding, features wanted: [Feature], wantsOutput: Bool, _ weights: BoundWeights
    ) -> [Variable] {
        let levels = wantsOutput ? features.count : featureCount(for: wanted)
        let outputs = encode(x, embedding, levels: levels, weights)
        let found = wanted.map { feature in
            // The images may have another size than those that the features were described for.
            guard let level = features.firstIndex(of: feature),
                let output = outputs.last(where: { $0.shape[1] == outputs[0].shape[1] >> level })
            else { preconditionFailure("\(type(of: self)): no \(feature) in an encoder with \(outputs.map(\.shape))") }
            return output
        }
        return wantsOutput ? found + [decode(consume outputs, embedding, weights)] : found
    }

    /// The features of an encoder with these channels at its levels, finest first. `resolution` is that of the images.
    package static func features(resolution: Int, channels: [Int]) -> [Feature] {
        channels.enumerated().map { Feature(channels: $1, resolution: resolution >> $0) }
    }
}
