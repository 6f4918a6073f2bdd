import DMDFiles
import DMDLibrary
import DMDTestSupport
import Foundation
import Testing

@Suite struct DiffusersTeacherTests {
    /// A network that predicts v = 0 is the exact denoiser of standard normal pictures.
    @Test(
        "The teacher of a schedule that ends in pure noise draws pictures of the right deviation",
        arguments: [#""squaredcos_cap_v2""#, #""linear", "rescale_betas_zero_snr": true"#])
    func deviation(betas: String) throws {
        let temporary = try TemporaryFolder()
        let folder = temporary.path + "/unet"
        let fixture = URL(filePath: #filePath).deletingLastPathComponent().deletingLastPathComponent()
            .appending(path: "ModelsTests/Fixtures/unet2d/classes")
        try AtomicFile.copy(fixture.path, to: folder)
        try StoredTensors.change(folder + "/diffusion_pytorch_model.safetensors") { stored in
            for (name, tensor) in stored.tensors where name.hasPrefix("conv_out.") {
                stored.tensors[name]?.bytes = [UInt8](repeating: 0, count: tensor.bytes.count)
            }
        }
        try AtomicFile.write(
            #"{"num_train_timesteps": 1000, "prediction_type": "v_prediction", "beta_schedule": \#(betas)}"#,
            to: folder + "/scheduler_config.json")
        let values = try withExtendedLifetime(temporary) {
            try Teacher(contentsOf: folder).images(labels: (0..<12).map { $0 % 3 }).values
        }
        let deviation = (values.reduce(0) { $0 + $1 * $1 } / Float(values.count)).squareRoot()
        // Chance moves that of 3,456 numbers by 0.012, and the solver's steps by about as much.
        #expect(abs(deviation - 1) < 0.06, "\(deviation)")
    }
}
