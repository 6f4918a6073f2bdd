import DMDTensors
import Testing

@testable import DMDModels
@testable import DMDTransforms

struct WhiteningTests {
    /// Random walks through all numbers, whose first pattern has thousands of times the variance of their last.
    private static func walks(_ width: Int) -> [[Float]] {
        (0..<600).map { example in
            var sum: Float = 0
            return RandomStream(seed: 1, purpose: .checkNoise).normal(Shape(1, width), step: 0, firstSample: example)
                .elements.map {
                    sum += $0
                    return sum
                }
        }
    }

    private static func dot(_ a: [Float], _ b: [Float]) -> Float { zip(a, b).reduce(0) { $0 + $1.0 * $1.1 } }

    @Test("Fully whitened rows have unit variances and no correlations")
    func rows() {
        let rows = Self.walks(12)
        let whitening = Whitening(
            rows, sizes: [12], scales: rows[0].map { _ in 1 }, means: rows[0].map { _ in 0 }, strength: 1)
        let columns = (0..<12).map { column in rows.map { whitening.whitened($0)[column] } }
        for i in 0..<12 {
            for j in 0...i { #expect(abs(Self.dot(columns[i], columns[j]) / 600 - (i == j ? 1 : 0)) < 0.01) }
        }
    }

    @Test("Of the mean, only what chance explains is put back, and examples return", arguments: [Float(0), 50])
    func chanceOfMean(slope: Float) {
        let raw = Self.walks(24)
        let noise = (0..<24).map { place in raw.reduce(0) { $0 + $1[place] } / 600 }
        let examples = raw.map { zip($0, noise).map(-) }
        let means = noise.enumerated().map { $1 + slope * Float($0 * $0 % 7) }
        let whitening = Whitening(examples, sizes: [24], scales: means.map { _ in 1 }, means: means, strength: 1)
        // The example that is 0 everywhere, or else the mean one.
        let plain = whitening.whitened(means.map { slope == 0 ? -$0 : 0 })
        #expect(plain.allSatisfy { abs($0) < 1e-4 })
        #expect(zip(whitening.restored(whitening.whitened(raw[0])), raw[0]).allSatisfy { abs($0 - $1) < 2e-3 })
    }

    @Test(
        "Examples come back, and the gradient is the transpose of the way back",
        arguments: [[1], [2, 1, 9], [5, 4, 3], [288], [257]])
    func wayBack(sizes: [Int]) {
        let examples = Self.walks(sizes.reduce(1, *))
        let whitening = Whitening(
            examples, sizes: sizes, scales: examples[0].indices.map { 1 / Float(1 + $0 % 3) },
            means: examples[0].map { _ in 0 }, strength: 0.6)
        #expect(whitening.fits(width: examples[0].count) && !whitening.fits(width: examples[0].count + 1))
        let (x, y) = (examples[0], examples[1])
        #expect(zip(whitening.restored(whitening.whitened(x)), x).allSatisfy { abs($0 - $1) < 2e-3 })
        let forward = Self.dot(whitening.restored(x), y)
        #expect(abs(forward - Self.dot(x, whitening.gradient(ofRestored: y))) < 1e-3 * abs(forward))
        let square = examples.map(whitening.whitened).reduce(0) { $0 + Self.dot($1, $1) } / Float(600 * x.count)
        #expect(abs(square - 1) < 0.01)
    }
}
