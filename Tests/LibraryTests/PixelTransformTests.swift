import DMDDiffusion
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

    @Test(
        "The gap between a mask and the other values is closed for the network and its losses, and no sample lies in it"
    )
    func mask() throws {
        let masked = pictures.map { $0.map { $0 < 100 ? 0 : $0 } }
        let transform = try ArrayTransform(.pixels, sizes: [1, 4, 4], examples: masked)
        for picture in masked.map({ $0.map(Double.init) }) {
            let numbers = transform.encoded(picture, conditions: [], sigmaData: 0.5)
            let expected: [Double] = picture.map { $0 == 0 ? -1 : 1.9 * ($0 - 100) / 155 - 0.9 }
            #expect(zip(numbers, expected).allSatisfy { abs(Double($0) - $1) < 0.007 })
            #expect(transform.decoded(numbers, conditions: [], sigmaData: 0.5) == picture)
        }
        let inGap: [Float] = (0..<16).map { $0 < 8 ? -0.96 : -0.94 }
        #expect(Set(transform.decoded(inGap, conditions: [], sigmaData: 0.5)) == [0, 100])
        let slopes = transform.decoding(sigmaData: 0.5)?(inGap).gradient(inGap.map { _ in 1 })
        #expect(slopes == inGap.map { _ in 2 } && !transform.standardises)
    }
}
