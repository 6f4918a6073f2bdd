import DMDConfiguration
import DMDCoordination
import DMDDiffusion
import DMDMigrations
import DMDModels
import DMDRuns
import DMDTraining
import DMDTrainingTestSupport
import Foundation
import Testing

/// What earlier releases stored, in cases that their stored runs do not have.
struct MigrationTests {
    private let run = TemporaryRun()

    /// The keys that each version did not record.
    private static let unrecorded = [
        1: ["defaults", "pairHeunSteps"], 2: ["defaults", "examples"],
        3: ["examples"], 4: [], 5: [],
    ]

    /// Writes the `run.yaml` of a run that a version began.
    private func record(version: Int, _ configuration: RunConfiguration) throws {
        let names = try #require(Self.unrecorded[version])
        let lines = configuration.yaml.split(separator: "\n").filter { line in
            !names.contains { line.hasPrefix("  \($0): ") }
        }
        try FileManager.default.createDirectory(atPath: run.folder, withIntermediateDirectories: true)
        let text = lines.joined(separator: "\n")
            .replacing("\ndistil:\n", with: "\ndistil:\n" + (version > 1 ? "  criticKnowsCall: true\n" : ""))
        try Data(text.utf8).write(to: URL(filePath: run.layout.configuration))
    }

    @Test("run.yaml tells which version began the run, and keys that it lacks have the values of that version")
    func recorded() throws {
        var settings = run.configuration()
        settings.evaluate.teacherHeunSteps = 7
        try record(version: 1, settings)
        let first = try RunConfiguration.load(path: run.layout.configuration)
        #expect(first.run.defaults == FormatVersion("1") && first.distil.pairHeunSteps == 7)
        // Continued, it is recorded by today's program, but keeps its version.
        try Data(first.yaml.utf8).write(to: URL(filePath: run.layout.configuration))
        #expect(try RunConfiguration.load(path: run.layout.configuration) == first)

        try record(version: 2, settings)
        let second = try RunConfiguration.load(path: run.layout.configuration)
        #expect(
            second.run.defaults == FormatVersion("2")
                && second.distil.pairHeunSteps == 18)
    }

    @Test("The file that a run began with continues it, whatever the defaults are now", arguments: [1, 2, 3, 4, 5])
    func sameFile(version: Int) throws {
        let file = run.folder + ".yaml"
        defer { try? FileManager.default.removeItem(atPath: file) }
        try Data("run: {name: test, folder: \(run.folder)}\ndistil: {studentSigmas: [2.5, 0.8]}\n".utf8)
            .write(to: URL(filePath: file))
        let begun = try RunConfiguration.load(path: file, overrides: ["run.defaults=\(version)"])
        try record(version: version, begun)
        let continued = try RunConfiguration.load(path: file)
        #expect(continued == begun)
        _ = try OwnedRunFolder(configuration: continued, fresh: false)
        // A new run has today's defaults, also in the same folder.
        #expect(try RunConfiguration.load(path: file, fresh: true).run.defaults == .current)
    }

    @Test("Each entry of the table names a key of this program and changes its value")
    func table() throws {
        let today = RunConfiguration(name: "test")
        func differences(_ version: some CustomStringConvertible) throws -> Set<String> {
            let settings = ["run.defaults=\(version)", "evaluate.teacherHeunSteps=5"]
            let former = try RunConfiguration.parse(yaml: "run: {name: test}", fileName: "a.yaml", overrides: settings)
            return Set(former.differences(from: today).map(\.key)).subtracting(["evaluate.teacherHeunSteps"])
        }
        #expect(try differences(1).isSuperset(of: Self.unrecorded[1]?.dropFirst().map { "distil.\($0)" } ?? []))
        #expect(try differences(FormatVersion.current).isEmpty)
    }

    @Test("A file that was written for the first release begins a run, with today's defaults")
    func renamedKey() throws {
        func parsed(_ key: String) throws -> RunConfiguration {
            try .parse(yaml: "run: {name: test}\nteacher: {\(key): 2}", fileName: "a.yaml")
        }
        #expect(try parsed("shards").teacher.microbatches == 2)
        #expect(try parsed("shards").differences(from: parsed("microbatches")).isEmpty)
    }

    @Test("Keys that are gone keep their meaning in a stored run")
    func removedKeys() throws {
        func distil(_ keys: String) throws -> DistillationConfiguration {
            try RunConfiguration.parse(yaml: "run: {name: a, defaults: 6}\ndistil: {\(keys)}", fileName: "a.yaml")
                .distil
        }
        let showers = try distil("observableShare: 18, coverageShare: 0, ganWeight: 0, emaRamp: true, emaDecay: 0.9999")
        #expect(showers.discriminator == .data && showers.ganWeight == .byShare && showers.ganShare == 18)
        let masked = try distil("recipe: short, observableShare: 0, ganShare: 0.3, emaRamp: false, emaDecay: 0.9")
        #expect(masked.discriminator == .critic && masked.ganShare == 0.3)
        #expect(try distil("recipe: short, observableShare: 0").ganShare == 1)
        #expect(showers.emaDecay == 1 && masked.emaDecay == 0.9)
        let slowed = try distil("learningRateFactor: 0.5, studentLearningRate: 0.0004, criticLearningRate: 0.002")
        #expect(slowed.studentLearningRate == 2e-4 && slowed.criticLearningRate == 1e-3)
        let refusal = #expect(throws: ConfigurationError.self) { try distil("learningRateFactor: 0.5") }
        #expect(refusal.map(String.init(describing:))?.contains("change distil.studentLearningRate") == true)
    }

    @Test("The description of a network is read with its former names, and written with today's")
    func networkDescription() throws {
        var network = NetworkConfiguration(backbone: .grid)
        (network.width, network.clusters, network.spectrum, network.shades) = (12, 4, [[0.5]], [[-1, 1]])
        (network.readsMaps, network.frozen, network.unconditional) = (true, ["a"], ["same"])
        (network.guidedTimes, network.patch, network.knowsAngles) = ([1, 2], [2, 2], true)
        (network.directStudent, network.studentRange, network.baseline.deviation) = (true, [-1, 1], 0.25)
        let former = """
            {"chosenWidth": 12, "clusterCount": 4, "waveGains": [[0.5]], "shadeRanges": [[-1, 1]], "hasMapInputs": true,
            "frozenNames": ["a"], "unconditionalValues": ["same"], "chosenGuidedTimes": [1, 2], "chosenPatch": [2, 2],
            "hasAngleWeights": true, "hasDirectStudent": true, "chosenStudentRange": [-1, 1],
            "chosenBaseline": {"channels": [], "deviation": 0.25},
            """
        let plain = NetworkConfiguration(backbone: .grid).json
        #expect(try NetworkConfiguration(json: Data((former + plain.dropFirst()).utf8)) == network)
        #expect(try NetworkConfiguration(json: Data(network.json.utf8)) == network)
        #expect(network.json.contains(#""clusters":4"#) && !plain.contains("clusters"))
    }

    @Test("A discriminator whose layers have changed begins anew, and the student goes on")
    func otherDiscriminator() throws {
        var configuration = TinyRun(folder: run.folder).configuration
        _ = try runAllStages(configuration, upTo: .distil)
        (configuration.distil.discriminator, configuration.distil.studentUpdates) = (.data, 3)
        try Data(configuration.yaml.utf8).write(to: URL(filePath: run.layout.configuration))
        _ = try runAllStages(configuration, upTo: .distil)
        #expect(run.layout.savedUpdates(of: .distil) == 3)
        #expect(try Journal.reading(path: run.layout.journal).completedSteps(stage: "distil", launchNumber: 1) == 4)
    }

    @Test("The settings of a later version are refused and stay as they are")
    func laterVersion() throws {
        for change in [("defaults: \(FormatVersion.current)", "defaults: 99"), ("  ratio:", "  newKey: 1\n  ratio:")] {
            let text = run.configuration().yaml.replacingOccurrences(of: change.0, with: change.1)
            try FileManager.default.createDirectory(atPath: run.folder, withIntermediateDirectories: true)
            try Data(text.utf8).write(to: URL(filePath: run.layout.configuration))
            let error = #expect(throws: ConfigurationError.self) { try run.owned() }
            #expect(error?.description.contains("a later version of dmd2 wrote it") == true, "\(change)")
            #expect(error?.exitStatus == .runFolderUnusable)
            #expect(try String(contentsOfFile: run.layout.configuration, encoding: .utf8) == text)
        }
    }
}
