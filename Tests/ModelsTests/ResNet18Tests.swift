import DMDFiles
import DMDModels
import DMDPublished
import DMDTensors
import Foundation
import Testing

@Test("The ResNet that comes along has the features that PyTorch gets from the published weights")
func resNetFeatures() throws {
    let file = try SafetensorsFile(
        path: Bundle.module.bundleURL.appending(path: "Fixtures/resnet18-features.safetensors").path)
    let found = try ResNet18().features(of: Tensor(file.values("pictures", as: Float.self), Shape(2, 34, 40, 3)))
    let expected = try file.values("features", as: Float.self)
    // Our weights have 11 significant bits. The roots would magnify that error near 0.
    let errors = zip(found, expected).map { (own: Float, other: Float) -> Float in
        abs(own * own - other * other) / (1 + other * other)
    }
    #expect(found.count == 2 * ResNet18.featureCount && errors.max() ?? 1 < 0.01)
}
