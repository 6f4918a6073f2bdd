package import DMDTensors
import Synchronization

/// How a network wants to be guided. The strength is its caller's choice.
package struct Guidance: Sendable {
    /// Turns a condition into what stood for none in the network's training.
    package var unconditional: @Sendable (Condition) -> Condition = \.nothing
    /// The times, as the network gets them, at which it is guided (Kynkäänniemi et al. 2024); nil for all.
    package var times: ClosedRange<Float>?
}

extension Denoiser {
    /// The denoised images under classifier-free guidance (Ho and Salimans 2022): uncond + scale (cond - uncond),
    /// `cond` denoised under the condition and `uncond` without one.
    ///
    /// The denoised image is linear in the network's output, so guidance of epsilon, v or velocity gives the same
    /// result. With scale 1 the result is `cond`, and takes one call of the network instead of two.
    /// Shapes: x and the result `[N, H, W, C]`; sigma `[N]`.
    package func guided(
        _ x: Variable, sigma: [Float], condition: Condition, scale: Float, _ weights: BoundWeights
    ) -> Variable {
        let conditional = self(x, sigma: sigma, condition: condition, weights)
        return guided(conditional, from: x, sigma: sigma, condition: condition, scale: scale, weights)
    }

    /// The same, if `conditional` is known already.
    package func guided(
        _ conditional: Variable, from x: Variable, sigma: [Float], condition: Condition, scale: Float,
        _ weights: BoundWeights
    ) -> Variable {
        let scales = sigma.map { guidance.times?.contains(preconditioning.conditioning($0)) == false ? 1 : scale }
        if scales.allSatisfy({ $0 == 1 }) { return conditional }
        let unconditional = self(x, sigma: sigma, condition: guidance.unconditional(condition), weights)
        return completed(blend(unconditional, scales.map { 1 - $0 }, conditional, scales), condition)
    }
}

/// The gradient of each image without its part along a direction. Images without a direction, or with one of 0, keep theirs.
package func perpendicularPart(of gradient: Tensor, to directions: Tensor) -> Tensor {
    func dot(_ a: [Float], _ b: [Float]) -> Double { zip(a, b).reduce(0) { $0 + Double($1.0) * Double($1.1) } }
    let rows = (0..<gradient.shape[0]).flatMap { n -> [Float] in
        let (own, direction) = (
            gradient.samples(n..<n + 1).elements, n < directions.shape[0] ? directions.samples(n..<n + 1).elements : []
        )
        let along = Float(dot(own, direction) / dot(direction, direction))
        return along.isFinite ? zip(own, direction).map { $0 - along * $1 } : own
    }
    return Tensor(rows, gradient.shape)
}

/// A sampler whose guidance holds only at some times, with the calls that it really makes.
package struct PartlyGuidedSampler: TeacherSampler {
    private let sampler: any TeacherSampler
    package let networkCalls: Int

    private final class Counter: Backbone {
        let layout = ParameterLayout(), features: [Feature] = [], embeddingChannels = 0
        let calls = Mutex(0)

        func embed(_ noiseLevels: [Float], _ condition: Condition, _ weights: BoundWeights) -> Embedding {
            Embedding(Variable(Tensor(noiseLevels, Shape(1, 1))))
        }

        func callAsFunction(
            _ x: Variable, _ embedding: Embedding, features: [Feature], wantsOutput: Bool, _ weights: BoundWeights
        ) -> [Variable] {
            calls.withLock { $0 += 1 }
            return [x]
        }
    }

    package init(_ sampler: any TeacherSampler, _ preconditioning: Preconditioning, times: ClosedRange<Float>) {
        let (counter, weights) = (Counter(), NetworkWeights(ParameterLayout()))
        var denoiser = Denoiser(counter, preconditioning, imageShape: (1, 1, 1))
        (denoiser.guidance.times, weights.device) = (times, nil)
        _ = sampler.sample(
            denoiser, weights, noise: Tensor(repeating: 0, denoiser.shape(1)), condition: Condition(labels: [0]))
        (self.sampler, networkCalls) = (sampler, counter.calls.withLock { $0 })
    }

    package func sample(
        _ denoiser: Denoiser, _ weights: NetworkWeights, noise: Tensor, condition: Condition, stops: [Float],
        atStop: (Tensor) -> Void
    ) -> Tensor {
        sampler.sample(denoiser, weights, noise: noise, condition: condition, stops: stops, atStop: atStop)
    }
}
