import DMDEvaluation
import DMDShowers
import DMDTensors
import Testing

struct ChallengeMeasuresTests {
    /// More than one block of the kernel distance.
    private static func rows(_ kind: Int) -> [[Float]] {
        (0..<600).map { (i: Int) in
            (0..<4).map { (j: Int) in
                let whole = (i * (7 + kind) + j * j * 3 + i * i * j) % 23
                return Float(whole) / 10 - 1 + Float(kind * j) * 0.2
            }
        }
    }

    /// The numbers come from the functions of jetnet 0.2.5, which the challenge's program calls, without its resampling.
    @Test("FPD and KPD are jetnet's")
    func distances() throws {
        let (data, other) = (Self.rows(0), Self.rows(1))
        #expect(abs(try ChallengeMeasures.frechetPhysicsDistance(data: data, other) - 0.872_809_85) < 1e-5)
        #expect(abs(ChallengeMeasures.kernelPhysicsDistance(data: data, other) - 1.566_485_17) < 1e-5)
    }

    /// The best AUC is Φ(shift / √2) for equal widths, and w² / (1 + w²) for equal means, which no straight line tells apart.
    /// Each tolerance is 2.5 standard errors of that AUC with 1,000 judged examples of each kind. Untrained, the classifier
    /// misses the last two by 0.13 and 0.08.
    @Test(
        "The classifier reaches the best AUC of two normal distributions",
        arguments: [(0, 1, 0.5, 0.032), (2, 1, 0.921, 0.015), (0, 2, 0.8, 0.025)] as [(Float, Float, Double, Double)])
    func auc(shift: Float, width: Float, best: Double, tolerance: Double) {
        let count = 5000
        func rows(_ first: Int, shift: Float, width: Float) -> [[Float]] {
            let noise = RandomStream(seed: 1, purpose: .checkNoise).normal(Shape(count, 2), step: 0, firstSample: first)
            return (0..<count).map { [width * noise.buffer[2 * $0] + shift, width * noise.buffer[2 * $0 + 1]] }
        }
        let (data, other) = (rows(0, shift: 0, width: 1), rows(count, shift: shift, width: width))
        let found = ChallengeMeasures.auc(data: data, other, seed: 1)
        #expect(abs(found - best) < tolerance)
    }

    @Test("A histogram counts as NumPy does, and the separation goes from 0 to 1")
    func histograms() {
        let edges = [0.0, 1, 2, 4]
        let histogram = Histogram([-1, 0, 0.5, 1, 4, 4.5, .nan], edges: edges)
        #expect(histogram.counts == [2, 1, 1] && histogram.separation(from: histogram) == 0)
        #expect(Histogram([0], edges: edges).separation(from: Histogram([3, 3], edges: edges)) == 1)
        // ½ (0.25 / 1.5 + 0.25 + 0.25).
        #expect(abs(histogram.separation(from: Histogram([0], edges: edges)) - 1.0 / 3) < 1e-12)
    }
}
