package import DMDConfiguration
package import DMDDiffusion
import DMDEvaluation
import DMDJobs
import DMDKernels
import DMDLibrary
import DMDModels
import DMDRuns
package import DMDTensors
package import DMDTraining

/// A run of all stages that takes a second: few steps, two images a microbatch.
package struct TinyRun {
    package let configuration: RunConfiguration

    /// `change` is applied to the configuration last.
    package init(folder: String = "", _ change: (inout RunConfiguration) -> Void = { _ in }) {
        // The suites run side by side: one core each.
        ThreadPool.configure(threadCount: 1)
        // Each call of the library sets the pool to this number, also while another test trains.
        Threads.count = 1
        var configuration = RunConfiguration(name: "tiny")
        configuration.run.folder = folder
        // A tenth of the default network's weights. What is tested here does not depend on its size.
        configuration.network = NetworkConfiguration(
            backbone: .ddpmpp, channelMultipliers: [1, 1], attentionResolutions: [])
        configuration.coordinator.windowSteps = 2
        configuration.teacher.steps = 5
        configuration.teacher.batch = 8
        configuration.teacher.warmupSteps = 1
        configuration.teacher.checkpointEverySteps = 2
        configuration.classifier.steps = 2
        configuration.classifier.batch = 8
        configuration.distil.studentUpdates = 2
        configuration.distil.ratio = 2
        configuration.distil.batch = 8
        configuration.distil.warmupUpdates = 1
        configuration.distil.checkpointEverySteps = 3
        configuration.evaluate.images = 70
        configuration.evaluate.batch = 20
        configuration.evaluate.teacherHeunSteps = 2
        change(&configuration)
        self.configuration = configuration
    }

    /// Everything that is off by default: three calls, regression, a second average, and eight microbatches, so
    /// that four ranks accumulate two each.
    package static func allOptions(_ configuration: inout RunConfiguration) {
        configuration.distil.studentUpdates = 3
        configuration.distil.studentSigmas = [2.5, 0.9, 0.3]
        configuration.distil.regressionWeight = 0.5
        (configuration.distil.pairs, configuration.distil.pairHeunSteps) = (30, 2)
        configuration.distil.ganMaxIndex = 700
        configuration.evaluate.student = .furtherAverage(decay: 0.9)
        (configuration.distil.batch, configuration.distil.microbatches) = (16, 8)
    }

    package var seed: UInt64 { configuration.run.seed }
    package var denoiser: Denoiser { Denoiser(configuration.network) }

    package func images() throws -> TrainingExamples {
        TrainingExamples(try configuration.kind.open(), seed: seed)
    }

    package func teacherStage(owner: Owner? = nil) throws -> TeacherStage {
        TeacherStage(configuration.teacher, denoiser: denoiser, data: try images(), seed: seed, owner: owner)
    }

    package func classifierStage() throws -> ClassifierStage {
        let classifier = ImageClassifier(resolution: 8, imageChannels: 1, classes: 10)
        return ClassifierStage(
            configuration.classifier, classifier: classifier, data: try images(), movesImages: true, seed: seed)
    }

    package func distillationStage(owner: Owner? = nil) throws -> DistillationStage {
        DistillationStage(
            configuration.distil, denoiser: denoiser, trained: NetworkWeights(denoiser.layout, seed: seed),
            precision: configuration.precision, classes: 10, data: try images(), seed: seed, owner: owner)
    }
}
