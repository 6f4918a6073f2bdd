import DMDDiffusion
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

@Test(
    "The gradient through the ResNet's features is that of finite differences",
    arguments: [[1, 15, 20], [16, 16, 3], [5, 14, 14]])
func resNetGradient(sizes: [Int]) throws {
    let shape = ExampleShape(arraySizes: sizes)
    let x = RandomStream(seed: 1, purpose: .checkNoise).normal(Shape(2, shape.count), step: 0, firstSample: 0)
    let network = try ResNetFeatures(shape, decodedBy: Unchanged(), sample: [x.elements])
    let (tape, chances) = (Tape(), [7, 100])
    let input = tape.input(x)
    tape.backward(network(input, chances: chances).map { ($0, $0.value.copied()) })
    let gradient = try #require(input.slot?.gradient).elements
    let norm = gradient.reduce(0) { $0 + $1 * $1 }.squareRoot()
    func halfSquares(after step: Float) -> Double {
        let moved = Tensor(zip(x.elements, gradient).map { $0 + step * $1 / norm }, x.shape)
        return network(Variable(moved), chances: chances).flatMap(\.value.elements).reduce(0) {
            $0 + Double($1 * $1) / 2
        }
    }
    #expect(abs((halfSquares(after: 0.01) - halfSquares(after: -0.01)) / 0.02 / Double(norm) - 1) < 0.01)
    // Between them, the two examples show all channels.
    #expect(shape.channelPlaces.allSatisfy { $0.contains { gradient[$0] != 0 || gradient[shape.count + $0] != 0 } })
}

private struct Unchanged: ExampleObservables {
    func observe(_ example: [Float], numbers: [Float]) -> Observation { decoded(example) }
}
