import DMDEvaluation
import DMDFiles
import DMDTensors
import Foundation
import Testing

@testable import DMDModels
@testable import DMDPublished

@Suite struct DINOv2Tests {
    private static let folder = Bundle.module.bundleURL.appending(path: "Fixtures/dinov2").path

    /// The pictures of `record.py`.
    private static func features(_ shape: Shape) throws -> [Float] {
        let values = (0..<shape.count).map { Float(1.2 * sin(0.001 * pow(Double($0), 1.5))) }
        return try DINOv2(folder).features(of: Tensor(values, shape))
    }

    private static func recorded(_ name: String) throws -> [Float] {
        try SafetensorsFile(path: folder + "/recorded.safetensors").values(name)
    }

    @Test(
        "Pictures that grow, that are grey and that shrink have the features of transformers",
        arguments: [("small", Shape(12, 32, 32, 3)), ("grey", Shape(12, 8, 8, 1)), ("large", Shape(1, 300, 250, 3))])
    func features(name: String, shape: Shape) throws {
        let (found, expected) = (try Self.features(shape), try Self.recorded(name))
        // Values up to 3, after some dozens of float32 operations.
        #expect(found.count == expected.count && zip(found, expected).allSatisfy { abs($0 - $1) < 2e-5 })
    }

    @Test("The distance of two sets equals that of SciPy's matrix root")
    func distance() throws {
        let sets = try [Shape(12, 32, 32, 3), Shape(12, 8, 8, 1)].map { shape in
            FeatureStatistics(try Self.features(shape), featureCount: 8)
        }
        // The features differ by 1e-5.
        #expect(try abs(FrechetDistance.between(sets[0], sets[1]) / Double(Self.recorded("distance")[0]) - 1) < 1e-3)
    }
}
