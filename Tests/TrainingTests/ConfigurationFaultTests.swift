import DMDConfiguration
import DMDRuns
import DMDTraining
import Foundation
import Testing

/// The faults found in `yaml` (below a valid `run` section) with `overrides`.
private func faults(_ yaml: String, overrides: [String] = []) -> [String] {
    do {
        _ = try RunConfiguration.parse(yaml: "run: {name: test}\n" + yaml, fileName: "x.yaml", overrides: overrides)
        return []
    } catch .faulty(let faults) {
        return faults.map(\.description)
    } catch {
        return ["\(error)"]
    }
}

private let mlp = "network: {type: mlp, channels: 64, channelMultipliers: [1], attentionResolutions: []}"

struct ConfigurationFaultTests {
    @Test("A missing or invalid teacher folder is the only reported fault, unless keys are wrong")
    func teacherFolder() {
        let problem = "is not the folder of a model, as it has no model_index.json; correct the path"
        #expect(faults("teacher: {weights: sd-v1.5}") == ["teacher.weights: sd-v1.5 \(problem)"])
        #expect(faults("teacher: {weights: /tmp}") == ["teacher.weights: /tmp \(problem)"])
        #expect(faults("teacher: {weights: sd-v1.5, steps: 0}").first?.contains("teacher.steps: 0 is less") == true)
    }

    @Test("A judge that is missing, and more steps of DDIM than levels, are found before a run")
    func evaluation() {
        #expect(faults("evaluate: {features: nobody/none}").first?.hasSuffix("or run: hf download nobody/none") == true)
        #expect(faults("evaluate: {features: ./none}").first?.contains("is no folder with the config.json") == true)
        #expect(
            faults("teacher: {sampler: ddim}\nevaluate: {teacherHeunSteps: 1001}").first?.contains("ddim has 1000")
                == true)
    }

    private static let project = URL(filePath: #filePath).deletingLastPathComponent().appending(path: "../..")
        .standardizedFileURL

    @Test("A teacher that is no network of ours is the first reported fault, not the keys that do not go with it")
    func otherTeacher() throws {
        let folder = FileManager.default.temporaryDirectory.appending(path: "teacher-\(UUID())")
        try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true)
        defer { try? FileManager.default.removeItem(at: folder) }
        let yaml = try String(
            contentsOf: Self.project.appending(path: "configs/stable-diffusion.yaml"), encoding: .utf8)
        func fault(_ name: String, _ content: String?) throws -> String {
            let path = folder.appending(path: name)
            if let content { try Data(content.utf8).write(to: path) }
            do {
                _ = try RunConfiguration.parse(
                    yaml: yaml, fileName: "x.yaml",
                    overrides: ["teacher.weights=\(path.path)", "data.source=pictures"])
                return ""
            } catch {
                return "\(error)".replacing(path.path, with: "FILE")
            }
        }
        let header = #"{"model.diffusion_model.out.0.bias":{"dtype":"F32","shape":[0],"data_offsets":[0,0]}}"#
        let checkpoint = "\(Character(Unicode.Scalar(UInt8(header.utf8.count))))\0\0\0\0\0\0\0" + header
        #expect(
            try fault("model.safetensors", checkpoint).hasPrefix(
                "teacher.weights: FILE is a whole Stable Diffusion in one file"))
        #expect(try fault("model.ckpt", "PK\u{3}\u{4}").hasPrefix("teacher.weights: FILE is a file of PyTorch"))
        #expect(
            try fault("pointer.safetensors", "version https://git-lfs.github.com/spec/v1\n").hasPrefix(
                "teacher.weights: FILE is only a Git LFS pointer"))
        let missing = try fault("none.safetensors", nil)
        #expect(missing.hasPrefix("teacher.weights: FILE cannot be read: No such file") && !missing.contains("\n"))
    }

    @Test("A file that holds no arrays is the first reported fault, not the keys for arrays")
    func otherData() throws {
        let path = FileManager.default.temporaryDirectory.path + "/events-\(UUID()).pdf"
        try Data("%PDF".utf8).write(to: URL(filePath: path))
        defer { try? FileManager.default.removeItem(atPath: path) }
        let found = faults("data: {source: \(path), values: hits, conditions: [energy], transform: log}")
        #expect(found.count == 1 && found[0].hasPrefix("data.source: \(path) is not a file of arrays"), "\(found)")
    }

    @Test("A fault names file, line, key, cause and cure")
    func format() {
        #expect(
            faults("distil:\n  ratio: 0") == [
                "x.yaml:3: distil.ratio: 0 is outside 1 to 1000000; use 5 (critic updates per student update; auto = adapted during the run)"
            ])
    }

    @Test(
        "A bad value is named",
        arguments: [
            ("launch: {ranks: 0}", "launch.ranks: 0 is less than 1"),
            ("launch: {mpirun: ''}", "launch.mpirun: the text is empty"),
            ("launch: {minRanks: 0}", "launch.minRanks: 0 is less than 1"),
            ("launch: {minRanks: 3}", "launch.minRanks: 3 is greater than launch.ranks (2); lower it"),
            ("launch: {growAfterSeconds: -1}", "launch.growAfterSeconds: -1.0 is negative"),
            ("coordinator: {endpoint: here}", "coordinator.endpoint: endpoint 'here' is not of the form tcp://"),
            ("coordinator: {address: a b}", "coordinator.address: \"a b\" is not a host name"),
            ("coordinator: {httpEndpoint: here}", "coordinator.httpEndpoint: here is not of the form 127.0.0.1:PORT"),
            ("coordinator: {httpEndpoint: '1.2.3.4:0'}", "coordinator.httpEndpoint: \"1.2.3.4:0\" is not of the form"),
            ("teacher: {microbatches: 6, batch: 64}", "teacher.batch: 64 is not divisible"),
            ("teacher: {learningRate: 0}", "teacher.learningRate: 0.0 is not greater than 0"),
            ("teacher: {decayFraction: 1.5}", "teacher.decayFraction: 1.5 is outside 0.0 to 1.0"),
            ("checkpoints: {keepLast: 1}", "checkpoints.keepLast: 1 is less than 2"),
            ("checkpoints: {keepEvery: -1}", "checkpoints.keepEvery: -1 is less than 0"),
            ("teacher: {weights: a.safetensors, weightsSHA256: '12'}", "12 is not a SHA-256 of 64"),
            ("distil: {ganWeight: -0.1}", "distil.ganWeight: -0.1 is negative"),
            ("distil: {criticGanWeight: -1}", "distil.criticGanWeight: -1.0 is negative"),
            ("distil: {matchingWeight: -1}", "distil.matchingWeight: -1.0 is negative"),
            ("distil: {regressionWeight: -0.5}", "distil.regressionWeight: -0.5 is negative"),
            ("distil: {pairs: -1}", "distil.pairs: -1 is less than 0"),
            ("distil: {ganMaxIndex: 0}", "distil.ganMaxIndex: 0 is outside 1 to 1000"),
            ("distil: {emaDecay: 2}", "distil.emaDecay: 2.0 is outside"),
            ("distil: {teacherGuidance: -1}", "distil.teacherGuidance: -1.0 is negative"),
            ("evaluate: {teacherGuidance: -1}", "evaluate.teacherGuidance: -1.0 is negative"),
            ("teacher: {labelDropout: 1}", "teacher.labelDropout: 1.0 is not from 0 to less than 1"),
            ("distil: {ratio: -1}", "distil.ratio: -1 is outside 1 to 1000000"),
            ("distil: {criticWarmupUpdates: -1}", "distil.criticWarmupUpdates: -1 is less than 0"),
            ("distil: {maxIndex: 1000}", "distil.maxIndex: 1000 is outside 0 to 999"),
            ("distil: {studentSigmas: []}", "distil.studentSigmas: the list is empty; use [2.5]"),
            ("distil: {studentSigmas: [2.5, 0]}", "distil.studentSigmas: 0.0 is not greater than 0"),
            ("distil: {studentSigmas: [2.5, 0.5, 0.5]}", "distil.studentSigmas: 0.5 is not smaller than 0.5"),
            ("distil: {studentSigmas: [2.5, 2.49999999]}", "2.49999999 is not smaller than 2.5"),
            ("distil: {studentSigmas: [1.0e-50]}", "distil.studentSigmas: 1e-50 is 0 in float32"),
            ("launch: {memoryGiB: 1.0e+10}", "launch.memoryGiB: 10000000000.0 is outside 0.0 to 1000000.0"),
            ("distil: {studentSigmas: [0.5, 2.5]}", "distil.studentSigmas: 2.5 is not smaller than 0.5"),
            ("evaluate: {inLoopImages: 0}", "evaluate.inLoopImages: 0 is less than 1"),
            ("evaluate: {everyStudentUpdates: -1}", "evaluate.everyStudentUpdates: -1 is less than 0"),
            ("network: {channels: 12}", "network.channels: 12 is not a multiple of 8"),
            ("network: {channelMultipliers: []}", "network.channelMultipliers: the list is empty"),
            ("network: {channelMultipliers: [1, 0]}", "network.channelMultipliers: 0 is less than 1"),
        ])
    func badValue(yaml: String, fault: String) {
        let found = faults(yaml)
        #expect(found.count == 1)
        #expect(found.first?.contains(fault) == true, "\(found)")
    }

    @Test(
        "A wrong type is named with what was expected",
        arguments: [
            ("distil: {ratio: five}", "\"five\" is not a whole number or auto; use 5 (critic updates"),
            ("distil: {ratio: automatic}", "\"automatic\" is not a whole number or auto"),
            ("distil: {ratio: 2.5}", "\"2.5\" is not a whole number"),
            ("distil: {ratio: '5'}", "\"5\" is not a whole number"),
            ("distil: {ratio: }", "nothing is not a whole number"),
            ("run2: 1", "run2: is a section"),
            ("distil: 5", "distil: is a section; put its keys below it"),
            ("teacher: {learningRate: .inf}", "\".inf\" is not a number"),
            ("teacher: {learningRate: nan}", "\"nan\" is not a number"),
            ("distil: {studentSigmas: high}", "\"high\" is not a list of numbers; use [2.5]"),
            ("evaluate: {student: last}", "\"last\" is not average, best, raw or a decay below 1; use average"),
            ("network: {channelMultipliers: }", "nothing is not a list of whole numbers; use [1, 4]"),
            ("network: {channelMultipliers: [1, x]}", "[\"1\", \"x\"] is not a list of whole numbers"),
            (
                "network: {prediction: noise}",
                "\"noise\" is not a prediction (edm, epsilon, v, flow, reverseFlow, x0, denoiser, score); name what"
            ),
            (
                "network: {noiseSchedule: sigmoid}",
                "\"sigmoid\" is not a noise schedule (karras, stableDiffusion, ddpm, cosine, flow)"
            ),
            ("network: {prediction: score}", "score is for an ONNX file"),
            ("network: {noiseSchedule: linear}", "linear betas are \"ddpm"),
            ("network: {noiseSchedule: betas 0 0.1}", "a first beta of 0"),
            ("data: {header: 0}", "the first line has the number 1"),
            ("data: {separator: \";\"}", "is for a table of text"),
            ("network: {noiseSchedule: betas 0.1 2 80}", "not alphas, their products or sigmas"),
            ("network: {conditional: 1}", "\"1\" is not true or false; use true"),
            ("network: {type: unet}", "\"unet\" is not a known network (adm, ddpmpp, ncsnpp, mlp"),
        ])
    func wrongType(yaml: String, fault: String) {
        let found = faults(yaml)
        #expect(found.count == 1)
        #expect(found.first?.contains(fault) == true, "\(found)")
    }

    @Test(
        "An unknown key is named with the nearest known one",
        arguments: [
            ("distil: {ration: 5}", "distil.ration: unknown key; did you mean distil.ratio?"),
            ("distill: {ratio: 5}", "distill.ratio: unknown key; did you mean distil.ratio?"),
            ("distil: {criticlearningRate: 1}", "unknown key; did you mean distil.criticLearningRate?"),
            ("distil: {momentum: 5}", "distil.momentum: unknown key; distil has recipe, teacher, studentUpdates"),
            ("optimiser: {name: sgd}", "optimiser.name: unknown section; there are run, launch, coordinator, "),
        ])
    func unknownKey(yaml: String, fault: String) {
        let found = faults(yaml)
        #expect(found.count == 1)
        #expect(found.first?.contains(fault) == true, "\(found)")
    }

    @Test(
        "Values that do not fit together are named",
        arguments: [
            (
                "coordinator: {endpoint: 'tcp://0.0.0.0:*'}",
                "coordinator.endpoint: endpoint 'tcp://0.0.0.0:*' lets other machines connect"
            ),
            (
                "coordinator: {address: node1}",
                "coordinator.address: coordinator.endpoint (tcp://127.0.0.1:*) accepts connections only"
            ),
            (
                "coordinator: {httpEndpoint: '0.0.0.0:9464'}",
                "coordinator.httpEndpoint: 0.0.0.0:9464 lets other machines read"
            ),
            ("coordinator: {httpToken: a}", "coordinator.httpToken: has no effect"),
            (
                "teacher: {batch: 63}",
                "teacher.batch: 63 is not divisible by teacher.microbatches (4); use a multiple of 4"
            ),
            (
                "teacher: {weightsSHA256: \(String(repeating: "0a", count: 32))}",
                "teacher.weightsSHA256: is a hash without a file"
            ),
            ("distil: {batch: 2}", "distil.batch: 2 is not divisible by distil.microbatches (4)"),
            (
                "distil: {ratio: auto, matchingWeight: 0}",
                "distil.ratio: auto needs the matching loss, but distil.matchingWeight is 0; use a number"
            ),
            ("distil: {emaRamp: true}", "distil.emaRamp: is gone since 2.0.0; for the ramp, use distil.emaDecay 1"),
            ("evaluate: {student: 1.5}", "is not average, best, raw or a decay below 1"),
            ("distil: {minIndex: 900}", "distil.minIndex: 900 is greater than distil.maxIndex (800)"),
            (
                "distil: {matchingWeight: 0, ganWeight: 0}",
                "distil.matchingWeight: 0 needs a GAN, but distil.ganWeight is 0 too"
            ),
            ("distil: {criticGanWeight: 0}", "distil.criticGanWeight: 0 leaves the discriminator untrained"),
            (
                "distil: {regressionWeight: 0.25, pairs: 0}",
                "distil.pairs: 0, but distil.regressionWeight is 0.25; regression needs pairs"
            ),
            ("network: {attentionResolutions: [16]}", "no level has resolution 16; the network has [8, 4]"),
            (
                "network: {channels: 48}",
                "network.channels: makes a layer of 240 channels, which group norm cannot split"
            ),
            ("distil: {headGroups: 24}", "the coarsest level has 64 channels"),
            ("network: {channels: 8}", "32 channels at resolution 4 are not whole attention heads"),
            (
                "network: {conditional: false}\ndistil: {teacherGuidance: 2}",
                "distil.teacherGuidance: 2.0 needs a teacher that reads labels; use 1, or network.conditional true"
            ),
            (
                "evaluate: {teacherGuidance: 1.5}",
                "evaluate.teacherGuidance: 1.5 needs a teacher that was also trained without labels; use 1, or "
                    + "teacher.labelDropout 0.1"
            ),
            (
                "network: {conditional: false}\nteacher: {labelDropout: 0.1}",
                "teacher.labelDropout: 0.1 needs a network that reads labels"
            ),
            (
                "network: {type: ncsnpp, prediction: v}",
                "network.prediction: v does not work with ncsnpp, whose embedding turns times up to 1000 into noise"
            ),
            (
                "data: {source: mixture2d, resolution: 1, imageChannels: 2, classes: 1}\n"
                    + mlp.replacing("type: mlp", with: "type: mlp, prediction: flow"),
                "network.prediction: flow does not work with mlp"
            ),
            (
                "data: {source: images.idx, labels: labels.idx, imageChannels: 4}",
                "data.imageChannels: a picture cannot have 4 channels; use 1 (grey) or 3 (colour)"
            ),
            (
                "data: {source: a.idx, resolution: 28}\nnetwork: {channelMultipliers: [1, 4, 4, 4], attentionResolutions: []}",
                "28 cannot be halved 3 times for 4 network.channelMultipliers; use 24 or 32, or at most 3 multipliers"
            ),
            ("data: {resolution: 16}\nnetwork: {attentionResolutions: [8]}", "digits are 8x8, 1 channel, 10 classes"),
            (
                "data: {source: mixture2d, resolution: 1, imageChannels: 2, classes: 1}\n\(mlp)\n"
                    + "precision: {teacher: bfloat16}",
                "precision.teacher: bfloat16 does not go with network.type mlp; leave it out"
            ),
            (
                "data: {source: pictures, classes: 1}\n"
                    + "network: {textChannels: 64, channels: 224, channelMultipliers: [1, 2], attentionResolutions: [4]}",
                "network.attentionResolutions: 224 channels at resolution 8 are not whole attention heads"
            ),
            ("data: {source: mixture2d}", "points of mixture2d are 1x1, 2 channels, 1 class, not 8x8, 1, 10"),
            ("network: {type: mlp, attentionResolutions: []}", "network.channelMultipliers: an mlp has no levels"),
            ("network: {type: mlp, channelMultipliers: [1]}", "network.attentionResolutions: an mlp has no attention"),
            (
                "data: {source: mixture2d, resolution: 1, imageChannels: 2, classes: 1}\n\(mlp)\n"
                    + "evaluate: {everyStudentUpdates: 10}", "evaluate.everyStudentUpdates: needs the run's classifier"
            ),
            ("distil: {teacher: closedForm}", "distil.teacher: only mixture2d has a density in closed form"),
            (
                "data: {labels: a-labels.gz}",
                "data.labels: goes with an IDX file in data.source"
            ),
            ("data: {levels: [0, 100]}", "data.levels: is for the picture files of a folder"),
            ("data: {source: pictures, levels: [100, 0]}", "[100.0, 0.0] is not two numbers"),
            ("data: {source: pictures, conditions: [energy]}", "data.conditions: is for arrays"),
            ("data: {transform: log}", "data.transform: is for arrays"),
        ])
    func relations(yaml: String, fault: String) {
        let found = faults(yaml)
        #expect(found.count == 1)
        #expect(found.first?.contains(fault) == true, "\(found)")
    }

    @Test("All faults of file and overrides are reported together, in the order they were given")
    func allTogether() {
        let found = faults(
            "distil:\n  ration: 5\n  batch: many\n  minIndex: 900\nteacher:\n  batch: 63\nlaunch: 3",
            overrides: ["distil.ganWeight=-1", "nonsense", "data.values=[E [MeV]]"])
        #expect(
            found.map { $0.prefix { $0 != ";" } } == [
                "x.yaml:8: launch: is a section",
                "--set nonsense: is not section.key=value",
                "--set data.values=[E [MeV]]: the value is not YAML",
                "x.yaml:3: distil.ration: unknown key",
                "x.yaml:4: distil.batch: \"many\" is not a whole number",
                "--set: distil.ganWeight: -1.0 is negative",
                "x.yaml:7: teacher.batch: 63 is not divisible by teacher.microbatches (4)",
                "x.yaml:5: distil.minIndex: 900 is greater than distil.maxIndex (800)",
            ])
    }

    @Test("A faulty value causes no second fault elsewhere")
    func noCascade() {
        #expect(faults("distil: {microbatches: 0, batch: 7}").count == 1)
    }

    @Test("Text that is not YAML is one fault with its line")
    func notYAML() {
        let found = faults("distil:\n  ratio: [1, 2\n")
        #expect(found.count == 1)
        #expect(found.first?.hasPrefix("x.yaml:") == true)
        #expect(found.first?.contains("\n") == false)
    }

    @Test("A key given twice is a fault")
    func duplicateKey() {
        #expect(faults("distil:\n  ratio: 5\n  ratio: 6").first?.contains("given twice: ratio") == true)
    }

    @Test("A run without a name is a fault, and so is a name that cannot be that of a folder")
    func runName() {
        #expect(throws: ConfigurationError.self) { try RunConfiguration.parse(yaml: "", fileName: "x.yaml") }
        #expect(
            faults("", overrides: ["checkpoints.nodeEverySteps=1", "checkpoints.nodeFolder=/scratch/{hst}"]).first?
                .contains("has braces that are not part of {host}") == true)
        #expect(faults("", overrides: ["run.name="]).first?.contains("is not a name of letters") == true)
        #expect(faults("", overrides: ["run.name=a/b"]).first?.contains("is not a name of letters") == true)
    }

    @Test("A missing file and a folder are unreadable, not faulty")
    func unreadable() {
        #expect(throws: ConfigurationError.unreadable(path: "/no/such.yaml", reason: "no such file")) {
            try RunConfiguration.load(path: "/no/such.yaml")
        }
        #expect(throws: ConfigurationError.unreadable(path: "/", reason: "is a folder")) {
            try RunConfiguration.load(path: "/")
        }
    }
}
