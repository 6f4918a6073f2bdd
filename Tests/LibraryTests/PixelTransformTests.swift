import DMDTestSupport
import DMDTransforms
import Testing

struct PixelTransformTests {
    /// The corner is always black, and only one picture has white.
    private let pictures: [[Float]] = (0..<40).map { (number: Int) in
        (0..<16).map { (place: Int) -> Float in place * number == 585 ? 255 : Float(place * number % 200) }
    }

    @Test("A grey level is the same number at every place, from -1 to 1, and comes back as it was")
    func oneScale() throws {
        let transform = try ArrayTransform(.pixels, sizes: [1, 4, 4], examples: pictures)
        for picture in pictures.map({ $0.map(Double.init) }) {
            let numbers = transform.encoded(picture, conditions: [], sigmaData: 0.5)
            let levels: [Double] = numbers.map { 127.5 * Double($0 + 1) }
            #expect(zip(levels, picture).map(-).allSatisfy { abs($0) <= 0.51 })
            #expect(transform.decoded(numbers, conditions: [], sigmaData: 0.5) == picture)
        }
        for (beyond, end) in [(Float(3), 255.0), (-3, 0)] {
            #expect(
                Set(transform.decoded(Array(repeating: beyond, count: 16), conditions: [], sigmaData: 0.5)) == [end])
        }
        #expect(
            try !transform.standardises && ArrayTransform(.auto, sizes: [1, 4, 4], examples: pictures).standardises)
    }
}
