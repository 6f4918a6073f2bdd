package import DMDCommunication
package import DMDCoordination
package import DMDRuns
import Foundation

/// Connects a rank to the scheduler of the run: the coordinator, or rank 0 itself. Only the training thread makes these
/// calls.
package protocol ControlLink: AnyObject {
    /// The number of this launch, which its checkpoints contain.
    var launchNumber: Int { get }

    /// The requests that only rank 0 may make; nil on the other ranks. Rank 0 broadcasts the answers over MPI.
    var lead: (any RunControl)? { get }

    /// Reports progress. Call it after every step and whenever a phase begins; it costs microseconds.
    func report(_ report: ProgressReport)

    /// Reports why this rank is about to end. Waits a moment so that the message can be sent.
    func failed(_ status: ExitStatus, reason: String)
}

/// The part of the protocol that only rank 0 uses: it enters stages, asks for steps and publishes checkpoints. Only the
/// training thread makes these calls.
package protocol RunControl: AnyObject {
    /// True if somebody has asked the run to stop. The windows say after which step it does.
    var isStopAsked: Bool { get }

    /// Enters a stage. Call it before the stage's first window, also for a stage without windows.
    func beginStage(_ stage: StageDeclaration) throws(ControlError)

    /// Returns the next steps to run. They begin at `step`, where the window before must have ended. Blocks until the
    /// coordinator grants them. It usually has already, because each window is requested in advance.
    func window(stage: String, from step: Int) throws(ControlError) -> PlanWindow

    /// Begins to publish a checkpoint and returns at once. All its files and its manifest must be on disk. Only one
    /// publication can be under way.
    func beginPublishing(_ checkpoint: PreparedCheckpoint) throws(ControlError)

    /// Returns true if the checkpoint is published, or if none was begun. Throws `checkpointFailed` if it cannot be
    /// published. Earlier checkpoints stay intact.
    func hasPublished() throws(ControlError) -> Bool

    /// Waits until the checkpoint is published. Throws as `hasPublished` does.
    func awaitPublication() throws(ControlError)

    /// Sends a message that only needs a receipt. Returns when the journal has it.
    func tell(_ message: WorkerMessage) throws(ControlError)

    /// Reports how this launch ends. No other call may follow.
    func leave(_ ending: WorkerEnding) throws(ControlError)
}

extension RunControl {
    /// Reports that the checkpoint after this many steps is given up, and why. Training goes on.
    func checkpointDropped(_ stage: String, step: Int, reason: String) throws(ControlError) {
        try tell(.checkpointDropped(stage: stage, step: step, reason: WorkerMessage.cut(reason)))
    }

    /// Shows one line to the person who started the run, and writes it to the journal.
    package func notice(_ text: String, isRoutine: Bool = false) throws(ControlError) {
        try tell(.notice(text: WorkerMessage.cut(text), isRoutine: isRoutine))
    }

    /// Completes a stage after this many steps.
    package func stageFinished(_ stage: String, step: Int) throws(ControlError) {
        try tell(.stageFinished(stage: stage, step: step))
    }
}

/// How a worker ends.
package enum WorkerEnding: Sendable {
    /// Every stage is complete.
    case finished
    /// Stopped on request with its state saved.
    case stopped
}

/// The progress of a rank.
package struct ProgressReport: Sendable {
    /// The stage it is in.
    package var stage: String
    /// Steps of the stage completed.
    package var step: Int
    /// Steps of the stage in all.
    package var totalSteps: Int
    /// What it does next.
    package var phase: Phase
    /// The measurements of the last completed step. Only those of rank 0 are kept.
    package var metrics: [(name: String, value: Double)] = []
    /// Images consumed by the last step on all ranks together.
    package var images = 0
    /// The time in which this rank computed a microbatch of that step.
    package var microbatchSeconds: Double?
}

/// Why a worker cannot go on, or a checkpoint was not made.
package enum ControlError: ErrorWithExitStatus, Equatable {
    /// The coordinator has not answered for this many seconds.
    case coordinatorLost(endpoint: String, seconds: Int)
    /// The coordinator has begun a later launch.
    case superseded(reason: String)
    /// The coordinator refused a request.
    case refused(reason: String)
    /// A checkpoint could not be published.
    case checkpointFailed(stage: String, step: Int, reason: String)
    /// Training has gone wrong beyond repair. The text says how, and to which state the run went back.
    case collapsed(String)
    /// The environment that the coordinator gives its workers makes no sense.
    case badEnvironment(variable: String, value: String)
    /// The journal could not be written.
    case journal(String)

    /// One line for a person: what failed, where, what to do.
    package var description: String {
        switch self {
        case .coordinatorLost(let endpoint, let seconds):
            "the coordinator at \(endpoint) has not answered for \(seconds) s: start the run again to continue it"
        case .superseded(let reason): "this worker has been replaced: \(reason)"
        case .refused(let reason): "the coordinator refused: \(reason)"
        case .checkpointFailed(let stage, let step, let reason):
            "the checkpoint of \(stage) after step \(step) was not published: \(reason)"
        case .badEnvironment(let variable, let value):
            "\(variable)='\(value)' is not valid: let dmd2-coordinator start the workers, or unset it"
        case .collapsed(let text): text
        case .journal(let reason): reason
        }
    }

    /// The exit status of a program that ends with this error.
    package var exitStatus: ExitStatus {
        switch self {
        case .coordinatorLost, .superseded: .stoppedResumable
        case .refused: .unexpectedFailure
        case .collapsed: .collapsed
        case .badEnvironment: .usage
        // Training goes on after most failures. Only the last save of a stage ends the program, after many attempts.
        case .checkpointFailed, .journal: .runFolderUnusable
        }
    }
}

extension ControlEnvironment {
    /// Returns the link to the coordinator that launched this process, or nil if there is no coordinator. Rank 0 then
    /// has to schedule the run itself, with `InProcessControl`.
    ///
    /// A process ends at once when a later launch replaces it, even in the middle of a collective call. `keys` is the
    /// folder with the coordinator's public key and the workers' secret key. Nil means that the coordinator needs no
    /// keys.
    package static func coordinatorLink(
        of communicator: some Communicator, keys: KeyFolder?
    ) throws -> CoordinatorLink? {
        let environment = ProcessInfo.processInfo.environment
        guard let address = environment[endpoint] else { return nil }
        let text = environment[launchNumber] ?? ""
        guard let launchNumber = Int(text), launchNumber >= 1 else {
            throw ControlError.badEnvironment(variable: self.launchNumber, value: text)
        }
        let rank = communicator.rank
        let identity = CoordinatorLink.Identity(launchNumber: launchNumber, rank: rank, rankCount: communicator.size)
        return try CoordinatorLink(
            connectingTo: address, keys: keys?.clientKeys(.worker), as: identity, counting: communicator.collectives
        ) { reason in
            StandardStream.error.write("rank \(rank): \(ControlError.superseded(reason: reason))\n")
            _exit(ExitStatus.stoppedResumable.rawValue)
        }
    }
}
