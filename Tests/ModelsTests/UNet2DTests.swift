import DMDDiffusion
import DMDFiles
import DMDTensors
import Foundation
import Testing

@testable import DMDModels
@testable import DMDPublished

@Suite struct UNet2DTests {
    @Test("Output and gradient equal those of diffusers, for old files and for new ones", arguments: ["old", "new"])
    func output(name: String) throws {
        let folder = Bundle.module.bundleURL.appending(path: "Fixtures/unet2d/\(name)").path
        let model = try #require(try UNet2DFolder(path: folder))
        let network = UNet2D(model.unet)
        let file = try SafetensorsFile(path: model.weights)
        let weights = try NetworkWeights(network.layout, [file], storedName: file.storedName)
        let numbers = try SafetensorsFile(path: "\(folder)/numbers.safetensors")
        func recorded(_ name: String) throws -> [Float] { try numbers.values(name) }

        let tape = Tape()
        let x = tape.input(Tensor(try recorded("sample"), Shape(2, 8, 8, 3)))
        let gradient = Tensor(repeating: 0, Shape(network.layout.elementCount))
        let output = network(
            x, conditioning: [3, 700], condition: Condition(labels: [0, 0]),
            .tracked(weights, on: tape, gradient: gradient))
        try expect(output.value, equals: recorded("output"), within: PipelineFixture.Tolerance.images)
        // The loss is the mean square of the output.
        let slope = output.value.elements.map { 2 * $0 / Float(output.value.count) }
        tape.backward([(output, Tensor(slope, output.shape))])
        try expect(
            #require(x.slot?.gradient), equals: recorded("gradient"), within: PipelineFixture.Tolerance.gradients)
    }

    /// `tolerance` is a share of the expected norm.
    private func expect(_ found: Tensor, equals expected: [Float], within tolerance: Double) {
        let difference = zip(found.elements, expected).reduce(0) { $0 + pow(Double($1.0 - $1.1), 2) }
        let error = (difference / expected.reduce(0) { $0 + pow(Double($1), 2) }).squareRoot()
        #expect(found.count == expected.count && error < tolerance, "error \(error)")
    }

    @Test("A folder is refused by the key that is not supported, and other folders are not such models")
    func refusals() throws {
        let folder = try FixtureFolder("unet2d/new")
        try folder.load { path in
            let file = "\(path)/diffusion_pytorch_model.safetensors"
            #expect(try UNet2DFolder(path: file)?.weights == file)
            let halfPrecision = "\(path)/diffusion_pytorch_model.fp16.safetensors"
            try FileManager.default.moveItem(atPath: file, toPath: halfPrecision)
            #expect(try UNet2DFolder(path: path)?.weights == halfPrecision)
            #expect(throws: ModelFolderError.missing(path: file)) { try UNet2DFolder(path: file) }
            try folder.set("num_class_embeds", of: "config.json", to: "10")
            #expect { try UNet2DFolder(path: path) } throws: { "\($0)".contains("num_class_embeds is 10") }
            try folder.set("num_class_embeds", of: "config.json", to: "null")
            try folder.set("beta_schedule", of: "scheduler_config.json", to: "\"squaredcos_cap_v2\"")
            #expect { try UNet2DFolder(path: path) } throws: { "\($0)".contains("beta_schedule") }
        }
        #expect(try UNet2DFolder(path: FixtureFolder("tiny-sd15").load { $0 }) == nil)
    }
}
