import DMDDiffusion
import DMDFiles
import DMDPipelines
import DMDTensors
import Foundation
import Testing

@testable import DMDModels
@testable import DMDPublished

/// Students as folders that diffusers reads. `scripts/compare/check-diffusers` lets diffusers read some.
@Suite struct StudentFolderTests {
    private static let unet = "unet/diffusion_pytorch_model.safetensors"

    /// Writes a student of a fixture, and returns its folder. It has the teacher's weights unless told otherwise.
    private static func write(
        _ name: String, sigmas: [Double], in folder: FixtureFolder,
        weights: @escaping @Sendable (NetworkWeights) -> NetworkWeights = { $0 }
    ) throws -> String {
        let model = try folder.load(ModelFolder.init)
        let scheduler = try #require(SchedulerConfiguration(studentSigmas: sigmas, prediction: .epsilon))
        let path = "\(folder.path)/student"
        _ = try StudentFolder(model.distilled(resolution: 16, scheduler, weights), readme: "text").write(to: path)
        return path
    }

    @Test(
        "The folder of a student draws as LCMScheduler does",
        arguments: [
            ("tiny-sd15", "lcm4", [14.614641, 4.081729, 1.612886, 0.693205]),
            ("tiny-sdxl", "lcm4", [14.614641, 4.081729, 1.612886, 0.693205]),
            ("tiny-sd15", "lcm1", [14.614641]), ("tiny-sdxl", "lcm1", [1.160578]),
        ])
    func drawing(name: String, recording: String, sigmas: [Double]) throws {
        let folder = try FixtureFolder(name)
        try PipelineSamplingTests.draw(
            name, recording, steps: sigmas.count, ModelFolder(path: Self.write(name, sigmas: sigmas, in: folder)))
    }

    @Test("The folder has all other parts as its own files, and the U-Net's numbers in the right size and type")
    func parts() throws {
        for (name, type) in [("tiny-sd15", SafetensorsType.float32), ("tiny-sdxl", .float16)] {
            let folder = try FixtureFolder(name)
            // As in a folder that was downloaded: links, half precision only, and a part left out.
            let encoder = "\(folder.path)/text_encoder/model"
            try FileManager.default.moveItem(atPath: encoder + ".safetensors", toPath: "\(folder.path)/blob")
            try FileManager.default.createSymbolicLink(
                atPath: encoder + ".fp16.safetensors", withDestinationPath: "../blob")
            try folder.set("safety_checker", of: "model_index.json", to: "[\"stable_diffusion\", \"Checker\"]")
            let path = try Self.write(name, sigmas: [14.614641], in: folder)

            let files = try FileManager.default.subpathsOfDirectory(atPath: path)
            for file in files {
                let kind =
                    try FileManager.default.attributesOfItem(atPath: "\(path)/\(file)")[.type] as? FileAttributeType
                #expect(kind == .typeRegular || kind == .typeDirectory, "\(file)")
            }
            #expect(files.contains("text_encoder/model.safetensors") && files.contains("tokenizer/merges.txt"))
            #expect(try SafetensorsFile(path: "\(path)/\(Self.unet)").entries.values.allSatisfy { $0.type == type })
            let index = try JSONFile("\(path)/model_index.json")
            #expect(index["safety_checker"] == [.null, .null] && index["scheduler"] == ["diffusers", "LCMScheduler"])
            let student = try ModelFolder(path: path)
            try student.checkFiles()
            #expect(student.resolution == 16 && student.scheduler.maximumSteps == 1)
        }
    }

    @Test("Adapters are merged into the weights")
    func adapters() throws {
        let folder = try FixtureFolder("tiny-sd15")
        let network = StableDiffusionUNet(try folder.load(StableDiffusionConfiguration.init).unet)
        let adapters = LowRankAdapters(of: network.layout, rank: 3, alpha: 6, where: network.isAdaptable)
        @Sendable func adapted(_ teacher: NetworkWeights) -> NetworkWeights {
            let student = NetworkWeights(adapting: teacher, by: adapters, adapters.layout, seed: 1)
            for (index, value) in student.named.enumerated() {
                RandomStream(seed: 2, purpose: .initialWeights).normal(into: value.value.buffer, step: 0, sample: index)
            }
            return student
        }
        let teacher = try folder.load(ModelFolder.init).denoiser(height: 64, width: 64).1
        let path = try Self.write("tiny-sd15", sigmas: [14.614641], in: folder, weights: adapted)
        let merged = try ModelFolder(path: path).denoiser(height: 64, width: 64).1
        let student = adapted(teacher)
        for (index, entry) in network.layout.entries.enumerated() {
            var expected = teacher[index].elements.map(Double.init)
            if let (down, up) = adapters.places(of: index) {
                let (a, b) = (student[down].elements, student[up].elements)
                let inputs = a.count / 3
                for place in expected.indices {
                    for rank in 0..<3 {
                        expected[place] +=
                            2 * Double(b[place / inputs * 3 + rank]) * Double(a[rank * inputs + place % inputs])
                    }
                }
            }
            // Float32 rounds sums of numbers up to 100 by 4e-6 each.
            let areEqual = zip(merged[index].elements, expected).allSatisfy { abs(Double($0) - $1) < 3e-5 }
            #expect(areEqual, "\(entry.name)")
        }
    }

    @Test("If writing fails, nothing is left behind")
    func failure() throws {
        let folder = try FixtureFolder("tiny-sd15")
        let model = try folder.load(ModelFolder.init)
        let scheduler = try #require(SchedulerConfiguration(studentSigmas: [14.614641], prediction: .epsilon))
        let student = try StudentFolder(model.distilled(resolution: 32, scheduler) { $0 }, readme: "")
        let before = try FileManager.default.contentsOfDirectory(atPath: folder.path).sorted()
        try FileManager.default.removeItem(atPath: "\(folder.path)/vae/config.json")
        #expect(throws: CheckpointError.self) { try student.write(to: "\(folder.path)/student") }
        #expect(try FileManager.default.contentsOfDirectory(atPath: folder.path).sorted() == before)
    }

    @Test("A student can only have evenly spaced timesteps")
    func timesteps() {
        func timesteps(_ indices: [Int]) -> [Int]? {
            let sigmas = NoiseSchedule.stableDiffusion.sigmas(indices).map(Double.init)
            return SchedulerConfiguration(studentSigmas: sigmas, prediction: .epsilon)?.timesteps(indices.count)
        }
        for student in [[999], [399], [999, 499], [998, 665, 332], [399, 199]] {
            #expect(timesteps(student) == student)
        }
        #expect(timesteps([999, 749]) == nil && timesteps([999, 0]) == nil)
        #expect(SchedulerConfiguration(studentSigmas: [80], prediction: .epsilon) == nil)
    }
}
