import DMDConfiguration
package import DMDDiffusion
package import DMDTensors

/// Teaches the student to return what the teacher's sampler makes of the same noise. The imitation does nothing else, and DMD's
/// regression loss does it beside distribution matching.
///
/// The teacher draws on the way, and nothing is stored. A pair follows from its number, so a restart makes the same again.
///
/// The sampler starts at the largest noise level, even if the student starts lower. There, noised data still show something of
/// the example, so pure noise would lead the teacher to samples unlike the data.
package struct TeacherPairs {
    let teacher: FrozenTeacher
    /// Nil in a benchmark, which times the teacher by itself. Examples then stand in for its samples.
    var sampler: (any TeacherSampler)?
    let data: TrainingExamples
    let noise: RandomStream
    let schedule: PairSchedule
    let distance: SampleDistance
    let settings: DistillationConfiguration
    /// The pairs in use, by their first sample.
    private(set) var kept: [Int: NoiseSamplePairs] = [:]

    /// Adds the gradient of `weight` times the distance in a microbatch of the student's `update`, and returns the distance.
    package mutating func accumulate(
        _ student: StudentSampler, _ weights: NetworkWeights, update: Int, microbatch: Int, weight: Float,
        gradient: Tensor
    ) throws -> Float {
        try student.regressionGradient(
            pairs(update: update, microbatch: microbatch, sigmas: student.sigmas), weights, weight: weight,
            distance: distance, gradient: gradient)
    }

    /// The microbatches share out the calls of a student with these noise levels.
    mutating func pairs(update: Int, microbatch: Int, sigmas: [Float]) throws -> NoiseSamplePairs {
        let (size, number) = (settings.batch / settings.microbatches, schedule.batch(ofUpdate: update))
        let first = number * settings.batch + microbatch * size
        let call = DistillationDraws.call(among: sigmas.indices, microbatch: microbatch, start: number)
        let pairs = try kept[first] ?? draw(size, from: first, call: call, sigma: sigmas[call])
        kept[first] = schedule.isLastUse(update) ? nil : pairs
        return pairs
    }

    private func draw(_ count: Int, from first: Int, call: Int, sigma: Float) throws -> NoiseSamplePairs {
        let (real, known) = try data.batch(first: first, count: count)
        var input = noise.normal(real.shape, step: 1, firstSample: first)
        let condition = teacher.denoiser.condition(known, ofNoise: input)
        let made =
            sampler?.sample(
                teacher.denoiser, teacher.weights, noise: input, condition: condition, stops: call > 0 ? [sigma] : []
            ) { input = $0 } ?? real
        // A target beyond the student's range is never reached, so it would push the weights outwards without end.
        let targets = teacher.clipped(made, condition)
        return NoiseSamplePairs(call: call, noise: input, images: targets, condition: condition)
    }
}
