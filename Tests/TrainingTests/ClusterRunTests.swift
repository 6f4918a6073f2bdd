import DMDCommunication
import DMDConfiguration
import DMDCoordination
import DMDDatasets
import DMDDiffusion
import DMDFiles
import DMDJobs
import DMDModels
import DMDRuns
import DMDTensors
import DMDTrainingTestSupport
import Testing

@testable import DMDTraining

/// Runs with `network.clusters`.
struct ClusterRunTests {
    /// One picture in eight is bright, and the others are dark.
    private func pictures(_ run: TemporaryRun, _ overrides: [String] = []) throws -> RunConfiguration {
        _ = TinyRun()
        try DurableFolder.create(run.folder + "/pictures")
        for number in 0..<128 {
            let samples = [UInt8](repeating: UInt8((number % 8 == 0 ? 200 : 20) + number % 31), count: 64)
            try AtomicFile.write(
                PNGFile.encode(Raster(width: 8, height: 8, channels: 1, samples: samples)),
                to: "\(run.folder)/pictures/\(number).png")
        }
        return try RunConfiguration.parse(
            yaml: """
                run: {name: kinds, folder: \(run.folder)/run}
                data: {source: \(run.folder)/pictures, resolution: 8, imageChannels: 1, classes: 1}
                network: {type: grid, conditional: false, clusters: 8, patch: [2, 2], channelMultipliers: [1], attentionResolutions: []}
                teacher: {steps: 4, batch: 16, microbatches: 4, logSigmaMean: 1.5, logSigmaDeviation: 1.6}
                classifier: {steps: 1, batch: 16, microbatches: 4}
                imitate: {steps: 2}
                distil: {recipe: short, studentUpdates: 4, batch: 16, microbatches: 4, studentSigmas: [8], featureShare: 10,
                  featureExamples: 32, decayFraction: 0 }
                evaluate: {student: average}
                launch: {ranks: 1}
                """, fileName: "kinds.yaml", overrides: overrides)
    }

    // The penalty of the discriminator falls over the stage's length, so that length must stay.
    @Test(
        "The weights are equal at 1, 2 and 4 ranks, and if the run goes on from a checkpoint",
        arguments: [("0", [1, 4]), ("auto", [4])])
    func equalBits(ganWeight: String, lengths: [Int]) throws {
        let hashes = try [(ranks: 1, stops: [4]), (2, lengths), (4, [4])].map { ranks, stops in
            try withExtendedLifetime(TemporaryRun()) { run in
                try stops.flatMap {
                    let overrides = [
                        "distil.studentUpdates=\($0)", "network.spectrum=[[1, 0.1]]", "network.finisherUnit=0.01",
                        "distil.ganWeight=\(ganWeight)",
                    ]
                    return try runAllStages(pictures(run, overrides), ranks: ranks, upTo: .distil)
                }.last
            }
        }
        #expect(hashes[0]?.contains("distil") == true && Set(hashes).count == 1, "\(hashes)")
    }

    @Test("One call draws the rare kind in one of eight clusters, and the usual kind in the others")
    func rareKind() throws {
        let run = TemporaryRun()
        let configuration = try pictures(
            run, ["teacher.steps=200", "teacher.microbatches=1", "imitate.steps=100", "distil.microbatches=1"])
        let (factory, examples) = (StageFactory(configuration), try configuration.kind.open())
        let described = try factory.describedForClusters(TrainingExamples(examples, seed: 1))
        let steps = StageSteps(factory.teacher(examples, described: described), configuration, SelfCommunicator())
        for step in 0..<configuration.teacher.steps { _ = try steps.take(step, .single) }
        let student = try #require(try factory.imitated(steps.result(), examples))

        let noise = RandomStream(seed: 5, purpose: .checkNoise)
            .normal(factory.denoiser.shape(200), step: 0, firstSample: 0)
        let unknown = Condition(labels: [Int](repeating: 0, count: 200))
        let samples = StudentSampler(denoiser: factory.denoiser, sigmas: [8])
            .sample(student, condition: unknown) { _ in noise }
        let brightness = (0..<200).map { samples.samples($0..<$0 + 1).elements.reduce(0, +) / 64 }
        let clusters = factory.denoiser.condition(unknown, ofNoise: noise).knownLabels
        let means = Dictionary(grouping: 0..<200) { clusters[$0] }.values.map { members in
            members.reduce(0) { $0 + brightness[$1] } / Float(members.count)
        }
        #expect(means.count { $0 > 0 } == 1 && means.count { $0 < -0.4 } == 7, "\(means)")
    }

    @Test("With network.shades, the prepared examples have no gap, and become the pictures again")
    func shades() throws {
        let run = TemporaryRun()
        let configuration = try pictures(run, ["network.shades=[[-0.9, -0.6], [0.5, 0.9]]"])
        _ = try runAllStages(configuration, upTo: .distil)
        let (kind, files) = (configuration.kind, try configuration.kind.open())
        let numbers = try kind.openPreparedData().examples([0, 1, 2]).batch.examples
        let expected = try files.examples([0, 1, 2]).pixels
        #expect(zip(numbers.elements, expected).allSatisfy { abs($0 - $1) < 0.6 && $0 != $1 })
        #expect(try zip(kind.pictures(of: numbers).elements, expected).allSatisfy { abs($0 - $1) < 1e-5 })
    }

    @Test("The run names its shades in the units of the files, and says if they leave pixels out")
    func notesOnShades() throws {
        let run = TemporaryRun()
        let kind = try pictures(run, ["network.shades=[[-1, -0.6], [1, 1]]"]).kind
        let notes = try kind.notes(on: kind.open()).map(\.text).joined(separator: "\n")
        #expect(notes.contains("values 0 to 51 and 255\n") && notes.contains("% of the pixels have other"), "\(notes)")
    }

    @Test(
        "Clusters that do not fit the run are refused",
        arguments: [
            ("network.clusters=12", "must be 0, 2, 4"), ("network.clusters=128", "must be 0, 2, 4"),
            ("data.classes=2", "without classes"),
        ])
    func refusals(override: String, message: String) {
        let run = TemporaryRun()
        let error = #expect(throws: ConfigurationError.self) { try pictures(run, [override]) }
        #expect(error?.description.contains(message) == true, "\(error?.description ?? "")")
    }
}
