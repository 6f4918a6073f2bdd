import DMDFiles
import DMDKernels
import DMDTensors
import Foundation
import Testing

@testable import DMDModels
@testable import DMDPipelines
@testable import DMDPublished

@Suite struct CLIPTextEncoderTests {
    @Test("With the published configurations, the encoders have as many tensors and weights as the published ones")
    func publishedSizes() {
        let first = CLIPTextEncoder(
            TextEncoderConfiguration(
                vocabularySize: 49408, width: 768, layers: 12, heads: 12, mlpWidth: 3072, activation: .quick,
                projectionWidth: nil)
        ).layout
        #expect(first.entries.count == 196 && first.parameterCount == 123_060_480)
        let second = CLIPTextEncoder(
            TextEncoderConfiguration(
                vocabularySize: 49408, width: 1280, layers: 32, heads: 20, mlpWidth: 5120, activation: .exact,
                projectionWidth: 1280)
        ).layout
        #expect(second.entries.count == 517 && second.parameterCount == 694_659_840)
    }

    @Test("A file whose names lack text_model. loads, and one that lacks a tensor is refused")
    func namesInFile() throws {
        let fixture = try PipelineFixture("tiny-sd15")
        let file = try fixture.weights("text_encoder/model")
        let encoder = CLIPTextEncoder(fixture.model.textEncoders[0])
        let weights = try encoder.loadWeights(file)
        let path = FileManager.default.temporaryDirectory.appending(path: UUID().uuidString).path
        defer { try? FileManager.default.removeItem(atPath: path) }

        let renamed = weights.named.map { (String($0.name.dropFirst("text_model.".count)), $0.value) }
        _ = try SafetensorsFile.replace(path, by: renamed)
        #expect(try encoder.loadWeights([SafetensorsFile(path: path)]).values.elements == weights.values.elements)

        _ = try SafetensorsFile.replace(path, by: renamed.dropLast())
        #expect(throws: CheckpointError.self) { try encoder.loadWeights([SafetensorsFile(path: path)]) }
    }
}
