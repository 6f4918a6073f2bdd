import DMDDatasets
package import DMDEvaluation
import DMDModels
package import DMDTensors
import Glibc

/// The trained classifier and the images it has not seen.
package struct Judge {
    package let classifier: ImageClassifier
    let weights: NetworkWeights
    package let heldOut: [Int]
    let observables: ImageObservables
    /// False if the networks do not know the classes. Then no image is judged by its class.
    let knowsClasses: Bool
    /// A second opinion, if the configuration asks for one.
    package var pretrained: PretrainedJudge?

    /// How many numbers describe an image.
    var width: Int { ImageClassifier.featureCount + classifier.classes + observables.names.count }

    /// Returns the features, logits and observables of each image, one after the other: `[N, width]`.
    func describe(_ images: Tensor) -> [Float] {
        let (features, logits) = classifier.describe(images, weights)
        let measures = observables.values(images)
        let count = images.shape[0]
        return (0..<count).flatMap { n -> [Float] in
            [features, logits, measures].flatMap { (all: [Float]) -> ArraySlice<Float> in
                let width = all.count / count
                return all.dropFirst(n * width).prefix(width)
            }
        }
    }

    /// How many numbers describe a generated image.
    package var generatedWidth: Int { width + (pretrained?.featureCount ?? 0) }

    /// The same as ``describe(_:)``, but the features of the pretrained judge follow each row: `[N, generatedWidth]`.
    ///
    /// Values beyond black and white are cut, as in the files that people get.
    package func describeGenerated(_ drawn: Tensor) -> [Float] {
        let images =
            observables.areLatents ? drawn : Tensor(drawn.elements.map { $0 > 1 ? 1 : $0 < -1 ? -1 : $0 }, drawn.shape)
        let (own, features) = (describe(images), pretrained?.describe(images) ?? [])
        let rest = generatedWidth - width
        var rows: [Float] = []
        for image in 0..<images.shape[0] {
            rows += own[(image * width)...].prefix(width)
            rows += features[(image * rest)...].prefix(rest)
        }
        return rows
    }

    /// The pretrained judge's distance of the images that ``describeGenerated(_:)`` has described. Collective.
    package func pretrainedDistance(of rows: [Float], to data: TrainingImages, _ ranks: SharedWork) throws -> Double? {
        let features = stride(from: 0, to: rows.count, by: generatedWidth).flatMap {
            rows[$0 + width..<$0 + generatedWidth]
        }
        return try pretrained?.distance(of: features, to: data, ranks)
    }
}

extension Judge {
    /// The judge of a run whose classifier has been trained.
    init(
        _ classifier: ImageClassifier, _ weights: NetworkWeights, heldOut: [Int], _ configuration: RunConfiguration
    ) throws {
        self.init(
            classifier: classifier, weights: weights, heldOut: heldOut,
            observables: ImageObservables(
                channels: configuration.network.imageChannels, areLatents: !configuration.data.autoencoder.isEmpty),
            knowsClasses: configuration.network.conditional,
            pretrained: try PretrainedJudge(configuration))
    }

    /// Describes every image of the data set. Collective.
    package func describeData(_ images: TrainingImages, _ ranks: SharedWork) throws -> DescribedImages {
        let labels = images.source.labels
        let rows = try ranks.rows(labels.count, width: width) { describe(try images.gather(Array($0)).images) }
        return DescribedImages(labels: labels, rows: rows, judge: self)
    }
}

/// A set of images as a ``Judge`` describes them.
package struct DescribedImages {
    /// The class of each image. For a generated image, it is the class that was asked for.
    let labels: [Int]
    private let rows: [ArraySlice<Float>]
    private let classes: Int
    private let knowsClasses: Bool

    /// Takes the rows of ``Judge/describe(_:)``, or of ``Judge/describeGenerated(_:)``.
    package init(labels: [Int], rows: [Float], judge: Judge) {
        self.labels = labels
        self.rows = labels.indices.map { rows[($0 * (rows.count / labels.count))...].prefix(judge.width) }
        classes = judge.classifier.classes
        knowsClasses = judge.knowsClasses && classes > 1
    }

    private func features(_ index: Int) -> ArraySlice<Float> { rows[index].prefix(ImageClassifier.featureCount) }

    private func logits(_ index: Int) -> ArraySlice<Float> {
        rows[index].dropFirst(ImageClassifier.featureCount).prefix(classes)
    }

    package var statistics: FeatureStatistics {
        FeatureStatistics(rows.indices.flatMap(features), featureCount: ImageClassifier.featureCount)
    }

    /// The share of these images that the classifier assigns to their class; of all images if `indices` is nil.
    package func agreement(of indices: [Int]? = nil) -> Double {
        let indices = indices ?? Array(rows.indices)
        return classAgreement(requested: indices.map { labels[$0] }, logits: indices.flatMap(logits))
    }

    /// ``agreement(of:)`` of generated images. Nil if no class was asked for.
    package var generatedAgreement: Double? { knowsClasses ? agreement() : nil }

    /// What a certificate compares. The classifier that it trains also sees the classes and the features. Features that were learnt
    /// from a single class would only hide the observables from it.
    fileprivate func observed(_ indices: [Int]) -> ObservedExamples {
        ObservedExamples(
            observables: indices.map { index in
                rows[index].dropFirst(ImageClassifier.featureCount + classes)
                    + (knowsClasses ? [resemblance(index)] : [])
            },
            conditions: indices.map { knowsClasses ? [Float(labels[$0])] : [] },
            encodedConditions: indices.map { index in
                (knowsClasses ? (0..<classes).map { $0 == labels[index] ? 1 : 0 } : [])
                    + (classes > 1 ? features(index) : [])
            })
    }

    /// The logit of an image's class, minus the logarithm of the summed exponentials of all other logits.
    private func resemblance(_ index: Int) -> Float {
        let logits = Array(logits(index))
        let others = logits.indices.filter { $0 != labels[index] }.map { logits[$0] }
        let largest = others.max() ?? 0
        return logits[labels[index]] - largest - log(others.reduce(0) { $0 + exp($1 - largest) })
    }

    /// Chooses images so that each class has the same share as in `labels`.
    fileprivate func members(balancedLike labels: [Int]) -> [Int] {
        guard knowsClasses else { return Array(rows.indices.prefix(labels.count)) }
        let wanted = Dictionary(grouping: labels) { $0 }.mapValues(\.count)
        let members = Dictionary(grouping: self.labels.indices) { self.labels[$0] }
        let factor = wanted.map { Double(members[$0]?.count ?? 0) / Double($1) }.min() ?? 0
        return wanted.flatMap { label, count in (members[label] ?? []).prefix(Int(factor * Double(count))) }.sorted()
    }
}

/// Chooses the classes of `count` generated images. Each class has the same share as in the data. Otherwise, the Fréchet
/// distance would measure the difference of the shares.
package func requestedClasses(_ count: Int, like labels: [Int], classes: Int) -> [Int] {
    var shares = [Double](repeating: 0, count: classes)
    for label in labels { shares[label] += 1 / Double(labels.count) }
    var given = [Double](repeating: 0, count: classes)
    return (1...count).map { number in
        // The class that lacks most images so far. If the shares are equal, the classes take turns.
        let next = given.indices.max {
            shares[$0] * Double(number) - given[$0] < shares[$1] * Double(number) - given[$1]
        }
        given[next ?? 0] += 1
        return next ?? 0
    }
}

/// The real images that the judge has not learnt. Generated images are compared with one half of them. The other half
/// shows which differences chance alone gives.
package struct HeldOutImages {
    private static let fewest = 50
    /// They are two halves of one image in five, and each class has its share of the drawn images.
    static let fewestInData = 10 * fewest, fewestDrawn = 2 * fewest

    private let labels: [Int]
    private let examples: RealExamples

    /// Nil if there are too few images to say anything.
    package init?(of data: DescribedImages, judge: Judge, seed: UInt64) {
        let halves = [0, 1].map { half in
            judge.heldOut.indices.filter { $0 % 2 == half }.map { judge.heldOut[$0] }
        }
        guard halves[1].count >= Self.fewest else { return nil }
        let hasClasses = judge.classifier.classes > 1 && judge.knowsClasses
        labels = halves[0].map { data.labels[$0] }
        examples = RealExamples(
            data: data.observed(halves[0]), others: data.observed(halves[1]),
            names: judge.observables.names + (hasClasses ? ["resemblance to the class"] : []),
            conditionNames: hasClasses ? ["class"] : [], seed: seed)
    }

    /// Says how generated images differ from these. Nil if there are too few of them.
    package func certificate(of generated: DescribedImages) -> Certificate? {
        let members = generated.members(balancedLike: labels)
        return members.count < Self.fewest ? nil : examples.certificate(of: generated.observed(members))
    }
}
