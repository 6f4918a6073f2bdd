import Glibc

/// What an ``ImageClassifier`` says about some pictures.
package struct ClassifiedPictures {
    /// Those of the features of all pictures.
    package let statistics: FeatureStatistics
    /// The share of the counted pictures whose first largest logit is that of their class. Nil if none is counted.
    package let agreement: Double?
    /// For each counted picture, its class, and the logit of this minus the logarithm of the summed exponentials of all others.
    private let labels: [Float], resemblances: [Float]

    /// Each row has the features of a picture, and then its logits. A sample's label is the class that was asked for. Of real
    /// pictures, only those should be `counted` that the classifier has not learnt.
    package init(rows: [ArraySlice<Float>], labels: [Int], counted: [Int]) {
        let width = ImageClassifier.featureCount
        statistics = FeatureStatistics(rows.flatMap { $0.prefix(width) }, featureCount: width)
        let pictures = counted.map { (logits: Array(rows[$0].dropFirst(width)), label: labels[$0]) }
        let agreeing = pictures.count { logits, label in logits.indices.max { logits[$0] < logits[$1] } == label }
        agreement = counted.isEmpty ? nil : Double(agreeing) / Double(counted.count)
        self.labels = pictures.map { Float($0.label) }
        resemblances = pictures.map { logits, label in
            let others = logits[..<label] + logits[(label + 1)...]
            let largest = others.max() ?? 0
            return logits[label] - largest - log(others.reduce(0) { $0 + exp($1 - largest) })
        }
    }

    /// Where these samples resemble their classes otherwise than real pictures do, in words. It needs two classes or more.
    package func differences(from real: ClassifiedPictures) -> [String] {
        guard !labels.isEmpty, !real.labels.isEmpty else { return [] }
        return DistributionDifferences(
            names: ["resemblance to the class"], real: ([real.resemblances], real.labels),
            samples: ([resemblances], labels), grouping: Grouping(name: "class")
        ).findings(significance: 0.002)
    }
}

/// Chooses the classes of `count` samples. Each class has the same share as in the data. Otherwise, the Fréchet
/// distance would measure the difference of the shares.
package func requestedClasses(_ count: Int, like labels: [Int], classes: Int) -> [Int] {
    var shares = [Double](repeating: 0, count: classes)
    for label in labels { shares[label] += 1 / Double(labels.count) }
    var given = [Double](repeating: 0, count: classes)
    return (1...count).map { number in
        // The class that lacks most samples so far. If the shares are equal, the classes take turns.
        let next = given.indices.max {
            shares[$0] * Double(number) - given[$0] < shares[$1] * Double(number) - given[$1]
        }
        given[next ?? 0] += 1
        return next ?? 0
    }
}
