import DMDEvaluation
import DMDFiles

/// Says which figures of an evaluation are missing because there are too few images, and how many they need.
package enum MissingFigures {
    /// The fewest images that give a Fréchet distance, both from the data and from a generator.
    static let fewestForDistance = FrechetDistance.minimumSamples(featureCount: ImageClassifier.featureCount)

    /// Nil if there is a Fréchet distance. `drawn` is how many images the generator draws, as the key `key` says.
    package static func distance(
        real: Int, drawn: Int, _ key: String = "evaluate.images", name: String = "Fréchet distance",
        fewest: Int = fewestForDistance
    ) -> String? {
        min(real, drawn) >= fewest
            ? nil
            : "\(name) left out: it needs \(NumberText.count(fewest)) images in the data and in \(key); there are "
                + "\(NumberText.count(real)) and \(NumberText.count(drawn))"
    }

    /// Why there is no certificate.
    package static func certificate(real: Int, drawn: Int) -> String {
        "Comparison with held-out images left out: it needs \(NumberText.count(HeldOutImages.fewestInData)) images in the "
            + "data and \(HeldOutImages.fewestDrawn) in evaluate.images; there are \(NumberText.count(real)) and "
            + NumberText.count(drawn)
    }
}
