/// A message from a worker to the coordinator. It carries the number of its launch, so that older launches are refused.
package struct WorkerEnvelope: Codable, Equatable, Sendable {
    /// The launch the worker belongs to; messages of any other launch are refused.
    package var launchNumber: Int
    package var rank: Int
    package var message: WorkerMessage

    package init(launchNumber: Int, rank: Int, message: WorkerMessage) {
        (self.launchNumber, self.rank, self.message) = (launchNumber, rank, message)
    }
}

/// The worker's side of the control protocol. Every message may arrive twice.
package enum WorkerMessage: Codable, Equatable, Sendable {
    /// First message of a process, repeated until it is welcomed, and again when a new coordinator asks for it.
    case hello(host: String, pid: Int32, ranks: Int)
    /// Once per second from every rank.
    case heartbeat(heartbeat: Heartbeat)
    case beginStage(stage: StageDeclaration)
    /// Rank 0 asks for the window that begins at this step.
    case planRequest(stage: String, firstStep: Int)
    /// Rank 0: every rank's shards of this checkpoint are on disk.
    case checkpointPrepared(checkpoint: PreparedCheckpoint)
    /// Rank 0: the checkpoint after this many steps is given up before it was prepared; training goes on.
    case checkpointDropped(stage: String, step: Int, reason: String)
    /// Rank 0: one line for the user.
    case notice(text: String, isRoutine: Bool = false)
    /// Rank 0: the stage is complete after this many steps.
    case stageFinished(stage: String, step: Int)
    /// Rank 0: every stage is complete.
    case finished
    /// This rank is about to leave for this reason.
    case failed(exitCode: Int32, reason: String)
}

/// The coordinator's answer to a worker.
package enum CoordinatorMessage: Codable, Equatable, Sendable {
    /// Answer to hello.
    case welcome
    /// The worker's launch is over: it must leave at once.
    case superseded(reason: String)
    /// The coordinator refuses the worker's request.
    case refused(reason: String)
    /// The coordinator does not know this rank (it has been restarted): say hello again.
    case helloWanted
    /// Answer to a heartbeat, so that the worker knows the coordinator lives. If it has the heartbeat's number, the
    /// metrics of that heartbeat are in the journal. `isStopping` is true if somebody has asked the run to stop.
    case heartbeatSeen(number: Int?, isStopping: Bool? = nil)
    /// Answer to beginStage.
    case stageBegun(stage: String)
    /// Answer to a plan request.
    case plan(window: PlanWindow)
    /// The checkpoint is published.
    case checkpointCommitted(stage: String, step: Int)
    /// The checkpoint could not be published; training goes on without it.
    case checkpointFailed(stage: String, step: Int, reason: String)
    /// Answer to checkpointDropped, notice, stageFinished, finished and failed.
    case noted
}

/// The present activity of a rank. Each has its own limit for standing still.
package enum Phase: String, Codable, Sendable, CaseIterable {
    /// Reading data, building networks, loading a checkpoint.
    case starting
    /// Running steps.
    case training
    /// Writing a checkpoint.
    case saving
    /// Sampling and measuring.
    case evaluating
}

/// A rank's progress, sent once per second.
package struct Heartbeat: Codable, Equatable, Sendable {
    /// The stage the rank is in; empty before the first.
    package var stage: String
    /// Completed steps of the stage.
    package var step: Int
    /// Steps the stage has in all, as the rank knows it.
    package var totalSteps: Int
    package var phase: Phase
    /// Grows whenever the rank gets anything done, such as one operation on tensors.
    package var progressCounter: Int
    /// Collectives that the rank has entered. All ranks enter the same ones in the same order.
    package var collectives: Int
    /// Duration of the longest step of the stage so far, seconds.
    package var slowestStepSeconds: Double
    /// Completed steps per second, over the last seconds.
    package var stepsPerSecond: Double
    /// Images consumed per second by all ranks together, over the last seconds.
    package var imagesPerSecond: Double
    /// Metrics that the coordinator has not confirmed yet, oldest first. Only rank 0 sends them.
    @MetricColumns package var metrics: [MetricRow]
    /// The answer repeats this number when the metrics are in the journal; nil for a heartbeat without metrics. Until
    /// then the worker keeps them, because a coordinator may die before it reads them.
    package var number: Int?
    /// The memory of the process; nil if it was not measured.
    package var memory: MemoryUse?
    /// True while the rank waits for the compiler of a device, which can take minutes and cannot be interrupted.
    package var isCompiling: Bool?
    /// The time in which it has lately computed a microbatch, without waiting for others.
    package var microbatchSeconds: Double?
    /// The memory that its machine has for the run.
    package var machineBytes: Int?
    /// What carries its data to other machines.
    package var transport: String?

    package init(
        stage: String = "", step: Int = 0, totalSteps: Int = 0, phase: Phase = .starting, progressCounter: Int = 0,
        collectives: Int = 0, slowestStepSeconds: Double = 0, stepsPerSecond: Double = 0, imagesPerSecond: Double = 0,
        metrics: [MetricRow] = [], number: Int? = nil, memory: MemoryUse? = nil, isCompiling: Bool? = nil
    ) {
        (self.stage, self.step, self.totalSteps, self.phase) = (stage, step, totalSteps, phase)
        (self.progressCounter, self.collectives, self.isCompiling) = (progressCounter, collectives, isCompiling)
        (self.slowestStepSeconds, self.stepsPerSecond) = (slowestStepSeconds, stepsPerSecond)
        (self.imagesPerSecond, self.metrics, self.number, self.memory) = (imagesPerSecond, metrics, number, memory)
    }
}

/// A checkpoint whose files are written, but that the coordinator has not published yet. Its manifest is in the folder
/// of the save.
package struct PreparedCheckpoint: Codable, Equatable, Sendable {
    package var stage: String
    /// Completed steps of the stage.
    package var step: Int
    /// True if the files stay on the machines of the ranks.
    package var isOnNodes: Bool

    package init(stage: String, step: Int, isOnNodes: Bool = false) {
        (self.stage, self.step, self.isOnNodes) = (stage, step, isOnNodes)
    }
}

/// The memory of a rank's process.
package struct MemoryUse: Codable, Equatable, Sendable {
    /// Bytes in physical memory.
    package var residentBytes: Int
    /// Bytes that the pool of tensors has taken from the system, used or not. Constant after the first steps.
    package var poolBytes: Int

    package init(residentBytes: Int, poolBytes: Int) {
        (self.residentBytes, self.poolBytes) = (residentBytes, poolBytes)
    }
}

/// A request from a command such as `dmd2 set` to a running coordinator.
package enum ControlRequest: Codable, Equatable, Sendable {
    case status
    /// Use this many critic updates per student update, from the first step not yet granted.
    case setRatio(ratio: Int)
    /// Save state at the next step not yet granted.
    case checkpointNow
    /// Finish the granted steps, save and end the run.
    case stop
}

/// The coordinator's answer to a command.
package enum ControlReply: Codable, Equatable, Sendable {
    /// Answer to `status`.
    case status(run: RunStatus)
    /// The request takes effect at this step of the current stage (nil: at once); the message is for the user.
    case accepted(step: Int?, message: String)
    /// The request changes nothing, for this reason.
    case refused(reason: String)
}

/// Everything the coordinator's socket accepts.
package enum ClientMessage: Codable, Equatable, Sendable {
    case worker(envelope: WorkerEnvelope)
    case control(request: ControlRequest)
}

/// Everything the coordinator's socket sends.
package enum ServerMessage: Codable, Equatable, Sendable {
    /// To a worker process of this launch.
    case worker(launchNumber: Int, message: CoordinatorMessage)
    case control(reply: ControlReply)
    /// To the sender of a message that could not be read.
    case unreadable(reason: String)
}
