import DMDDiffusion
import DMDTensors
import Testing

@Suite
struct RegressionLossTests {
    private static func random(_ shape: Shape, _ step: Int) -> Tensor {
        RandomStream(seed: 21, purpose: .evaluationNoise).normal(shape, step: step, firstSample: 0)
    }

    private static func pairs(call: Int) -> NoiseSamplePairs {
        let shape = Shape(TinyNetworks.batch, 8, 8, 1)
        return NoiseSamplePairs(
            call: call, noise: random(shape, 0), images: random(shape, 1), condition: Condition(labels: [3, 1, 4, 1]))
    }

    @Test("The regression gradient equals the slope of the weighted distance at the pairs' call", arguments: 0..<3)
    func slope(call: Int) {
        var configuration = DistillationConfiguration()
        configuration.studentSigmas = [5, 1.2, 0.4]
        let tiny = TinyNetworks(configuration)
        let pairs = Self.pairs(call: call)
        let gradient = Tensor(repeating: 0, tiny.networks.student.values.shape)
        let loss = tiny.step.sampler.regressionGradient(
            pairs, tiny.networks.student, weight: 0.25, distance: meanSquaredDistance, gradient: gradient)
        func distance(_ student: NetworkWeights) -> Double {
            // By hand: the denoiser at 5 times the unit noise, or at what a later call finds, against the images.
            let scale: Float = call == 0 ? 5 : 1
            let sigma = [Float](repeating: [5, 1.2, 0.4][call], count: TinyNetworks.batch)
            let images = tiny.step.denoiser(
                Variable(Tensor(pairs.noise.elements.map { scale * $0 }, pairs.noise.shape)), sigma: sigma,
                condition: pairs.condition, .frozen(student)
            ).value.elements
            let squares = zip(images, pairs.images.elements).map { (a: Float, b: Float) in Double(a) - Double(b) }.map {
                $0 * $0
            }
            return squares.reduce(0, +) / Double(squares.count)
        }
        // Float32 against double sums of 256 squares.
        #expect(abs(Double(loss) - distance(tiny.networks.student)) < 1e-5 * Double(loss))
        checkSlopes(
            of: tiny.networks.student, gradient, names: ["model.enc.8x8_conv.weight", "model.out_conv.weight"]
        ) { 0.25 * distance($0) }
    }
}
