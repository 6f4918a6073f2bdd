import DMDCommunication
import DMDConfiguration
import DMDCoordination
import DMDDiffusion
import DMDForecasts
import DMDKernels
import DMDModels
import DMDTensors
import DMDTraining
import DMDTrainingTestSupport
import Testing

/// Operations and bytes counted by hand, of one level of 4x4 with 64 channels: one encoder block, four decoder blocks, the
/// first of them with attention.
struct StepWorkTests {
    private static let network = NetworkConfiguration(
        resolution: 4, imageChannels: 1, classes: 2, channels: 64, channelMultipliers: [1],
        channelMultiplierEmbedding: 1, blocks: 1, attentionResolutions: [])

    // In multiply-adds an image: outputs x inputs x taps x pixels.
    private static let convolution = 64 * 64 * 9 * 16
    private static let conditioning = 64 * 64 + 2 * 64
    private static let embedding = conditioning + 64 * 64
    private static let affine = 64 * 128
    private static let image = 64 * 1 * 9 * 16
    private static let encoder = embedding + image + 2 * convolution + affine
    private static let attention = 192 * 64 * 16 + 64 * 64 * 16 + 2 * 16 * 16 * 64
    private static let joining = 2 * convolution + convolution + 64 * 128 * 16 + affine
    private static let decoder = 2 * (2 * convolution + affine) + attention + 2 * joining + image
    private static let head = 64 * 64 * 16 + 64

    /// Passes of one image, as a step makes them.
    private enum Pass { case denoise, judge, trainDenoiser, trainJudge, judgeForImage }

    private func operations(_ pass: Pass) -> Double {
        DryRun.calls {
            let critic = CriticNetwork(Denoiser(Self.network), headGroups: 8)
            let weights = NetworkWeights(critic.layout)
            let (tape, gradient) = (Tape(), Tensor(uninitialized: weights.values.shape))
            let x = Tensor(uninitialized: critic.denoiser.shape(1))
            let isTrained = pass == .trainDenoiser || pass == .trainJudge
            let bound = isTrained ? BoundWeights.tracked(weights, on: tape, gradient: gradient) : .frozen(weights)
            let input = pass == .judgeForImage ? tape.input(x) : Variable(x)
            let result =
                pass == .denoise || pass == .trainDenoiser
                ? critic.denoiser(input, sigma: [1], condition: Condition(labels: [0]), bound)
                : critic.logits(input, sigma: [1], condition: Condition(labels: [0]), bound)
            if result.slot != nil { tape.backward([(result, Tensor(uninitialized: result.shape))]) }
        }.sum(\.operations)
    }

    @Test("A forward pass counts every layer once, and the discriminator does not count the decoder")
    func forward() {
        #expect(operations(.denoise) == Double(2 * (Self.encoder + Self.decoder)))
        #expect(operations(.judge) == Double(2 * (Self.encoder + Self.head)))
    }

    @Test("Training adds the gradients of weights and inputs, but not those of image, time and label")
    func training() {
        let constants = Self.image + Self.conditioning
        #expect(operations(.trainDenoiser) == Double(2 * (3 * (Self.encoder + Self.decoder) - constants)))
        #expect(operations(.trainJudge) == Double(2 * (3 * (Self.encoder + Self.head) - constants)))
    }

    @Test("With frozen weights, only the gradients on the way to the image count, not those of the embedding")
    func image() {
        let constants = Self.embedding + Self.affine
        #expect(operations(.judgeForImage) == Double(2 * (2 * (Self.encoder + Self.head) - constants)))
    }

    @Test("A cycle trains the critic at every step and the student once")
    func cycle() {
        func cycle(_ change: (inout DistillationConfiguration) -> Void) -> Double {
            var configuration = RunConfiguration(name: "by hand")
            configuration.network = Self.network
            (configuration.distil.batch, configuration.distil.microbatches, configuration.distil.ratio) = (3, 1, 2)
            change(&configuration.distil)
            return StepWork(configuration).operationsPerCycle
        }
        let (denoise, trainDenoiser) = (operations(.denoise), operations(.trainDenoiser))
        let plain = cycle { $0.ganWeight = 0 }
        #expect(plain == 3 * (3 * trainDenoiser + 3 * denoise))
        let adversarial = cycle { _ in }
        #expect(adversarial == plain + 3 * (operations(.judgeForImage) + 4 * operations(.trainJudge)))
        let threeSteps = cycle { ($0.ganWeight, $0.studentSigmas) = (0, [3, 2, 1]) }
        #expect(threeSteps == plain + 3 * 2 * denoise)
        let alone = cycle { $0.matchingWeight = 0 }
        #expect(alone == adversarial - 3 * (2 * trainDenoiser + 2 * denoise))
        let guided = cycle { ($0.ganWeight, $0.teacherGuidance) = (0, 2) }
        #expect(guided == plain + 3 * denoise)
        let regressing = cycle { ($0.ganWeight, $0.regressionWeight) = (0, 1) }
        #expect(regressing == plain + 3 * trainDenoiser)
    }

    @Test("The standard case takes 3.70 TFLOP, as counted for the same training in PyTorch")
    func standardCase() {
        // That figure has three digits and leaves some small layers out.
        #expect(abs(StepWork(CycleBenchmark.standard).operationsPerCycle / 3.70e12 - 1) < 0.005)
    }

    @Test("A step keeps the inputs that its backward pass needs, and packed weights")
    func activations() {
        var bytes = 0
        _ = DryRun.calls {
            let denoiser = Denoiser(Self.network)
            let weights = NetworkWeights(denoiser.layout)
            let (tape, gradient) = (Tape(), Tensor(uninitialized: weights.values.shape))
            let x = Variable(Tensor(uninitialized: denoiser.shape(2)))
            let before = StoragePool.allocatedByteCount
            let y = denoiser(
                x, sigma: [1, 1], condition: Condition(labels: [0, 0]), .tracked(weights, on: tape, gradient: gradient))
            withExtendedLifetime(y) { bytes = StoragePool.allocatedByteCount - before }
        }
        // The encoder keeps the inputs of two convolutions. The decoder's first block keeps two as well. Its attention keeps
        // the inputs of q k v and of the projection, and q k v, which are thrice as wide. The second block keeps two. Each of
        // the two blocks that join keeps an input of twice the width, the stream, and one input more. The last convolution
        // keeps one. 64 channels of 16 pixels are 1024 elements.
        let kept = 2 * 4 * 1024 * (2 + (2 + 1 + 3 + 1) + 2 + 2 * (2 + 1 + 1) + 1)
        // Weights are packed once for a direction, and fill channels up to 16.
        let (wide, joined) = (64 * 64 * 9, 128 * 64 * 9)
        let packed = 4 * (64 * 9 + 8 * wide + 2 * joined + 192 * 64 + 64 * 64 + 2 * 128 * 64 + 64 * 9)
        // Embeddings, statistics and what is under way are less than a tenth of that.
        let share = Double(bytes) / Double(kept + packed)
        #expect(share >= 1 && share < 1.1, "\(bytes), by hand \(kept + packed)")
    }

    // The pool belongs to the whole process, so this runs in one of its own.
    @Test("A dry run takes no memory, and predicts what the real step takes")
    func truth() async {
        await #expect(processExitsWith: .success) {
            let configuration = TinyRun().configuration
            let predicted = StepWork(configuration).distillationBytes
            #expect(StoragePool.allocatedByteCount == 0)
            let stage = try TinyRun().distillationStage()
            let before = StoragePool.allocatedByteCount
            let steps = StageSteps(stage, RunConfiguration(name: "test"), SelfCommunicator())
            for step in 0..<3 { _ = try steps.take(step, step == 0 ? .criticAndStudent : .criticOnly) }
            let taken = StoragePool.allocatedByteCount - before
            // The stage has four microbatches' images and draws at once.
            #expect(abs(Double(predicted) / Double(taken) - 1) < 0.05, "\(predicted), in truth \(taken)")
        }
    }
}
