package import DMDDiffusion
package import DMDTensors
import Glibc

/// A mixture of isotropic Gaussians: a distribution whose optimal denoiser is known at every noise level.
package struct GaussianMixture: Sendable, Equatable {
    package struct Component: Sendable, Equatable {
        /// Its share of the distribution.
        package let weight: Double
        /// Its centre, one number per dimension.
        package let mean: [Double]
        package let variance: Double
        fileprivate let logWeight: Double

        package init(weight: Double, mean: [Double], variance: Double) {
            (self.weight, self.mean, self.variance, logWeight) = (weight, mean, variance, log(weight))
        }
    }

    package let components: [Component]
    /// How many numbers a point has.
    package let dimensions: Int

    /// Traps: without a component, if they differ in their dimensions, if a variance or weight is not positive, or if
    /// the weights do not add up to 1.
    package init(_ components: [Component]) {
        precondition(!components.isEmpty, "mixture of 0 Gaussians")
        dimensions = components[0].mean.count
        let total = components.reduce(0) { $0 + $1.weight }
        precondition(abs(total - 1) < 1e-9, "mixture: the weights add up to \(total)")
        for component in components {
            precondition(
                component.mean.count == dimensions && component.variance > 0 && component.weight > 0,
                "mixture of \(dimensions) dimensions: component \(component)")
        }
        self.components = components
    }

    /// Eight modes on a circle of radius 0.7 around the origin, the first on the positive x axis. Each has a standard
    /// deviation of 0.05 and a weight from 0.05 to 0.2. All points together have a standard deviation of 0.5 in each
    /// dimension.
    package static let eightModes = GaussianMixture(
        [4, 1, 3, 2, 4, 1, 2, 3].enumerated().map { index, share in
            let angle = Double(index) * .pi / 4
            return Component(weight: share / 20, mean: [0.7 * cos(angle), 0.7 * sin(angle)], variance: 0.05 * 0.05)
        })

    /// The mean of the points that may have become `x` by noise of standard deviation `sigma`: the optimal denoiser.
    ///
    /// Formula: D(x; s) = Σ r_k (v_k x + s² m_k) / (v_k + s²). Here r_k is in proportion to the weight of component k
    /// times the density of N(m_k, v_k + s²) at x.
    /// Traps: if `x` has other dimensions.
    package func denoised(_ x: [Double], sigma: Double) -> [Double] {
        precondition(x.count == dimensions, "mixture of \(dimensions) dimensions: a point of \(x.count)")
        var densities = [Double](repeating: 0, count: components.count)
        var largest = -Double.infinity
        for (number, component) in components.enumerated() {
            let spread = component.variance + sigma * sigma
            var distance = 0.0
            for index in 0..<dimensions {
                distance += (x[index] - component.mean[index]) * (x[index] - component.mean[index])
            }
            densities[number] =
                component.logWeight - (Double(dimensions) * log(spread) + distance / spread) / 2
            largest = max(largest, densities[number])
        }
        // All densities are divided by the largest first. Far from all modes they would all be 0 in floating point.
        var total = 0.0
        for number in densities.indices {
            densities[number] = exp(densities[number] - largest)
            total += densities[number]
        }
        var result = [Double](repeating: 0, count: dimensions)
        for (number, component) in components.enumerated() {
            let (density, spread) = (densities[number], component.variance + sigma * sigma)
            for index in result.indices {
                result[index] +=
                    density / total * (component.variance * x[index] + sigma * sigma * component.mean[index]) / spread
            }
        }
        return result
    }

    /// Points drawn from the mixture, `[count, dimensions]`. Set 0 of a run is its data, and other sets are new points.
    package func points(_ count: Int, seed: UInt64, set: Int) -> [Float] {
        let choice = RandomStream(seed: seed, purpose: .mixtureComponent)
        let position = RandomStream(seed: seed, purpose: .mixturePosition)
        let noise = position.normal(Shape(count, dimensions), step: set, firstSample: 0)
        for n in 0..<count {
            var remaining = Double(choice.uniform(step: set, sample: n))
            let component =
                components.first { component in
                    remaining -= component.weight
                    return remaining < 0
                } ?? components[components.count - 1]
            for index in 0..<dimensions {
                let place = n * dimensions + index
                noise.buffer[place] = Float(
                    component.mean[index] + component.variance.squareRoot() * Double(noise.buffer[place]))
            }
        }
        return noise.elements
    }
}

/// The optimal denoiser of a Gaussian mixture as a network without weights: a teacher that is exact.
///
/// EDM's preconditioning turns this backbone F into the mixture's denoiser D: F = (D - c_skip x) / c_out. So a
/// ``Denoiser`` with it can replace any frozen teacher. An image of H x W x C is a point with that many dimensions.
package struct ClosedFormBackbone: ClosedForm {
    private let mixture: GaussianMixture
    private let sigmaData: Double

    /// The denoiser of `mixture` for images of one shape.
    ///
    /// Traps: if an image has other than the mixture's dimensions.
    package static func denoiser(
        of mixture: GaussianMixture, imageShape: (height: Int, width: Int, channels: Int), sigmaData: Float = 0.5
    ) -> Denoiser {
        let count = imageShape.height * imageShape.width * imageShape.channels
        precondition(
            count == mixture.dimensions, "a mixture of \(mixture.dimensions) dimensions for images of \(count) numbers")
        return Denoiser(
            ClosedFormBackbone(mixture: mixture, sigmaData: Double(sigmaData)), sigmaData: sigmaData,
            imageShape: imageShape)
    }

    package func output(_ x: Tensor, noiseLevels: [Float]) -> Tensor {
        let count = mixture.dimensions
        let result = Tensor(uninitialized: x.shape)
        for (n, value) in noiseLevels.enumerated() {
            // c_noise is ln(s) / 4, and x has been divided by the root of s² + d².
            let sigma = exp(4 * Double(value))
            let total = sigma * sigma + sigmaData * sigmaData
            let places = n * count..<(n + 1) * count
            let noisy = x.buffer[places].map { Double($0) * total.squareRoot() }
            let clean = mixture.denoised(noisy, sigma: sigma)
            for (index, place) in places.enumerated() {
                let skipped = noisy[index] * sigmaData * sigmaData / total
                result.buffer[place] = Float((clean[index] - skipped) * total.squareRoot() / (sigma * sigmaData))
            }
        }
        return result
    }
}
