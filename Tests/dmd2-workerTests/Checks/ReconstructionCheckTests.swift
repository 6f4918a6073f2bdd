import DMDConfiguration
import DMDDatasets
import DMDDiffusion
import DMDFiles
import DMDModels
import DMDTensors
import DMDTraining
import DMDTrainingTestSupport
import Glibc
import Testing
import dmd2_worker

struct ReconstructionCheckTests {
    private static let sigmas: [Float] = [0.003, 0.05, 0.3, 2.5, 20]

    /// Points of the eight modes, whose optimal denoiser is a closed form.
    private static func points() -> LabelledExamples {
        let (mixture, count) = (GaussianMixture.eightModes, 2048)
        return LabelledExamples(
            pixels: mixture.points(count, seed: 3, set: 0), labels: [Int](repeating: 0, count: count),
            shape: ExampleShape(arraySizes: [2]))
    }

    private static func exact(_ mixture: GaussianMixture) -> FrozenTeacher {
        let denoiser = ClosedFormBackbone.denoiser(of: mixture, imageShape: (1, 1, 2))
        return FrozenTeacher(denoiser: denoiser, weights: NetworkWeights(denoiser.layout))
    }

    private static func finding(_ teacher: FrozenTeacher, _ images: LabelledExamples, isComplete: Bool = true)
        -> Finding
    {
        TeacherTrial(teacher, images, seed: 1, batch: 64)
            .finding(sigmas: sigmas, whose: "teacher", isComplete: isComplete)
    }

    /// The eight modes, changed.
    private static func modes(_ change: (GaussianMixture.Component) -> GaussianMixture.Component) -> GaussianMixture {
        GaussianMixture(GaussianMixture.eightModes.components.map(change))
    }

    @Test("The optimal denoiser is better than both denoisers without a network")
    func optimal() {
        let finding = Self.finding(Self.exact(.eightModes), Self.points())
        #expect(finding.outcome == .ok, "\(finding.measured)")
        #expect(finding.measured.hasPrefix("teacher, error divided by that of the better simple formula"))
    }

    @Test("The optimal denoiser of other data fails, and the finding names the level")
    func otherData() {
        let apart = Self.modes { mode in
            let angle = atan2(mode.mean[1], mode.mean[0]) + .pi / 8
            return GaussianMixture.Component(
                weight: mode.weight, mean: [0.7 * cos(angle), 0.7 * sin(angle)], variance: mode.variance)
        }
        let finding = Self.finding(Self.exact(apart), Self.points())
        #expect(finding.outcome == .failed && finding.advice != nil)
        #expect(finding.measured.contains("at sigma 0.0500 the"), "\(finding.measured)")
    }

    @Test("A teacher that only knows mean and variance is not better than the denoisers without a network")
    func wiener() {
        // Over all, a point's coordinate has mean square 0.7²/2 + 0.05² and about mean 0.
        let blurred = GaussianMixture([.init(weight: 1, mean: [0, 0], variance: 0.2475)])
        let finding = Self.finding(Self.exact(blurred), Self.points())
        #expect(finding.outcome == .failed, "\(finding.measured)")
    }

    @Test("An untrained network fails, but is only a warning while its training goes on")
    func untrained() throws {
        let run = TinyRun()
        let teacher = FrozenTeacher(
            denoiser: run.denoiser, weights: NetworkWeights(run.denoiser.layout, seed: run.seed))
        let images = try run.images().sample()
        #expect(Self.finding(teacher, images).outcome == .failed)
        #expect(Self.finding(teacher, images, isComplete: false).outcome == .warning)
    }

    /// The exact denoiser of the eight modes, as a network that predicts v.
    private struct VelocityNetwork: ClosedForm {
        func output(_ x: Tensor, noiseLevels: [Float]) -> Tensor {
            let result = Tensor(uninitialized: x.shape)
            for (n, time) in noiseLevels.enumerated() {
                let sigma = Double(NoiseSchedule.ddpm.sigma(Int(time.rounded())))
                let scale = (1 + sigma * sigma).squareRoot()
                let noisy = (0..<2).map { Double(x.buffer[2 * n + $0]) * scale }
                let clean = GaussianMixture.eightModes.denoised(noisy, sigma: sigma)
                for index in 0..<2 {
                    // D = x / (1 + s²) - s F / √(1 + s²), solved for F.
                    result.buffer[2 * n + index] = Float((noisy[index] / scale - clean[index] * scale) / sigma)
                }
            }
            return result
        }
    }

    @Test("If the folder names another quantity than the network predicts, the advice names the right one")
    func otherPrediction() throws {
        let sigmas = NoiseSchedule.ddpm.sigmas([200, 400, 600])
        func teacher(_ prediction: Prediction) -> FrozenTeacher {
            let network = VelocityNetwork()
            let preconditioning = Preconditioning(prediction: prediction, schedule: .ddpm, sigmaData: 0.5)
            return FrozenTeacher(
                denoiser: Denoiser(network, preconditioning, imageShape: (1, 1, 2)),
                weights: NetworkWeights(network.layout))
        }
        let images = Self.points()
        func other(_ prediction: Prediction) -> Prediction? {
            teacher(prediction).otherPrediction(on: images, sigmas: sigmas, seed: 1, batch: 64)
        }
        #expect(TeacherTrial(teacher(.v), images, seed: 1, batch: 64).run(sigmas: sigmas).fault == nil)
        #expect(TeacherTrial(teacher(.epsilon), images, seed: 1, batch: 64).run(sigmas: sigmas).fault != nil)
        #expect(other(.epsilon) == .v && other(.v) == nil)

        var configuration = TinyRun().configuration
        configuration.network.prediction = .epsilon
        #expect(configuration.advice(toName: .v).hasSuffix("set network.prediction to v"))
    }

    @Test("A teacher whose weights are not numbers fails")
    func notNumbers() throws {
        let run = TinyRun()
        let weights = NetworkWeights(run.denoiser.layout, seed: run.seed)
        weights.update { $0.buffer[3] = .nan }
        let finding = Self.finding(FrozenTeacher(denoiser: run.denoiser, weights: weights), try run.images().sample())
        #expect(finding.outcome == .failed)
        #expect(finding.measured.contains("not a number at sigma"), "\(finding.measured)")
    }
}
