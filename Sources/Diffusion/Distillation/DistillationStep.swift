package import DMDTensors

/// The gradients of one DMD2 iteration on one microbatch (Yin et al. 2024, section 4). Knows neither ranks nor files.
///
/// A step has two parts. `studentGradient` runs on steps that update the student. `criticGradient` runs on every step, with images
/// of the student from before its update. All that we add to the paper's losses is a ``FurtherLoss``.
package struct DistillationStep: Sendable {
    /// The weights of the three networks.
    package struct Networks {
        package let teacher: NetworkWeights
        package let student: NetworkWeights
        /// Denoiser and head.
        package let critic: NetworkWeights

        package init(teacher: NetworkWeights, student: NetworkWeights, critic: NetworkWeights) {
            (self.teacher, self.student, self.critic) = (teacher, student, critic)
        }
    }

    package let critic: CriticNetwork
    private var schedule: NoiseSchedule { denoiser.schedule }
    package let sampler: StudentSampler
    private let teacherGuidance: Float
    private let matchingWeight: Float
    private let studentGANWeight: Float
    private let criticGANWeight: Float
    private var keepsGuidance = false

    /// The denoiser of student and critic, and the one of the teacher.
    package var denoiser: Denoiser { critic.denoiser }
    private let teacher: Denoiser

    /// `studentSigmas` are the noise levels of the student's calls, descending. `matchingWeight` and `studentGANWeight`
    /// weigh the student's two losses. `criticGANWeight` weighs the head's loss against the denoising loss.
    ///
    /// The student follows the teacher with guidance of scale `teacherGuidance`. The critic has no guidance, because it
    /// learns what the student draws under a condition. `teacher` is only needed if the teacher's denoiser is not the
    /// critic's, as with a closed form.
    package init(
        _ critic: CriticNetwork, teacher: Denoiser? = nil, studentSigmas: [Float], teacherGuidance: Float = 1,
        matchingWeight: Float = 1, studentGANWeight: Float, criticGANWeight: Float
    ) {
        self.critic = critic
        self.teacher = teacher ?? critic.denoiser
        self.teacherGuidance = teacherGuidance
        self.matchingWeight = matchingWeight
        sampler = StudentSampler(denoiser: critic.denoiser, sigmas: studentSigmas)
        self.studentGANWeight = studentGANWeight
        self.criticGANWeight = criticGANWeight
    }

    /// `furtherHeads` may add layers to the critic.
    package init(
        _ denoiser: Denoiser, teacher: Denoiser? = nil, _ configuration: DistillationConfiguration,
        furtherHeads: (inout ParameterLayout) -> Void = { _ in }
    ) {
        var critic = CriticNetwork(denoiser, configuration)
        furtherHeads(&critic.layout)
        self.init(
            critic, teacher: teacher, studentSigmas: configuration.studentSigmas.map { Float($0) },
            teacherGuidance: Float(configuration.matchedGuidance),
            matchingWeight: Float(configuration.matchingWeight),
            studentGANWeight: Float(configuration.ganWeight.number ?? 1),
            criticGANWeight: Float(configuration.criticGanWeight))
        keepsGuidance = configuration.keepsGuidance
    }

    /// Adds the gradient of v L_DM + w L_GAN by the student's weights to `gradient`, and that of the `further` losses. Losses without
    /// draws are left out. `isLast` promises that nothing is added to the gradient afterwards.
    ///
    /// Traps: if no loss is left, as on a critic-only step.
    package func studentGradient(
        _ draws: DistillationDraws, _ networks: Networks, shares: GradientShares = GradientShares(), gradient: Tensor,
        isLast: Bool = false, further: (_ images: Tensor) -> [Slope] = { _ in [] }
    ) -> StudentResult {
        let tape = Tape()
        let images = drawn(draws, networks.student, .tracked(networks.student, on: tape, gradient: gradient))

        let matching = draws.matching.map { match(images.value, $0, draws, networks) }
        let adversarial = draws.studentGAN.map { draw in
            deceptionLoss(of: images.value, weight: studentGANWeight) {
                logits($0, draw, draws.condition, call: draws.student.call, .frozen(networks.critic))
            }
        }

        var slopes = (adversarial.map { [Slope(loss: .gan, gradient: $0.gradient)] } ?? []) + further(images.value)
        // Losses on real data must move neither the known entries nor undo the guidance.
        for index in slopes.indices {
            let free = denoiser.cleared(slopes[index].gradient, draws.condition)
            slopes[index].gradient = matching?.guidance.map { perpendicularPart(of: free, to: $0) } ?? free
        }
        if let matching { slopes.insert(Slope(loss: .matching, gradient: matching.slope), at: 0) }

        let (imageGradient, norms) = shares.sum(of: slopes)
        tape.backward([(images, imageGradient)], laterWeights: isLast ? RangeSet() : nil)
        return StudentResult(
            images: images.value, matching: matching?.result, adversarialLoss: adversarial?.loss, norms: norms,
            imageGradient: imageGradient,
            observation: StudentObservation(
                images: SampleStatistics(images.value), matching: matching?.observation,
                ganGradient: norms[.gan].map { $0 * (shares.weight(of: .gan, among: norms) ?? 1) }))
    }

    /// Distribution matching: teacher and critic denoise the same noised images. `guidance` is how that moves the teacher's result, if the
    /// other losses must keep it.
    private func match(
        _ all: Tensor, _ draw: NoiseDraw, _ draws: DistillationDraws, _ networks: Networks
    ) -> (slope: Tensor, guidance: Tensor?, result: StudentResult.Matching, observation: StudentObservation.Matching) {
        let (images, condition) = (all.samples(draw.samples), draws.condition[draw.samples])
        let sigma = draw.sigmas(schedule)
        let noisy = noised(Variable(images), sigma: sigma, noise: draw.noise)
        let conditional = teacher(noisy, sigma: sigma, condition: condition, .frozen(networks.teacher))
        let teacherDenoised = teacher.guided(
            conditional, from: noisy, sigma: sigma, condition: condition, scale: teacherGuidance,
            .frozen(networks.teacher)
        ).value
        let criticDenoised = critic.denoiser(ofCall: draws.student.call)(
            noisy, sigma: sigma, condition: condition, .frozen(networks.critic)
        ).value
        let (loss, direction) = distributionMatchingLoss(
            images: images, teacher: teacherDenoised, critic: criticDenoised, weight: matchingWeight,
            drawnCounts: denoiser.drawnEntries(condition)?.map(\.count))
        let weights = criticLossWeights(sigma: sigma, denoiser.preconditioning)
        let slope = Tensor(repeating: 0, all.shape)
        slope.pointer.update(from: loss.gradient.pointer, count: images.count)
        return (
            slope,
            keepsGuidance
                ? add(Variable(teacherDenoised), scale(conditional, bySample: sigma.map { _ in -1 })).value : nil,
            .init(
                loss: loss.loss, teacherDenoised: teacherDenoised, criticDenoised: criticDenoised, direction: direction),
            .init(
                criticError: denoisingError(criticDenoised, images, weights: weights),
                // Guidance leads away from the best denoised image, so a guided error would hide a critic that lags.
                teacherError: denoisingError(conditional.value, images, weights: weights),
                gradient: gradientNorm(loss.gradient))
        )
    }

    /// What the critic's head says of images at a draw's noise levels.
    private func logits(
        _ images: Variable, _ draw: NoiseDraw, _ condition: Condition, call: Int, _ weights: BoundWeights
    ) -> Variable {
        let sigma = draw.sigmas(schedule)
        return critic.logits(
            noised(images, sigma: sigma, noise: draw.noise), sigma: sigma, condition: condition, call: call, weights)
    }

    /// The student's images on a critic-only step, without gradient.
    package func images(_ draws: DistillationDraws, _ networks: Networks) -> Tensor {
        drawn(draws, networks.student, .frozen(networks.student)).value
    }

    private func drawn(_ draws: DistillationDraws, _ student: NetworkWeights, _ bound: @autoclosure () -> BoundWeights)
        -> Variable
    {
        let input = studentInput(draws, student)
        return denoiser.decided(sampler(input, call: draws.student.call, condition: draws.condition, bound()))
    }

    /// The start of the student's call in this step. It is a constant, so no gradient flows into the earlier calls.
    package func studentInput(_ draws: DistillationDraws, _ student: NetworkWeights) -> Tensor {
        switch draws.student {
        case .rollout(let noises):
            sampler.input(ofCall: draws.student.call, student, condition: draws.condition) { noises[$0] }
        case .computed(_, let input): input
        }
    }

    /// Adds the gradient of L_denoising + w L_D by the critic's weights, head included, to `gradient`. Losses without
    /// draws are left out. This completes the gradient: nothing may be added to it afterwards.
    ///
    /// With the `discriminatorWeights` of an earlier result, the gradient of all others is complete after the denoising loss.
    package func criticGradient(
        _ draws: DistillationDraws, images: Tensor, _ networks: Networks, gradient: Tensor,
        discriminatorWeights: RangeSet<Int>? = nil
    ) -> CriticResult {
        let tape = Tape()
        let weights = BoundWeights.tracked(networks.critic, on: tape, gradient: gradient)
        // The backward pass of each term ends before the next term starts, so that memory only holds one pass.
        let denoisingLoss = draws.critic.map { draw in
            let (images, condition) = (images.samples(draw.samples), draws.condition[draw.samples])
            let sigma = draw.sigmas(schedule)
            let denoised = critic.denoiser(ofCall: draws.student.call)(
                noised(Variable(images), sigma: sigma, noise: draw.noise), sigma: sigma, condition: condition, weights)
            let loss = weightedSquaredError(
                denoised.value, images, weights: criticLossWeights(sigma: sigma, denoiser.preconditioning))
            tape.backward(
                [(denoised, loss.gradient)], laterWeights: draws.fakeGAN == nil ? RangeSet() : discriminatorWeights)
            return loss.loss
        }
        guard let real = draws.realGAN, let fake = draws.fakeGAN else {
            return CriticResult(
                denoisingLoss: denoisingLoss, adversarialLoss: nil, realLogit: nil, generatedLogit: nil)
        }
        var used = RangeSet<Int>()
        func judge(
            _ images: Tensor, _ condition: Condition, _ draw: NoiseDraw, _ target: AdversarialTarget
        ) -> (loss: Float, meanLogit: Float) {
            let logits = logits(Variable(images), draw, condition, call: draws.student.call, weights)
            let loss = adversarialLoss(logits.value, target, weight: criticGANWeight)
            used = tape.usedWeights
            tape.backward([(logits, loss.gradient)], laterWeights: target == .generated ? RangeSet() : used)
            return (loss.loss, mean(logits.value))
        }
        let onReal = judge(draws.realExamples, draws.realCondition, real, .real)
        let onGenerated = judge(images, draws.condition, fake, .generated)
        return CriticResult(
            denoisingLoss: denoisingLoss, adversarialLoss: onReal.loss + onGenerated.loss,
            realLogit: onReal.meanLogit, generatedLogit: onGenerated.meanLogit,
            discriminatorWeights: used.isEmpty ? nil : used)
    }

    private func mean(_ x: Tensor) -> Float { x.buffer.reduce(0, +) / Float(x.count) }
}
