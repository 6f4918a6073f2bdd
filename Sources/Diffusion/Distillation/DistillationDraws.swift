package import DMDTensors

/// Images at drawn noise levels: an index into the 1000 levels of the schedule and unit noise for each.
package struct NoiseDraw {
    package let indices: [Int]
    /// `[N, H, W, C]`.
    package let noise: Tensor
    private let givenSigmas: [Float]?

    package init(indices: [Int], noise: Tensor) { (self.indices, self.noise, givenSigmas) = (indices, noise, nil) }

    /// Levels between those of a schedule, as other programs draw them. It has no indices.
    package init(sigmas: [Float], noise: Tensor) { (indices, self.noise, givenSigmas) = ([], noise, sigmas) }

    /// The images of a microbatch that it is for: all, or the first ones.
    var samples: Range<Int> { 0..<noise.shape[0] }

    func sigmas(_ schedule: NoiseSchedule) -> [Float] { givenSigmas ?? schedule.sigmas(indices) }
}

/// The start of the student's call in a step. It also says which of its calls that is, counted from 0.
package enum StudentDraw {
    /// Backward simulation: the student makes its earlier calls first. There is a unit noise `[N, H, W, C]` for each of
    /// these calls, and one for this call.
    case rollout([Tensor])
    /// What that has led to, if it was computed beforehand.
    case computed(call: Int, input: Tensor)

    package var call: Int {
        switch self {
        case .rollout(let noises): noises.count - 1
        case .computed(let call, _): call
        }
    }

    /// All of its noise, in order.
    package var noises: [Tensor] {
        switch self {
        case .rollout(let noises): noises
        case .computed: []
        }
    }
}

/// Everything random in one step of one microbatch, drawn beforehand. The step itself is a function of this.
package struct DistillationDraws {
    /// The student's input, the condition of its images, and real images with theirs.
    package var student: StudentDraw
    package var condition: Condition
    package var realExamples: Tensor
    package var realCondition: Condition
    /// Noise levels of the distribution-matching loss and of the student's GAN loss. Nil without such a loss, and on a
    /// critic-only step.
    package var matching: NoiseDraw?
    package var studentGAN: NoiseDraw?
    /// Noise levels of the critic's denoising loss, and of the head's real and generated batches. Nil without such a
    /// loss.
    package var critic: NoiseDraw?
    package var realGAN: NoiseDraw?
    package var fakeGAN: NoiseDraw?

    package init(
        student: StudentDraw, condition: Condition, realExamples: Tensor, realCondition: Condition,
        matching: NoiseDraw?,
        studentGAN: NoiseDraw?, critic: NoiseDraw?, realGAN: NoiseDraw?, fakeGAN: NoiseDraw?
    ) {
        (self.student, self.condition, self.realExamples) = (student, condition, realExamples)
        (self.realCondition, self.matching, self.studentGAN) = (realCondition, matching, studentGAN)
        (self.critic, self.realGAN, self.fakeGAN) = (critic, realGAN, fakeGAN)
    }

    /// Draws everything for step `step` of the microbatch that begins at `firstSample`. Each number is a function of
    /// (seed, purpose, step, sample, draw).
    package init(
        _ configuration: DistillationConfiguration, schedule: NoiseSchedule, imageShape: Shape, classes: Int,
        seed: UInt64, step: Int, firstSample: Int, realExamples: Tensor, realCondition: Condition, updatesStudent: Bool
    ) {
        let count = imageShape[0]
        let matchedCount = Int((configuration.matchedFraction * Double(count)).rounded(.up))
        func noise(_ purpose: RandomPurpose, draw: Int = 0, count: Int = count) -> Tensor {
            RandomStream(seed: seed, purpose: purpose, draw: draw)
                .normal(Shape([count] + imageShape.list.dropFirst()), step: step, firstSample: firstSample)
        }
        func integers(_ purpose: RandomPurpose, _ range: ClosedRange<Int>, count: Int = count) -> [Int] {
            let stream = RandomStream(seed: seed, purpose: purpose)
            return (0..<count).map { stream.integer(in: range, step: step, sample: firstSample + $0) }
        }
        func draw(_ index: RandomPurpose, _ noisePurpose: RandomPurpose, _ range: ClosedRange<Int>, count: Int = count)
            -> NoiseDraw
        {
            NoiseDraw(indices: integers(index, range, count: count), noise: noise(noisePurpose, count: count))
        }
        let judged = 0...configuration.ganMaxIndex - 1
        let (matches, usesHead) = (configuration.matchingWeight > 0, configuration.usesHead)
        let call = configuration.trainedCall(ofMicrobatch: firstSample / count, step: step, seed: seed)
        let compared = configuration.matchingIndices(call: call, schedule)
        func comparedDraw(_ index: RandomPurpose, _ noisePurpose: RandomPurpose) -> NoiseDraw {
            guard configuration.levelShift != 1 else { return draw(index, noisePurpose, compared, count: matchedCount) }
            let stream = RandomStream(seed: seed, purpose: index)
            let indices = (0..<matchedCount).map {
                configuration.shiftedIndex(in: compared, at: stream.uniform(step: step, sample: firstSample + $0))
            }
            return NoiseDraw(indices: indices, noise: noise(noisePurpose, count: matchedCount))
        }
        // The class is random. Numbers and captions come from the data, because not every combination of them occurs
        // there. Further losses compare whole sets, which must have the classes equally often.
        let condition =
            realCondition.hasDetails || !configuration.furtherLosses.isEmpty
            ? realCondition : Condition(labels: integers(.studentLabel, 0...classes - 1))
        let transitions = (0..<call).map { noise(.rolloutNoise, draw: $0 + 1) }
        self.init(
            student: .rollout([noise(.studentNoise)] + transitions), condition: condition, realExamples: realExamples,
            realCondition: realCondition,
            matching: updatesStudent && matches ? comparedDraw(.matchingIndex, .matchingNoise) : nil,
            studentGAN: updatesStudent && usesHead ? draw(.studentGANIndex, .studentGANNoise, judged) : nil,
            critic: !matches
                ? nil
                : configuration.hasPaperCritic
                    ? draw(.criticIndex, .criticNoise, 0...NoiseSchedule.levels - 1, count: matchedCount)
                    : comparedDraw(.criticIndex, .criticNoise),
            realGAN: usesHead ? draw(.realGANIndex, .realGANNoise, judged) : nil,
            fakeGAN: usesHead ? draw(.fakeGANIndex, .fakeGANNoise, judged) : nil)
    }

    /// The student's call that a microbatch trains.
    ///
    /// The microbatches of a step share out the calls, so that each update serves all of them. A later call costs more,
    /// because the earlier ones run before it. So the order alternates between the ends, 0, 3, 1, 2, and a rank with
    /// two neighbouring microbatches has an average amount of work.
    package static func call(among calls: Range<Int>, microbatch: Int, start: Int) -> Int {
        let place = (start + microbatch) % calls.count
        return place.isMultiple(of: 2) ? calls.lowerBound + place / 2 : calls.upperBound - 1 - place / 2
    }
}

extension DistillationConfiguration {
    package func trainedCall(ofMicrobatch microbatch: Int, step: Int, seed: UInt64) -> Int {
        let start = RandomStream(seed: seed, purpose: .studentCall)
            .integer(in: 0...trainedCallRange.count - 1, step: step, sample: 0)
        return DistillationDraws.call(among: trainedCallRange, microbatch: microbatch, start: start)
    }
}
