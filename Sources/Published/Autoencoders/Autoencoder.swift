package import DMDModels
package import DMDTensors

/// A pretrained network that turns pictures into small latents, and latents into pictures. It is not trained here.
package protocol Autoencoder {
    /// Latents `[N, H/8, W/8, C]` of pictures `[N, H, W, 3]` in -1...1.
    ///
    /// An autoencoder that draws its latents from a distribution asks for unit noise of their shape.
    func encode(_ images: Tensor, noise: (Shape) -> Tensor) -> Tensor

    /// Pictures `[N, 8H, 8W, 3]`, about in -1...1, of latents `[N, H, W, C]`.
    func decode(_ latents: Tensor) -> Tensor
}

extension TinyAutoencoder: Autoencoder {
    package func encode(_ images: Tensor, noise: (Shape) -> Tensor) -> Tensor { encode(images) }
}

/// Its latents have the size of the pictures.
extension Shades: Autoencoder {
    package func encode(_ images: Tensor, noise: (Shape) -> Tensor) -> Tensor { numbers(of: images) }
    package func decode(_ latents: Tensor) -> Tensor { Tensor(latents.elements.map(shade), latents.shape) }
}

/// Stable Diffusion's autoencoder together with its weights. It takes one picture at a time, because each needs
/// gigabytes.
package struct LoadedVariationalAutoencoder: Autoencoder {
    private let network: VariationalAutoencoder
    private let weights: NetworkWeights

    package init(_ network: VariationalAutoencoder, _ weights: NetworkWeights) {
        (self.network, self.weights) = (network, weights)
    }

    package func encode(_ images: Tensor, noise: (Shape) -> Tensor) -> Tensor {
        var drawn: Tensor?
        return each(images) { image, index in
            network.encode(
                image,
                noise: { shape in
                    // The noise of all pictures is drawn at once, so that each has its own.
                    let all = drawn ?? noise(Shape([images.shape[0]] + shape.list.dropFirst()))
                    drawn = all
                    return all.samples(index..<index + 1)
                }, weights)
        }
    }

    package func decode(_ latents: Tensor) -> Tensor { each(latents) { latent, _ in network.decode(latent, weights) } }

    private func each(_ samples: Tensor, _ body: (_ sample: Tensor, _ index: Int) -> Tensor) -> Tensor {
        var results: [Float] = []
        var shape: [Int] = []
        for index in 0..<samples.shape[0] {
            let result = body(samples.samples(index..<index + 1), index)
            results += result.buffer
            shape = Array(result.shape.list.dropFirst())
        }
        return Tensor(results, Shape([samples.shape[0]] + shape))
    }
}
