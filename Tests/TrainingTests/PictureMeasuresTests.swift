import DMDCommunication
import DMDConfiguration
import DMDDiffusion
import DMDEvaluation
import DMDJobs
import DMDPictures
import DMDTensors
import DMDTrainingTestSupport
import Logging
import Testing

@testable import DMDTraining

struct PictureMeasuresTests {
    @Test("Samples of pictures are measured as they are saved, and latents as they are", arguments: [false, true])
    func valuesBeyondWhite(areLatents: Bool) throws {
        var configuration = TinyRun().configuration
        let data = TrainingExamples(try configuration.kind.open(), seed: 1)
        if areLatents { configuration.data.autoencoder = "any" }
        let classifier = ImageClassifier(resolution: 8, imageChannels: 1, classes: 10)
        let measures = try PictureMeasures(
            classifier, NetworkWeights(classifier.layout, seed: 1), data: data, heldOut: [], configuration.kind,
            ranks: SharedWork(configuration: configuration, communicator: SelfCommunicator(), logger: Logger(label: ""))
        )
        let drawn = RandomStream(seed: 1, purpose: .evaluationNoise).normal(Shape(3, 8, 8, 1), step: 0, firstSample: 0)
        let saved = Tensor(drawn.elements.map { min(1, max(-1, $0)) }, drawn.shape)
        #expect((measures.describe(drawn) == measures.describe(saved)) == !areLatents)
    }

    @Test("Pictures that choose the best student do not test it")
    func choosingPictures() throws {
        let configuration = TinyRun { ($0.evaluate.student, $0.evaluate.inLoopImages) = (.best, 5000) }.configuration
        let data = TrainingExamples(try configuration.kind.open(), seed: 1)
        let judged = try JudgedPictures(data, indices: Array(0..<1797), configuration)
        let choosing = Set(BestStudent.choosingExamples(of: data, configuration))
        #expect(
            choosing.count == 898 && judged.testingPlaces.count == 899
                && choosing.isDisjoint(with: judged.testingPlaces))
    }
}
