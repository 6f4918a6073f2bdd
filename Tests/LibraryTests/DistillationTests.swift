import DMDLibrary
import DMDModels
import DMDTransforms
import Testing

/// A network for points in the plane, with two labels.
private let network = NetworkConfiguration(
    backbone: .mlp, resolution: 1, imageChannels: 2, classes: 2, channels: 16, channelMultipliers: [1],
    attentionResolutions: [])

private func makeTeacher(isTrained: Bool = true) throws -> Teacher {
    let folder = try TemporaryFolder()
    return try Teacher(
        contentsOf: folder.write("teacher", network, NetworkDescription(network), isTrained: isTrained))
}

@Suite struct TeacherTests {
    init() { useOneThread() }

    @Test("A teacher reads a file with its description, and also one without if the caller describes the network")
    func files() throws {
        let folder = try TemporaryFolder()
        let described = try makeTeacher()
        let shape = try Network(
            .mlp, resolution: 1, imageChannels: 2, classes: 2, channels: 16, channelMultipliers: [1], blocks: 1)
        let plain = try Teacher(shape, contentsOf: folder.write("plain", network, nil))
        #expect(described.network == plain.network)
        let images = try described.images(labels: [0, 1], seed: 3, steps: 2)
        #expect(try plain.images(labels: [0, 1], seed: 3, steps: 2) == images)
        #expect(images.count == 2 && images.channels == 2)
    }

    @Test("At a small noise level an image stays nearly as it is, and wrong numbers of values are errors")
    func denoising() throws {
        let teacher = try makeTeacher(isTrained: false)
        let points = try Images(height: 1, width: 1, channels: 2, values: [0.5, -0.5, 0.1, 0.2])
        let clean = try teacher.denoised(points, sigmas: [1e-4, 1e-4], labels: [0, 1])
        // The image is mixed with sigma times the output, which is 0 before training.
        #expect(zip(clean.values, points.values).allSatisfy { abs($0 - $1) < 1e-6 })
        #expect(throws: DMDError.self) { try teacher.denoised(points, sigmas: [1], labels: [0, 1]) }
        #expect(throws: DMDError.self) { try teacher.denoised(points, sigmas: [1, 1], labels: [0]) }
        #expect(throws: DMDError.self) { try teacher.images(labels: [0], steps: 1) }
        let grey = try Images(height: 1, width: 1, channels: 1, values: [0, 0])
        #expect(throws: DMDError.self) { try teacher.denoised(grey, sigmas: [1, 1], labels: [0, 1]) }
    }
}

@Suite struct DistillationTests {
    init() { useOneThread() }

    /// Points on a line, with their labels.
    private static func batch() throws -> (Images, [Int]) {
        let images = try Images(height: 1, width: 1, channels: 2, values: (0..<32).map { Float($0) / 16 - 1 })
        return (images, (0..<16).map { $0 % 2 })
    }

    private static func distillation(_ change: (inout Distillation.Recipe) -> Void = { _ in }) throws -> Distillation {
        var recipe = Distillation.Recipe()
        change(&recipe)
        return try Distillation(of: makeTeacher(isTrained: false), recipe)
    }

    @Test("A caller's own loop lowers the critic's loss, and the student can be stored")
    func loop() throws {
        let folder = try TemporaryFolder()
        let distillation = try Self.distillation()
        let (images, labels) = try Self.batch()
        let start = try distillation.student.images(labels: [0, 1], seed: 1)
        var losses: [Float] = []
        for step in 0..<100 {
            let gradients = try distillation.gradients(
                step: step, images: images, labels: labels, updatesStudent: step % 5 == 4)
            #expect((gradients.student == nil) == (step % 5 != 4))
            losses.append(gradients.denoisingLoss)
            try distillation.update(by: gradients, studentLearningRate: 1e-4, criticLearningRate: 2e-3)
        }
        let (first, last) = (losses.prefix(20).reduce(0, +), losses.suffix(20).reduce(0, +))
        #expect(last < 0.8 * first)
        let student = distillation.student
        let drawn = try student.images(labels: [0, 1], seed: 1)
        #expect(drawn != start)
        try student.write(to: folder.path + "/student")
        #expect(try Student(contentsOf: folder.path + "/student").images(labels: [0, 1], seed: 1) == drawn)
    }

    @Test("Gradients depend only on weights, seed, step, place in the batch, and data")
    func gradients() throws {
        let (images, labels) = try Self.batch()
        func critic(seed: UInt64 = 0, step: Int = 3, firstImage: Int = 0) throws -> [Float] {
            try Self.distillation { $0.seed = seed }
                .gradients(
                    step: step, firstImage: firstImage, images: images, labels: labels, updatesStudent: false
                ).critic
        }
        let first = try critic()
        #expect(try critic() == first)
        #expect(try critic(seed: 1) != first)
        #expect(try critic(step: 4) != first)
        #expect(try critic(firstImage: labels.count) != first)
    }

    @Test("Values that cannot be used are errors, not traps")
    func faults() throws {
        #expect(throws: DMDError.self) { try Self.distillation { $0.studentSigmas = [] } }
        #expect(throws: DMDError.self) { try Self.distillation { $0.studentSigmas = [1, 2] } }
        #expect(throws: DMDError.self) { try Self.distillation { $0.comparedLevels = 0...1000 } }
        #expect(throws: DMDError.self) { try Self.distillation { $0.averageDecay = 1 } }
        let (images, labels) = try Self.batch()
        let distillation = try Self.distillation()
        #expect(throws: DMDError.self) {
            try distillation.gradients(step: 0, images: images, labels: [0], updatesStudent: true)
        }
        var gradients = try distillation.gradients(step: 0, images: images, labels: labels, updatesStudent: true)
        gradients.critic.removeLast()
        #expect(throws: DMDError.self) {
            try distillation.update(by: gradients, studentLearningRate: 1, criticLearningRate: 1)
        }
    }
}

@Suite struct NetworkTests {
    @Test("The error about a network that cannot be built says what to change")
    func faults() {
        func build(resolution: Int = 8, channels: Int = 16, multipliers: [Int] = [1, 4]) throws {
            _ = try Network(
                resolution: resolution, imageChannels: 1, classes: 10, channels: channels,
                channelMultipliers: multipliers, blocks: 1)
        }
        #expect(throws: Never.self) { try build() }
        #expect(throws: DMDError.self) { try build(resolution: 7) }
        #expect(throws: DMDError.self) { try build(channels: 12) }
        #expect(throws: DMDError.self) { try build(channels: .max) }
        #expect(throws: DMDError.self) { try build(multipliers: []) }
    }

    @Test("A network knows 1000 noise levels, and a sampler starts at the largest")
    func schedule() throws {
        let network = try Network(
            resolution: 8, imageChannels: 1, classes: 10, channels: 16, channelMultipliers: [1, 4], blocks: 1)
        let sigmas = network.schedule.sigmas
        #expect(sigmas.count == 1000 && sigmas == sigmas.sorted())
        #expect(try network.schedule.samplingSigmas(steps: 18).first == sigmas.last)
        #expect(throws: DMDError.self) { try network.schedule.samplingSigmas(steps: 1) }
    }
}
