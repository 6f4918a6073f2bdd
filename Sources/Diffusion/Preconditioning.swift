import Glibc

/// The quantity that a network predicts.
package enum Prediction: String, Sendable, CaseIterable, Codable {
    /// The clean image, mixed with the noisy one so that input, output and target have unit variance at every noise
    /// level (Karras et al. 2022, equation 7 and table 1).
    case edm
    /// The noise eps, given √ā x0 + √(1 - ā) eps (Ho et al. 2020).
    case epsilon
    /// v = √ā eps - √(1 - ā) x0, given the same (Salimans and Ho 2022).
    case v
    /// The velocity eps - x0, given (1 - t) x0 + t eps (Lipman et al. 2023).
    case flow
    /// The velocity towards the data, x0 - eps, given the same.
    case reverseFlow
    /// The clean image, given the noisy one of the schedule's process.
    case x0
    /// The clean image, given x0 + s eps and s: a network with its own preconditioning.
    case denoiser
    /// The gradient of the logarithm of the density at the noisy image of the schedule's process (Song et al. 2021).
    case score

    /// True if an error in the output enters the image times sigma, so that samples must not start far up.
    package var magnifiesErrors: Bool { self == .epsilon || self == .score }

    /// The schedule that most such networks are trained with.
    package var usualSchedule: NoiseSchedule {
        switch self {
        case .edm, .denoiser: .karras
        case .score: .sigmas
        case .epsilon, .v, .x0: .ddpm
        case .flow, .reverseFlow: .flow
        }
    }
}

/// How a network becomes a denoiser: D(x; s) = c_skip x + c_out F(c_in x; c_noise), for x = x0 + s eps.
///
/// Formula, with d = sigmaData and T the schedule's time:
///
/// | prediction | c_skip | c_out | c_in | c_noise |
/// |---|---|---|---|---|
/// | edm | d²/(s²+d²) | s d/√(s²+d²) | 1/√(s²+d²) | ln(s)/4 |
/// | epsilon | 1 | -s | 1/√(1+s²) | T(s) |
/// | v | 1/(1+s²) | -s/√(1+s²) | 1/√(1+s²) | T(s) |
/// | flow | 1/(1+s) | -s/(1+s) | 1/(1+s) | T(s) |
/// | reverseFlow | 1/(1+s) | s/(1+s) | 1/(1+s) | T(s) |
/// | x0 | 0 | 1 | alpha | T(s) |
/// | denoiser | 0 | 1 | 1 | s |
/// | score | 1 | s² alpha | alpha | T(s) |
///
/// c_in is the process's alpha: √ā = 1/√(1+s²) where the variance is preserved, 1 - t = 1/(1+s) on the linear path. The
/// rest follows from solving the prediction for x0.
package struct Preconditioning: Sendable, Equatable {
    package let prediction: Prediction
    package let schedule: NoiseSchedule
    /// Standard deviation of the images, in units of pixel value in -1...1.
    package let sigmaData: Float
    /// Set for a student that returns the image itself: c_skip is 0, and c_out has this size. One that predicts noise or
    /// a velocity must cancel its input exactly, and what it misses is grain in its samples.
    package var directScale: Float?

    package init(prediction: Prediction = .edm, schedule: NoiseSchedule = .karras, sigmaData: Float) {
        (self.prediction, self.schedule, self.sigmaData) = (prediction, schedule, sigmaData)
    }

    private var dataVariance: Float { sigmaData * sigmaData }

    /// c_skip.
    package func skip(_ sigma: Float) -> Float {
        if directScale != nil { return 0 }
        return switch prediction {
        case .edm: dataVariance / (sigma * sigma + dataVariance)
        case .epsilon, .score: 1
        case .v: 1 / (1 + sigma * sigma)
        case .flow, .reverseFlow: 1 / (1 + sigma)
        case .x0, .denoiser: 0
        }
    }

    /// c_out.
    package func output(_ sigma: Float) -> Float {
        if let directScale { return [.epsilon, .v, .flow].contains(prediction) ? -directScale : directScale }
        return switch prediction {
        case .edm: sigma * sigmaData / (sigma * sigma + dataVariance).squareRoot()
        case .epsilon: -sigma
        case .v: -sigma / (1 + sigma * sigma).squareRoot()
        case .flow: -sigma / (1 + sigma)
        case .reverseFlow: sigma / (1 + sigma)
        case .x0, .denoiser: 1
        case .score: sigma * sigma * schedule.signal(sigma)
        }
    }

    /// c_in.
    package func input(_ sigma: Float) -> Float {
        switch prediction {
        case .edm: 1 / (sigma * sigma + dataVariance).squareRoot()
        case .epsilon, .v: 1 / (1 + sigma * sigma).squareRoot()
        case .flow, .reverseFlow: 1 / (1 + sigma)
        case .x0, .score: schedule.signal(sigma)
        case .denoiser: 1
        }
    }

    /// c_noise.
    package func conditioning(_ sigma: Float) -> Float {
        switch prediction {
        case .edm: log(sigma) / 4
        case .denoiser: sigma
        case .epsilon, .v, .flow, .reverseFlow, .x0, .score: schedule.time(sigma)
        }
    }

    /// Returns the factor for unit noise when sampling starts from noise alone. For `edm` and unscaled inputs it is s. For the others it is
    /// 1/c_in, so that the network sees the unit noise itself, as in their published samplers.
    package func start(_ sigma: Float) -> Float {
        prediction == .edm || input(sigma) == 1 ? sigma : 1 / input(sigma)
    }

    /// Returns the weight of the denoised image's squared error in training. It is 1/c_out², which gives the plain
    /// squared error of the network's own output. For `edm` this is (s² + d²) / (s d)² (Karras et al. 2022, table 1).
    /// Networks that return the image get that too, or they would hardly learn the low levels. A score counts as its noise does.
    package func lossWeight(_ sigma: Float) -> Float {
        switch prediction {
        case .edm, .x0, .denoiser: return (sigma * sigma + dataVariance) / ((sigma * sigmaData) * (sigma * sigmaData))
        case .score: return 1 / (sigma * sigma)
        case .epsilon, .v, .flow, .reverseFlow:
            let output = output(sigma)
            return 1 / (output * output)
        }
    }
}
