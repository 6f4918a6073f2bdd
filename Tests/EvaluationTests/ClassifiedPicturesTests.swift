import DMDEvaluation
import DMDTensors
import Testing

/// Pictures of which a classifier has already said what they show.
struct ClassifiedPicturesTests {
    private static let classes = 4, width = ImageClassifier.featureCount + classes

    /// Pictures of all classes in turn. `shown` says what a picture shows if its class is asked for.
    private func pictures(seed: UInt64, areCounted: Bool = true, shown: (_ label: Int) -> Int = { $0 })
        -> ClassifiedPictures
    {
        let labels = (0..<2000).map { $0 % Self.classes }
        var rows = RandomStream(seed: seed, purpose: .evaluationNoise)
            .normal(Shape(labels.count, Self.width), step: 0, firstSample: 0).rows
        for (place, label) in labels.enumerated() { rows[place][ImageClassifier.featureCount + shown(label)] += 8 }
        return ClassifiedPictures(
            rows: rows.map { $0[...] }, labels: labels, counted: areCounted ? Array(0..<2000) : [])
    }

    @Test("Agreement is the share of the counted pictures whose first largest logit is the requested one")
    func agreement() {
        let logits: [[Float]] = [[2, 1, 0], [0, -1, 5], [-3, -2, -1], [0, 7, 7]]
        let rows = logits.map { ArraySlice([Float](repeating: 0, count: ImageClassifier.featureCount) + $0) }
        let found = [[], [0, 1, 2, 3], [0, 1]].map {
            ClassifiedPictures(rows: rows, labels: [0, 1, 2, 1], counted: $0).agreement
        }
        #expect(found == [nil, 0.75, 0.5])
    }

    @Test("Pictures like the data do not differ")
    func sameDistribution() { #expect(pictures(seed: 1).differences(from: pictures(seed: 2)).isEmpty) }

    @Test("If a generator never draws a class, that class is named and no other")
    func missingClass() {
        let found = pictures(seed: 1) { $0 == 2 ? 3 : $0 }.differences(from: pictures(seed: 2))
        let classes = found.filter { $0.hasPrefix("for class") }
        #expect(!classes.isEmpty && classes.allSatisfy { $0.hasPrefix("for class = 2, resemblance to the class") })
    }

    @Test("If no class was asked for, it does not matter which picture has which class", arguments: [false, true])
    func unknownClasses(wereAsked: Bool) {
        let samples = pictures(seed: 1, areCounted: wereAsked) { ($0 + 1) % Self.classes }
        #expect(samples.differences(from: pictures(seed: 2)).isEmpty == !wereAsked)
    }

    @Test("Samples have the classes of the data in the same shares")
    func shares() {
        #expect(requestedClasses(7, like: [2, 0, 1], classes: 3) == [0, 1, 2, 0, 1, 2, 0])
        #expect(requestedClasses(8, like: [1, 0, 1, 1], classes: 2).count { $0 == 1 } == 6)
    }
}
