import DMDDiffusion
import DMDEvaluation
import DMDTensors
import DMDTrainingTestSupport
import Testing

@testable import DMDApplications
@testable import DMDTraining

/// Certificates of images of which a classifier has already said what they show.
struct ImageCertificateTests {
    private static let classes = 4

    private let judge = Self.judge(knowsClasses: true)

    private static func judge(knowsClasses: Bool) -> Judge {
        let classifier = ImageClassifier(resolution: 8, imageChannels: 1, classes: classes)
        return Judge(
            classifier: classifier, weights: NetworkWeights(classifier.layout, seed: 1), heldOut: Array(0..<2000),
            observables: ImageObservables(channels: 1), knowsClasses: knowsClasses)
    }

    /// Images of all classes in turn. `shown` says what an image shows if its class is asked for.
    private func images(
        seed: UInt64, judge: Judge? = nil, shown: (_ label: Int) -> Int = { $0 }
    ) -> DescribedImages {
        let judge = judge ?? self.judge
        let labels = (0..<2000).map { $0 % Self.classes }
        let noise = RandomStream(seed: seed, purpose: .evaluationNoise)
            .normal(Shape(labels.count, judge.width), step: 0, firstSample: 0).elements
        let rows = noise.enumerated().map { place, value in
            let (image, column) = place.quotientAndRemainder(dividingBy: judge.width)
            return value + (column == ImageClassifier.featureCount + shown(labels[image]) ? 8 : 0)
        }
        return DescribedImages(labels: labels, rows: rows, judge: judge)
    }

    @Test("Images like the data pass")
    func sameDistribution() throws {
        let certificate = try #require(
            HeldOutImages(of: images(seed: 2), judge: judge, seed: 1)?.certificate(of: images(seed: 1)))
        #expect(certificate.passes)
    }

    @Test("Generated pictures are judged as they are saved, and latents as they are")
    func valuesBeyondWhite() {
        let drawn = RandomStream(seed: 1, purpose: .evaluationNoise).normal(Shape(3, 8, 8, 1), step: 0, firstSample: 0)
        let saved = Tensor(drawn.elements.map { min(1, max(-1, $0)) }, drawn.shape)
        #expect(judge.describeGenerated(drawn) == judge.describe(saved))
        let ofLatents = Judge(
            classifier: judge.classifier, weights: judge.weights, heldOut: [],
            observables: ImageObservables(channels: 1, areLatents: true), knowsClasses: true)
        #expect(ofLatents.describeGenerated(drawn) == ofLatents.describe(drawn))
        #expect(judge.describe(drawn) != judge.describe(saved))
    }

    @Test("If a generator never draws a class, the certificate names that class and no other")
    func missingClass() throws {
        let generated = images(seed: 1) { $0 == 2 ? 3 : $0 }
        let certificate = try #require(
            HeldOutImages(of: images(seed: 2), judge: judge, seed: 1)?.certificate(of: generated))
        #expect(!certificate.passes)
        let classes = certificate.differences.filter { $0.hasPrefix("for class") }
        #expect(
            !classes.isEmpty
                && classes.allSatisfy { $0.hasPrefix("for class = 2, resemblance to the class") })
    }

    @Test("If the networks do not know the classes, it does not matter which image has which class")
    func unknownClasses() throws {
        func passes(_ judge: Judge) throws -> Bool {
            let generated = images(seed: 1, judge: judge) { ($0 + 1) % Self.classes }
            return try #require(
                HeldOutImages(of: images(seed: 2, judge: judge), judge: judge, seed: 1)?.certificate(of: generated)
            ).passes
        }
        #expect(try passes(Self.judge(knowsClasses: false)))
        #expect(try !passes(Self.judge(knowsClasses: true)))
    }

    @Test("Pictures that choose the best student do not test it")
    func choosingPictures() throws {
        let configuration = TinyRun { ($0.distil.keepsBest, $0.evaluate.inLoopImages) = (true, 5000) }.configuration
        let images = TrainingImages(try configuration.kind.open(), seed: 1)
        let judged = try JudgedPictures(images, indices: Array(0..<1797), configuration)
        let choosing = Set(BestStudent.choosingExamples(of: images, configuration))
        #expect(
            choosing.count == 898 && judged.certifyingPlaces.count == 899
                && choosing.isDisjoint(with: judged.certifyingPlaces))
    }

    @Test("Generated images have the classes of the data in the same shares")
    func shares() {
        #expect(requestedClasses(7, like: [2, 0, 1], classes: 3) == [0, 1, 2, 0, 1, 2, 0])
        #expect(requestedClasses(8, like: [1, 0, 1, 1], classes: 2).count { $0 == 1 } == 6)
    }
}
