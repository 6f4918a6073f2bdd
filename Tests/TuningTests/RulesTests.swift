import DMDConfiguration
import DMDDiffusion
import DMDFiles
import DMDJobs
import DMDModels
import DMDRules
import DMDRuns
import DMDTensors
import DMDTraining
import Foundation
import Testing

struct RulesTests {
    private func draft(_ type: NetworkConfiguration.NetworkType = .grid, _ prediction: Prediction = .epsilon)
        -> RunConfiguration
    {
        var run = RunConfiguration(name: "")
        (run.network.backbone, run.distil.recipe) = (type, .short)
        if type.family.isForeign {
            (run.teacher.weights, run.network.prediction, run.network.noiseSchedule) = (
                type == .onnx ? "model.onnx" : "model", prediction, .ddpm
            )
        }
        if type == .rings { (run.data.source, run.data.calorimeter) = (.showers, "electrons") }
        return run
    }

    /// Pictures with many values at -1 and 1.
    private var sample: [[Float]] {
        let values = (-1024..<1024).map { min(1, max(-1, Float($0) / 700)) }
        return stride(from: 0, to: values.count, by: 64).map { Array(values[$0...].prefix(64)) }
    }

    private func fingerprint(deviation: Double = 0.5, leading: Double = 30) -> Fingerprint {
        Fingerprint(Spectrum(deviation: deviation, leadingDeviation: leading), weightCount: 100_000)
    }

    private let map = [Baseline.Channel(map: 0, factor: 1, offset: 0)]

    @Test(
        "The student starts above the strongest pattern, and each call is matched", arguments: [0.0, 1.3, 15, 400],
        [1, 2, 4, 8])
    func noiseLevels(leading: Double, calls: Int) {
        let choices = Choices(for: draft(), fingerprint(leading: leading), calls: calls)
        let (sigmas, highest) = (
            choices[\.distil.studentSigmas], NoiseSchedule.karras.sigma(choices[\.distil.maxIndex])
        )
        #expect(sigmas.count == calls && sigmas == Set(sigmas).sorted(by: >) && sigmas[0] >= min(80, 1.9 * leading))
        #expect(Double(highest) >= sigmas.dropFirst().first ?? 0)
        #expect((1...1000).contains(choices[\.distil.ganMaxIndex]))
    }

    @Test(
        "A table's student starts near its rows' deviation, and classes are matched only where they are in doubt",
        arguments: [4, 18], [[0.7], [0.7, 0.37], [0.7, 0.37, 0.19, 0.1]])
    func tables(classes: Int, sigmas: [Double]) {
        var run = draft(.mlp, .edm)
        (run.data.source, run.network.imageChannels) = (.file(path: "table.csv"), 20)
        run.network.classShares = [Array(repeating: 1 / Float(classes), count: classes)]
        let choices = Choices(for: run, fingerprint(), calls: sigmas.count)
        let lowest = NoiseSchedule.karras.sigma(choices[\.distil.minIndex])
        #expect(choices[\.distil.studentSigmas] == sigmas && (classes > 10 ? abs(lowest - 0.35) < 0.01 : lowest < 0.1))
    }

    @Test("A table without numbers is imitated by squares, and has no discriminator")
    func onlyClasses() {
        var run = draft(.mlp, .edm).withPresets
        (run.data.source, run.network.imageChannels) = (.file(path: "table.csv"), 2)
        run.network.classShares = [[0.4, 0.6]]
        let choices = Choices(for: run, fingerprint())
        #expect(choices[\.imitate.distance] == .squares && choices[\.distil.ganWeight] == 0)
    }

    // Each column has four equally frequent classes, and so two bits.
    @Test("A table of few classes is imitated for long, and then distilled in short steps", arguments: [7, 8])
    func fewClasses(columns: Int) {
        var run = draft(.mlp, .edm)
        (run.data.source, run.network.imageChannels) = (.file(path: "table.csv"), 40)
        run.network.classShares = Array(repeating: [0.25, 0.25, 0.25, 0.25], count: columns)
        let (choices, areFew) = (Choices(for: run, fingerprint()), columns == 7)
        #expect(Regime(of: run.kind).imitationShare(run) == (areFew ? 0.45 : 0.25))
        #expect(choices[\.distil.studentLearningRate] == (choices.usualStudentRate / (areFew ? 40 : 1)).readable())
    }

    /// The best denoiser of independent normal numbers.
    private struct NormalTeacher: ClosedForm {
        let deviations: [Float]

        func output(_ x: Tensor, noiseLevels: [Float]) -> Tensor {
            let denoised = x.elements.enumerated().map { place, value in
                let (width, sigma) = (deviations[place % deviations.count], noiseLevels[place / deviations.count])
                return value * width * width / (width * width + sigma * sigma)
            }
            return Tensor(denoised, x.shape)
        }
    }

    // Of two far deviations, the narrow one leaves 3/4 of the noise at its own level, and the wide one 1/10 at twice its own.
    @Test(
        "A teacher's errors tell the narrow and the wide deviation",
        arguments: [([0.3, 0.3], 0.3, 0.3), ([0.02, 0.02], 0.02, 0.02), ([0.01, 1], 0.0173, 0.667)]
            as [([Float], Double, Double)])
    func widths(deviations: [Float], narrow: Double, wide: Double) throws {
        let denoiser = Denoiser(
            NormalTeacher(deviations: deviations), Preconditioning(prediction: .denoiser, sigmaData: 1),
            imageShape: (1, 1, 2))
        let unit = RandomStream(seed: 2, purpose: .checkNoise).normal(denoiser.shape(2000), step: 0, firstSample: 0)
        let examples = Tensor(unit.elements.enumerated().map { deviations[$0 % 2] * $1 }, unit.shape)
        let teacher = FrozenTeacher(denoiser: denoiser, weights: NetworkWeights(denoiser.layout))
        let found = try #require(
            Widths(of: examples, Condition(labels: Array(repeating: 0, count: 2000)), deviation: 1, by: teacher))
        #expect((0.85...1.35).contains(found.narrow / narrow) && (0.85...1.35).contains(found.wide / wide), "\(found)")
    }

    @Test("A student of several calls is not direct, and has half the rate", arguments: [(1, 4e-4), (2, 2e-4)])
    func calls(count: Int, rate: Double) {
        var (given, found) = (draft(.onnx), fingerprint())
        found.guess = .init(map, leaving: Spectrum(deviation: 0.05, leadingDeviation: 0.05))
        given.distil.studentSigmas = Array([3, 1].prefix(count))
        for choices in [
            Choices(for: draft(.onnx), found, calls: count),
            Choices(for: given, found, givenKeys: ["distil.studentSigmas"]),
        ] {
            #expect(choices[\.network.directStudent] == (count == 1))
            #expect(choices[\.distil.studentLearningRate] == rate)
            #expect(choices[\.distil.criticLearningRate] == 2e-3)
        }
    }

    @Test(
        "A larger teacher's student gets more waves, and one of latents not even the range of their pictures",
        arguments: [("", 1 << 25, 64), ("", 5_000_000, 32), ("", 1_000_000, 0), ("taesd", 1 << 25, 0)])
    func start(autoencoder: String, weightCount: Int, waves: Int) {
        var run = draft(.onnx)
        run.data.autoencoder = autoencoder
        let choices = Choices(for: run, Fingerprint(of: sample, run.kind, weightCount: weightCount))
        #expect(choices[\.network.studentRange] == (autoencoder.isEmpty ? [-1, 1] : []))
        #expect(choices[\.network.startWaves].count == waves)
    }

    @Test(
        "A student starts lower from waves the fewer calls it has, unless the user wants none",
        arguments: [(false, [2.0], 0.3), (false, [3.8, 1.1], 1.5), (true, [5], 1)])
    func waves(areRefused: Bool, sigmas: [Double], ganShare: Double) {
        var found = fingerprint(leading: 50)
        found.waves = (0..<64).map { Wave(frequencies: [$0 / 8, $0 % 8, 0], mean: 0, deviation: 50 / Double($0 + 1)) }
        let choices = Choices(
            for: draft(.onnx), found, calls: sigmas.count, givenKeys: areRefused ? ["network.startWaves"] : [])
        #expect(choices[\.distil.studentSigmas] == sigmas)
        #expect(!choices[\.network.directStudent])
        #expect(choices[\.distil.ganShare] == ganShare)
    }

    @Test("A student of maps stops predicting noise if it has the time to learn that")
    func direct() {
        func isDirect(_ operations: Double?, _ prediction: Prediction = .epsilon, calls: Int = 1) -> Bool {
            var found = fingerprint()
            found.planeCallOperations = operations
            return Choices(for: draft(.onnx, prediction), found, calls: calls)[\.network.directStudent]
        }
        #expect(isDirect(1e6))
        #expect(!isDirect(1e10) && !isDirect(nil) && !isDirect(1e6, .v) && !isDirect(1e6, calls: 2))
    }

    @Test("A single wave hardly lowers the first noise level, even if it is only the data's mean")
    func singleWave() {
        var found = fingerprint(leading: 10)
        #expect(Choices(for: draft(.onnx, .v), found)[\.distil.studentSigmas] == [20])
        found.waves = [Wave(frequencies: [0, 0, 0], mean: 100, deviation: 0.1)]
        #expect(Choices(for: draft(.onnx, .v), found)[\.distil.studentSigmas] == [19])
    }

    @Test("A tenth more weights change the noise levels and the imitation only a little")
    func smoothness() {
        let run = draft(.onnx).withPresets
        let values = (0...45).map { step in
            let weightCount = Int(5e5 * pow(1.1, Double(step)))
            var chosen = Draft(run, calls: 1)
            Choices(for: run, Fingerprint(of: sample, run.kind, weightCount: weightCount)).apply(to: &chosen)
            let distil = chosen.run.distil
            return [
                distil.levelShift,
                Regime(of: run.kind).imitationShare(chosen.run),
            ]
        }
        let (small, large) = ([1, 0.5], [0.6, 0.1])
        #expect(values.first == small && values.last == large)
        for (before, after) in zip(values, values.dropFirst()) {
            for key in small.indices {
                let share = (before[key] - after[key]) / (small[key] - large[key])
                #expect((0...0.1).contains(share))
            }
        }
    }

    @Test("A small given teacher is imitated only by a student of one call", arguments: [(1, 0.5), (2, 0.0), (4, 0.0)])
    func imitationOfGivenTeacher(calls: Int, share: Double) {
        var chosen = Draft(draft(.onnx), calls: calls)
        Choices(for: chosen, fingerprint(), chosen.run.kind).apply(to: &chosen)
        #expect(Regime(of: chosen.run.kind).imitationShare(chosen.run) == share)
    }

    @Test(
        "Only a baseline that explains most of the data is used, and sets the noise levels",
        arguments: [(0.05, 0.1), (0.6, 60)])
    func baseline(rest: Double, sigma: Double) {
        var found = fingerprint(deviation: 1)
        found.guess = .init(map, leaving: Spectrum(deviation: rest, leadingDeviation: rest))
        let choices = Choices(for: draft(.onnx, .v), found)
        #expect(choices[\.network.directStudent] == (rest == 0.05))
        #expect(choices[\.distil.studentSigmas] == [sigma])
    }

    @Test("A baseline that the user has set gets its deviation, however little it explains")
    func givenBaseline() {
        var (run, found) = (draft(.onnx), fingerprint(deviation: 1))
        (run.network.baseline.channels, found.guess) = (
            map, .init(map, leaving: Spectrum(deviation: 0.6, leadingDeviation: 2))
        )
        #expect(Choices(for: run, found, givenKeys: ["network.baseline"])[\.network.baseline.deviation] == 0.6)
    }

    @Test(
        "The ResNet leads the student of a large given network, and not that of a small one",
        arguments: [(1 << 25, 10.0), (5_000_000, 20), (2_000_000, 0)])
    func resNetBesideGivenTeacher(weightCount: Int, share: Double) {
        let found = Fingerprint(of: sample, draft(.unet2D).kind, weightCount: weightCount)
        func chosen(pictures: Int) -> RunConfiguration {
            var chosen = Draft(draft(.unet2D), calls: 1)
            chosen.useFeatures(for: ExampleShape(pictureSide: 32, width: 32, channels: 3), count: pictures)
            Choices(for: chosen, found, chosen.run.kind).apply(to: &chosen)
            return chosen.run
        }
        let (few, many) = (chosen(pictures: 1999), chosen(pictures: 2000))
        #expect(few.distil.featureShare == 0 && many.distil.featureShare == share)
        #expect(few.distil.usesGAN && many.distil.usesGAN == (share == 0))
        #expect((many.distil.studentLearningRate > 2 * few.distil.studentLearningRate) == (share > 0))
        #expect((Regime(of: many.kind).imitationShare(many) == 0) == (share == 10))
    }

    @Test(
        "Beside the ResNet, a large given network trains only the last of many calls, and gives it enough noise",
        arguments: [(2, 2000, false), (3, 2000, true), (4, 2000, true), (4, 1999, false)])
    func lastCallBesideGivenTeacher(calls: Int, pictures: Int, trainsLast: Bool) {
        var chosen = Draft(draft(.unet2D), calls: calls)
        chosen.useFeatures(for: ExampleShape(pictureSide: 32, width: 32, channels: 3), count: pictures)
        let found = Fingerprint(of: sample, draft(.unet2D).kind, weightCount: 1 << 25)
        Choices(for: chosen, found, chosen.run.kind).apply(to: &chosen)
        let sigmas = chosen.run.distil.studentSigmas
        #expect(sigmas.count == calls && (chosen.run.distil.trainedCalls == .last) == trainsLast)
        if trainsLast { #expect(abs(sigmas[0] / sigmas[calls - 1] - 4) < 0.3, "\(sigmas)") }
    }

    @Test("A student's calls stay within its teacher's schedule", arguments: [1, 4, 8])
    func withinSchedule(calls: Int) throws {
        var run = draft(.onnx, .denoiser)
        run.network.noiseSchedule = try #require(NoiseSchedule(rawValue: "karras sigmaMin=0.2 sigmaMax=0.999"))
        var (chosen, found) = (Draft(run, calls: calls, givenKeys: []), fingerprint())
        found.teacherIsGiven = true
        Choices(for: chosen, found, run.kind).apply(to: &chosen)
        let sigmas = chosen.run.distil.studentSigmas
        #expect(Set(sigmas).count == calls && sigmas.allSatisfy { (0.2...0.999).contains(Float($0)) }, "\(sigmas)")
    }

    @Test(
        "Guidance is kept beside real data, and halved in the matching beside guided samples",
        arguments: [(1, false), (2, false), (2, true)])
    func guidance(scale: Double, dataAreSamples: Bool) {
        var run = draft(.onnx).withPresets
        (run.distil.teacherGuidance, run.distil.examplesAreSamples) = (scale, dataAreSamples)
        let (choices, leavesData) = (Choices(for: run, fingerprint()), scale > 1 && !dataAreSamples)
        #expect(run.distil.keepsGuidance == leavesData && choices[\.evaluate.teacherGuidance] == scale)
        #expect(choices[\.distil.discriminator] == (leavesData ? .critic : .data))
        #expect(run.distil.matchedGuidance == (dataAreSamples ? 1.5 : scale))
    }

    @Test("With a mask, a given teacher gets the critic's discriminator", arguments: [true, false])
    func mask(hasMask: Bool) {
        var run = draft(.onnx).withPresets
        run.data.mask = hasMask ? "present" : ""
        let choices = Choices(for: run, fingerprint())
        #expect(
            choices[\.distil.discriminator] == (hasMask ? .critic : .data)
                && choices[\.distil.ganShare] == (hasMask ? 1 : 3))
    }

    @Test("The user's trained calls decide the noise levels, and the user's levels the trained calls")
    func givenCalls() {
        func chosen(_ key: String, calls: Int = 4, _ change: (inout DistillationConfiguration) -> Void)
            -> DistillationConfiguration
        {
            var run = draft(.unet2D)
            change(&run.distil)
            var chosen = Draft(run, calls: calls, givenKeys: ["distil." + key])
            chosen.useFeatures(for: ExampleShape(pictureSide: 32, width: 32, channels: 3), count: 2000)
            let found = Fingerprint(of: sample, run.kind, weightCount: 1 << 25)
            Choices(for: chosen, found, chosen.run.kind).apply(to: &chosen)
            return chosen.run.distil
        }
        let all = chosen("trainedCalls") { $0.trainedCalls = .all }.studentSigmas
        let last = chosen("trainedCalls", calls: 2) { $0.trainedCalls = .last }.studentSigmas
        #expect(all[0] > 8 * all[3] && abs(last[0] / last[1] - 4) < 0.3, "\(all), \(last)")
        #expect(chosen("studentSigmas") { $0.studentSigmas = [9, 6, 3] }.trainedCalls == .last)
        #expect(chosen("studentSigmas") { $0.studentSigmas = [9, 1, 0.001] }.trainedCalls == .all)
    }

    @Test(
        "Large maps get the ResNet only with the time for it",
        arguments: [(64, 1.0, true), (96, 10, true), (128, 10, false), (128, 20, true), (512, 60, false)])
    func largeMaps(side: Int, minutes: Double, leads: Bool) {
        var chosen = Draft(
            draft(), Budget(seconds: 60 * minutes, cores: 2), givenKeys: [], schema: RunConfiguration.schema)
        chosen.useFeatures(for: ExampleShape(arraySizes: [side, side]), count: 5000)
        #expect(chosen.run.distil.readsResNet == leads)
    }

    @Test(
        "Pictures without classes get as many clusters as they can fill",
        arguments: [(1, 1000, 0), (1, 1024, 16), (1, 4000, 32), (1, 1_000_000, 64), (10, 50_000, 0)])
    func clusters(classes: Int, count: Int, expected: Int) {
        var run = draft()
        (run.network.resolution, run.network.classes) = (32, classes)
        var chosen = Draft(run, calls: 1)
        chosen.useFeatures(for: run.network.exampleShape, count: count)
        chosen.useClusters(count: count)
        #expect(chosen.run.network.clusters == expected)

        (chosen.run.network.clusters, chosen.run.data.whitening) = (0, 0.3)
        chosen.useClusters(count: count)
        #expect(chosen.run.network.clusters == 0)
    }

    @Test("A teacher's folder gets the choices of its ONNX file", arguments: [1, 2])
    func folder(calls: Int) {
        let runs = [draft(.onnx), draft(.unet2D)].map { run in
            var chosen = Draft(run, calls: calls)
            Choices(for: run, Fingerprint(of: sample, run.kind, weightCount: 1 << 25), calls: calls).apply(to: &chosen)
            return chosen.run
        }
        // Only the folder's network can compute in bfloat16.
        let differing = RunConfiguration.schema.filter { !$0.isSame(runs[0], runs[1]) }.map(\.name)
        #expect(differing.filter { !$0.hasPrefix("precision.") } == ["network.type", "teacher.weights"])
        #expect(runs[1].network.startWaves.count == 64 && runs[1].network.studentRange == [-1, 1])
    }

    @Test("The levels of a student of showers descend from 2.5", arguments: [0.5, 7, 40], [1, 2, 8])
    func showerLevels(leading: Double, calls: Int) {
        let sigmas = Choices(for: draft(.rings), fingerprint(leading: leading), calls: calls)[\.distil.studentSigmas]
        #expect(sigmas.count == calls && sigmas[0] == 2.5 && sigmas == Set(sigmas).sorted(by: >))
    }
}

extension Draft {
    fileprivate init(_ run: RunConfiguration, calls: Int, givenKeys: Set<String> = []) {
        self.init(
            run, Budget(seconds: 600, cores: 2, calls: calls), givenKeys: givenKeys, schema: RunConfiguration.schema)
    }
}

extension Choices {
    fileprivate init(for run: RunConfiguration, _ found: Fingerprint, calls: Int = 1, givenKeys: Set<String> = []) {
        self.init(for: Draft(run, calls: calls, givenKeys: givenKeys), found, run.kind)
    }
}
