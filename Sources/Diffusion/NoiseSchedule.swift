package import DMDTensors
import Glibc

/// The noise levels that a network knows: 1000, by index, from the smallest up.
///
/// A process x_t = alpha x0 + sigma eps, divided by alpha, is x0 + s eps with s = sigma / alpha. In the whole project,
/// "sigma" means this s. So losses, samplers and students do not depend on the process. ``Preconditioning`` decides
/// what the network itself sees.
package struct NoiseSchedule: Sendable {
    /// x0 + s eps, s from 0.002 to 80 as in ``KarrasSchedule``.
    package static let karras = NoiseSchedule(.karras)
    /// The same for a network that is told s.
    static let sigmas = NoiseSchedule(.karras, time: .sigma)
    /// √ā x0 + √(1 - ā) eps: the schedule of Stable Diffusion v1.5 and XL.
    package static let stableDiffusion = NoiseSchedule(.stableDiffusion)
    /// The same with the schedule of Ho et al. 2020.
    package static let ddpm = NoiseSchedule(.ddpm)
    /// The same with the schedule of Nichol and Dhariwal 2021.
    package static let cosine = NoiseSchedule(.cosine)
    /// (1 - t) x0 + t eps, t = (index + ½) / 1000: the linear path of flow matching, without its ends.
    package static let flow = NoiseSchedule(.flow)

    package static let levels = 1000

    /// s of noise without an image, t = 1 of the linear path. The true value is infinite. With this one, float32 rounds
    /// the image away, and its squares are still finite.
    package static let pureNoise: Float = 1e9

    private enum Name: String {
        case karras, stableDiffusion, ddpm, cosine, flow
        /// The beta of each step follows.
        case betas
    }

    /// How a network is told the noise level.
    package enum Time: String, Sendable {
        /// The step, from 0; in `flow` 1000 t.
        case index
        /// The index divided by the number of steps, and 1 minus that.
        case fraction, remaining
        /// s, the deviation of the noise in the network's input, and -2 ln s.
        case sigma, deviation, logSNR
    }

    /// The name, then the parameters that are not the usual ones, as in `flow shift=3.0`.
    package let rawValue: String
    private let process: any NoiseProcess
    private let parameters: [String]
    package let timeForm: Time

    private init(_ name: Name, _ given: [String: Double] = [:], betas listed: [Double] = [], time: Time = .index) {
        var (text, parameters) = (name.rawValue + listed.map { " \($0)" }.joined(), [String]())
        func value(_ parameter: String, _ usual: Double) -> Double {
            parameters.append(parameter)
            guard let value = given[parameter], value != usual else { return usual }
            text += " \(parameter)=" + (parameter == "steps" ? "\(Int(value))" : "\(value)")
            return value
        }
        func steps() -> Int { Int(value("steps", Double(Self.levels))) }
        func betas(_ usual: BetaSchedule) -> DiscreteSchedule {
            let own = BetaSchedule(
                first: value("betaStart", usual.first), last: value("betaEnd", usual.last),
                rootsAreEven: usual.rootsAreEven, steps: steps())
            return DiscreteSchedule(betas: own.betas)
        }
        process =
            switch name {
            case .karras:
                KarrasSchedule(
                    sigmaMin: value("sigmaMin", 0.002), sigmaMax: value("sigmaMax", 80), rho: value("rho", 7))
            case .stableDiffusion: betas(.stableDiffusion)
            case .ddpm: betas(.ddpm)
            case .cosine: DiscreteSchedule(cosineSteps: steps(), offset: value("offset", 0.008))
            case .betas: DiscreteSchedule(betas: listed)
            case .flow:
                FlowSchedule(
                    shift: value("shift", 1), offset: value("offset", 0.5), deviation: value("deviation", 0))
            }
        (rawValue, self.parameters, timeForm) = (text + (time == .index ? "" : " time=\(time)"), parameters, time)
    }

    /// ``rawValue`` without a list of betas.
    package var name: String { rawValue.split(separator: " ").filter { Double($0) == nil }.joined(separator: " ") }

    /// The nearest step of a discrete process; in others, `sigma` itself.
    package func nearest(_ sigma: Float) -> Float { process.nearest(sigma) }

    /// The process's alpha.
    func signal(_ sigma: Float) -> Float { process.signal(sigma) }

    /// s of level `index`.
    ///
    /// Traps: if there is no such level.
    package func sigma(_ index: Int) -> Float {
        precondition((0..<Self.levels).contains(index), "NoiseSchedule: level \(index) of \(Self.levels)")
        return process.sigma(index)
    }

    /// From the least noise to the most.
    package var range: ClosedRange<Double> { Double(sigma(0))...Double(sigma(Self.levels - 1)) }

    /// s of each step of a discrete process, and of each level in others.
    package var stepSigmas: [Float] { process.steps }

    /// The sigmas of several levels.
    package func sigmas(_ indices: [Int]) -> [Float] { indices.map(sigma) }

    /// Returns the time that tells a network the noise level. An index may lie between two steps, but not below the first or above
    /// the last.
    package func time(_ sigma: Float) -> Float {
        switch timeForm {
        case .index: process.time(sigma)
        case .fraction: process.time(sigma) / Float(process.stepCount)
        case .remaining: 1 - process.time(sigma) / Float(process.stepCount)
        case .sigma: sigma
        case .deviation: sigma * signal(sigma)
        case .logSNR: -2 * log(sigma)
        }
    }

    /// The levels of a sampler with `count` steps, from the largest down; after the last comes 0.
    ///
    /// In `flow`, they are evenly spaced in t before its shift. In the others, they are evenly spaced in sigma^(1/rho).
    /// Traps: with fewer than two.
    package func samplingSigmas(_ count: Int) -> [Float] { process.samplingSigmas(count) }

    /// Draws the noise levels of some samples for the training of a teacher. `logSigma` describes the normal distribution
    /// of ln sigma under `karras`. Under the others, each level is equally likely, unless the schedule says otherwise.
    package func trainingSigmas(
        _ samples: Range<Int>, step: Int, _ stream: RandomStream, logSigma: (mean: Double, deviation: Double)
    ) -> [Float] {
        guard let (mean, deviation) = process.trainingLogSigma(logSigma) else {
            return samples.map { sigma(stream.integer(in: 0...Self.levels - 1, step: step, sample: $0)) }
        }
        return stream.normal(Shape(samples.count, 1), step: step, firstSample: samples.lowerBound).elements.map {
            Float(exp(mean + deviation * Double($0)))
        }
    }
}

extension NoiseSchedule: RawRepresentable, Equatable, Codable, CaseIterable {
    /// Those with the usual parameters.
    package static let allCases: [Self] = [karras, stableDiffusion, ddpm, cosine, flow]

    /// Reads a name and parameters, as in `flow shift=3 offset=1`. Nil if they do not describe ascending levels.
    package init?(rawValue: String) {
        let words = rawValue.split(separator: " ", omittingEmptySubsequences: false)
        guard let name = Name(rawValue: String(words[0])) else { return nil }
        var (given, betas, time) = ([String: Double](), [Double](), Time?.none)
        for word in words.dropFirst() {
            let parts = word.split(separator: "=", omittingEmptySubsequences: false).map(String.init)
            if name == .betas, let beta = Double(word) {
                betas.append(beta)
            } else if parts.count == 2, parts[0] == "time", time == nil, let form = Time(rawValue: parts[1]) {
                time = form
            } else {
                guard parts.count == 2, let value = Double(parts[1]), value.isFinite,
                    given.updateValue(value, forKey: parts[0]) == nil
                else { return nil }
            }
        }
        let steps = name == .betas ? Double(betas.count) : given["steps"] ?? Double(Self.levels)
        guard (2...100_000).contains(steps), steps == steps.rounded() else { return nil }
        self.init(name, given, betas: betas, time: time ?? .index)
        guard !given.isEmpty || name == .betas else { return }
        let sigmas = process.steps
        guard given.keys.allSatisfy(parameters.contains), sigmas[0] > 0, sigmas[sigmas.count - 1] <= Self.pureNoise,
            zip(sigmas, sigmas.dropFirst()).allSatisfy({ $0 < $1 })
        else { return nil }
    }

    package static func == (a: Self, b: Self) -> Bool { a.rawValue == b.rawValue }
}

/// The way from an image to noise, as ``NoiseSchedule`` describes its functions.
protocol NoiseProcess: Sendable {
    func sigma(_ index: Int) -> Float
    /// The sigma of each step. By default these are the levels.
    var steps: [Float] { get }
    var stepCount: Int { get }
    func nearest(_ sigma: Float) -> Float
    func signal(_ sigma: Float) -> Float
    func time(_ sigma: Float) -> Float
    func samplingSigmas(_ count: Int) -> [Float]

    /// The normal distribution of ln sigma in training, given the one that a user has chosen. Nil if each level is
    /// equally likely.
    func trainingLogSigma(_ chosen: (mean: Double, deviation: Double)) -> (mean: Double, deviation: Double)?
}

extension NoiseProcess {
    var steps: [Float] { (0..<stepCount).map(sigma) }
    var stepCount: Int { NoiseSchedule.levels }
    func nearest(_ sigma: Float) -> Float { sigma }
}
