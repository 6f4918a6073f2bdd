import DMDEvaluation
import DMDTensors
import Testing

@Test("The measures of an image follow their definitions")
func imageObservables() {
    // Two images of 1 x 2 pixels with three channels.
    let images = Tensor([0, 0, 0, 1, 1, 1, 0.5, -0.5, 0, 0.5, -0.5, 0], Shape(2, 1, 2, 3))
    let observables = ImageObservables(channels: 3)
    #expect(observables.names == ["brightness", "contrast", "sharpness", "smooth area", "colourfulness"])
    let values = observables.values(images)
    #expect(values.prefix(5) == [0.5, 0.5, 1, 0, 0])
    // The standard deviation of 0.5, -0.5 and 0 is the root of 1/6.
    let expected: [Float] = [0, 0.40824829, 0, 1, 1]
    #expect(zip(values.dropFirst(5), expected).allSatisfy { abs($0 - $1) < 1e-6 })
    #expect(ImageObservables(channels: 1).values(Tensor([1, 1], Shape(2, 1, 1, 1))).count == 8)
}
