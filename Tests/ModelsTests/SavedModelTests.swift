import DMDDiffusion
import DMDFiles
import DMDKernels
import DMDPipelines
import DMDTensors
import DMDTestSupport
import Foundation
import Testing

@testable import DMDModels
@testable import DMDPublished

/// Folders as people save them after they have trained or changed a model.
@Suite struct SavedModelTests {
    private static let transformer = "transformer/diffusion_pytorch_model.safetensors"
    private static let t5 = "text_encoder_3/model.safetensors"
    private static let scheduler = "scheduler/scheduler_config.json"
    private let folder: FixtureFolder

    init() throws { folder = try FixtureFolder("transformers/tiny-sd3") }

    private func path(_ name: String) -> String { "\(folder.path)/\(name)" }

    /// The weights of the denoiser, an encoded prompt, and a decoded picture.
    private func numbers(_ path: String) throws -> [[Float]] {
        let model = try ModelFolder(path: path)
        try model.checkFiles()
        let latents = Tensor(repeating: 0.5, Shape(1, 2, 2, model.pipeline.latents.channels))
        return [
            try model.denoiser(height: 16, width: 16).1.copied().values.elements,
            try model.encode(["a fox"], height: 16, width: 16)[0].states.tokens,
            try model.autoencoder().decode(latents).elements,
        ]
    }

    /// Writes a student with the teacher's weights, and returns its folder.
    private func export(inHalfPrecision: Bool = false) throws -> String {
        let model = try ModelFolder(path: folder.path)
        let scheduler = try #require(model.scheduler.ofStudent(sigmas: [1e9]))
        let student = path("student-\(UUID())")
        _ = try StudentFolder(model.distilled(resolution: 16, scheduler) { $0 }, readme: "")
            .write(to: student, inHalfPrecision: inHalfPrecision)
        return student
    }

    private func refusal() -> String {
        #expect(throws: ModelFolderError.self) { try ModelFolder(path: folder.path).checkFiles() }?.description ?? ""
    }

    @Test(
        "The names of torch.compile, of parallel training and of PEFT change nothing, and an export has none of them",
        arguments: ["_orig_mod.", "module._orig_mod.", "base_model.model.", "blocks", "lora", "qkv"])
    func names(form: String) throws {
        let expected = try numbers(folder.path)
        let files = [Self.transformer, Self.t5, "text_encoder/model.safetensors"]
        let names = try files.map { Set(try SafetensorsFile(path: path($0)).entries.keys) }
        for file in files + ["vae/diffusion_pytorch_model.safetensors"] {
            try StoredTensors.change(path(file)) { stored in
                switch form {
                case "blocks": stored.rename { $0.replacing(".0.", with: ".0._orig_mod.") }
                case "lora":
                    stored.rename { $0.replacing(".weight", with: ".base_layer.weight") }
                    stored.tensors["a.to_q.lora_A.default_0.weight"] = ("F32", [1], [0, 0, 0, 0])
                case "qkv": stored.tensors["a.attn.to_added_qkv.bias"] = ("F32", [1], [0, 0, 0, 0])
                default: stored.rename { form + $0 }
                }
            }
        }
        #expect(try numbers(folder.path) == expected)
        let doubts = try ModelFolder(path: folder.path).doubts.map { $0.advice.contains("fuse_lora()") }
        #expect(doubts == (form == "lora" ? [true] : []))
        let student = try export()
        #expect(try files.map { Set(try SafetensorsFile(path: "\(student)/\($0)").entries.keys) } == names)
        #expect(try numbers(student) == expected)
    }

    @Test(
        "Numbers of 8 bits have the values that PyTorch gives them",
        arguments: [
            ("F8_E4M3", [0, 0x1p-9, 0x7p-9, 0x1p-6, 1, 1.625, 352, 448, nil, 0, -2.25]),
            ("F8_E5M2", [0, 0x1p-16, 0x7p-16, 0x1p-13, 0.5, 1.25, 57344, nil, nil, 0, -2.5]),
            ("F8_E4M3FNUZ", [0, 0x1p-10, 0x7p-10, 0x1p-7, 0.5, 0.8125, 176, 224, 240, nil, -1.125]),
            ("F8_E5M2FNUZ", [0, 0x1p-17, 0x7p-17, 0x1p-14, 0.25, 0.625, 28672, 49152, 57344, nil, -1.25]),
        ] as [(String, [Float?])])
    func float8(type: String, expected: [Float?]) throws {
        let bytes: [UInt8] = [0, 1, 7, 8, 0x38, 0x3D, 0x7B, 0x7E, 0x7F, 0x80, 0xC1]
        var stored = StoredTensors()
        // More values than are converted at a time.
        stored.tensors["a"] = (type, [1000, bytes.count], (0..<1000).flatMap { _ in bytes })
        try stored.write(to: path("a"))
        let values: [Float] = try SafetensorsFile(path: path("a")).values("a")
        #expect(values.map { $0.isNaN ? nil : $0 } == (0..<1000).flatMap { _ in expected })
    }

    @Test("A student has the types of its teacher, but 16 bits for float8")
    func types() throws {
        let table = "pos_embed.pos_embed"
        for (type, size, exported) in [
            ("BF16", 2, SafetensorsType.bfloat16), ("F8_E4M3", 1, .bfloat16), ("F16", 2, .float16),
        ] {
            for file in [Self.transformer, Self.t5] {
                try StoredTensors.change(path(file)) { stored in
                    for (name, tensor) in stored.tensors where name != table {
                        let bytes = (0..<size * tensor.shape.reduce(1, *)).map { UInt8($0 % 23) }
                        stored.tensors[name] = (type, tensor.shape, bytes)
                    }
                }
            }
            let (student, kept) = (try export(), try SafetensorsFile(path: path(Self.transformer)).entries[table]?.type)
            let entries = try SafetensorsFile(path: "\(student)/\(Self.transformer)").entries
            #expect(entries.allSatisfy { $1.type == ($0 == table ? kept : exported) })
            #expect(try numbers(student) == numbers(folder.path))
        }
        let half = try SafetensorsFile(path: "\(export(inHalfPrecision: true))/\(Self.transformer)")
        #expect(half.entries.values.allSatisfy { $0.type == .float16 })
    }

    @Test("Bfloat16 is rounded to the nearest, with ties to even")
    func rounding() throws {
        let values: [Float] = [0x1.01p0, 0x1.03p0, 0x1.0101p0, -0x1.00FFp0, -.infinity]
        _ = try SafetensorsFile.replace(path("a"), by: [("a", Tensor(values, Shape(5)))], as: .bfloat16)
        #expect(try SafetensorsFile(path: path("a")).values("a") == [Float(1), 0x1.04p0, 0x1.02p0, -1, -.infinity])
    }

    @Test(
        "A sound file that is not read is named for what it is",
        arguments: [
            ("shared.weight", "U8", 1, "is quantised"), ("shared.scale_weight", "F32", 4, "is quantised"),
            ("shared.weight", "F64", 8, "float64"), ("a.to_q_lora.down.weight", "F32", 4, "fuse_lora()"),
            ("model.diffusion_model.joint_blocks.0.bias", "F32", 4, "from_single_file"),
            ("other", "I32", 4, "unexpected tensor other; use the config.json that was saved"),
        ])
    func otherForms(name: String, type: String, size: Int, words: String) throws {
        try StoredTensors.change(path(Self.t5)) { $0.tensors[name] = (type, [1], Array(repeating: 0, count: size)) }
        let line = refusal()
        #expect(line.hasPrefix(path(Self.t5)) && line.contains(words), "\(line)")
    }

    @Test("A text encoder of which only the adapter was saved is named for what it is")
    func adapterAlone() throws {
        try FileManager.default.moveItem(
            atPath: path("text_encoder/config.json"), toPath: path("text_encoder/adapter_config.json"))
        #expect(refusal().hasSuffix("after fuse_lora() and unload_lora_weights()"))
    }

    @Test("The command for .bin files names a script that is there, and its results are read and exported")
    func pickles() throws {
        let expected = try numbers(folder.path)
        let whole = try StoredTensors(path: path(Self.t5))
        try FileManager.default.removeItem(atPath: path(Self.t5))
        let parts = [1, 2].map { path("text_encoder_3/pytorch_model-0000\($0)-of-00002") }
        for part in parts { try Data().write(to: URL(filePath: part + ".bin")) }
        let script = ShippedScript.convertCheckpoint.command
        let commands = parts.map { "\(script) \($0).bin \($0).safetensors" }
        #expect(refusal().hasSuffix(commands.joined(separator: " && ")))
        #expect(FileManager.default.isExecutableFile(atPath: script.replacing("'", with: "")))
        for (number, part) in parts.enumerated() {
            #expect(number == 0 || refusal().hasPrefix(part + ".safetensors is missing"))
            var half = whole
            half.tensors = whole.tensors.filter { $0.key.count % 2 == number }
            try half.write(to: part + ".safetensors")
        }
        let student = try export()
        #expect(try numbers(folder.path) == expected && numbers(student) == expected)
        let index = try JSONFile("\(student)/text_encoder_3/model.safetensors.index.json")
        #expect(try index.texts("weight_map").count == whole.tensors.count)
    }

    @Test(
        "A teacher has the same noise levels with another solver",
        arguments: [
            ["_class_name": "\"FlowMatchHeunDiscreteScheduler\""], ["use_karras_sigmas": "true"],
            ["_class_name": "\"UniPCMultistepScheduler\"", "use_flow_sigmas": "true", "flow_shift": "3", "shift": "1"],
        ])
    func solvers(keys: [String: String]) throws {
        let expected = try ModelFolder(path: folder.path).scheduler
        for (key, value) in keys { try folder.set(key, of: Self.scheduler, to: value) }
        let found = try ModelFolder(path: folder.path).scheduler
        #expect(found.sigmas(5) == expected.sigmas(5) && found.schedule == expected.schedule && !found.isStudent)
    }

    @Test("A dynamic shift is that of diffusers at the model's size")
    func dynamicShift() throws {
        try folder.set("use_dynamic_shifting", of: Self.scheduler, to: "true")
        let times = try ModelFolder(path: folder.path).scheduler.sigmas(4).map { $0 / (1 + $0) }
        // diffusers computes them in float32.
        #expect(zip(times, [1, 0.76172274, 0.44456664, 0.0015950486]).allSatisfy { abs($0 / $1 - 1) < 1e-6 })
    }

    @Test(
        "A pipeline that changes pictures is read as the one that draws them, which its student becomes",
        arguments: [
            "StableDiffusion3Img2ImgPipeline", "StableDiffusion3InpaintPipeline", "StableDiffusion3PAGPipeline",
        ])
    func otherPipelines(name: String) throws {
        try folder.set("_class_name", of: "model_index.json", to: "\"\(name)\"")
        #expect(try JSONFile(export() + "/model_index.json")["_class_name"] == "StableDiffusion3Pipeline")
        let xl = try FixtureFolder("tiny-sdxl")
        try xl.set("_class_name", of: "model_index.json", to: "\"\(name.replacing("3", with: "XL"))\"")
        #expect(try xl.load(ModelFolder.init).pipeline.textEncoders.folders.count == 2)
    }

    @Test(
        "Teachers have the guidance of diffusers",
        arguments: [("tiny-sd15", 7.5), ("tiny-sdxl", 5), ("transformers/tiny-sd3", 7)] as [(String, Float)])
    func guidance(name: String, expected: Float) throws {
        #expect(try FixtureFolder(name).load(ModelFolder.init).pipeline.standardGuidance == expected)
    }

    @Test("Overwriting every file of an export leaves the teacher as it is, also if that has links")
    func sharesNothing() throws {
        let files = FileManager.default
        try files.createDirectory(atPath: path("tokenizer/more"), withIntermediateDirectories: true)
        try files.createSymbolicLink(atPath: path("tokenizer/more/a"), withDestinationPath: path("expected.json"))
        let names = try files.subpathsOfDirectory(atPath: folder.path)
        let before = names.map { files.contents(atPath: path($0)) }
        let student = try export()
        let exported = try files.subpathsOfDirectory(atPath: student).map { "\(student)/\($0)" }
        for file in exported where DurableFolder.isFile(file) {
            try FileHandle(forWritingTo: URL(filePath: file)).write(contentsOf: Data("other".utf8))
        }
        #expect(exported.contains(student + "/tokenizer/more/a"))
        #expect(names.map { files.contents(atPath: path($0)) } == before)
    }
}
