package import DMDTensors

/// The gradients of one DMD2 iteration on one microbatch (Yin et al. 2024, section 4). Knows neither ranks nor files.
///
/// A step has two parts. ``studentGradient(_:_:gradient:)`` runs on steps that update the student.
/// ``criticGradient(_:images:_:gradient:)`` runs on every step, with images of the student from before its
/// update.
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

    /// The measurements of a student update. Norms and means are of this microbatch.
    package struct StudentResult {
        /// The images that distribution matching has compared, each `[N, H, W, C]`.
        package struct Matching {
            /// The loss without its weight.
            package let loss: Float
            /// The denoised images of teacher and critic, and the direction g.
            package let teacherDenoised: Tensor, criticDenoised: Tensor, direction: Tensor
        }

        /// The student's images `[N, H, W, C]`, for the critic's turn.
        package let images: Tensor
        /// Nil without distribution matching.
        package let matching: Matching?
        /// mean softplus(-logit) of the student's images, without its weight; nil without the GAN term.
        package let adversarialLoss: Float?
        /// The rows of the images' observables, for the critic's turn; nil without a loss on them.
        package let observedRows: Tensor?
        /// `gradientNorm` of each loss, before a share has weighed it.
        package let norms: [StudentLoss: Float]
        /// dL/dx at the images.
        package let imageGradient: Tensor
        /// Numbers that show the health of the training.
        package let observation: StudentObservation
    }

    /// The measurements of a critic update.
    package struct CriticResult {
        /// The weighted denoising loss; nil if the critic denoises nothing.
        package let denoisingLoss: Float?
        /// softplus(logit of generated) + softplus(-logit of real), means, without their weight; nil without a head.
        package let adversarialLoss: Float?
        /// The mean logits of real and of generated images; their distance says how well the head tells them apart.
        package let realLogit: Float?, generatedLogit: Float?
        /// As `adversarialLoss`, of the head that reads observables.
        package let observableLoss: Float?
        /// The elements of the critic on which the logits depend, if its weights have an observer.
        package var discriminatorWeights: RangeSet<Int>?
    }

    package let critic: CriticNetwork
    private var schedule: NoiseSchedule { denoiser.schedule }
    package let sampler: StudentSampler
    private let teacherGuidance: Float
    private let matchingWeight: Float
    private let studentGANWeight: Float
    private let criticGANWeight: Float
    private var observables: RealObservables?
    /// False if no energy distance is computed between them.
    private var covers = false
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

    package init(
        _ denoiser: Denoiser, teacher: Denoiser? = nil, _ configuration: DistillationConfiguration,
        observables: RealObservables? = nil
    ) {
        self.init(
            CriticNetwork(denoiser, configuration, observables: observables),
            teacher: teacher, studentSigmas: configuration.studentSigmas.map { Float($0) },
            teacherGuidance: Float(configuration.matchedGuidance),
            matchingWeight: Float(configuration.matchingWeight),
            studentGANWeight: Float(configuration.ganWeight.number ?? 1),
            criticGANWeight: Float(configuration.criticGanWeight))
        (self.observables, covers) = (observables, configuration.coverageShare > 0)
        keepsGuidance = configuration.keepsGuidance
    }

    /// Adds the gradient of v L_DM + w L_GAN by the student's weights to `gradient`, and those of the losses on observables.
    /// Losses without draws are left out. `isLast` promises that nothing is added to the gradient afterwards.
    /// `featureSlope` returns the gradient of ``FeatureMatching`` at the images.
    ///
    /// Traps: if all losses lack draws, as on a critic-only step.
    package func studentGradient(
        _ draws: DistillationDraws, _ networks: Networks, shares: GradientShares = GradientShares(), gradient: Tensor,
        isLast: Bool = false, featureSlope: (_ images: Tensor) -> Tensor? = { _ in nil }
    ) -> StudentResult {
        let input = studentInput(draws, networks.student)
        let tape = Tape()
        let images = denoiser.decided(
            sampler(
                input, call: draws.student.call, condition: draws.condition,
                .tracked(networks.student, on: tape, gradient: gradient)))

        let matching = draws.matching.map { match(images.value, $0, draws, networks) }
        let adversarial = draws.studentGAN.map { draw in
            deceive(images.value, weight: studentGANWeight) {
                let sigma = draw.sigmas(schedule)
                return critic.logits(
                    noised($0, sigma: sigma, noise: draw.noise), sigma: sigma, condition: draws.condition,
                    call: draws.student.call, .frozen(networks.critic))
            }
        }
        let observed = observe(images.value, draws, networks)
        var slopes = observed.slopes
        slopes[.gan] = adversarial?.gradient
        slopes[.features] = featureSlope(images.value).map(withoutOutliers)

        slopes = slopes.mapValues { denoiser.cleared($0, draws.condition) }
        if let guidance = matching?.guidance { slopes = slopes.mapValues { perpendicularPart(of: $0, to: guidance) } }
        slopes[.matching] = matching?.slope
        let norms = slopes.mapValues(gradientNorm)
        let weighted = StudentLoss.allCases.compactMap { loss in
            slopes[loss].map { slope in
                shares.weight(of: loss, among: norms).map { scale(Variable(slope), by: $0) } ?? Variable(slope)
            }
        }
        guard let first = weighted.first else {
            preconditionFailure("studentGradient: the draws are of a critic-only step")
        }
        let imageGradient = weighted.dropFirst().reduce(first) { add($0, $1) }.value
        tape.backward([(images, imageGradient)], laterWeights: isLast ? RangeSet() : nil)
        return StudentResult(
            images: images.value, matching: matching?.result, adversarialLoss: adversarial?.loss,
            observedRows: observed.rows, norms: norms, imageGradient: imageGradient,
            observation: StudentObservation(
                images: ImageStatistics(images.value), matching: matching?.observation,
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

    /// The loss for a discriminator that does not take `x` for real, and its gradient by `x`.
    private func deceive(_ x: Tensor, weight: Float, _ logits: (Variable) -> Variable) -> LossGradient {
        // The discriminator judges a copy on its own tape, because the gradient there is a result too.
        let tape = Tape()
        let copy = tape.input(x)
        let logits = logits(copy)
        let loss = adversarialLoss(logits.value, .real, weight: weight)
        tape.backward([(logits, loss.gradient)])
        guard let slope = copy.slot?.gradient else { preconditionFailure("deceive: the logits do not depend on x") }
        return LossGradient(loss: loss.loss, gradient: slope)
    }

    /// The rows of the images' observables that the discriminator reads, and the gradients at the images of the losses on observables.
    private func observe(
        _ images: Tensor, _ draws: DistillationDraws, _ networks: Networks
    ) -> (rows: Tensor?, slopes: [StudentLoss: Tensor]) {
        var (read, slopes) = (Tensor?.none, [StudentLoss: Tensor]())
        if let observables, let draw = draws.observables {
            let (rows, gradient) = observables.observe(images, draws.condition)
            slopes[.observables] = critic.observableHead.map { head in
                gradient(
                    deceive(rows, weight: 1) {
                        head(observables.decorrelated($0), noise: draw.generatedNoise, .frozen(networks.critic))
                    }.gradient)
            }
            if covers { slopes[.coverage] = gradient(energyDistance(rows, to: draw.real).gradient) }
            read = rows
        }
        if let parts = observables?.parts, let draw = draws.parts, let head = critic.partHead {
            let ((rows, gradient), tape) = (parts.observe(images, draws.condition), Tape())
            let copy = tape.input(rows)
            tape.backward(
                PartHead.loss(head.margins(of: copy, draw, .frozen(networks.critic)), .generated, weight: 1).seeds)
            (read, slopes[.observables]) = (rows, copy.slot?.gradient.map(gradient))
        }
        return (read, slopes.mapValues(withoutOutliers))
    }

    /// Shortens the gradients of single images to ten times the median. That of a logarithm has no bound.
    private func withoutOutliers(_ gradient: Tensor) -> Tensor {
        let norms = squaredNorms(gradient).map { Float($0.squareRoot()) }
        let most = 10 * norms.sorted()[norms.count / 2]
        return scale(Variable(gradient), bySample: norms.map { $0 > most ? most / $0 : 1 }).value
    }

    /// Adds the gradient of `weight` times the distance between the student's images and the teacher's for the same
    /// noise to `gradient`; returns the distance.
    package func regressionGradient(
        _ pairs: NoiseImagePairs, _ student: NetworkWeights, weight: Float, distance: ImageDistance, gradient: Tensor
    ) -> Float {
        let tape = Tape()
        let input =
            pairs.call > 0
            ? pairs.noise : sampler.input(ofCall: 0, student, condition: pairs.condition) { _ in pairs.noise }
        let images = sampler(
            input, call: pairs.call, condition: pairs.condition, .tracked(student, on: tape, gradient: gradient))
        let loss = distance(images.value, pairs.images)
        let slope = scale(Variable(loss.gradient), bySample: [Float](repeating: weight, count: pairs.condition.count))
            .value
        tape.backward([(images, slope)])
        return loss.loss
    }

    /// The student's images on a critic-only step, without gradient.
    package func images(_ draws: DistillationDraws, _ networks: Networks) -> Tensor {
        let input = studentInput(draws, networks.student)
        return denoiser.decided(
            sampler(input, call: draws.student.call, condition: draws.condition, .frozen(networks.student))
        ).value
    }

    /// The start of the student's call in this step. It is a constant, so no gradient flows into the earlier calls.
    package func studentInput(_ draws: DistillationDraws, _ student: NetworkWeights) -> Tensor {
        switch draws.student {
        case .rollout(let noises):
            sampler.input(ofCall: draws.student.call, student, condition: draws.condition) { noises[$0] }
        case .noisedImages(let call, let noise):
            sampler.noised(draws.realImages, toCall: call, noise: noise)
        case .computed(_, let input): input
        }
    }

    /// Adds the gradient of L_denoising + w L_D by the critic's weights, head included, to `gradient`. Losses without
    /// draws are left out. This completes the gradient: nothing may be added to it afterwards.
    ///
    /// `observedRows` are those of the images, if they are known already. With the `discriminatorWeights` of an earlier result,
    /// the gradient of all others is complete after the denoising loss.
    package func criticGradient(
        _ draws: DistillationDraws, images: Tensor, observedRows: Tensor? = nil, _ networks: Networks, gradient: Tensor,
        discriminatorWeights: RangeSet<Int>? = nil
    ) -> CriticResult {
        let tape = Tape()
        let weights = BoundWeights.tracked(networks.critic, on: tape, gradient: gradient)
        let observableLoss = observableHeadLoss(draws, images: images, rows: observedRows, weights, tape)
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
                denoisingLoss: denoisingLoss, adversarialLoss: nil, realLogit: nil, generatedLogit: nil,
                observableLoss: observableLoss)
        }
        var used = RangeSet<Int>()
        func judge(
            _ images: Tensor, _ condition: Condition, _ draw: NoiseDraw, _ target: AdversarialTarget
        ) -> (loss: Float, meanLogit: Float) {
            let sigma = draw.sigmas(schedule)
            let noisy = noised(Variable(images), sigma: sigma, noise: draw.noise)
            let logits = critic.logits(
                noisy, sigma: sigma, condition: condition, call: draws.student.call, weights)
            let loss = adversarialLoss(logits.value, target, weight: criticGANWeight)
            used = tape.usedWeights
            tape.backward([(logits, loss.gradient)], laterWeights: target == .generated ? RangeSet() : used)
            return (loss.loss, mean(logits.value))
        }
        let onReal = judge(draws.realImages, draws.realCondition, real, .real)
        let onGenerated = judge(images, draws.condition, fake, .generated)
        return CriticResult(
            denoisingLoss: denoisingLoss, adversarialLoss: onReal.loss + onGenerated.loss,
            realLogit: onReal.meanLogit, generatedLogit: onGenerated.meanLogit, observableLoss: observableLoss,
            discriminatorWeights: used.isEmpty ? nil : used)
    }

    /// Trains the head that reads observables, if there is one.
    private func observableHeadLoss(
        _ draws: DistillationDraws, images: Tensor, rows: Tensor?, _ weights: BoundWeights, _ tape: Tape
    ) -> Float? {
        if let parts = observables?.parts, let draw = draws.parts, let head = critic.partHead {
            let generated = Variable(rows ?? parts.observe(images, draws.condition).rows)
            let (loss, seeds) = PartHead.loss(
                head.margins(of: generated, draw, weights), .real, weight: criticGANWeight)
            tape.backward(seeds)
            // The other head's has a term for each side.
            return 2 * loss
        }
        guard let observables, let draw = draws.observables, let head = critic.observableHead else { return nil }
        func judge(_ rows: Tensor, _ noise: Tensor, _ target: AdversarialTarget) -> Float {
            let logits = head(observables.decorrelated(Variable(rows)), noise: noise, weights)
            let loss = adversarialLoss(logits.value, target, weight: criticGANWeight)
            tape.backward([(logits, loss.gradient)])
            return loss.loss
        }
        return judge(draw.real, draw.realNoise, .real)
            + judge(rows ?? observables.rows(of: images, draws.condition), draw.generatedNoise, .generated)
    }

    private func mean(_ x: Tensor) -> Float { x.buffer.reduce(0, +) / Float(x.count) }
}
