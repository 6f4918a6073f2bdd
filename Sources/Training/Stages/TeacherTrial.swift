import DMDConfiguration
package import DMDDatasets
package import DMDDiffusion
import DMDFiles
import DMDModels
import DMDTensors

/// Tries at each noise level whether a teacher denoises better than is possible without a network.
///
/// Two denoisers need no network, but only the first moments of the data:
/// - The first returns the mean image m_p for every input. Its error is v_p, the mean over pixels of their variance.
/// - The second draws the noisy image towards the mean m of all values: m + g (x - m). With the variance v of all
///   values, Wiener's gain is g = v / (v + s²), and the error is v s² / (v + s²).
///
/// The first is good under much noise, the second under little. A network that has learnt anything is better than both
/// in between, and nowhere worse. All three see the same noise, so most of the chance cancels in the difference. The
/// rest is estimated from its spread over images.
package struct TeacherTrial {
    /// The result at one noise level.
    package struct Level {
        package let sigma: Float
        /// The teacher's mean squared error, divided by the smaller error of the two other denoisers; below 1 is
        /// better.
        package let ratio: Double
        /// The difference of both errors in standard errors; below 0 is better.
        let deviations: Double
        /// The denoiser it was compared with.
        let rival: String
    }

    /// Differences of fewer standard errors than this count as chance.
    static let chance = 3.0

    /// What is wrong with a teacher.
    package enum Fault: Sendable, Equatable {
        case notNumber(sigma: Float)
        /// `rival` is better than the teacher at this level.
        case worse(sigma: Float, rival: String)
        /// The teacher is better at no level.
        case untrained
    }

    private let denoiser: Denoiser
    private let weights: NetworkWeights
    private let images: LabelledExamples
    private let order: SampleOrder
    private let seed: UInt64
    /// Images that are tried, and how many go through the network at a time.
    private let count: Int, batch: Int

    private let spread: PixelSpread
    /// The mean image.
    private let mean: [Double]

    /// The teacher will be tried on the first images of the run's order: `fewest` of them, or more if they are tiny. Each large
    /// image takes seconds, so only 8 of these are tried.
    package init(_ teacher: FrozenTeacher, _ images: LabelledExamples, seed: UInt64, batch: Int, fewest: Int = 128) {
        (denoiser, weights) = (teacher.denoiser, teacher.weights)
        (self.images, self.seed, self.batch) = (images, seed, batch)
        order = SampleOrder(seed: seed, count: images.count)
        let size = images.elementCount
        count = min(size > 4096 ? 8 : max(fewest, 4096 / size), images.count)
        spread = PixelSpread(images.pixels, images.batch.condition, drawnBy: teacher.denoiser)
        mean = (0..<size).map { entry in
            let drawn = (0..<images.count).filter { teacher.denoiser.mask?.isDrawn(entry, images.numbers[$0]) ?? true }
            return drawn.reduce(0) { $0 + Double(images.pixels[$1 * size + entry]) / Double(drawn.count) }
        }
    }

    /// Tries these noise levels.
    package func run(sigmas: [Float]) -> (levels: [Level], fault: Fault?) {
        let levels = sigmas.enumerated().map { level(at: $1, number: $0) }
        if let broken = levels.first(where: { !$0.ratio.isFinite }) { return (levels, .notNumber(sigma: broken.sigma)) }
        if let worst = levels.filter({ $0.deviations > Self.chance }).max(by: { $0.ratio < $1.ratio }) {
            return (levels, .worse(sigma: worst.sigma, rival: worst.rival))
        }
        return (levels, levels.contains { $0.deviations < -Self.chance } ? nil : .untrained)
    }

    private func level(at sigma: Float, number: Int) -> Level {
        var teacher: [Double] = [], shrunk: [Double] = [], average: [Double] = []
        let gain = spread.variance / (spread.variance + Double(sigma) * Double(sigma))
        let stream = RandomStream(seed: seed, purpose: .checkNoise)
        for first in stride(from: 0, to: count, by: batch) {
            let tried = (first..<min(first + batch, count)).map { order.sample(at: $0).index }
            let (clean, known) = images.examples(tried).batch
            let condition = denoiser.condition(known, ofExamples: clean, weights, seed: seed, firstSample: first)
            let levels = [Float](repeating: sigma, count: condition.count)
            let noisy = noised(
                Variable(clean), sigma: levels, noise: stream.normal(clean.shape, step: number, firstSample: first))
            let denoised = denoiser(noisy, sigma: levels, condition: condition, .frozen(weights)).value
            teacher += errors(clean, condition) { Double(denoised.pointer[$0]) }
            shrunk += errors(clean, condition) { spread.mean + gain * (Double(noisy.value.pointer[$0]) - spread.mean) }
            average += errors(clean, condition) { mean[$0 % mean.count] }
        }
        let isShrunk = shrunk.reduce(0, +) < average.reduce(0, +)
        let rival = isShrunk ? shrunk : average
        let (difference, variance) = zip(teacher, rival).map { $0 - $1 }.sampleMoments
        let standardError = (variance / Double(count)).squareRoot()
        return Level(
            sigma: sigma, ratio: teacher.reduce(0, +) / rival.reduce(0, +),
            // Without any spread, only the sign of the difference counts.
            deviations: difference == 0 ? 0 : difference / max(standardError, abs(difference) * 1e-9),
            rival: isShrunk ? "the shrunk noisy image" : "the mean image")
    }

    /// The mean squared error of each image.
    private func errors(_ clean: Tensor, _ condition: Condition, _ estimate: (Int) -> Double) -> [Double] {
        let size = clean.shape.countPerSample
        return (0..<clean.shape[0]).map { n in
            (n * size..<(n + 1) * size).reduce(0.0) { sum, index in
                guard denoiser.mask?.isDrawn(index % size, condition.numbers[n]) ?? true else { return sum }
                let difference = estimate(index) - Double(clean.pointer[index])
                return sum + difference * difference
            } / Double(size)
        }
    }
}

extension FrozenTeacher {
    /// The quantity that the network really predicts. Nil if it is the assumed one, or if the teacher is no better with
    /// another.
    package func otherPrediction(
        on images: LabelledExamples, sigmas: [Float], seed: UInt64, batch: Int, fewest: Int = 128
    ) -> Prediction? {
        let assumed = denoiser.preconditioning
        let others: [Prediction: Prediction] = [.epsilon: .v, .v: .epsilon]
        guard let other = others[assumed.prediction] else { return nil }
        let preconditioning = Preconditioning(
            prediction: other, schedule: assumed.schedule, sigmaData: assumed.sigmaData)
        let teacher = FrozenTeacher(
            denoiser: Denoiser(denoiser.backbone, preconditioning, imageShape: denoiser.imageShape), weights: weights)
        let trial = TeacherTrial(teacher, images, seed: seed, batch: batch, fewest: fewest)
        return trial.run(sigmas: sigmas).fault == nil ? other : nil
    }
}

extension RunConfiguration {
    /// What to do if the given teacher predicts another quantity than its folder says.
    package func advice(toName prediction: Prediction) -> String {
        let isDescribed = network.backbone.family.isReadFromFolder
        return "the network predicts \(prediction == .v ? "v" : "the noise"); set "
            + (isDescribed
                ? "prediction_type to \(prediction == .v ? "v_prediction" : "epsilon") in its scheduler_config.json"
                : "network.prediction to \(prediction.rawValue)")
    }
}
