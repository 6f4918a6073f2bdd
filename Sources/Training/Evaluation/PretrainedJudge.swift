import DMDEvaluation
import DMDPublished
import DMDTensors

/// Measures the Fréchet distance in the features of DINOv2, which `evaluate.features` names.
///
/// DINOv2 takes longer than most students. So the real images are only as many as `evaluate.images`.
package final class PretrainedJudge {
    /// The name of the distance among the metrics.
    static let metric = "dinov2_distance"

    private let network: DINOv2
    private let autoencoder: (any Autoencoder)?
    private let mostImages: Int
    private var realStatistics: FeatureStatistics?

    /// Nil if the configuration names none.
    package init?(_ configuration: RunConfiguration) throws {
        guard !configuration.evaluate.features.isEmpty else { return nil }
        network = try DINOv2(configuration.evaluate.features)
        (autoencoder, mostImages) = (try configuration.loadAutoencoder(), configuration.evaluate.images)
    }

    var featureCount: Int { network.featureCount }

    /// `[N, featureCount]`. Latents are decoded first, real ones too.
    func describe(_ images: Tensor) -> [Float] { network.features(of: autoencoder?.decode(images) ?? images) }

    /// Why there is no distance; nil if there is one. `drawn` is how many images a generator draws, as the key `key` says.
    package func omission(real: Int, drawn: Int, _ key: String = "evaluate.images") -> String? {
        MissingFigures.distance(
            real: real, drawn: min(drawn, mostImages), key, name: "DINOv2's distance",
            fewest: FrechetDistance.minimumSamples(featureCount: featureCount))
    }

    /// The distance of images with these features to the data; nil if there are too few. Collective.
    func distance(of features: [Float], to data: TrainingImages, _ ranks: SharedWork) throws -> Double? {
        guard omission(real: data.count, drawn: features.count / featureCount) == nil else { return nil }
        let real = try realStatistics ?? statistics(self.features(of: data, set: 0, ranks))
        realStatistics = real
        return try FrechetDistance.between(real, statistics(features))
    }

    /// The same for as many other real images, which is what chance alone gives. Collective.
    package func distanceOfData(_ data: TrainingImages, _ ranks: SharedWork) throws -> Double? {
        guard omission(real: data.count / 2, drawn: mostImages) == nil, data.count >= 2 * mostImages else { return nil }
        return try distance(of: features(of: data, set: 1, ranks), to: data, ranks)
    }

    private func features(of data: TrainingImages, set: Int, _ ranks: SharedWork) throws -> [Float] {
        let chosen = Self.scattered(data.count).dropFirst(set * mostImages).prefix(mostImages).sorted()
        return try ranks.rows(chosen.count, width: featureCount) { describe(try data.gather(Array(chosen[$0])).images) }
    }

    /// The numbers below `count` in an order whose every beginning is spread over all of them, without a period: by the
    /// fractional part of their multiple of the golden ratio. Every hundredth image may be of one class.
    package static func scattered(_ count: Int) -> [Int] {
        func key(_ index: Int) -> UInt64 { UInt64(index + 1) &* 0x9E37_79B9_7F4A_7C15 }
        return (0..<count).sorted { key($0) < key($1) }
    }

    private func statistics(_ features: [Float]) -> FeatureStatistics {
        FeatureStatistics(features, featureCount: featureCount)
    }
}
