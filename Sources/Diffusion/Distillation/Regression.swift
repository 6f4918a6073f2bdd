package import DMDTensors

/// Inputs of one of the student's calls, and the images that the teacher's sampler makes from them. They are the
/// targets of DMD's regression loss (arXiv 2311.18828, section 3.3). The paper only has students with one call.
package struct NoiseSamplePairs {
    /// The student's call, counted from 0.
    package let call: Int
    /// `[N, H, W, C]`. For the first call it is unit noise. For a later one, it is the state of the teacher's sampler
    /// at the call's noise level.
    package let noise: Tensor
    /// `[N, H, W, C]`.
    package let images: Tensor
    package let condition: Condition

    package init(call: Int = 0, noise: Tensor, images: Tensor, condition: Condition) {
        (self.call, self.noise, self.images, self.condition) = (call, noise, images, condition)
    }
}

extension StudentSampler {
    /// Adds the gradient of `weight` times the distance between the student's images and the teacher's for the same
    /// noise to `gradient`; returns the distance.
    package func regressionGradient(
        _ pairs: NoiseSamplePairs, _ student: NetworkWeights, weight: Float, distance: SampleDistance, gradient: Tensor
    ) -> Float {
        let tape = Tape()
        let start =
            pairs.call > 0 ? pairs.noise : input(ofCall: 0, student, condition: pairs.condition) { _ in pairs.noise }
        let images = self(
            start, call: pairs.call, condition: pairs.condition, .tracked(student, on: tape, gradient: gradient))
        let loss = distance(images.value, pairs.images)
        let slope = scale(Variable(loss.gradient), bySample: [Float](repeating: weight, count: pairs.condition.count))
        tape.backward([(images, slope.value)])
        return loss.loss
    }
}
