import DMDArrays
import DMDConfiguration
import DMDDiffusion
import DMDFiles
import DMDForecasts
import DMDJobs
import DMDKernels
import DMDModels
import DMDRules
import DMDRuns
import DMDTensors
import DMDTraining
import DMDTuning
import Testing

@testable import DMDShowers

struct SizesTests {
    private static let tenMinutes = Budget(seconds: 600, cores: 2)

    private static func network(_ sizes: [Int], count: Int = 100_000_000, _ budget: Budget = tenMinutes)
        -> NetworkConfiguration
    {
        let data = NetworkConfiguration(
            resolution: 1, imageChannels: sizes.reduce(1, *), classes: 1, conditional: false)
        return Sizes.network(data, ExampleShape(arraySizes: sizes), count: count, budget)
    }

    private static func weightCount(_ network: NetworkConfiguration) -> Int {
        network.makeBackbone().layout.parameterCount
    }

    @Test(
        "Examples of any shape get a network that can be built, and more time a larger one",
        arguments: [
            [1], [7], [200], [2, 128], [1001], [3, 17], [1, 28, 28], [73, 144], [45, 16, 9], [20, 31, 33, 2],
        ])
    func networks(sizes: [Int]) {
        let (small, large) = (Self.network(sizes), Self.network(sizes, Budget(seconds: 36000, cores: 8)))
        #expect(small.faults.isEmpty && large.faults.isEmpty)
        #expect((small.backbone == .mlp) == ExampleShape(arraySizes: sizes).gridSizes.isEmpty)
        #expect(Self.weightCount(large) > Self.weightCount(small))
    }

    @Test("Showers in round layers keep their network, which grows with the time")
    func rings() {
        var data = NetworkConfiguration(
            backbone: .rings, resolution: 1, imageChannels: 6480, classes: 1, conditional: false,
            numberCount: 1 + LayerNumbers.count(in: [45, 16, 9]))
        data.arraySizes = [45, 16, 9]
        let networks = [60.0, 600, 36000].map {
            Sizes.network(
                data, ExampleShape(arraySizes: data.arraySizes), count: 10_000, Budget(seconds: $0, cores: 2), .showers)
        }
        let counts = networks.map(Self.weightCount)
        #expect(networks.allSatisfy { $0.backbone == .rings && $0.faults.isEmpty })
        #expect(networks[1].channels == 32 && networks[1].blocks == 4, "as in configs/geant4.yaml")
        #expect(counts[0] < counts[1] && counts[1] < counts[2])
    }

    @Test("Few examples get a small network, however long the run")
    func fewExamples() {
        #expect(Self.weightCount(Self.network([10], count: 3000, Budget(seconds: 36000, cores: 64))) <= 40_000)
    }

    @Test("A batch grows with the time, and shrinks for a network that is large for it")
    func batches() {
        let (sizes, night) = ([3, 32, 32], Budget(seconds: 36000, cores: 2))
        func batch(networkOf fitted: Budget, _ budget: Budget) -> Int {
            var run = RunConfiguration(name: "")
            run.network = Self.network(sizes, fitted)
            Sizes.setBatches(&run, ExampleShape(arraySizes: sizes), budget)
            return run.distil.batch
        }
        #expect(batch(networkOf: Self.tenMinutes, Self.tenMinutes) == 32)
        #expect(batch(networkOf: night, night) == 64)
        #expect(batch(networkOf: Budget(seconds: 36000, cores: 4096), night) == 16)
    }

    /// One of our networks, as if it had been trained elsewhere.
    private struct Foreign: NetworkFamily {
        let own: any NetworkFamily
        let name = "foreign", isForeign = true, readsArrays = true

        func faults(in configuration: NetworkConfiguration) -> [NetworkFault] { own.faults(in: configuration) }
        func makeBackbone(_ configuration: NetworkConfiguration) -> any Backbone { own.makeBackbone(configuration) }
    }

    @Test("A cheap foreign teacher has a large batch, so that its optimiser takes less time than its gradient")
    func batchOfCheapTeacher() {
        let batches = [[24], [1, 32, 32]].map { sizes in
            var run = RunConfiguration(name: "")
            run.network = Self.network(sizes)
            run.network.backbone = .init(family: Foreign(own: run.network.backbone.family))
            Sizes.setBatches(&run, ExampleShape(arraySizes: [2, 12]), Self.tenMinutes)
            return run.distil.batch
        }
        #expect(batches == [2048, 32])
    }

    @Test("Rows are whitened fully, and maps the less the emptier they are")
    func whitening() {
        let (row, map) = (ExampleShape(arraySizes: [10]), ExampleShape(arraySizes: [1, 32, 32]))
        #expect([0, 0.5, 1].map { PlainArrayKind.whitening(of: row, shareOfZeros: $0) } == [1, 1, 1])
        #expect([0, 0.5, 1].map { PlainArrayKind.whitening(of: map, shareOfZeros: $0) } == [0.6, 0.3, 0])
    }

    @Test("The spectrum has the deviation of the strongest pattern, and no part in the mean")
    func spectrum() {
        let noise = RandomStream(seed: 1, purpose: .checkNoise).normal(Shape(2000, 101), step: 0, firstSample: 0)
            .elements
        // 100 numbers with a common part of deviation 0.3, and one of 0.4 of their own.
        let found = Spectrum(
            of: (0..<2000).map { n in (1...100).map { 5 + 0.3 * noise[101 * n] + 0.4 * noise[101 * n + $0] } })
        #expect(abs(found.deviation - 0.5) < 0.02 && abs(found.leadingDeviation - 3.03) < 0.15, "\(found)")
        #expect(Spectrum(of: [[1, 2], [1, 2]]) == Spectrum(deviation: 0, leadingDeviation: 0))
    }

    @Test("The stages fill the time, and a length that is given stays", arguments: [[], ["teacher.steps"]])
    func lengths(given: [String]) {
        var (run, pace) = (RunConfiguration(name: ""), Pace())
        (pace.teacher, pace.imitate, pace.distil, pace.call, pace.startSeconds) = (0.02, 0.03, 0.1, 1e-4, 20)
        Sizes.setLengths(&run, pace, exampleCount: 10_000, Self.tenMinutes, isGiven: given.contains)
        let training =
            Double(run.teacher.steps) * 0.02 + pace.seconds(of: .imitate, steps: run.imitate.steps, run) + Double(
                run.distil.studentUpdates)
            * 0.1
        #expect((540...580).contains(training), "\(training)")
        #expect((run.teacher.steps == 1500) == !given.isEmpty)
    }

    @Test(
        "Where the ResNet leads, the teacher gets three times its usual share", arguments: [(0.0, 0.15), (100, 0.45)])
    func teacherShare(featureShare: Double, share: Double) {
        var (run, pace) = (RunConfiguration(name: ""), Pace())
        (run.distil.featureShare, pace.teacher, pace.distil) = (featureShare, 0.02, 0.1)
        Sizes.setLengths(&run, pace, exampleCount: 10_000, Self.tenMinutes) { _ in false }
        #expect(abs(Double(run.teacher.steps) * 0.02 / 600 - share) < 0.03)
    }

    @Test("The evaluation gets as many examples as fit into a tenth of the time")
    func evaluationLength() throws {
        var (run, pace) = (RunConfiguration(name: ""), Pace())
        let plan = try #require(try run.kind.verdictCost(of: run.kind.open()))
        (pace.distil, pace.call, pace.data.bytes) = (0.1, 1e-3, run.kind.dataBytes(of: try run.kind.open()))
        Sizes.setLengths(&run, pace, exampleCount: 1797, Self.tenMinutes) { _ in false }
        let images = run.evaluate.images
        let calls = images * (run.teacherSampler.networkCalls + 1) + plan.furtherCalls(images: images)
        let seconds = Double(calls) * pace.call + plan.seconds(images: images, ranks: 1)
        #expect((30...60).contains(seconds), "\(seconds)")
    }

    @Test("Ten minutes give the challenge's figures enough showers, but not one minute, or too little memory")
    func challengeShowers() {
        var (run, pace) = (RunConfiguration(name: ""), Pace())
        (pace.distil, pace.call, pace.data.comparison) = (0.1, 5e-4, (0.09, 500, 2000))
        for (seconds, room, images) in [(600.0, 5000, 500), (60, 5000, 300), (600, 400, 400)] {
            let budget = Budget(seconds: seconds, cores: 2)
            Sizes.setLengths(&run, pace, exampleCount: 10_000, mostInMemory: room, budget) { _ in false }
            #expect(run.evaluate.images == images)
        }
    }

    @Test("A short imitation pays for the teacher's samples in each step")
    func shortImitation() {
        var (run, pace) = (RunConfiguration(name: ""), Pace())
        (run.teacher.sampler, run.imitate.teacherSteps, run.imitate.reuse, run.distil.batch) = (.ddim, 8, 4, 16)
        (pace.imitate, pace.call) = (1, 1.0 / 16)
        #expect([10, 32, 128, 129].map { pace.seconds(of: .imitate, steps: $0, run) } == [90, 288, 384, 393])
    }

    @Test("The samples that a slow student draws between its steps are part of the minutes")
    func watching() {
        var (run, pace) = (RunConfiguration(name: ""), Pace())
        (run.evaluate.student, pace.distil, pace.studentCall, pace.data.shown) = (.best, 10, 0.2, 100)
        Sizes.setLengths(&run, pace, exampleCount: 1000, Budget(seconds: 7200, cores: 2)) { _ in false }
        // Ten comparisons of 500 samples, and 100 samples after every 36 steps.
        let samples = 10 * 500 + 100 * run.distil.steps / 36 + run.evaluate.images
        #expect((6800...7200).contains(10 * run.distil.studentUpdates + samples / 5))
    }

    @Test("A long run gives its classifier no more steps than it can use", arguments: [(10, 4000), (1, 1)])
    func classifierSteps(classes: Int, steps: Int) {
        var (run, pace) = (RunConfiguration(name: ""), Pace())
        run.network.classes = classes
        (pace.classifier, pace.distil, pace.call) = (0.1, 10, 0.05)
        Sizes.setLengths(&run, pace, exampleCount: 1000, Budget(seconds: 36000, cores: 2)) { _ in false }
        #expect(run.classifier.steps == steps)
    }

    @Test("A recipe gives defaults, and a key wins over them")
    func presets() throws {
        let paper = try RunConfiguration.parse(
            yaml: "run: {name: a}\ndistil: {recipe: paper, ratio: 2}", fileName: "a.yaml"
        ).distil
        #expect(paper.ratio == 2 && paper.studentSigmas == [80])
        #expect(paper.studentLearningRate == 2e-6 && paper.ganWeight == 3e-3)
    }

    @Test(
        "A chosen number has the two digits that a person types",
        arguments: [(0.7983, 0.80), (0.04, 0.04), (0.000_123_4, 0.000_12), (1.26, 1.3), (123, 120), (9.96, 10)])
    func rounding(number: Double, typed: Double) { #expect(number.readable() == typed) }
}
