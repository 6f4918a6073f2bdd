import DMDDiffusion
import DMDModels
import DMDTensors
import Testing

struct ExampleClustersTests {
    private let denoiser: Denoiser

    init() {
        var network = NetworkConfiguration(
            backbone: .grid, resolution: 10, classes: 1, conditional: false, attentionResolutions: [])
        (network.width, network.clusters) = (12, 16)
        denoiser = Denoiser(network)
    }

    private func noise(_ count: Int) -> Tensor {
        RandomStream(seed: 3, purpose: .checkNoise).normal(denoiser.shape(count), step: 0, firstSample: 0)
    }

    /// Fits the clusters to 2,048 pictures, and returns the cluster of each.
    private func clusters(pixel: (_ picture: Int, _ place: Int, _ noise: Float) -> Float) throws -> [Int] {
        let pixels = noise(2048).elements.enumerated().map { pixel($0 / 120, $0 % 120, $1) }
        let (pictures, weights) = (Tensor(pixels, denoiser.shape(2048)), NetworkWeights(denoiser.layout))
        let clusters = try #require(denoiser.clusters)
        clusters.fit(clusters.descriptions(of: pictures), in: weights)
        return denoiser.condition(Condition(labels: []), ofExamples: pictures, weights, seed: 1).knownLabels
    }

    /// Each cluster should have 128, and chance moves that by about 11.
    private func areEven(_ labels: [Int]) -> Bool {
        (0..<16).allSatisfy { cluster in (90...166).contains(labels.count { $0 == cluster }) }
    }

    @Test(
        "A rare kind gets clusters of its own, whether it differs in its layout or in its grain",
        arguments: [true, false])
    func rareKind(hasLayout: Bool) throws {
        let labels = try clusters { picture, place, noise in
            guard picture % 8 == 5 else { return 0.1 * noise }
            return hasLayout ? 0.1 * noise + (place < 60 ? 1 : -1) : 0.3 * noise
        }
        let (rare, usual) = (labels.indices.filter { $0 % 8 == 5 }, labels.indices.filter { $0 % 8 != 5 })
        let own = Set((0..<16).filter { cluster in rare.count { labels[$0] == cluster } > 64 })
        #expect(areEven(labels) && own.count == 2 && usual.count { own.contains(labels[$0]) } < 20)
    }

    @Test("Clusters are equally frequent, even if some or all pictures are the same", arguments: [3, 1])
    func equalPictures(blankEvery: Int) throws {
        #expect(areEven(try clusters { picture, _, noise in picture % blankEvery == 0 ? -1 : noise }))
    }

    @Test("The signs of the first noise numbers spell a sample's cluster")
    func clustersOfNoise() {
        let noise = noise(2048)
        _ = noise.buffer.update(fromContentsOf: [0, -1, 2, 0.1, -3])
        let labels = denoiser.condition(Condition(labels: []), ofNoise: noise).knownLabels
        #expect(labels[0] == 0b1101 && areEven(labels))
    }
}
