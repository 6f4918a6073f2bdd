import DMDDiffusion
import DMDTensors
import Foundation
import Testing

@Suite struct NoiseScheduleTests {
    // The numbers are from the definition, worked out in another language.
    @Test(
        "Stable Diffusion's levels are the published schedule's",
        arguments: [
            (20, 0.981314362), (249, 0.675432414), (399, 0.426086364), (499, 0.277669650), (749, 0.056623492),
            (980, 0.005843783), (999, 0.004660099),
        ])
    func stableDiffusion(index: Int, keptVariance: Double) {
        let s = Double(NoiseSchedule.stableDiffusion.sigma(index))
        // ā = 1 / (1 + s²), with s a float.
        #expect(abs(1 / (1 + s * s) / keptVariance - 1) < 1e-6)
    }

    @Test("EDM's levels are those of the Karras schedule")
    func karras() {
        let indices = [0, 1, 250, 999]
        #expect(NoiseSchedule.karras.sigmas(indices) == KarrasSchedule().sigmas(indices))
    }

    @Test("The levels of flow matching are the middles of a thousand steps of t")
    func flow() {
        for (index, t) in [(0, 0.0005), (499, 0.4995), (999, 0.9995)] {
            #expect(abs(Double(NoiseSchedule.flow.sigma(index)) / (t / (1 - t)) - 1) < 1e-6)
        }
    }

    @Test("Levels ascend, and the time of a level identifies it", arguments: NoiseSchedule.allCases)
    func times(schedule: NoiseSchedule) {
        let sigmas = schedule.sigmas(Array(0..<NoiseSchedule.levels))
        #expect(zip(sigmas, sigmas.dropFirst()).allSatisfy { $0 < $1 })
        for (index, sigma) in sigmas.enumerated() {
            let time = Float(index) + (schedule == .flow ? 0.5 : 0)
            // A rounding of sigma, 6e-8 of it, over the relative distance of two levels, 2e-3 at the least.
            #expect(abs(schedule.time(sigma) - time) < 1e-3)
        }
        // Between two levels lies a time between theirs.
        let between = schedule.time((sigmas[500] + sigmas[501]) / 2)
        #expect(between > schedule.time(sigmas[500]) && between < schedule.time(sigmas[501]))
    }

    @Test("Beyond the ends a time stays at the end")
    func ends() {
        for schedule in [NoiseSchedule.karras, .stableDiffusion] {
            #expect(schedule.time(1e-6) == 0 && schedule.time(1e6) == 999)
        }
    }

    @Test("Schedules of other lengths have diffusers' steps, and tell the time in each form")
    func otherSchedules() throws {
        // √((1 - ā) / ā) at step 30 of DDPMScheduler(100), with linear and with squaredcos_cap_v2 betas.
        for (name, sigma) in [("ddpm steps=100", Float(0.318760)), ("cosine steps=100", 0.540351)] {
            let times = [
                "index": 30, "fraction": 0.3, "remaining": 0.7, "sigma": sigma, "logSNR": -2 * log(sigma),
                "deviation": sigma / hypot(1, sigma),
            ]
            for (form, time) in times {
                let schedule = try #require(NoiseSchedule(rawValue: "\(name) time=\(form)"))
                #expect(abs(schedule.time(schedule.nearest(1.005 * sigma)) / time - 1) < 1e-4)
                #expect(NoiseSchedule(rawValue: schedule.rawValue) == schedule)
            }
        }
        #expect(NoiseSchedule(rawValue: "betas 0.2 0.375")?.sigmas([0, 499, 501, 999]) == [0.5, 0.5, 1, 1])
    }

    @Test("A sampler's levels go down from the schedule's top", arguments: NoiseSchedule.allCases)
    func sampling(schedule: NoiseSchedule) {
        let sigmas = schedule.samplingSigmas(18)
        #expect(sigmas.count == 18 && sigmas.allSatisfy { $0 > 0 })
        #expect(zip(sigmas, sigmas.dropFirst()).allSatisfy { $0 > $1 })
        #expect(abs(sigmas[0] / schedule.sigma(999) - 1) < 1e-6)
    }

    @Test(
        "A schedule is stored as its name and the parameters that are not the usual ones",
        arguments: [
            ("karras", "karras"), ("karras sigmaMax=80 rho=7", "karras"), ("flow shift=3", "flow shift=3.0"),
            ("flow offset=1 shift=3", "flow shift=3.0 offset=1.0"), ("ddpm betaEnd=0.01", "ddpm betaEnd=0.01"),
        ])
    func names(text: String, stored: String) throws {
        let schedule = try JSONDecoder().decode(NoiseSchedule.self, from: Data("\"\(text)\"".utf8))
        #expect(try JSONEncoder().encode(schedule) == Data("\"\(stored)\"".utf8))
        #expect(NoiseSchedule(rawValue: stored) == schedule)
    }

    @Test(
        "A schedule with unknown parameters, or without 1000 ascending levels, is refused",
        arguments: [
            "", "sigmoid", "cosine steps=1", "ddpm steps=2.5", "ddpm time=late", "betas 0.1", "betas 0.1 -0.1",
            "ddpm 0.1", "flow 3", "flow shift", "flow shift=", "flow shift=nan", "flow shift=0", "flow shift=-1",
            "flow shift=3 shift=4", "flow  shift=3", "flow offset=2", "karras shift=3", "karras sigmaMin=90",
            "karras rho=0", "ddpm betaEnd=2", "stableDiffusion betaStart=0",
        ])
    func refused(text: String) { #expect(NoiseSchedule(rawValue: text) == nil) }

    @Test("The levels of Stable Diffusion 3 are those of its scheduler, up to pure noise")
    func shift() throws {
        let schedule = try #require(NoiseSchedule(rawValue: "flow shift=3 offset=1"))
        // t = 3u / (1 + 2u) of u = ¼, ½ and ¾.
        for (index, t) in [(249, 0.5), (499, 0.75), (749, 0.9)] {
            let sigma = schedule.sigma(index)
            #expect(abs(Double(sigma) / (t / (1 - t)) - 1) < 1e-6)
            #expect(abs(schedule.time(sigma) - Float(1000 * t)) < 1e-3)
        }
        #expect(schedule.sigma(999) == NoiseSchedule.pureNoise && schedule.time(NoiseSchedule.pureNoise) == 1000)
    }

    @Test("A schedule draws the levels of a teacher's training")
    func training() throws {
        let stream = RandomStream(seed: 1, purpose: .teacherSigma)
        func drawn(_ schedule: NoiseSchedule) -> [Float] {
            schedule.trainingSigmas(0..<4096, step: 3, stream, logSigma: (-1.2, 0.5))
        }
        func expectNormal(_ sigmas: [Float], mean: Double, deviation: Double) {
            let logarithms = sigmas.map { log(Double($0)) }
            let found = logarithms.reduce(0, +) / 4096
            let variance = logarithms.reduce(0) { $0 + ($1 - found) * ($1 - found) } / 4096
            // Five standard errors of 4096 draws.
            #expect(abs(found - mean) < 5 * deviation / 64)
            #expect(abs(variance.squareRoot() - deviation) < 5 * deviation / 90)
        }
        expectNormal(drawn(.karras), mean: -1.2, deviation: 0.5)
        let logitNormal = try #require(NoiseSchedule(rawValue: "flow shift=3 offset=1 deviation=1"))
        expectNormal(drawn(logitNormal), mean: log(3), deviation: 1)
        for schedule in [NoiseSchedule.stableDiffusion, .ddpm, .flow] {
            let indices = (0..<4096).map { stream.integer(in: 0...999, step: 3, sample: $0) }
            #expect(drawn(schedule) == schedule.sigmas(indices))
        }
        // The levels of an image do not depend on those before it.
        #expect(
            NoiseSchedule.karras.trainingSigmas(7..<9, step: 3, stream, logSigma: (-1.2, 0.5))
                == Array(drawn(.karras)[7..<9]))
    }

    @Test("A level that does not exist traps")
    func noSuchLevel() async {
        await #expect(processExitsWith: .failure) { _ = NoiseSchedule.flow.sigma(1000) }
        await #expect(processExitsWith: .failure) { _ = NoiseSchedule.flow.samplingSigmas(1) }
    }
}
