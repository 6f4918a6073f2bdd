import DMDFiles
import DMDModels
import DMDPublished
import DMDTensors
import Foundation
import Testing

/// Compares with PyTorch; `Fixtures/tiny-autoencoder.py` recorded the numbers, of a network with random weights.
@Suite struct TinyAutoencoderTests {
    private static func fixture(_ name: String) throws -> SafetensorsFile {
        try SafetensorsFile(path: Bundle.module.bundleURL.appending(path: "Fixtures/\(name).safetensors").path)
    }

    private static func tensor(_ name: String, in file: SafetensorsFile) throws -> Tensor {
        Tensor(try file.values(name, as: Float.self), Shape(try #require(file.entries[name]).shape))
    }

    /// The fixture's weights without the tensors that `isLeftOut` names, as a file of its own with other names.
    private static func autoencoder(
        renamed newName: (String) -> String = { $0 }, without isLeftOut: (String) -> Bool
    ) throws -> TinyAutoencoder {
        let weights = try fixture("tiny-autoencoder")
        let path = FileManager.default.temporaryDirectory.appending(path: UUID().uuidString).path
        defer { try? FileManager.default.removeItem(atPath: path) }
        let kept = try weights.entries.keys.filter { !isLeftOut($0) }.map { (newName($0), try tensor($0, in: weights)) }
        _ = try SafetensorsFile.replace(path, by: kept)
        return try TinyAutoencoder(SafetensorsFile(path: path))
    }

    /// The largest difference. Values are about 1. A dozen layers in float32 with sums in another order differ by some 1e-6.
    private static func expectEqual(_ tensor: Tensor, _ expected: Tensor) {
        #expect(tensor.shape == expected.shape)
        let difference = zip(tensor.elements, expected.elements).map { abs($0 - $1) }.max() ?? .nan
        #expect(difference < 1e-5)
    }

    @Test(
        "Latents and images are those of PyTorch, with the branch of TAEF2 and without", arguments: ["taef2", "taesd"])
    func equalsPyTorch(variant: String) throws {
        let autoencoder = try Self.autoencoder {
            $0.hasPrefix("latents.") || variant == "taesd" && $0.contains(".pool.")
        }
        let numbers = try Self.fixture("tiny-autoencoder-numbers")
        let latents = try Self.tensor(variant + ".latents", in: numbers)
        #expect(autoencoder.latentChannels == 3)
        Self.expectEqual(autoencoder.encode(try Self.tensor("images", in: numbers)), latents)
        Self.expectEqual(autoencoder.decode(latents), try Self.tensor(variant + ".decoded", in: numbers))
    }

    @Test("The names of diffusers' AutoencoderTiny are understood")
    func namesOfDiffusers() throws {
        let autoencoder = try Self.autoencoder {
            // diffusers does not count the decoder's first layer, which has no weights.
            let parts = $0.split(separator: ".", maxSplits: 2)
            let number = (Int(parts[1]) ?? 0) - (parts[0] == "decoder" ? 1 : 0)
            return "\(parts[0]).layers.\(number).\(parts[2])"
        } without: {
            $0.hasPrefix("latents.") || $0.contains(".pool.")
        }
        let numbers = try Self.fixture("tiny-autoencoder-numbers")
        let latents = try Self.tensor("taesd.latents", in: numbers)
        Self.expectEqual(autoencoder.encode(try Self.tensor("images", in: numbers)), latents)
        Self.expectEqual(autoencoder.decode(latents), try Self.tensor("taesd.decoded", in: numbers))
    }

    @Test("With statistics in the file, each latent channel is normalised to a deviation of a half")
    func normalization() throws {
        let autoencoder = try TinyAutoencoder(Self.fixture("tiny-autoencoder"))
        let numbers = try Self.fixture("tiny-autoencoder-numbers")
        let raw = try Self.tensor("taef2.latents", in: numbers)
        // The fixture's means and deviations.
        let (mean, deviation): ([Float], [Float]) = ([0.5, -0.25, 0.125], [0.5, 1.5, 0.75])
        let normalized = Tensor(
            raw.elements.enumerated().map { ($1 - mean[$0 % 3]) / deviation[$0 % 3] * 0.5 }, raw.shape)
        Self.expectEqual(autoencoder.encode(try Self.tensor("images", in: numbers)), normalized)
        Self.expectEqual(autoencoder.decode(normalized), try Self.tensor("taef2.decoded", in: numbers))
    }

    @Test("The decoder's gradient is that of finite differences")
    func gradient() throws {
        let autoencoder = try TinyAutoencoder(Self.fixture("tiny-autoencoder"))
        let latents = try Self.tensor("taef2.latents", in: Self.fixture("tiny-autoencoder-numbers"))
        let tape = Tape()
        let input = tape.input(latents)
        let pictures = autoencoder.pictures(of: input)
        tape.backward([(pictures, pictures.value.copied())])
        let gradient = try #require(input.slot?.gradient).elements
        let norm = gradient.reduce(0) { $0 + $1 * $1 }.squareRoot()
        func halfSquares(after step: Float) -> Double {
            let moved = Tensor(zip(latents.elements, gradient).map { $0 + step * $1 / norm }, latents.shape)
            return autoencoder.decode(moved).elements.reduce(0) { $0 + Double($1 * $1) / 2 }
        }
        #expect(abs((halfSquares(after: 0.002) - halfSquares(after: -0.002)) / 0.004 / Double(norm) - 1) < 0.02)
    }

    @Test(
        "A file that lacks a tensor is refused",
        arguments: [
            "encoder.0.weight", "decoder.1.weight", "encoder.5.conv.2.weight", "decoder.3.pool.1.weight",
            "latents.mean",
        ])
    func incompleteFile(name: String) {
        #expect(throws: CheckpointError.self) { try Self.autoencoder { $0 == name } }
    }
}
