import DMDConfiguration
import DMDDiffusion
import DMDTensors
import DMDTrainingTestSupport
import Testing

@testable import DMDTraining

struct TeacherPairsTests {
    private static let sigmas: [Float] = [2.5, 0.6]
    /// Six updates of two microbatches, from two batches of pairs.
    private let run = TinyRun {
        ($0.distil.regressionWeight, $0.distil.pairs, $0.distil.pairHeunSteps) = (1, 16, 3)
        ($0.distil.batch, $0.distil.microbatches, $0.distil.studentUpdates) = (8, 2, 6)
    }

    private func source() throws -> TeacherPairs {
        TeacherPairs(
            teacher: FrozenTeacher(denoiser: run.denoiser, weights: NetworkWeights(run.denoiser.layout, seed: 1)),
            sampler: run.configuration.pairSampler, data: try run.images(),
            noise: RandomStream(seed: 1, purpose: .regressionNoise),
            schedule: try #require(run.configuration.regressionSchedule),
            distance: meanSquaredDistance, settings: run.configuration.distil)
    }

    @Test(
        "A pair has the teacher's sample of its noise, and for a later call the sampler's state instead of the noise",
        arguments: [0, 1])
    func together(call: Int) throws {
        var source = try source()
        let pairs = try source.pairs(update: 0, microbatch: call, sigmas: Self.sigmas)
        var input = source.noise.normal(pairs.noise.shape, step: 1, firstSample: 4 * call)
        let samples = run.configuration.pairSampler.sample(
            run.denoiser, source.teacher.weights, noise: input, condition: pairs.condition,
            stops: Array(Self.sigmas[1..<call + 1])
        ) { input = $0 }
        #expect(
            pairs.call == call && pairs.images.elements == samples.elements && pairs.noise.elements == input.elements)
    }

    @Test("A restart at any update learns from the same pairs, and used ones are let go")
    func restart() throws {
        var unbroken = try source()
        let all = try (0..<6).map { try unbroken.pairs(update: $0, microbatch: 1, sigmas: Self.sigmas).images.elements }
        #expect(Set(all).count == 2 && unbroken.kept.isEmpty)
        for update in 0..<6 {
            var restarted = try source()
            #expect(
                try restarted.pairs(update: update, microbatch: 1, sigmas: Self.sigmas).images.elements == all[update])
        }
    }

    @Test("The teacher draws about as many pairs as were asked for", arguments: [1, 100, 2_000, 20_000, 160_000])
    func count(pairs: Int) throws {
        var configuration = run.configuration
        (configuration.distil.pairs, configuration.distil.batch, configuration.distil.studentUpdates) = (
            pairs, 128, 4000
        )
        let schedule = try #require(configuration.regressionSchedule)
        let drawn = Set((0..<4000).map(schedule.batch)).count
        #expect(drawn == schedule.drawnBatches(inUpdates: 4000))
        #expect(Double(pairs) * 0.75...Double(pairs) * 1.25 + 128 ~= Double(128 * drawn))
    }
}
