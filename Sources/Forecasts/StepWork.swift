package import DMDConfiguration
import DMDCoordination
import DMDDiffusion
package import DMDKernels
import DMDModels
import DMDRuns
import DMDTensors
import DMDTraining

/// The work of a run's passes. A ``DryRun`` of the real stages counts it, so it is right for any network, loss and option.
package struct StepWork: Sendable {
    /// How often each kernel is called.
    package typealias Calls = [KernelCall: Int]

    /// The calls of each pass that the run has. The first pass after an update also packs the weights that have changed.
    package let passes: [Pass: Calls]
    /// The type in which most of a pass computes.
    let precisions: [Pass: ElementType]
    /// The stages that train, in the order of the run.
    package var stages: [StageNeeds]
    /// The weights of the teacher that is distilled, as far as they are in memory.
    let teacherBytes: Int
    /// The memory of the distillation's tensors, without the weights themselves. It holds activations, their gradients, and
    /// weights in the layouts of the convolutions.
    package let distillationBytes: Int
    /// The memory that the teacher's training and the evaluation need in addition, because their batches differ.
    package let otherStageBytes: Int

    /// The mean number of the student's calls without gradient in a cycle. They draw the images of critic-only steps.
    /// If the student has several calls, they also make the input of the trained one.
    private let studentCallsPerCycle: Double
    private let ratio: Double, microbatches: Double

    /// The work of a configuration's passes.
    package init(_ configuration: RunConfiguration) {
        let settings = configuration.distil
        ratio = Double(settings.ratio.typical)
        microbatches = Double(settings.microbatches)
        studentCallsPerCycle = ratio - 1 + ratio * settings.meanRolloutCalls
        var (calls, precisions, stages) = ([Pass: Calls](), [Pass: ElementType](), [StageNeeds]())
        var bytes = (distillation: 0, all: 0, teacher: 0)
        do {
            _ = try DryRun.calls {
                let passes = try RunPasses(configuration)
                let weightBytes = StoragePool.allocatedByteCount
                func count(_ stage: RunStage) throws {
                    for work in passes.all where work.stage == stage {
                        // Frozen weights are packed only once in a run, those of a trained network after each update.
                        try work.body()
                        work.trained?.update { _ in }
                        calls[work.pass] = try DryRun.calls(work.body)
                        precisions[work.pass] = work.precision
                        // The step is over, and the packed weights are gone.
                        work.trained?.update { _ in }
                    }
                }
                try count(.distil)
                bytes.distillation = StoragePool.allocatedByteCount - weightBytes
                for work in passes.all { work.trained?.update { _ in } }
                try count(.teacher)
                try count(.imitate)
                bytes.all = StoragePool.allocatedByteCount - weightBytes
                // The classifier is small.
                try count(.classifier)
                stages = passes.stages.map { StageNeeds($0) }
                bytes.teacher = 4 * passes.frozen.values.count
            }
        } catch {
            preconditionFailure("StepWork: a dry run reads nothing, but: \(error)")
        }
        (passes, self.precisions, self.stages, teacherBytes) = (calls, precisions, stages, bytes.teacher)
        (distillationBytes, otherStageBytes) = (bytes.distillation, bytes.all - bytes.distillation)
    }

    /// The floating-point operations of a cycle on all images of a batch: see ``KernelCall/operations``. A cycle has RATIO
    /// critic updates and one student update.
    package var operationsPerCycle: Double {
        func operations(_ pass: Pass) -> Double { passes[pass, default: [:]].sum(\.operations) }
        let updates = needs(of: .distil).updates([.criticAndStudent: 1, .criticOnly: ratio - 1])
        return microbatches
            * updates.reduce(studentCallsPerCycle * operations(.studentCall)) {
                $0 + $1.count * operations(.update(of: $1.network.name))
            }
    }

    /// What a stage of the run keeps and updates.
    ///
    /// Traps: if the run does not have it, or if it trains nothing.
    func needs(of stage: RunStage) -> StageNeeds {
        guard let needs = stages.first(where: { $0.name == stage.rawValue }) else {
            preconditionFailure("StepWork: this run does not train in the stage \(stage.rawValue)")
        }
        return needs
    }
}

extension RunConfiguration {
    /// The weights of the teacher's network for a dry run. Nothing is read from files.
    func dryTeacher(_ denoiser: Denoiser) -> NetworkWeights {
        guard teacher.model != nil else { return NetworkWeights(denoiser.layout, precision: precision.teacher) }
        return NetworkWeights(denoiser.layout, precision: precision.teacher, savesMemory: network.savesMemory) {
            index in
            Tensor(uninitialized: Shape(denoiser.layout.entries[index].shape))
        }
    }
}

extension StepWork.Calls {
    /// Adds up `cost` over all calls.
    package func sum(_ cost: (KernelCall) -> Double) -> Double {
        reduce(0) { $0 + Double($1.value) * cost($1.key) }
    }
}
