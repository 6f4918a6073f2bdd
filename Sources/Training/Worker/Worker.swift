package import DMDCommunication
import DMDConfiguration
import DMDCoordination
import DMDDiffusion
import DMDEvaluation
import DMDFiles
import DMDModels
package import DMDRuns
import DMDTensors
import Foundation
package import Logging

/// One rank of a run: goes through the stages that are not finished yet, from the newest checkpoint of each.
///
/// Rank 0 is granted a window of steps and broadcasts it. For each update of a step, every rank computes its
/// microbatches. Their gradients are summed along the tree. Each rank updates the weights that it owns, and
/// sends them to the others.
package final class Worker {
    let job: Job
    let configuration: RunConfiguration
    let communicator: any Communicator
    let control: any ControlLink
    /// The requests that only rank 0 may make; nil on the other ranks.
    var lead: (any RunControl)? { control.lead }
    let folder: RunFolderLayout
    /// The name of the machine, as the launch calls it.
    let nodeName: String
    let logger: Logger
    /// Receives the results meant for standard output, on rank 0 only.
    private let announce: (String) -> Void
    private let printsWeightsHash: Bool
    private let endSaveRetry: SaveRetry
    private let plan: StagePlan
    /// What this run does differently from runs on other data.
    var kind: any DataKind { job.kind }
    private let denoiser: Denoiser
    private var cuts: BatchCuts
    private var page: ProgressPage

    /// `nodeName` is the machine's name in the launch. Nil means its host name.
    package init(
        _ job: Job, cuts: BatchCuts = BatchCuts(), communicator: any Communicator, control: any ControlLink,
        nodeName: String? = nil, printsWeightsHash: Bool,
        upTo last: RunStage? = nil, endSaveRetry: SaveRetry = SaveRetry(), logger: Logger,
        announce: @escaping (String) -> Void
    ) {
        (self.job, configuration) = (job, job.kind.configuration)
        (self.cuts, page) = (cuts, ProgressPage(job))
        self.communicator = communicator
        self.control = control
        self.nodeName = nodeName ?? ProcessInfo.processInfo.hostName
        self.printsWeightsHash = printsWeightsHash
        self.endSaveRetry = endSaveRetry
        self.logger = logger
        self.announce = announce
        folder = RunFolderLayout(configuration.run.folder)
        plan = StagePlan(job.kind, upTo: last)
        denoiser = Denoiser(configuration.network)
    }

    private var seed: UInt64 { configuration.run.seed }
    private var sharedWork: SharedWork {
        SharedWork(configuration: configuration, communicator: communicator, logger: logger)
    }

    /// Runs until the run or the last requested stage is complete, or until the run is stopped.
    package func run() throws -> WorkerEnding {
        try checkFolderIsShared()
        try reportTransport()
        let ending = try runStages()
        try lead?.leave(ending)
        return ending
    }

    /// Writes what other commands need to know about the networks. Training can do without, so a failure only warns and returns false.
    private func recordNetwork() throws -> Bool {
        guard let lead else { return true }
        do {
            try job.recordNetwork()
            return true
        } catch {
            try lead.notice(
                "warning: \(error); dmd2 sample and exports need this file, so the run tries again whenever it ends or starts"
            )
            return false
        }
    }

    private func runStages() throws -> WorkerEnding {
        for doubt in configuration.doubts { try lead?.notice("\(doubt.fact); \(doubt.advice)") }
        if let device = NetworkDevice.ofProcess {
            try lead?.notice(
                "the networks compute on \(device.name) through XLA; each stage compiles them at its first start, for minutes",
                isRoutine: true
            )
            if plan.contains(.distil), configuration.distil.teacher == .closedForm {
                try lead?.notice("the teacher is a closed form, which computes on the CPU")
            }
        }
        let examples = try prepareData()
        if lead != nil { try configuration.recordDataFiles() }
        let isRecorded = try recordNetwork()
        defer { if !isRecorded { _ = try? recordNetwork() } }
        guard plan.names != [RunStage.prepare.rawValue] else { return .finished }
        let data = TrainingExamples(examples, seed: seed)
        let precision = try agreedPrecision()
        reportPlacement(precision)
        let factory = StageFactory(kind, precision: precision, rank: communicator.rank, of: communicator.size)

        try tryOwnFeatures(data, factory)
        guard let teacher = try trainTeacher(data, precision, factory) else { return .stopped }

        var measures: PictureMeasures?
        if plan.contains(.classifier) {
            measures = try trainClassifier(data, factory)
            guard measures != nil else { return .stopped }
        }

        // The student may learn captions without pictures.
        let practised = try configuration.openPrompts() ?? examples
        let bindings =
            plan.contains(.imitate) || plan.contains(.distil) ? ["teacher.sha256": sha256(of: teacher.distilled)] : [:]
        var start: NetworkWeights?
        if plan.contains(.imitate) {
            start = try complete(factory.imitation(of: teacher.trained, practised), bindings: bindings)
            guard start != nil else { return .stopped }
        }
        guard plan.contains(.distil) else { return .finished }

        let distillation = try factory.distillation(
            of: teacher.trained, from: start.take(), practised)
        let student = try complete(distillation, bindings: bindings) {
            var watch = Watch(
                measurement: measures.map {
                    InLoopMeasurement(of: distillation, measures: $0, examples: data, ranks: sharedWork)
                })
            if configuration.keepsBestStudent, let observables = distillation.observables {
                watch.best = try BestStudent(of: distillation, observables, learnt: data, kind, ranks: sharedWork)
            }
            return watch
        }
        guard let student else { return .stopped }

        if plan.contains(.evaluate) {
            let generators = GeneratorPair(
                teacher: teacher.distilled, student: student, studentSampler: distillation.sampler,
                teacherSampler: configuration.teacherSampler)
            try kind.evaluate(
                EvaluationStage(
                    kind, generators, examples: data, pictureMeasures: measures, ranks: sharedWork, control: control,
                    place: (index(of: RunStage.evaluate.rawValue), stageCount)))
        }
        return .finished
    }

    /// Returns the trained weights, and the teacher that is distilled: these weights or a closed form. Nil if the run was
    /// stopped on the way.
    private func trainTeacher(
        _ data: TrainingExamples, _ precision: PrecisionConfiguration, _ factory: StageFactory
    ) throws -> (trained: NetworkWeights, distilled: FrozenTeacher)? {
        var trained: NetworkWeights
        if configuration.teacher.isGiven {
            trained = try givenTeacher(denoiser, precision: precision)
            try tryTeacher(FrozenTeacher(configuration.distil, denoiser: denoiser, trained: trained), data)
        } else {
            let described = try factory.describedForClusters(data)
            guard let average = try complete(factory.teacher(data.source, described: described)) else { return nil }
            trained = average
        }
        trained = try sharedOnMachine(trained)
        return (trained, FrozenTeacher(configuration.distil, denoiser: denoiser, trained: trained))
    }

    /// Trains the classifier that measures pictures. Nil if the run was stopped on the way.
    private func trainClassifier(_ data: TrainingExamples, _ factory: StageFactory) throws -> PictureMeasures? {
        let (training, heldOut) = data.splitForClassifier(seed: seed)
        let stage = factory.classifier(training)
        return try complete(stage).map {
            try PictureMeasures(stage.classifier, $0, data: data, heldOut: heldOut, kind, ranks: sharedWork)
        }
    }

    /// The hash that binds a student to its teacher. The weights of a published model stay in their files, which were hashed
    /// at the start.
    private func sha256(of teacher: FrozenTeacher) -> String {
        configuration.teacher.model == nil ? teacher.weights.sha256 : configuration.teacher.weightsSHA256
    }

    /// The configured precision. All ranks must compute alike, so all use float32 if the processor of one rank has no
    /// bfloat16 instructions.
    private func agreedPrecision() throws -> PrecisionConfiguration {
        guard configuration.precision.usesBFloat16 else { return configuration.precision }
        var lacking: [Float] = [NetworkDevice.hasBFloat16 ? 0 : 1]
        try lacking.withUnsafeMutableBufferPointer { try communicator.allReduceSum($0) }
        if lacking[0] == 0 { return configuration.precision }
        try lead?.notice(
            "\(Int(lacking[0])) of \(communicator.size) ranks have no AVX512-BF16, so all compute in float32, not bfloat16"
        )
        return PrecisionConfiguration()
    }

    /// What looks at a stage's result while it trains.
    private struct Watch {
        var measurement: InLoopMeasurement?
        var best: BestStudent?
    }

    /// Brings a stage to its end, from its newest checkpoint, and returns its result. Nil if the run was stopped on the
    /// way.
    ///
    /// `bindings` are hashes of the stage's inputs. Checkpoints contain them, and one with other hashes does not fit.
    /// `watching` is called once the stage has the state that it goes on from.
    private func complete(
        _ stage: some TrainingStage, bindings: [String: String] = [:], watching: () throws -> Watch = { Watch() }
    ) throws -> NetworkWeights? {
        let state = StageState(stage)
        let nodes = try nodePlace(of: stage, state)
        let start = try restore(stage, state, nodes, bindings: bindings)
        let link = CommunicatorLink(communicator, try machines())
        let steps = StageSteps(stage, configuration, link: link)
        if !start.isComplete || !stage.isFinished(at: start.step, stopAfter: configuration.run.stopAfter) {
            if let lead, let notice = try cuts.record(before: start.step, of: stage.name) { try lead.notice(notice) }
            try lead?.beginStage(declaration(of: stage, startStep: start.step))
            if start.step == 0 { try drawSamples(of: stage, steps, step: 0) }
            guard try train(stage, steps, state, nodes, bindings: bindings, from: start.step, watching()) else {
                return nil
            }
        }
        removeNodeCheckpoints(of: stage.name, nodes)
        if printsWeightsHash && stage.name != "classifier" {
            let hash = try state.weightsHash(steps)
            if lead != nil { announce("weights \(stage.name) sha256:\(hash)") }
        }
        return try steps.result()
    }

    private func declaration(of stage: some TrainingStage, startStep: Int) -> StageDeclaration {
        StageDeclaration(
            name: stage.name, index: index(of: stage.name), count: stageCount, goal: stage.goal,
            startStep: startStep,
            startStudentUpdates: stage.networks.first { $0.name == "student" }?.optimizer.updateCount,
            checkpointInterval: stage.checkpointInterval,
            maximumStallShare: configuration.checkpoints.maximumStallShare,
            windowSteps: configuration.coordinator.windowSteps,
            stopAfter: configuration.run.stopAfter > 0 ? configuration.run.stopAfter : nil,
            batch: stage.batch, epochSamples: stage.data.count, noun: kind.noun)
    }

    func index(of stage: String) -> Int { plan.names.firstIndex(of: stage) ?? 0 }
    var stageCount: Int { plan.names.count }

    /// Runs the granted windows until the stage, or the run, ends. True if the stage is complete.
    private func train(
        _ stage: some TrainingStage, _ steps: StageSteps, _ state: StageState, _ nodes: NodePlace?,
        bindings: [String: String], from start: Int, _ watch: Watch
    ) throws -> Bool {
        let saver = makeSaver(stage)
        let shared = SharedPlace(state, store: folder.checkpoints(of: stage.name), communicator)
        // Only the manifest of rank 0 is written.
        let bindings = lead == nil ? bindings : try job.parts(stage.name).metadata.merging(bindings) { $1 }
        var step = start
        func report(_ phase: Phase, _ metrics: [(name: String, value: Double)] = [], images: Int = 0) {
            control.report(
                ProgressReport(
                    stage: stage.name, step: step, totalSteps: stage.plannedSteps, phase: phase, metrics: metrics,
                    images: images, microbatchSeconds: images > 0 ? steps.microbatchSeconds : nil))
        }
        func measuredMetadata(isLast: Bool) throws -> [String: String] {
            let figures = try watch.measurement?.figures(steps, isLast: isLast) { report(.evaluating) } ?? []
            if !figures.isEmpty { report(.saving, figures) }
            return metadata(state, bindings: bindings, figures: figures, isComplete: isLast)
        }
        while true {
            let window = try nextWindow(stage.name, from: step)
            try saver.advance(at: step)
            try steps.balance()
            let kinds = window.kinds
            steps.rateFactor = Float(window.rateFactor ?? 1)
            for (index, kind) in kinds.enumerated() {
                let metrics = try steps.take(step, kind, next: kinds.dropFirst(index + 1).first)
                step += 1
                report(.training, metrics, images: stage.batch)
                try saver.notice()
                let ends = window.finishesStage && step == window.endStep
                if let (metrics, notice) = try watch.best?.compare(
                    steps, isLast: ends, report: { report(.evaluating) })
                {
                    report(.training, metrics)
                    if let notice { try lead?.notice(notice, isRoutine: true) }
                }
                if window.checkpointAfter.contains(step) && !ends {
                    try saver.begin(step: step, metadata: measuredMetadata(isLast: false), in: shared)
                    try drawSamples(of: stage, steps, step: step)
                } else if let nodes, step.isMultiple(of: configuration.checkpoints.nodeEverySteps), !ends,
                    !saver.isWriting
                {
                    let described = metadata(state, bindings: bindings, figures: [], isComplete: false)
                    try saver.begin(step: step, metadata: described, in: nodes)
                }
            }
            if window.finishesStage {
                try saver.saveAtEnd(
                    step: step, metadata: measuredMetadata(isLast: true), in: shared, retry: endSaveRetry)
                try drawSamples(of: stage, steps, step: step)
                try lead?.stageFinished(stage.name, step: step)
                return true
            }
            if window.stopsAtEnd {
                try saver.finish()
            }
            if lead != nil { page.write(at: step, of: stage.name, isLast: window.stopsAtEnd) }
            if window.stopsAtEnd { return false }
        }
    }

    /// Draws samples that show the progress of a stage, named after the step of its checkpoint. Does nothing if the kind
    /// of data has no such samples, or if the stage trains no network that draws. Collective.
    private func drawSamples(of stage: some TrainingStage, _ steps: StageSteps, step: Int) throws {
        guard let (sampler, values) = stage.progress, let sheet = try kind.sampleSheet(of: stage.data.source) else {
            return
        }
        let (weights, writer) = (try steps.whole(values, of: 0), SampleWriter(kind: kind))
        let pictures = try writer.pictures(sheet, batch: stage.microbatchSize, sharedWork) {
            sampler.sample(weights, condition: $0, noise: $1)
        }
        guard lead != nil else { return }
        do {
            try writer.write(kind.raster(of: pictures.get(), sheet), name: CheckpointStore.stepName(step))
        } catch {
            try lead?.notice("cannot draw samples after step \(step): \(error)")
        }
    }

    /// The next window. Rank 0 gets it and broadcasts it, so that all ranks change to it at the same step.
    private func nextWindow(_ stage: String, from step: Int) throws -> PlanWindow {
        let message = try lead.map { [UInt8](try WireFormat.encode($0.window(stage: stage, from: step))) } ?? []
        return try WireFormat.decode(PlanWindow.self, from: Data(communicator.broadcast(message: message, from: 0)))
    }
}
