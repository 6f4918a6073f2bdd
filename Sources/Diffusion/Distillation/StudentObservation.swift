import DMDKernels
package import DMDTensors

/// Mean brightness and contrast of images. Brightness of an image is the mean of its pixels, contrast their standard
/// deviation.
package struct SampleStatistics: Sendable, Equatable {
    /// Means over the images: of brightness, of its square, of contrast.
    package let brightness: Float, brightnessSquare: Float, contrast: Float

    /// The assumed statistics of latents. Autoencoders scale latents to about unit variance.
    package static let latents = SampleStatistics(brightness: 0, brightnessSquare: 0, contrast: 1)

    /// Those of arrays in which each number has the mean 0 and this deviation between examples.
    package static func arrays(deviation: Float) -> Self {
        Self(brightness: 0, brightnessSquare: 0, contrast: deviation)
    }

    /// Statistics of a microbatch of such arrays. Their numbers can rise and fall together, or be a single one. So their contrast is
    /// the deviation between examples, or from 0 if there is only one. The mean of a whole `batch` of fewer than 8 is shrunk to
    /// the noise of 8.
    package init(arrays: Tensor, batch: Int) {
        let (samples, count) = (arrays.shape[0], arrays.shape.countPerSample)
        var (sums, squares) = ([Double](repeating: 0, count: count), 0.0)
        for n in 0..<samples {
            let numbers = arrays.pointer + n * count
            for place in 0..<count { sums[place] += Double(numbers[place]) }
            squares += VectorMath.sums(of: numbers, count: count).squares
        }
        let scatter =
            samples == 1 ? squares : (squares - sums.reduce(0) { $0 + $1 * $1 } / Double(samples)) / Double(samples - 1)
        let mean = sums.reduce(0, +) / Double(samples * count) * min(1, Double(batch) / 8).squareRoot()
        self.init(
            brightness: Float(mean), brightnessSquare: Float(mean * mean),
            contrast: Float((abs(scatter) / Double(count)).squareRoot()))
    }

    private init(brightness: Float, brightnessSquare: Float, contrast: Float) {
        (self.brightness, self.brightnessSquare, self.contrast) = (brightness, brightnessSquare, contrast)
    }

    /// Statistics of images `[N, H, W, C]`.
    package init(_ images: Tensor) {
        let count = images.shape.countPerSample
        let samples = images.shape[0]
        var sums = (brightness: 0.0, square: 0.0, contrast: 0.0)
        for n in 0..<samples {
            let (sum, _, squares) = VectorMath.sums(of: images.pointer + n * count, count: count)
            let mean = sum / Double(count)
            sums.brightness += mean
            sums.square += mean * mean
            sums.contrast += max(0, squares / Double(count) - mean * mean).squareRoot()
        }
        brightness = Float(sums.brightness / Double(samples))
        brightnessSquare = Float(sums.square / Double(samples))
        contrast = Float(sums.contrast / Double(samples))
    }
}

/// Numbers from a student update that show the health of the training. They need no further network call. All are means
/// over images.
package struct StudentObservation: Sendable {
    /// The measurements of distribution matching.
    package struct Matching: Sendable {
        /// Weighted squared error of critic and teacher on the student's noised images: `denoisingError`.
        package let criticError: Float, teacherError: Float
        /// `gradientNorm` of the loss, with its weight.
        package let gradient: Float
    }

    package let images: SampleStatistics
    /// Nil without distribution matching.
    package let matching: Matching?
    /// `gradientNorm` of the GAN loss, with its weight; nil without it.
    package let ganGradient: Float?
}

/// The mean over images of w mean((denoised - x)²), the critic's loss without its gradient.
///
/// Shapes: both tensors `[N, H, W, C]`, weights `[N]`.
package func denoisingError(_ denoised: Tensor, _ images: Tensor, weights: [Float]) -> Float {
    precondition(
        denoised.shape == images.shape && weights.count == images.shape[0],
        "denoisingError: \(denoised.shape), \(images.shape), \(weights.count) weights")
    let count = images.shape.countPerSample
    var total = 0.0
    for n in 0..<images.shape[0] {
        let squares = VectorMath.sums(of: denoised.pointer + n * count, minus: images.pointer + n * count, count: count)
            .squares
        total += Double(weights[n]) * squares / Double(count)
    }
    return Float(total / Double(images.shape[0]))
}

/// The mean over images of the L2 norm of an image's gradient. Each gradient is that of the image's own loss.
///
/// `gradient` belongs to the mean over N images, `[N, H, W, C]`. So each norm is multiplied by N, and the result does
/// not depend on the size of the batch.
package func gradientNorm(_ gradient: Tensor) -> Float {
    Float(squaredNorms(gradient).reduce(0) { $0 + $1.squareRoot() })
}
