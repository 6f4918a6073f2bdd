import DMDDiffusion
import DMDFiles
import DMDTensors
import Foundation
import Testing

@testable import DMDModels
@testable import DMDPublished

@Suite struct UNet2DTests {
    @Test("Output and gradient equal those of diffusers, for each kind of file", arguments: ["old", "new", "classes"])
    func output(name: String) throws {
        let folder = Bundle.module.bundleURL.appending(path: "Fixtures/unet2d/\(name)").path
        let model = try #require(try UNet2DFolder(path: folder))
        var configuration = NetworkConfiguration(classes: model.unet.classes ?? 1)
        configuration.use(model)
        try #require(configuration.faults == [])
        let network = configuration.makeBackbone()
        let file = try SafetensorsFile(path: model.weights)
        let weights = try NetworkWeights(network.layout, [file], storedName: file.storedName)
        let numbers = try SafetensorsFile(path: "\(folder)/numbers.safetensors")
        func recorded(_ name: String) throws -> [Float] { try numbers.values(name) }

        let tape = Tape()
        let x = tape.input(Tensor(try recorded("sample"), Shape(2, 8, configuration.imageWidth, 3)))
        let gradient = Tensor(repeating: 0, Shape(network.layout.elementCount))
        let output = network(
            x, conditioning: [3, 700], condition: Condition(labels: [2, 0]),
            .tracked(weights, on: tape, gradient: gradient))
        try expect(output.value, equals: recorded("output"), within: PipelineFixture.Tolerance.images)
        // The loss is the mean square of the output.
        let slope = output.value.elements.map { 2 * $0 / Float(output.value.count) }
        tape.backward([(output, Tensor(slope, output.shape))])
        try expect(
            #require(x.slot?.gradient), equals: recorded("gradient"), within: PipelineFixture.Tolerance.gradients)
    }

    @Test("Pictures need the teacher's classes, and the config.json of its student describes the same network")
    func classesAndFile() throws {
        let folder = try FixtureFolder("unet2d/classes")
        try folder.load { path in
            let model = try #require(try UNet2DFolder(path: path))
            var configuration = NetworkConfiguration(classes: 1)
            configuration.use(model)
            #expect(configuration.faults.map(\.key) == ["data.classes"])
            try AtomicFile.write(model.unet.file, to: "\(path)/config.json")
            #expect(try UNet2DFolder(path: path)?.unet == model.unet)
        }
    }

    private func training(_ keys: String) throws -> RecordedTraining {
        try FixtureFolder("unet2d/new").load { path in
            try AtomicFile.write("{\"num_train_timesteps\": 10, \(keys)}", to: "\(path)/scheduler_config.json")
            return try #require(try UNet2DFolder(path: path)).training
        }
    }

    @Test(
        "Step 5 of 10 has the noise that diffusers gives it",
        arguments: [
            (#""beta_schedule": "scaled_linear", "beta_end": 0.5"#, 0.675148),
            (#""beta_schedule": "squaredcos_cap_v2""#, 1.39075),
            (#""beta_schedule": "sigmoid""#, 0.15555),
            (#""beta_schedule": "linear", "rescale_betas_zero_snr": true"#, 1.13829),
            (#""beta_schedule": "linear", "beta_start": 0.01, "beta_end": 0.2, "snr_shift_scale": 3"#, 1.20261),
            (
                #""beta_schedule": "linear", "trained_betas": [0.1, 0.1, 0.1, 0.1, 0.1, 0.1, 0.1, 0.1, 0.1, 0.1]"#,
                0.938976
            ),
        ] as [(String, Float)])
    func betas(keys: String, sigma: Float) throws {
        // diffusers computes in float32.
        #expect(abs(try training(keys).schedule.stepSigmas[5] / sigma - 1) < 1e-4)
    }

    @Test("A scheduler's prediction and sigma_data are used, and what dmd2 lacks is refused by name")
    func recordedKeys() throws {
        let edm = try training(#""_class_name": "EDMEulerScheduler", "sigma_data": 1"#)
        #expect(edm.prediction == .edm && edm.sigmaData == 1)
        #expect(try training(#""beta_schedule": "linear", "prediction_type": "sample""#).prediction == .x0)
        for (keys, cause) in [
            (#""_class_name": "EDMEulerScheduler", "prediction_type": "v_prediction""#, "prediction_type is"),
            (#""beta_schedule": "linear", "timestep_type": "continuous""#, "timestep_type is"),
            (#""beta_schedule": "linear", "trained_betas": [0.1, "a"]"#, "trained_betas is"),
            (#""shift": 3, "use_dynamic_shifting": true"#, "use_dynamic_shifting is"),
            (#""_class_name": "ScoreSdeVeScheduler""#, "_class_name is"),
        ] {
            #expect { try training(keys) } throws: { "\($0)".contains(cause) }
        }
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
            try folder.set("act_fn", of: "config.json", to: "\"mish\"")
            #expect { try UNet2DFolder(path: path) } throws: { "\($0)".contains(/act_fn is "mish".*dmd2.distil/) }
        }
        #expect(try UNet2DFolder(path: FixtureFolder("tiny-sd15").load { $0 }) == nil)
    }
}
