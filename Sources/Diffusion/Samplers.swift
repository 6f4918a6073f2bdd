package import DMDTensors
import Glibc

/// Draws with a distilled student, as its ``StudentForm`` says.
///
/// The caller gives the noise of each call by its number. It has unit variance and the images' shape.
package struct StudentSampler: Sendable {
    private let denoiser: Denoiser
    private let form: StudentForm
    private let guidance: Float

    /// `guidance` is the scale of ``Denoiser/guided(_:sigma:condition:scale:_:)``; few students need it.
    package init(denoiser: Denoiser, sigmas: [Float], guidance: Float = 1) {
        (self.denoiser, form, self.guidance) = (denoiser.ofStudent, StudentForm(denoiser, sigmas: sigmas), guidance)
    }

    /// The noise level of each call, in units of pixel value in -1...1.
    package var sigmas: [Float] { form.sigmas }

    /// The network calls for one image.
    package var networkCalls: Int { sigmas.count * (guidance == 1 ? 1 : 2) }

    /// Draws images. `progress` is called after each network call. Shapes: the noise and the result `[N, H, W, C]`.
    package func sample(
        _ student: NetworkWeights, condition: Condition, noise: (Int) -> Tensor, progress: () -> Void = {}
    ) -> Tensor {
        let (last, first) = (sigmas.count - 1, noise(0))
        let condition = denoiser.condition(condition, ofNoise: first)
        let input = input(
            ofCall: last, student, condition: condition, noise: { $0 == 0 ? first : noise($0) }, progress: progress)
        defer { progress() }
        return callAsFunction(input, call: last, condition: condition, .frozen(student)).value
    }

    /// The input of call `call`: the result of the calls before it, made without gradient. For call 0 it is pure noise.
    package func input(
        ofCall call: Int, _ student: NetworkWeights, condition: Condition, noise: (Int) -> Tensor,
        progress: () -> Void = {}
    ) -> Tensor {
        var x = denoiser.addingBaseline(to: start(Variable(noise(0))), condition).value
        for previous in 0..<call {
            let images = callAsFunction(x, call: previous, condition: condition, .frozen(student))
            x = noised(images.value, toCall: previous + 1, noise: noise(previous + 1))
            progress()
        }
        return x
    }

    /// Makes one call as part of a computation, and returns its images. `x` must have the call's noise level.
    package func callAsFunction(_ x: Tensor, call: Int, condition: Condition, _ student: BoundWeights) -> Variable {
        let images = denoiser.guided(
            Variable(x), sigma: level(call, condition.count), condition: condition, scale: guidance, student)
        return denoiser.studentRange.map { denoiser.completed(clipped(images, to: $0, leak: 0.02), condition) }
            ?? images
    }

    /// Images noised to the level of a call.
    private func noised(_ images: Tensor, toCall call: Int, noise: Tensor) -> Tensor {
        DMDDiffusion.noised(Variable(images), sigma: level(call, images.shape[0]), noise: noise).value
    }

    private func start(_ z: Variable) -> Variable {
        let (count, patterns) = (z.shape[0], form.patterns)
        let white = scale(z, bySample: [Float](repeating: form.calls[0].noise, count: count))
        guard let width = patterns.first?.direction.count else { return white }
        let rows = patterns.flatMap { pattern in pattern.direction.map { pattern.gain * $0 } }
        let amounts = linear(
            reshape(z, Shape(count, width)),
            weight: Variable(Tensor(rows, Shape(patterns.count, width))),
            bias: Variable(Tensor(patterns.map(\.mean), Shape(patterns.count))))
        let columns = (0..<width).flatMap { place in patterns.map { $0.direction[place] } }
        let coloured = linear(amounts, weight: Variable(Tensor(columns, Shape(width, patterns.count))), bias: nil)
        return add(white, reshape(coloured, z.shape))
    }

    private func level(_ call: Int, _ count: Int) -> [Float] { [Float](repeating: sigmas[call], count: count) }
}

/// Draws images with a teacher. Equal noise gives equal images.
package protocol TeacherSampler: Sendable {
    /// The network calls for one image. Guidance doubles them. Levels that fall on one step of a short schedule save some.
    var networkCalls: Int { get }

    /// Draws images from unit noise. The sampler also steps to the noise levels `stops`, descending, and passes its
    /// state there to `atStop`. Shapes: noise, states and result `[N, H, W, C]`.
    func sample(
        _ denoiser: Denoiser, _ weights: NetworkWeights, noise: Tensor, condition: Condition, stops: [Float],
        atStop: (Tensor) -> Void
    ) -> Tensor
}

extension TeacherSampler {
    /// The same without stops. If the network reads clusters, the noise chooses them.
    package func sample(
        _ denoiser: Denoiser, _ weights: NetworkWeights, noise: Tensor, condition: Condition
    ) -> Tensor {
        let condition = denoiser.condition(condition, ofNoise: noise)
        return sample(denoiser, weights, noise: noise, condition: condition, stops: []) { _ in }
    }
}

/// EDM's deterministic second-order sampler (Karras et al. 2022, algorithm 1).
package struct HeunSampler: TeacherSampler {
    /// The number of steps. An image is denoised 2 * steps - 1 times.
    package let steps: Int
    /// The scale of ``Denoiser/guided(_:sigma:condition:scale:_:)``; 1 means no guidance.
    package let guidance: Float
    /// Asked before each step. After a no, the images stay unfinished.
    package var isWanted: @Sendable () -> Bool = { true }

    /// Traps: with fewer than two steps.
    package init(steps: Int, guidance: Float = 1) {
        precondition(steps >= 2, "HeunSampler: \(steps) steps")
        (self.steps, self.guidance) = (steps, guidance)
    }

    package var networkCalls: Int { (2 * steps - 1) * (guidance == 1 ? 1 : 2) }

    package func sample(
        _ denoiser: Denoiser, _ weights: NetworkWeights, noise: Tensor, condition: Condition, stops: [Float],
        atStop: (Tensor) -> Void
    ) -> Tensor {
        let count = noise.shape[0]
        let bound = BoundWeights.frozen(weights)
        func each(_ value: Float) -> [Float] { [Float](repeating: value, count: count) }
        func denoised(_ x: Variable, _ sigma: Float) -> Variable {
            denoiser.guided(x, sigma: each(sigma), condition: condition, scale: guidance, bound)
        }
        let sigmas = Set(denoiser.schedule.samplingSigmas(steps).map(denoiser.known) + stops).sorted(by: >)
        var x = denoiser.start(noise, sigma: each(sigmas[0]))
        for (sigma, next) in zip(sigmas, sigmas.dropFirst() + [0]) {
            guard isWanted() else { break }
            if stops.contains(sigma) { atStop(x.value) }
            // dx/ds = (x - D) / s; Euler to the next level, x + (next - s) dx/ds, as a blend of x and D.
            let first = denoised(x, sigma)
            let ratio = next / sigma
            let euler = blend(x, each(ratio), first, each(1 - ratio))
            if next > 0 {
                let second = denoised(euler, next)
                // Heun: the mean of both slopes, (x - D1) / s and (e - D2) / next.
                let half = (next - sigma) / 2
                let slopes = blend(
                    blend(x, each(1 / sigma), first, each(-1 / sigma)), each(half),
                    blend(euler, each(1 / next), second, each(-1 / next)), each(half))
                x = add(x, slopes)
            } else {
                x = euler
            }
        }
        return x.value
    }
}

/// Heun's method on the path cos θ x0 + sin θ d eps, with even steps in θ = atan(s / d) and d = sigmaData (Lu and Song 2025,
/// TrigFlow).
///
/// Normal data with the deviation d do not move along this path, so few steps suffice for data that are nearly such. In sigma
/// their path is curved, and ``HeunSampler`` with 18 steps makes them 5% too wide.
package struct TrigFlowSampler: TeacherSampler {
    private let steps: Int
    private let guidance: Float

    /// The arguments are those of ``HeunSampler``.
    package init(steps: Int, guidance: Float = 1) {
        precondition(steps >= 2, "TrigFlowSampler: \(steps) steps")
        (self.steps, self.guidance) = (steps, guidance)
    }

    package var networkCalls: Int { HeunSampler(steps: steps, guidance: guidance).networkCalls }

    package func sample(
        _ denoiser: Denoiser, _ weights: NetworkWeights, noise: Tensor, condition: Condition, stops: [Float],
        atStop: (Tensor) -> Void
    ) -> Tensor {
        let path = AnglePath(denoiser: denoiser, weights: weights, condition: condition, guidance: guidance)
        let top = denoiser.schedule.samplingSigmas(steps)[0]
        let levels = (1..<steps).map { Float(path.deviation * tan(path.angle(top) * Double($0) / Double(steps))) }
        let sigmas = Set([top] + levels.map(denoiser.known) + stops).sorted(by: >)
        var y = path.start(noise)
        for (sigma, next) in zip(sigmas, sigmas.dropFirst() + [0]) {
            if stops.contains(sigma) { atStop(path.noisy(y, sigma).value) }
            let (step, first) = (path.angle(next) - path.angle(sigma), path.slope(y, sigma))
            let euler = blend(y, path.each(1), first, path.each(step))
            y = next > 0 ? blend(y, path.each(1), add(first, path.slope(euler, next)), path.each(step / 2)) : euler
        }
        return path.noisy(y, 0).value
    }
}

/// The method of Adams and Bashforth on the path of ``TrigFlowSampler``: second order with one call a step.
///
/// Its levels are quantiles of a distribution of ln sigma that is half as wide again as the teacher's in training. So it has steps
/// where rare, strong features are decided, far above the deviation of the data.
///
/// Formula, with the slope v of that sampler and the step h: y' = y + h (v + (v - v₋) h / (2 h₋)), where ₋ is the step before.
package struct MultistepSampler: TeacherSampler {
    private let levels: [Float]
    private let guidance: Float

    /// `logSigma` is the normal distribution of ln sigma in the teacher's training. Traps: with fewer than two steps.
    package init(steps: Int, guidance: Float = 1, logSigma: (mean: Double, deviation: Double)) {
        precondition(steps >= 2, "MultistepSampler: \(steps) steps")
        // A logistic distribution is near the normal one, and has simple quantiles.
        levels = (1..<steps).map {
            Float(exp(logSigma.mean + 1.5 * logSigma.deviation * log(Double($0) / Double(steps - $0)) / 1.7))
        }
        self.guidance = guidance
    }

    package var networkCalls: Int { (levels.count + 1) * (guidance == 1 ? 1 : 2) }

    package func sample(
        _ denoiser: Denoiser, _ weights: NetworkWeights, noise: Tensor, condition: Condition, stops: [Float],
        atStop: (Tensor) -> Void
    ) -> Tensor {
        let path = AnglePath(denoiser: denoiser, weights: weights, condition: condition, guidance: guidance)
        var top = denoiser.schedule.samplingSigmas(2)[0]
        // An error in predicted noise enters the image times sigma, so the first step must not be long.
        if denoiser.preconditioning.prediction.magnifiesErrors {
            top = denoiser.known(min(top, 3 * levels[levels.count - 1]))
        }
        let own = levels.map(denoiser.known).filter { $0 < top }.apart(from: stops)
        let sigmas = Set([top] + own + stops).sorted(by: >)
        var y = path.start(noise)
        var before: (slope: Variable, step: Double)?
        for (sigma, next) in zip(sigmas, sigmas.dropFirst() + [0]) {
            if stops.contains(sigma) { atStop(path.noisy(y, sigma).value) }
            let (step, slope) = (path.angle(next) - path.angle(sigma), path.slope(y, sigma))
            let mean = before.map {
                let share = min(1, step / (2 * $0.step))
                return blend(slope, path.each(1 + share), $0.slope, path.each(-share))
            }
            y = blend(y, path.each(1), mean ?? slope, path.each(step))
            before = (slope, step)
        }
        return path.noisy(y, 0).value
    }
}

/// The path y = x cos θ of a teacher's samples, with θ = atan(s / sigmaData). With a baseline, x is measured from it, and its
/// deviation takes the place of sigmaData.
private struct AnglePath {
    let denoiser: Denoiser, weights: NetworkWeights, condition: Condition, guidance: Float

    var deviation: Double { Double(denoiser.baseline?.deviation ?? denoiser.preconditioning.sigmaData) }
    func each(_ value: Double) -> [Float] { [Float](repeating: Float(value), count: condition.count) }
    func angle(_ sigma: Float) -> Double { atan(Double(sigma) / deviation) }
    func start(_ noise: Tensor) -> Variable { scale(Variable(noise), bySample: each(deviation)) }
    /// x at a level.
    func noisy(_ y: Variable, _ sigma: Float) -> Variable {
        denoiser.addingBaseline(to: scale(y, bySample: each(1 / cos(angle(sigma)))), condition)
    }

    /// dy/dθ = (y cos θ - D) / sin θ.
    func slope(_ y: Variable, _ sigma: Float) -> Variable {
        let denoised = denoiser.guided(
            noisy(y, sigma), sigma: each(Double(sigma)), condition: condition, scale: guidance, .frozen(weights))
        let target = denoiser.addingBaseline(to: denoised, condition, times: -1)
        return blend(y, each(1 / tan(angle(sigma))), target, each(-1 / sin(angle(sigma))))
    }
}

/// What raises a sampler's order to two (Lu et al. 2022): a step aims at the denoised value that is expected in its middle.
///
/// Formula: D + (D - D₋) ln(s/s') / (2 ln(s₋/s)), where ₋ is the step before. The first step and a step to 0 keep D.
private struct Extrapolation {
    private var before: (sigma: Float, clean: Variable)?

    mutating func target(for clean: Variable, from sigma: Float, to next: Float) -> Variable {
        defer { before = (sigma, clean) }
        guard next > 0, let before else { return clean }
        let shares = [Float](repeating: log(sigma / next) / (2 * log(before.sigma / sigma)), count: clean.shape[0])
        return blend(clean, shares.map { 1 + $0 }, before.clean, shares.map { -$0 })
    }
}

/// The deterministic sampler of Song et al. 2021 ("Denoising diffusion implicit models"): one call of the network at
/// each noise level, two with guidance. On the linear path of flow matching it is Euler's method.
///
/// Formula, for x = x0 + s eps: x' = D + s'/s (x - D), with D = D(x; s).
package struct DDIMSampler: Sendable {
    private let sigmas: [Float]
    private let guidance: Float
    private let extrapolates: Bool

    /// The last of the descending `sigmas` is the noise that remains. It is the smallest that the network knows, or 0.
    /// `guidance` is the scale of ``Denoiser/guided(_:sigma:condition:scale:_:)``.
    ///
    /// `extrapolates` makes it DPM-Solver++ 2M.
    ///
    /// Traps: if the list does not descend strictly, or has fewer than two levels.
    package init(sigmas: [Float], guidance: Float = 1, extrapolates: Bool = false) {
        precondition(
            sigmas.count > 1 && zip(sigmas, sigmas.dropFirst()).allSatisfy { $0 > $1 },
            "DDIMSampler: the noise levels \(sigmas) do not descend")
        (self.sigmas, self.guidance, self.extrapolates) = (sigmas, guidance, extrapolates)
    }

    /// Images from unit noise. After each step, `progress` gets the level that was reached, and x. Shapes: noise, x and the
    /// result `[N, H, W, C]`.
    package func sample(
        _ denoiser: Denoiser, _ weights: NetworkWeights, noise: Tensor, condition: Condition,
        progress: (_ sigma: Float, _ x: Tensor) -> Void = { _, _ in }
    ) -> Tensor {
        let start = denoiser.start(noise, sigma: [Float](repeating: sigmas[0], count: noise.shape[0]))
        return sample(denoiser, weights, from: start, condition: condition, progress: progress)
    }

    fileprivate func sample(
        _ denoiser: Denoiser, _ weights: NetworkWeights, from start: Variable, condition: Condition,
        progress: (_ sigma: Float, _ x: Tensor) -> Void
    ) -> Tensor {
        func each(_ value: Float) -> [Float] { [Float](repeating: value, count: start.shape[0]) }
        var x = start
        var history = Extrapolation()
        for (sigma, next) in zip(sigmas, sigmas.dropFirst()) {
            let clean = denoiser.guided(
                x, sigma: each(sigma), condition: condition, scale: guidance, .frozen(weights))
            let target = extrapolates ? history.target(for: clean, from: sigma, to: next) : clean
            x = blend(x, each(next / sigma), target, each(1 - next / sigma))
            progress(next, x.value)
        }
        // If some noise remains, the images get the scale of the network's input.
        let rest = sigmas[sigmas.count - 1]
        return rest > 0 ? scale(x, bySample: each(denoiser.preconditioning.input(rest))).value : x.value
    }
}

/// ``DDIMSampler`` at evenly spaced indices of the schedule, from the last one down ("trailing" in diffusers).
package struct EvenDDIMSampler: TeacherSampler {
    private let steps: Int
    private let guidance: Float

    /// Traps: with fewer than one step, or more than the schedule has levels.
    package init(steps: Int, guidance: Float = 1) {
        precondition((1...NoiseSchedule.levels).contains(steps), "EvenDDIMSampler: \(steps) steps")
        (self.steps, self.guidance) = (steps, guidance)
    }

    package var networkCalls: Int { steps * (guidance == 1 ? 1 : 2) }

    package func sample(
        _ denoiser: Denoiser, _ weights: NetworkWeights, noise: Tensor, condition: Condition, stops: [Float],
        atStop: (Tensor) -> Void
    ) -> Tensor {
        let levels = denoiser.schedule.sigmas((1...steps).map { $0 * NoiseSchedule.levels / steps - 1 })
        let sigmas = Set(levels + stops).sorted(by: >)
        if stops.contains(sigmas[0]) {
            atStop(denoiser.start(noise, sigma: [Float](repeating: sigmas[0], count: noise.shape[0])).value)
        }
        return DDIMSampler(sigmas: sigmas + [0], guidance: guidance)
            .sample(denoiser, weights, noise: noise, condition: condition) { if stops.contains($0) { atStop($1) } }
    }
}

/// DPM-Solver++ 2M at the levels of Karras et al. 2022. Its error does not grow where data are much narrower than their deviation,
/// so it keeps the fine structure of data that are not whitened.
package struct DPMSolverSampler: TeacherSampler {
    private let steps: Int
    private let guidance: Float
    private let logSigma: (mean: Double, deviation: Double)

    /// The arguments are those of ``MultistepSampler``.
    package init(steps: Int, guidance: Float = 1, logSigma: (mean: Double, deviation: Double)) {
        precondition(steps >= 2, "DPMSolverSampler: \(steps) steps")
        (self.steps, self.guidance, self.logSigma) = (steps, guidance, logSigma)
    }

    package var networkCalls: Int { steps * (guidance == 1 ? 1 : 2) }

    package func sample(
        _ denoiser: Denoiser, _ weights: NetworkWeights, noise: Tensor, condition: Condition, stops: [Float],
        atStop: (Tensor) -> Void
    ) -> Tensor {
        func level(_ deviations: Double) -> Double { max(1e-12, exp(logSigma.mean + deviations * logSigma.deviation)) }
        // Pure noise lacks the data's mean and strongest patterns, so the start must be far above them.
        let top = min(level(3), Double(denoiser.schedule.samplingSigmas(2)[0]))
        let bottom = max(level(-3.5), Double(denoiser.known(Float(level(-3.5)))))
        let own = KarrasSchedule(sigmaMin: min(bottom, top / 10), sigmaMax: top, levels: steps).descending
        let sigmas = Set(own.map(denoiser.known).apart(from: stops) + stops).sorted(by: >)
        let start = denoiser.addingBaseline(to: scale(Variable(noise), by: sigmas[0]), condition)
        if stops.contains(sigmas[0]) { atStop(start.value) }
        return DDIMSampler(sigmas: sigmas + [0], guidance: guidance, extrapolates: true)
            .sample(denoiser, weights, from: start, condition: condition) { if stops.contains($0) { atStop($1) } }
    }
}

/// The ancestral sampler of Ho et al. 2020, which adds new noise in each step, and so forgets its earlier errors. With a corrector, it is
/// the predictor-corrector sampler of Song et al. 2021. The first noise of an image is the seed of its later noise.
///
/// Formula, with q = s'/s: x' = D + q² (x - D) + s' √(1 - q²) z. Before that, the corrector takes a step of Langevin's
/// dynamics, x + 2 r² (D - x) + 2 r s z, where r is the ratio of signal to noise.
///
/// If it `extrapolates`, it is SDE-DPM-Solver++ 2M. With 20 steps, normal data then get 1.1 of their variance, in place of 0.7.
package struct AncestralSampler: TeacherSampler {
    private let steps: Int
    private let guidance: Float
    private let logSigma: (mean: Double, deviation: Double)
    private let corrects: Bool, extrapolates: Bool

    private static let signalToNoise: Float = 0.2

    /// The other arguments are those of ``MultistepSampler``.
    package init(
        steps: Int, guidance: Float = 1, logSigma: (mean: Double, deviation: Double), corrects: Bool = false,
        extrapolates: Bool = false
    ) {
        precondition(steps >= 2, "AncestralSampler: \(steps) steps")
        (self.steps, self.guidance, self.logSigma) = (steps, guidance, logSigma)
        (self.corrects, self.extrapolates) = (corrects, extrapolates)
    }

    package var networkCalls: Int { steps * (corrects ? 2 : 1) * (guidance == 1 ? 1 : 2) }

    package func sample(
        _ denoiser: Denoiser, _ weights: NetworkWeights, noise: Tensor, condition: Condition, stops: [Float],
        atStop: (Tensor) -> Void
    ) -> Tensor {
        let span = exp(logSigma.mean - 3.5 * logSigma.deviation)...exp(logSigma.mean + 3 * logSigma.deviation)
        let ends = span.clamped(to: denoiser.schedule.range)
        let own = KarrasSchedule(sigmaMin: ends.lowerBound, sigmaMax: ends.upperBound, levels: steps).descending
        let sigmas = Set(own.map(denoiser.known).apart(from: extrapolates ? stops : []) + stops).sorted(by: >)
        let streams = (0..<condition.count).map { image in
            let seed = noise.samples(image..<image + 1).elements.prefix(2).reduce(UInt64(0)) {
                $0 << 32 | UInt64($1.bitPattern)
            }
            return RandomStream(seed: seed, purpose: .samplerNoise)
        }
        func each(_ value: Float) -> [Float] { streams.map { _ in value } }
        var (x, moves) = (denoiser.addingBaseline(to: scale(Variable(noise), by: sigmas[0]), condition), 0)
        var history = Extrapolation()
        func denoised(_ sigma: Float) -> Variable {
            denoiser.guided(x, sigma: each(sigma), condition: condition, scale: guidance, .frozen(weights))
        }
        func move(to clean: Variable, keeping kept: Float, adding deviation: Float) {
            let fresh = streams.flatMap { $0.normal(denoiser.shape(1), step: moves, firstSample: 0).elements }
            x = noised(
                blend(x, each(kept), clean, each(1 - kept)), sigma: each(deviation), noise: Tensor(fresh, noise.shape))
            moves += 1
        }
        for (sigma, next) in zip(sigmas, sigmas.dropFirst() + [0]) {
            if stops.contains(sigma) { atStop(x.value) }
            let (r, kept) = (Self.signalToNoise, next * next / (sigma * sigma))
            if corrects { move(to: denoised(sigma), keeping: 1 - 2 * r * r, adding: 2 * r * sigma) }
            let clean = denoised(sigma)
            let target = extrapolates ? history.target(for: clean, from: sigma, to: next) : clean
            move(to: target, keeping: kept, adding: next * (1 - kept).squareRoot())
        }
        return x.value
    }
}

extension [Float] {
    /// A step that is much shorter than the next would spoil the difference that a multistep method takes.
    fileprivate func apart(from stops: [Float]) -> Self {
        filter { level in stops.allSatisfy { abs(log(level / $0)) > 0.1 } }
    }
}
