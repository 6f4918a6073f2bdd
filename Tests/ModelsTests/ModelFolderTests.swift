import DMDDiffusion
import DMDFiles
import DMDKernels
import DMDPipelines
import DMDTensors
import Foundation
import Testing

@testable import DMDModels
@testable import DMDPublished

@Suite struct ModelFolderTests {
    private static let unet = "unet/diffusion_pytorch_model"

    /// The states of some texts, `[N, 77, C]`.
    private static func tokens(_ texts: [EncodedText]) -> Tensor {
        let values = texts.flatMap(\.states.tokens)
        return Tensor(values, Shape(texts.count, 77, values.count / texts.count / 77))
    }

    @Test("Prompts are encoded as in the pipelines of diffusers", arguments: PipelineFixture.names)
    func prompts(name: String) throws {
        let fixture = try PipelineFixture(name)
        let texts = try ModelFolder(path: fixture.folder).encode(fixture.description.prompts, height: 64, width: 96)
        let tolerance = PipelineFixture.Tolerance.text
        try fixture.expect(Self.tokens(Array(texts.prefix(4))), equals: "text.hidden", within: tolerance)
        let named = texts.enumerated().map { ("hidden.\($0)", Self.tokens([$1])) }
        try fixture.expect(named, equalTable: "text.table", names: named.map(\.0), within: tolerance)

        // The first prompt is empty.
        let isXL = fixture.model.textEncoders.count == 2
        #expect(texts[1].nothing.tokens == (isXL ? texts[0].states.tokens.map { _ in 0 } : texts[0].states.tokens))
        #expect(texts[1].sizes == (isXL ? [64, 96, 0, 0, 64, 96] : []))
        if isXL {
            let pooled = texts.flatMap(\.states.pooled)
            let shape = Shape(texts.count, pooled.count / texts.count)
            try fixture.expect(Tensor(pooled, shape), equals: "text.pooled", within: tolerance)
            #expect(texts[1].nothing.pooled.allSatisfy { $0 == 0 })
        }
    }

    @Test("A weight of the denoiser that is not finite is named")
    func weightNotFinite() throws {
        let folder = try FixtureFolder("tiny-sd15")
        try ModelFolder(path: folder.path).checkWeightsAreFinite()
        let file = URL(filePath: "\(folder.path)/\(Self.unet).safetensors")
        // These bytes are a NaN in every type of floats.
        try (Data(contentsOf: file).dropLast(4) + [0xFF, 0xFF, 0xFF, 0xFF]).write(to: file)
        #expect { try folder.load { try ModelFolder(path: $0).checkWeightsAreFinite() } } throws: {
            "\($0)".hasPrefix("\(file.path) has weights that are not finite: number ") && "\($0)".contains("nan")
        }
    }

    @Test("In bfloat16, the states stay close to float32", .enabled(if: Processor.hasBFloat16, "needs AVX512-BF16"))
    func bfloat16() throws {
        let fixture = try PipelineFixture("tiny-sdxl")
        let texts = try ModelFolder(path: fixture.folder).encode(
            Array(fixture.description.prompts.prefix(4)), height: 64, width: 64, precision: .bfloat16)
        // Eight bits of precision, 4e-3 a rounding, through three and four layers.
        try fixture.expect(Self.tokens(texts), equals: "text.hidden", within: 2e-2)
    }

    @Test("Weights from several files, or in half precision, equal those from one file", arguments: ["", ".fp16"])
    func files(variant: String) throws {
        let folder = try FixtureFolder("tiny-sd15")
        let model = try folder.load(ModelFolder.init)
        let (_, weights) = try model.denoiser(height: 64, width: 64)

        let stem = "\(folder.path)/\(Self.unet)"
        try FileManager.default.moveItem(atPath: stem + ".safetensors", toPath: stem + ".fp16.safetensors")
        #expect(try model.denoiser(height: 64, width: 64).1.values.elements == weights.values.elements)
        try FileManager.default.removeItem(atPath: stem + ".fp16.safetensors")

        let parts = [weights.named.prefix(100), weights.named.dropFirst(100)]
        var map: [String: String] = [:]
        for (number, part) in parts.enumerated() {
            let name = "diffusion_pytorch_model\(variant)-0000\(number + 1)-of-00002.safetensors"
            _ = try SafetensorsFile.replace("\(folder.path)/unet/\(name)", by: Array(part))
            for (weight, _) in part { map[weight] = name }
        }
        try JSONSerialization.data(withJSONObject: ["metadata": ["total_size": 1], "weight_map": map])
            .write(to: URL(filePath: stem + ".safetensors.index\(variant).json"))
        #expect(try model.denoiser(height: 64, width: 64).1.values.elements == weights.values.elements)
    }

    @Test(
        "Weights under the name of any variant are found, and the best ones are taken",
        arguments: [
            (["bf16"], "bf16"), (["non_ema", "ema"], "ema"), (["fp16", "fp32"], "fp32"), (["non_ema", "", "fp32"], ""),
            (["non_ema", "new"], "new"),
        ])
    func variants(names: [String], best: String) throws {
        let folder = try FixtureFolder("tiny-sd15")
        let stem = "\(folder.path)/\(Self.unet)"
        func path(_ variant: String) -> String { stem + (variant.isEmpty ? "" : ".") + variant + ".safetensors" }
        try FileManager.default.moveItem(atPath: path(""), toPath: "\(folder.path)/weights")
        for name in names { try FileManager.default.copyItem(atPath: "\(folder.path)/weights", toPath: path(name)) }
        let model = try folder.load(ModelFolder.init)
        #expect(try model.files.weights(of: "unet").paths == [path(best)])
        try model.checkFiles()

        // People who download only some files get the index of others, and git-lfs leaves pointers in their place.
        let pointer = "version https://git-lfs.github.com/spec/v1\noid sha256:00\nsize 1\n"
        try pointer.write(toFile: path(""), atomically: true, encoding: .utf8)
        try "{\"weight_map\": {\"a\": \"a-00001-of-00002.safetensors\"}}"
            .write(toFile: stem + ".safetensors.index.json", atomically: true, encoding: .utf8)
        #expect(try model.files.weights(of: "unet").paths == [path(best.isEmpty ? "fp32" : best)])
        for name in names where !name.isEmpty { try FileManager.default.removeItem(atPath: path(name)) }
        #expect(throws: ModelFolderError.notDownloaded(path: path(""))) { try model.checkFiles() }
    }

    @Test(
        "A Git LFS pointer in place of a JSON file or of the merges is named",
        arguments: [
            "model_index.json", "unet/config.json", "tokenizer/vocab.json", "tokenizer/merges.txt",
        ])
    func pointers(file: String) throws {
        let folder = try FixtureFolder("tiny-sd15")
        try "version https://git-lfs.github.com/spec/v1\n"
            .write(toFile: "\(folder.path)/\(file)", atomically: true, encoding: .utf8)
        #expect(throws: ModelFolderError.notDownloaded(path: "\(folder.path)/\(file)")) {
            try folder.load { try ModelFolder(path: $0).checkFiles() }
        }
    }

    @Test(
        "Files in which other programs keep models are recognised by their tensors, and the message has a command",
        arguments: [
            ("model.diffusion_model.input_blocks.0.0.weight", "scripts/convert-model 'a model.safetensors' model"),
            ("lora_unet_mid_block.lora_up.weight", "scripts/convert-model 'a model.safetensors' merged --into MODEL"),
            ("unet.mid_block.lora_A.weight", "--into MODEL"),
            ("model.diffusion_model.double_blocks.0.weight", "use Stable Diffusion v1.5 or SDXL"),
            ("down_blocks.0.resnets.0.conv1.weight", "name the model's whole folder"),
        ])
    func singleFiles(tensor: String, words: String) throws {
        let folder = try FixtureFolder("unet2d/new")
        try folder.load { folder in
            let path = "\(folder)/a model.safetensors"
            _ = try SafetensorsFile.replace(path, by: [(tensor, Tensor([1], Shape(1)))])
            #expect { try SingleFileModel.refuse(path) } throws: {
                "\($0)".hasPrefix(path) && "\($0)".contains(words.replacing("'a model", with: "'\(folder)/a model"))
            }
            // PyTorch's files begin with the names too.
            try Data("PK\u{3}\u{4}archive/data.pkl \(tensor)".utf8).write(to: URL(filePath: "\(folder)/a.ckpt"))
            #expect(throws: ModelFolderError.self) { try SingleFileModel.refuse("\(folder)/a.ckpt") }
            try Data("run: {name: a}  # \(tensor)".utf8).write(to: URL(filePath: "\(folder)/a.yaml"))
            try SingleFileModel.refuse("\(folder)/a.yaml")
            try SingleFileModel.refuse("\(folder)/none.ckpt")
        }
    }

    @Test("Models that are made for a few steps are known by their names")
    func fewSteps() throws {
        let folder = try FixtureFolder("tiny-sd15")
        #expect(try folder.load(ModelFolder.init).signOfStudent == nil)
        try folder.set("_name_or_path", of: "unet/config.json", to: "\"someone/SDXL-Turbo\"")
        #expect(try folder.load(ModelFolder.init).signOfStudent?.hasSuffix("called turbo") == true)
    }

    @Test("A file of weights that is missing, cut off or of another model is refused, and the error names it")
    func brokenWeights() throws {
        let folder = try FixtureFolder("tiny-sd15")
        let model = try folder.load(ModelFolder.init)
        let path = "\(folder.path)/\(Self.unet).safetensors"
        let content = try Data(contentsOf: URL(filePath: path))

        try content.dropLast(20).write(to: URL(filePath: path))
        #expect {
            try model.checkFiles()
        } throws: {
            "\($0)".hasPrefix("\(path) is damaged: ")
        }
        try FileManager.default.removeItem(atPath: path)
        #expect(throws: ModelFolderError.missing(path: path)) { try model.denoiser(height: 64, width: 64) }
        try content.write(to: URL(filePath: path))
        try model.checkFiles()

        try folder.set("block_out_channels", of: "vae/config.json", to: "[4, 8, 16, 32]")
        let other = try folder.load(ModelFolder.init)
        for read in [{ _ = try other.autoencoder() }, { try other.checkFiles() }] {
            #expect {
                try read()
            } throws: {
                let path = "\(folder.path)/vae/diffusion_pytorch_model.safetensors"
                return "\($0)".hasPrefix("\(path) does not fit the config.json beside it: tensor ")
            }
        }
        try FileManager.default.removeItem(atPath: "\(folder.path)/tokenizer/vocab.json")
        #expect(throws: ModelFolderError.missing(path: "\(folder.path)/tokenizer/vocab.json")) {
            try other.checkFiles()
        }
    }

    @Test("A tokenizer with more tokens than its encoder knows is refused")
    func otherTokenizer() throws {
        let folder = try FixtureFolder("tiny-sd15")
        try folder.set("vocab_size", of: "text_encoder/config.json", to: "2000")
        let model = try folder.load(ModelFolder.init)
        #expect {
            try model.encode(["a cat"], height: 64, width: 64)
        } throws: {
            "\($0)".contains("tokenizer is damaged: it has 2048 tokens, but text_encoder knows only 2000")
        }
    }
}
