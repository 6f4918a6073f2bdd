import DMDCommunication
import DMDConfiguration
import DMDCoordination
import DMDDatasets
import DMDDiffusion
import DMDExport
import DMDFiles
import DMDForecasts
import DMDJobs
import DMDKernels
import DMDModels
import DMDRuns
import DMDTensors
import DMDTraining
import DMDTrainingTestSupport
import DMDTuning
import Foundation
import Testing
import dmd2_worker

/// A network is added without a change to any module, and everything works for it.
struct ExtensionTests {
    /// A run folder that goes away with this value.
    private final class TemporaryFolder {
        let path = FileManager.default.temporaryDirectory.appendingPathComponent("plain-\(UUID().uuidString)").path
        deinit { try? FileManager.default.removeItem(atPath: path) }
    }

    private let folder = TemporaryFolder()

    /// Few steps of few images.
    private func configuration(_ overrides: String...) throws -> RunConfiguration {
        PlainFamily.registration
        PatchFamily.registration
        // The suites run side by side: one core each.
        ThreadPool.configure(threadCount: 1)
        return try RunConfiguration.parse(
            yaml: """
                run: {name: plain, folder: \(folder.path)}
                network: {type: plain, channels: 16, channelMultipliers: [1], blocks: 2, attentionResolutions: []}
                launch: {ranks: 1, threadsPerRank: 1}
                teacher: {steps: 3, batch: 8, warmupSteps: 1, checkpointEverySteps: 2}
                classifier: {steps: 2, batch: 8}
                distil: {studentUpdates: 2, ratio: 2, batch: 8, warmupUpdates: 1, checkpointEverySteps: 3}
                evaluate: {images: 70, batch: 20, teacherHeunSteps: 2}
                """, fileName: "plain.yaml", overrides: overrides)
    }

    @Test("Minutes choose the settings for a new kind of data, and follow its own rule")
    func ruleOfKind() throws {
        WaveKind.registration
        let file = folder.path + ".waves"
        try "2\n".write(toFile: file, atomically: true, encoding: .utf8)
        defer { try? FileManager.default.removeItem(atPath: file) }
        let tuning = try Tuning(source: file, minutes: 1, calls: 1, overrides: [], cores: 1) { _, _, _ in Pace() }
        #expect(tuning.notes[0] == .routine("found 200 rows of 16 numbers"))
        // A wave's sum of squares is 8, and its sine and its cosine have half of it each.
        #expect(tuning.yaml.contains("studentSigmas: [6.0]  # a wave needs more noise"))
    }

    @Test("A new kind of data is learnt, and judged by its own evaluation")
    func kindOfData() throws {
        WaveKind.registration
        #expect(abs(WaveKind.share(of: [2], in: try wave(frequency: 2)) - 1) < 1e-5)
        #expect(WaveKind.share(of: [3], in: try wave(frequency: 2)) < 1e-5)
        let file = folder.path + ".waves"
        try "2\n3\n".write(toFile: file, atomically: true, encoding: .utf8)
        defer { try? FileManager.default.removeItem(atPath: file) }
        let configuration = try configuration(
            "data.source=\(file)", "network.type=mlp", "network.channels=32", "teacher.steps=250", "teacher.batch=32",
            "teacher.emaHalfLifeImages=1000", "evaluate.teacherHeunSteps=8")
        #expect(StagePlan(configuration).names == ["teacher", "distil", "evaluate"])
        _ = try runAllStages(configuration)

        let layout = RunFolderLayout(folder.path)
        let json = try Data(contentsOf: URL(filePath: layout.evaluation))
        let teacher = (try JSONSerialization.jsonObject(with: json) as? [String: Any])?["teacher"] as? [String: Any]
        let share = try #require(teacher?["share"] as? Double)
        // A quarter of the energy of noise is at these frequencies.
        #expect(share > 0.5)
        #expect(share <= 1.0001)
        #expect(try String(contentsOfFile: layout.evaluationTable, encoding: .utf8).contains("student"))
        #expect(FileManager.default.fileExists(atPath: layout.report))

        #expect { try self.configuration("data.source=\(file)") } throws: { "\($0)".contains("waves need mlp") }
    }

    private func wave(frequency: Int) throws -> [Float] {
        let file = folder.path + "-\(frequency).waves"
        try "\(frequency)\n".write(toFile: file, atomically: true, encoding: .utf8)
        defer { try? FileManager.default.removeItem(atPath: file) }
        var configuration = RunConfiguration(name: "waves")
        configuration.data.source = .file(path: file)
        return try WaveKind(configuration).open().examples(Array(0..<10)).pixels
    }

    @Test("A new network trains, is evaluated, goes on from a checkpoint to the same weights, and is exported")
    func wholeRun() throws {
        let configuration = try configuration()
        let lines = try runAllStages(configuration)
        #expect(lines.count == 2)
        #expect(FileManager.default.fileExists(atPath: folder.path + "/evaluation.json"))

        // Without its last checkpoint the distillation goes on from the one before.
        let store = RunFolderLayout(folder.path).checkpoints(of: "distil")
        let last = try #require(try store.newestVerified(settingAside: false).found)
        try FileManager.default.removeItem(atPath: last.folder)
        let earlier = try #require(try store.newestVerified(settingAside: false).found)
        #expect((earlier.manifest.step, last.manifest.step) == (3, 4))
        #expect(try runAllStages(configuration).last == lines.last)

        let again = try #require(try store.newestVerified(settingAside: false).found)
        let path = folder.path + "/student.safetensors"
        _ = try WeightsExport(again, role: .student, values: nil, configuration: configuration).write(to: path)
        let names = try SafetensorsFile(path: path).entries.keys
        #expect(names.contains("conv_in.weight") && names.contains("body.0.weight") && names.count == 21)
    }

    @Test("A transformer is trained, and distilled against its middle block, with equal weights at 1 and 2 ranks")
    func transformer() throws {
        let hashes = try (1...2).map { ranks in
            try runAllStages(
                configuration(
                    "network.type=patches", "network.channels=32", "network.blocks=3",
                    "run.folder=\(folder.path)/\(ranks)"),
                ranks: ranks)
        }
        #expect(hashes[0].count == 2 && hashes[0] == hashes[1])
    }

    @Test("The discriminator of a transformer reads the blocks up to the middle, and no others")
    func middleBlock() throws {
        let denoiser = Denoiser(
            try configuration("network.type=patches", "network.channels=32", "network.blocks=3").network)
        let critic = CriticNetwork(denoiser, headGroups: 8)
        let weights = NetworkWeights(critic.layout, seed: 1)
        let (tape, gradient) = (Tape(), Tensor(repeating: 0, weights.values.shape))
        let images = RandomStream(seed: 1, purpose: .teacherNoise).normal(denoiser.shape(2), step: 0, firstSample: 0)
        let logits = critic.logits(
            Variable(images), sigma: [0.5, 2], condition: Condition(labels: [1, 2]),
            .tracked(weights, on: tape, gradient: gradient))
        tape.backward([(logits, logits.value)])
        for entry in critic.layout.entries {
            let reads = gradient.buffer[entry.offset..<entry.offset + entry.count].contains { $0 != 0 }
            let isAfter = ["block2.", "norm_out.", "pixels."].contains { entry.name.hasPrefix($0) }
            #expect(reads == !isAfter, "\(entry.name)")
        }
    }

    @Test(
        "The memory and time of a new network are forecast from kernels that were measured at its shapes",
        arguments: ["plain", "patches"])
    func plan(network: String) throws {
        let configuration = try configuration("network.type=\(network)")
        let measured = try KernelBenchmark(configuration, batch: 2, secondsPerKernel: 0, triadMebibytes: 1).run()
        let forecast = try LaunchForecast(
            configuration, ranks: [1, 2], measured: measured,
            connection: Interconnect(
                ranksPerNode: 1, linkBytesPerSecond: 1e9, latencySeconds: 1e-5, memoryBytesPerSecond: 1e9),
            nodeCores: 2, nodeBytes: nil, data: DataForecast())
        #expect(forecast.launches.allSatisfy { $0.cycle_seconds > 0 && $0.rank_mebibytes > 96 })
        // The two blocks of a network are in every pass. A convolution has 16 channels and 9 weights each at 64 pixels, and the
        // linear layers of a transformer's block 12 squares of its channels at 16 patches.
        let blockSize = network == "plain" ? 9 * 64 : 12 * 16
        #expect(StepWork(configuration).operationsPerCycle > 8 * 2 * 2 * Double(16 * 16 * blockSize))
        #expect(try configuration.checkMemory(ranksHere: 1, dataBytes: DataBytes()) > 96 << 20)
    }

    @Test("The training step of a new network can be timed")
    func benchmark() throws {
        let measured = try #require(try CycleBenchmark(configuration(), cycles: 1, warmup: 0).run())
        #expect(measured.secondsPerCycle > 0 && measured.lastCriticLoss.isFinite)
    }

    @Test("A device does not compute a network that is a formula, and a discriminator does not read it")
    func formula() throws {
        FormulaFamily.registration
        _ = try configuration("network.type=formula", "distil.ganWeight=0")
        #expect {
            _ = try configuration("network.type=formula", "distil.ganWeight=0", "launch.device=cuda")
        } throws: {
            "\($0)".contains(
                "launch.device: cuda cannot compute network.type formula, which runs on the CPU alone; use cpu")
        }
        #expect {
            _ = try configuration("network.type=formula")
        } throws: {
            "\($0)".contains("the network has no feature that a discriminator can read; use distil.discriminator data")
        }
    }

    /// A network that says that all images are grey.
    private struct Formula: ClosedForm {
        func output(_ x: Tensor, noiseLevels: [Float]) -> Tensor { Tensor(repeating: 0, x.shape) }
    }

    private struct FormulaFamily: NetworkFamily {
        let name = "formula"
        func faults(in configuration: NetworkConfiguration) -> [NetworkFault] { [] }
        func makeBackbone(_ configuration: NetworkConfiguration) -> any Backbone { Formula() }
        static let registration: Void = NetworkConfiguration.NetworkType.register(FormulaFamily())
    }

    @Test("A label changes the embedding, and so does a missing one")
    func labels() throws {
        let network = PlainNetwork(try configuration().network)
        let weights = BoundWeights.frozen(NetworkWeights(network.layout, seed: 1))
        let embeddings = [0, 1, nil].map { label in
            network.embed([0.1], Condition(labels: [label]), weights).vector.value.elements
        }
        #expect(Set(embeddings).count == 3)
    }

    @Test(
        "Faults that a network finds in its configuration are reported with the key",
        arguments: [
            ("attentionResolutions=[4]", "network.attentionResolutions: a plain network has no attention; write []"),
            ("channelMultipliers=[1, 4]", "network.channelMultipliers: a plain network has one level; write [1]"),
            ("channels=136", "network.channels: group norm cannot split 136 channels into 32 groups"),
        ])
    func faults(override: String, message: String) {
        #expect {
            _ = try configuration("network." + override)
        } throws: {
            "\($0)".contains(message)
        }
    }
}
