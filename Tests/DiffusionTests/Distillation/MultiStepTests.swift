import DMDDiffusion
import DMDModels
import DMDTensors
import Testing

/// Students of several steps: which call a step trains, and what it starts from.
@Suite
struct MultiStepTests {
    private static var threeSteps: DistillationConfiguration {
        var configuration = DistillationConfiguration()
        configuration.studentSigmas = [5, 1.2, 0.4]
        return configuration
    }

    /// A step whose draws train call `call`.
    private static func step(
        training call: Int, _ configuration: DistillationConfiguration = threeSteps
    ) throws -> Int {
        try #require(
            (0..<100).first { TinyNetworks.draws(configuration, step: $0, samples: 0..<1).student.call == call })
    }

    @Test("Any three neighbouring microbatches train all three calls, and each call comes first about equally often")
    func calls() {
        var counts = [0, 0, 0]
        for step in 0..<300 {
            let calls = (0..<6).map {
                TinyNetworks.draws(Self.threeSteps, step: step, samples: 2 * $0..<2 * $0 + 2).student.call
            }
            #expect((0...3).allSatisfy { Set(calls[$0..<$0 + 3]) == [0, 1, 2] })
            counts[calls[0]] += 1
        }
        // 300 fair draws of three have a standard deviation of 8; five of them.
        #expect(counts.allSatisfy { abs($0 - 100) < 41 }, "\(counts)")
    }

    @Test("If only the last call is trained, every microbatch makes all calls")
    func lastCall() {
        var last = Self.threeSteps
        last.trainedCalls = .last
        for (step, part) in zip(0..<12, [0, 1, 2, 3, 0, 1, 2, 3, 0, 1, 2, 3]) {
            let draws = TinyNetworks.draws(last, step: step, samples: 2 * part..<2 * part + 2)
            #expect(draws.student.call == 2 && draws.student.noises.count == 3)
        }
        #expect(last.meanRolloutCalls == 2 && Self.threeSteps.meanRolloutCalls == 1)
    }

    @Test("The noises of a rollout depend on the sample and not on the size of a microbatch, and all differ")
    func draws() throws {
        let step = try Self.step(training: 2)
        let batch = TinyNetworks.draws(Self.threeSteps, step: step, samples: 0..<16)
        #expect(batch.student.noises.count == 3)
        // The first and the fourth microbatch of 4 train the same one of three calls.
        for samples in [0..<4, 12..<16] {
            let part = TinyNetworks.draws(Self.threeSteps, step: step, samples: samples)
            #expect(
                batch.student.noises.map { $0.samples(samples).elements } == part.student.noises.map(\.elements))
        }
        #expect(Set(batch.student.noises.map(\.elements)).count == 3)
    }

    @Test("The input of each call is the result of the calls before it, noised to its level")
    func inputs() throws {
        for call in 0..<3 {
            let tiny = TinyNetworks(Self.threeSteps, step: try Self.step(training: call))
            let noises = tiny.draws.student.noises
            #expect(noises.count == call + 1)
            func denoised(_ x: Tensor, _ sigma: Float) -> Tensor {
                tiny.step.denoiser(
                    Variable(x), sigma: [Float](repeating: sigma, count: 4), condition: tiny.draws.condition,
                    .frozen(tiny.networks.student)
                ).value
            }
            func sum(_ x: Tensor, _ sigma: Float, _ noise: Tensor) -> Tensor {
                Tensor(zip(x.elements, noise.elements).map { $0 + sigma * $1 }, x.shape)
            }
            var expected = Tensor(noises[0].elements.map { 5 * $0 }, noises[0].shape)
            if call > 0 { expected = sum(denoised(expected, 5), 1.2, noises[1]) }
            if call > 1 { expected = sum(denoised(expected, 1.2), 0.4, noises[2]) }
            let input = tiny.step.studentInput(tiny.draws, tiny.networks.student)
            // The sum may be rounded once or twice, in units of the largest of the input's terms.
            let worst = zip(input.elements, expected.elements).reduce(Float(0)) { max($0, abs($1.0 - $1.1)) }
            #expect(worst <= (call == 0 ? 0 : 1e-5), "call \(call): \(worst)")
            let images = tiny.step.images(tiny.draws, tiny.networks)
            #expect(images.elements == denoised(input, [5, 1.2, 0.4][call]).elements)
        }
    }

    @Test("The student's input does not depend on the real images")
    func realExamples() throws {
        func changed(_ configuration: DistillationConfiguration, call: Int) throws -> Bool {
            let tiny = TinyNetworks(configuration, step: try Self.step(training: call, configuration))
            var other = tiny.draws
            other.realExamples = Tensor(repeating: 0.5, other.realExamples.shape)
            return tiny.step.studentInput(other, tiny.networks.student).elements
                != tiny.step.studentInput(tiny.draws, tiny.networks.student).elements
        }
        for call in 0..<3 {
            #expect(try !changed(Self.threeSteps, call: call))
        }
    }

    @Test("No gradient flows into the rollout: the gradient is the slope for a fixed input, and only for this")
    func rolloutIsConstant() throws {
        let tiny = TinyNetworks(Self.threeSteps, step: try Self.step(training: 1))
        let gradient = Tensor(repeating: 0, tiny.networks.student.values.shape)
        let base = tiny.step.studentGradient(tiny.draws, tiny.networks, gradient: gradient)
        let direction = try #require(base.matching).direction
        let target = zip(base.images.elements, direction.elements).map { Double($0) - Double($1) }
        let input = tiny.step.studentInput(tiny.draws, tiny.networks.student)
        checkSlopes(
            of: tiny.networks.student, gradient,
            names: ["model.enc.8x8_conv.weight", "model.dec.8x8_block1.conv1.weight", "model.out_conv.bias"]
        ) { tiny.studentLoss(input: input, target: target, $0) }

        let moving = relativeSlope(of: tiny.networks.student, gradient, "model.out_conv.bias") {
            tiny.studentLoss(input: tiny.step.studentInput(tiny.draws, $0), target: target, $0)
        }
        // A gradient through the rollout would change the slope by several times the tolerance of the check above.
        #expect(try abs(#require(moving) - 1) > 0.02, "\(moving ?? 0)")
    }

    @Test("Earlier calls are compared from the next call's noise level on, or at all levels in the paper's recipe")
    func matchingLevels() throws {
        let sigmas = NoiseSchedule.karras.sigmas(Array(0..<NoiseSchedule.levels))
        func levels(_ call: Int, _ configuration: DistillationConfiguration) throws -> [Float] {
            let draws = TinyNetworks.draws(
                configuration, step: try Self.step(training: call, configuration), samples: 0..<2048)
            return try #require(draws.matching).indices.map { sigmas[$0] }
        }
        var all = Self.threeSteps
        all.recipe = .paper
        for (call, lowest) in [Float(1.2), 0.4, sigmas[all.minIndex]].enumerated() {
            let drawn = try levels(call, Self.threeSteps)
            #expect(drawn.allSatisfy { $0 >= lowest })
            // 2,048 draws miss the lowest 2% of the levels with probability 1e-18.
            #expect(drawn.contains { $0 < lowest * 1.2 })
            #expect(try levels(call, all).contains { $0 < sigmas[all.minIndex] * 1.2 })
        }
    }

    @Test("A trained call vector only changes what the critic says about its own call")
    func criticKnowsCall() throws {
        let tiny = TinyNetworks(Self.threeSteps)
        let (critic, weights) = (tiny.step.critic, tiny.networks.critic.copied())
        func answers(_ call: Int?) -> [Float] {
            let denoiser = call.map(critic.denoiser(ofCall:)) ?? critic.denoiser
            let (sigma, condition) = ([Float](repeating: 1, count: 4), tiny.draws.condition)
            let images = Variable(tiny.draws.realExamples)
            return denoiser(images, sigma: sigma, condition: condition, .frozen(weights)).value.elements
                + critic.logits(images, sigma: sigma, condition: condition, call: call ?? 0, .frozen(weights)).value
                .elements
        }
        let entry = try #require(weights.layout.entries.first { $0.name == "call.weight" })
        func fill(call: Int, _ value: Float) {
            weights.update { values in
                for channel in 0..<entry.count / 3 { values.pointer[entry.offset + 3 * channel + call] = value }
            }
        }
        for call in 0..<3 { fill(call: call, 0) }
        let untold = answers(nil)
        #expect((0..<3).allSatisfy { answers($0) == untold })
        fill(call: 1, 0.5)
        #expect(answers(0) == untold && answers(2) == untold)
        #expect(zip(answers(1), untold).allSatisfy { $0 != $1 })
    }

    @Test("The critic's gradient trains the call vector of the present call, and no others")
    func callVectorGradient() throws {
        let tiny = TinyNetworks(Self.threeSteps, step: try Self.step(training: 1))
        let images = tiny.step.images(tiny.draws, tiny.networks)
        let gradient = Tensor(repeating: 0, tiny.networks.critic.values.shape)
        _ = tiny.step.criticGradient(tiny.draws, images: images, tiny.networks, gradient: gradient)
        checkSlopes(of: tiny.networks.critic, gradient, names: ["call.weight"]) { critic in
            let networks = DistillationStep.Networks(
                teacher: tiny.networks.teacher, student: tiny.networks.student, critic: critic)
            let result = tiny.step.criticGradient(
                tiny.draws, images: images, networks, gradient: Tensor(repeating: 0, critic.values.shape))
            return Double(result.denoisingLoss ?? .nan)
                + Double(TinyNetworks.criticGANWeight) * Double(result.adversarialLoss ?? .nan)
        }
        let entry = try #require(tiny.networks.critic.layout.entries.first { $0.name == "call.weight" })
        for index in 0..<entry.count where index % 3 != 1 { #expect(gradient.elements[entry.offset + index] == 0) }
    }

    @Test("A critic only has call vectors if it is told the call and there are several calls")
    func layoutWithoutCalls() {
        let denoiser = Denoiser(TinyNetworks.configuration)
        func names(_ change: (inout DistillationConfiguration) -> Void) -> [String] {
            var configuration = Self.threeSteps
            change(&configuration)
            return CriticNetwork(denoiser, configuration).layout.entries.map(\.name)
        }
        let plain = names { $0.studentSigmas = [5] }
        #expect(names { $0.recipe = .paper } == plain)
        #expect(names { _ in } == plain + ["call.weight"])
    }
}
