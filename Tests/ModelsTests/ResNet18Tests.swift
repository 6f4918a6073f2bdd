import DMDDiffusion
import DMDFiles
import DMDModels
import DMDTensors
import Foundation
import Testing

@testable import DMDPublished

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
    arguments: [[1, 15, 20], [16, 16, 3], [5, 14, 14], [1, 47, 51]])
func resNetGradient(sizes: [Int]) throws {
    let shape = ExampleShape(arraySizes: sizes)
    let x = RandomStream(seed: 1, purpose: .checkNoise).normal(Shape(2, shape.count), step: 0, firstSample: 0)
    let network = try ResNetFeatures(shape, sample: x)
    let (tape, chances) = (Tape(), [7, 40])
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

@Test(
    "The last of the features tell in which channel and square an example is bright",
    arguments: [([3, 30, 30], 2 * 900 + 9 * 30 + 29), ([30, 30, 3], 3 * (9 * 30 + 29) + 2)])
func thumbnail(sizes: [Int], place: Int) throws {
    let shape = ExampleShape(arraySizes: sizes)
    // Each channel has a standard deviation of 2.
    let sample = Tensor((0..<2 * shape.count).map { $0 < shape.count ? -2 : 2 }, Shape(2, shape.count))
    let spot = Tensor((0..<shape.count).map { $0 == place ? 6 : 0 }, Shape(1, shape.count))
    let found = try ResNetFeatures(shape, sample: sample)(Variable(spot), chances: [7]).last?.value.elements
    // Squares of 4 pixels a side make 8 rows and columns. The spot is in the third channel, the third row and the last column.
    let lit = 2 * 64 + 2 * 8 + 7
    let expected: [Float] = (0..<192).map { $0 == lit ? 3 : 0 }
    #expect(found == expected)
}

@Test("The last features but one find a faint chessboard on a slope, in its square")
func ripples() throws {
    let shape = ExampleShape(arraySizes: [1, 16, 24])
    let sample = Tensor((0..<2 * shape.count).map { $0 < shape.count ? -1 : 1 }, Shape(2, shape.count))
    let values = (0..<shape.count).map { (place: Int) -> Float in
        let (row, column) = place.quotientAndRemainder(dividingBy: 24)
        let ripple: Float = (row + column).isMultiple(of: 2) ? 0.01 : -0.01
        return Float(column) / 24 + (row >= 8 && column < 8 ? ripple : 0)
    }
    let layers = try ResNetFeatures(shape, sample: sample)(
        Variable(Tensor(values, Shape(1, shape.count))), chances: [7])
    let found = layers[layers.count - 2].value.reshaped(Shape(6, 4)).rows
    for (square, features) in found.enumerated() {
        // The slope passes the window as weak stripes. With equal weights they would have 0.083.
        let expected: [Float] = [(Float(square % 3) * 8 + 3.5) / 24, 0, 0.00687, square == 3 ? 0.04 : 0]
        #expect(zip(features, expected).allSatisfy { abs($0 - $1) < 1e-4 }, "\(features)")
    }
}

@Test("The stem gives the results of the ResNet's own, also for a picture that it enlarges", arguments: [1, 2])
func resNetStem(zoom: Int) throws {
    let (network, side) = (try ResNet18(), 11)
    let stem = ResNetStem(network, enlarges: zoom == 2)
    let values = RandomStream(seed: 1, purpose: .checkNoise).normal(Shape(1, 3 * side * side), step: 0, firstSample: 0)
    /// Black at the edges, where the two would otherwise see different margins.
    func pixel(_ row: Int, _ column: Int, _ colour: Int) -> Float {
        [row, column].allSatisfy { 1..<side - 1 ~= $0 } ? values.elements[3 * (row * side + column) + colour] : 0
    }
    func picture(_ range: Range<Int>, _ value: (Int, Int, Int) -> Float) -> Variable {
        let numbers = range.flatMap { row in range.flatMap { column in (0..<3).map { value(row, column, $0) } } }
        return Variable(Tensor(numbers, Shape(1, range.count, range.count, 3)))
    }
    func taps(_ place: Int) -> [(place: Int, share: Float)] {
        if zoom == 1 { return [(place, 1)] }
        let (nearest, towards): (Int, Int) = (place / 2, place.isMultiple(of: 2) ? -1 : 1)
        return [(nearest, 0.75), (nearest + towards, 0.25)]
    }
    let enlarged = picture(0..<zoom * side) { row, column, colour in
        var sum: Float = 0
        for a in taps(row) { for b in taps(column) { sum += a.share * b.share * pixel(a.place, b.place, colour) } }
        return sum
    }
    let (found, expected) = (stem(picture(-stem.margin..<side + stem.margin, pixel)), network.start(of: enlarged))
    #expect(found.shape == expected.shape && found.shape[1] == stem.resultSide(side))
    #expect(zip(found.value.elements, expected.value.elements).allSatisfy { abs($0 - $1) < 1e-4 })
}
