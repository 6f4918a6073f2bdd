package import DMDConfiguration
package import DMDCoordination
import DMDDiffusion
package import DMDEvaluation
package import DMDTensors

/// Teaches a small network the classes of the pictures, on all but the held-out ones. Its features give the Fréchet distance, and
/// its decisions the class agreement (``PictureMeasures``).
package final class ClassifierStage: TrainingStage {
    package let name = "classifier"
    package let goal: StageDeclaration.Goal
    package let microbatches: Int
    package let batch: Int
    package let checkpointInterval = 0
    package let networks: [TrainedNetwork]

    package let classifier: ImageClassifier
    package let data: TrainingExamples
    private let movesImages: Bool
    private let seed: UInt64

    /// `images` are the ones to train on, without the held-out ones. With `movesImages`, each moves by up to a pixel. This
    /// is wrong for latents, because their border would have no meaning.
    package init(
        _ configuration: ClassifierConfiguration, classifier: ImageClassifier, data: TrainingExamples,
        movesImages: Bool, seed: UInt64, owner: Owner? = nil
    ) {
        (self.classifier, self.data, self.movesImages, self.seed) = (classifier, data, movesImages, seed)
        goal = .steps(count: configuration.steps)
        (microbatches, batch) = (configuration.microbatches, configuration.batch)
        networks = [
            TrainedNetwork(
                name: "classifier",
                optimizer: NetworkOptimizer(
                    NetworkWeights(classifier.layout, seed: seed), AdamWConfiguration(), keepsAverage: false,
                    owner: owner),
                learningRate: configuration.learningRateSchedule,
                averageKeep: 0, metricNames: ["loss", "accuracy"])
        ]
    }

    package func accumulate(
        network: Int, step: Int, kind: StepKind, microbatch: Int, gradient: Tensor
    ) throws -> [String: Float] {
        let firstSample = microbatch * microbatchSize
        let (clean, condition) = try examples(step: step, microbatch: microbatch)
        let labels = condition.knownLabels
        let stream = RandomStream(seed: seed, purpose: .classifierShift)
        let shifts = labels.indices.map { stream.integer(in: 0...8, step: step, sample: firstSample + $0) }
        let tape = Tape()
        let logits = classifier.logits(
            Variable(movesImages ? shifted(clean, shifts) : clean),
            .tracked(networks[0].optimizer.weights, on: tape, gradient: gradient))
        let loss = CrossEntropy(logits.value, labels: labels)
        tape.backward([(logits, loss.gradient)])
        return ["loss": loss.loss, "accuracy": Float(loss.correctCount) / Float(labels.count)]
    }

    /// Moves each image by at most a pixel each way, filling with black: shift k is (k / 3 - 1, k % 3 - 1).
    private func shifted(_ images: Tensor, _ shifts: [Int]) -> Tensor {
        let (height, width, channels) = (images.shape[1], images.shape[2], images.shape[3])
        let result = Tensor(repeating: -1, images.shape)
        for (n, shift) in shifts.enumerated() {
            let (dy, dx) = (shift / 3 - 1, shift % 3 - 1)
            for y in max(0, dy)..<min(height, height + dy) {
                for x in max(0, dx)..<min(width, width + dx) {
                    let target = ((n * height + y) * width + x) * channels
                    let source = ((n * height + y - dy) * width + x - dx) * channels
                    for c in 0..<channels { result.pointer[target + c] = images.pointer[source + c] }
                }
            }
        }
        return result
    }
}
