package import DMDConfiguration
import DMDDatasets
package import DMDEvaluation
import DMDModels
import DMDPublished
package import DMDTensors

/// Measures samples of pictures with the classifier that the run has trained, and with the DINOv2 of `evaluate.features`. These
/// give Fréchet distances and the class agreement. They are none of the verdict's judges.
package final class PictureMeasures {
    /// Those of one generator. A distance is nil if there are too few pictures.
    package struct Figures {
        package let classified: ClassifiedPictures
        package let frechetDistance: Double?, dinov2Distance: Double?
    }

    /// The name of DINOv2's distance among the metrics.
    static let dinov2Metric = "dinov2_distance"

    package let classifier: ImageClassifier
    let weights: NetworkWeights
    private let data: TrainingExamples, heldOut: [Int], ranks: SharedWork
    private let dinov2: DINOv2?, autoencoder: (any Autoencoder)?
    private var classifiedData: ClassifiedPictures?, dinov2Statistics: FeatureStatistics?

    private var configuration: RunConfiguration { ranks.configuration }

    /// The classifier has learnt all of the `data` but the `heldOut` pictures.
    init(
        _ classifier: ImageClassifier, _ weights: NetworkWeights, data: TrainingExamples, heldOut: [Int],
        _ kind: any DataKind, ranks: SharedWork
    ) throws {
        (self.classifier, self.weights) = (classifier, weights)
        (self.data, self.heldOut, self.ranks) = (data, heldOut, ranks)
        dinov2 = try Self.dinov2(ranks.configuration)
        autoencoder = dinov2 == nil ? nil : try kind.autoencoder()
    }

    /// The numbers by which ``describe(_:)`` describes a sample.
    package var width: Int { classifier.descriptionWidth + (dinov2?.featureCount ?? 0) }

    /// The classifier's features and logits of each sample, and then DINOv2's features: `[N, width]`. Values beyond black and
    /// white are cut, as in the files that people get. Latents have no such bounds.
    package func describe(_ samples: Tensor) -> [Float] {
        let areLatents = !configuration.data.autoencoder.isEmpty
        let saved =
            areLatents ? samples : Tensor(samples.elements.map { $0 > 1 ? 1 : $0 < -1 ? -1 : $0 }, samples.shape)
        let (features, count) = (dinov2Features(saved), dinov2?.featureCount ?? 0)
        return classifier.describe(saved, weights).enumerated().flatMap { $1 + features[$0 * count..<($0 + 1) * count] }
    }

    /// The figures of described samples, for which these classes were asked. Collective.
    package func figures(of described: [Float], labels: [Int]) throws -> Figures {
        let (rows, split) = (Self.rows(described, width: width), classifier.descriptionWidth)
        let hasClasses = configuration.network.conditional && classifier.classes > 1
        let classified = ClassifiedPictures(
            rows: rows.map { $0.prefix(split) }, labels: labels, counted: hasClasses ? Array(labels.indices) : [])
        let hasDistance =
            min(data.count, labels.count) >= FrechetDistance.minimumSamples(featureCount: ImageClassifier.featureCount)
        return try Figures(
            classified: classified,
            frechetDistance: hasDistance ? FrechetDistance.between(real().statistics, classified.statistics) : nil,
            dinov2Distance: dinov2Distance(of: rows.flatMap { $0.dropFirst(split) }))
    }

    /// What the classifier says about the data. Only held-out pictures count for the classes. Collective.
    package func real() throws -> ClassifiedPictures {
        if let classifiedData { return classifiedData }
        let (labels, width) = (data.source.labels, classifier.descriptionWidth)
        let described = try ranks.rows(labels.count, width: width) {
            classifier.describe(try data.gather(Array($0)).examples, weights).flatMap(\.self)
        }
        let classified = ClassifiedPictures(rows: Self.rows(described, width: width), labels: labels, counted: heldOut)
        classifiedData = classified
        return classified
    }

    private static func rows(_ numbers: [Float], width: Int) -> [ArraySlice<Float>] {
        stride(from: 0, to: numbers.count, by: width).map { numbers[$0..<$0 + width] }
    }

    /// Says which distances a run on `real` pictures leaves out, and how many they need. With `inLoop`, it speaks of those
    /// during the training too.
    package static func omissions(real: Int, _ configuration: RunConfiguration, inLoop: Bool = false) throws -> [String]
    {
        let evaluate = configuration.evaluate
        let drawn =
            [("evaluate.images", evaluate.images)]
            + (inLoop && evaluate.everyStudentUpdates > 0 ? [("evaluate.inLoopImages", evaluate.inLoopImages)] : [])
        let distances =
            [("Fréchet distance", ImageClassifier.featureCount)]
            + (try dinov2(configuration).map { [("DINOv2's distance", $0.featureCount)] } ?? [])
        return distances.compactMap { name, featureCount in
            drawn.compactMap {
                FrechetDistance.omission(name, featureCount: featureCount, real: real, drawn: $1, key: $0)
            }
            .first
        }
    }

    // MARK: - DINOv2

    private static func dinov2(_ configuration: RunConfiguration) throws -> DINOv2? {
        configuration.evaluate.features.isEmpty ? nil : try DINOv2(configuration.evaluate.features)
    }

    /// Latents are decoded first, real ones too.
    private func dinov2Features(_ examples: Tensor) -> [Float] {
        dinov2?.features(of: autoencoder?.decode(examples) ?? examples) ?? []
    }

    /// DINOv2 takes longer than most students. So a set of real pictures has only as many as `evaluate.images`.
    private func dinov2Features(ofRealSet set: Int, width: Int) throws -> [Float] {
        let count = configuration.evaluate.images
        let chosen = Self.scattered(data.count).dropFirst(set * count).prefix(count).sorted()
        return try ranks.rows(chosen.count, width: width) {
            dinov2Features(try data.gather(Array(chosen[$0])).examples)
        }
    }

    private func dinov2Distance(of features: [Float]) throws -> Double? {
        guard let width = dinov2?.featureCount,
            min(data.count, configuration.evaluate.images, features.count / width)
                >= FrechetDistance.minimumSamples(featureCount: width)
        else { return nil }
        let real =
            try dinov2Statistics ?? FeatureStatistics(dinov2Features(ofRealSet: 0, width: width), featureCount: width)
        dinov2Statistics = real
        return try FrechetDistance.between(real, FeatureStatistics(features, featureCount: width))
    }

    /// DINOv2's distance of as many other real pictures, which is what chance alone gives. Collective.
    package func dinov2DistanceOfData() throws -> Double? {
        guard let width = dinov2?.featureCount, data.count >= 2 * configuration.evaluate.images else { return nil }
        return try dinov2Distance(of: dinov2Features(ofRealSet: 1, width: width))
    }

    /// The numbers below `count` in an order whose every beginning is spread over all of them, without a period: by the
    /// fractional part of their multiple of the golden ratio. Every hundredth picture may be of one class.
    package static func scattered(_ count: Int) -> [Int] {
        func key(_ index: Int) -> UInt64 { UInt64(index + 1) &* 0x9E37_79B9_7F4A_7C15 }
        return (0..<count).sorted { key($0) < key($1) }
    }
}
