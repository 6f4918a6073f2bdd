package import DMDDiffusion

/// Mean and variance of all values of a data set.
package struct PixelSpread {
    package let mean: Double, variance: Double

    package init(_ pixels: [Float]) {
        let count = Double(pixels.count)
        let mean = pixels.reduce(0) { $0 + Double($1) } / count
        variance = pixels.reduce(0) { $0 + (Double($1) - mean) * (Double($1) - mean) } / count
        self.mean = mean
    }

    /// Those of the entries that a denoiser draws.
    package init(_ pixels: [Float], _ condition: Condition, drawnBy denoiser: Denoiser) {
        let size = pixels.count / condition.count
        self.init(
            denoiser.drawnEntries(condition)?.enumerated().flatMap { n, entries in entries.map { pixels[n * size + $0] }
            } ?? pixels)
    }
}
