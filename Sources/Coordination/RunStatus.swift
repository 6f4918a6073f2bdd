/// A run as `dmd2 status` shows it. Scripts read its JSON: keys are added, never renamed.
package struct RunStatus: Codable, Equatable, Sendable {
    /// The phases of a run.
    package enum State: String, Codable, Sendable, CaseIterable {
        /// The processes of a launch are starting.
        case launching
        /// All ranks are present.
        case running
        /// Stopping: the granted steps are completed and saved first.
        case draining
        /// The processes of a failed launch are being ended.
        case reaping
        /// The same, before a launch with another number of ranks.
        case resizing
        /// A launch is due, but there are too few hosts.
        case waitingForHosts
        /// Waiting before the next launch.
        case backingOff
        /// Every stage is complete, or the run was stopped on request.
        case done
        /// The run ended without reaching its goal.
        case failed
        /// Nothing runs, but stages are left. Only the journal can tell this, because no coordinator lives.
        case interrupted
    }

    /// One rank of the current launch.
    package struct Rank: Codable, Equatable, Sendable {
        package var rank: Int
        package var host: String
        package var pid: Int32
        /// Steps of the current stage it has completed.
        package var step: Int
        package var phase: Phase
        /// Time since its last sign of life, seconds.
        package var heartbeatAgeSeconds: Double
        /// True after three seconds of silence. After ten, a rank counts as dead.
        package var suspected: Bool
        /// The memory of its process; nil if it has not said.
        @OrNull package var memory: MemoryUse?
        /// Its time for a microbatch, over the median of the other ranks; nil outside of training.
        @OrNull package var slowdown: Double?
    }

    /// The rank that the others wait for.
    package struct SlowRank: Codable, Equatable, Sendable, CustomStringConvertible {
        package var rank: Int
        package var host: String
        package var slowdown: Double

        package var description: String {
            "rank \(rank) on \(host) needs \((10 * slowdown).rounded() / 10) times as long as the others, which wait for it"
        }
    }

    package struct Checkpoint: Codable, Equatable, Sendable {
        package var stage: String
        package var step: Int
        /// Time since it was published, seconds.
        package var ageSeconds: Double
    }

    package struct Restarts: Codable, Equatable, Sendable {
        /// Restarts since the last progress.
        package var used: Int
        /// How many of those are allowed.
        package var budget: Int
        /// Why the last launch ended; nil if none failed.
        @OrNull package var lastCause: String?

        package init(used: Int, budget: Int, lastCause: String?) {
            (self.used, self.budget, self.lastCause) = (used, budget, lastCause)
        }
    }

    /// A future change of the ratio.
    package struct PendingRatio: Codable, Equatable, Sendable {
        /// Critic updates per student update.
        package var ratio: Int
        /// The first step it applies to.
        package var step: Int
    }

    /// Version of this structure: 1.
    package var schemaVersion = 1
    package var run: String
    package var state: State
    /// Number of the current launch, from 1.
    package var launchNumber: Int
    /// The coordinator's process; 0 if none lives.
    package var pid: Int32
    /// The current stage; nil before the first.
    @OrNull package var stage: String?
    /// Its place, from 0.
    package var stageIndex = 0
    /// How many stages there are; 0 before the first begins.
    package var stageCount = 0
    package var step = 0
    package var totalSteps = 0
    /// Completed updates of the student. In the stages after the distillation, this and the next three values stay as
    /// they were at its end.
    package var studentUpdates = 0
    /// Completed updates of its critic.
    package var criticUpdates = 0
    /// Critic updates per student update; nil before the distillation.
    @OrNull package var ratio: Int?
    /// A future change of the ratio.
    @OrNull package var pendingRatio: PendingRatio?
    /// Images of the stage consumed per second by all ranks; 0 as long as that is unknown.
    package var imagesPerSecond: Double
    /// What those images are, such as rows; nil if unknown.
    package var noun: ExampleNoun?
    /// Time to the end of the stage at the current speed, seconds; nil if unknown.
    @OrNull package var etaSeconds: Double?
    /// The latest value of every metric of the stage.
    package var losses: [String: Double] = [:]
    /// The student's health; nil before its first update.
    @OrNull package var health: StudentHealth?
    package var ranks: [Rank]
    @OrNull package var slowRank: SlowRank?
    /// What carries the data between machines; nil on a single one.
    @OrNull package var transport: String?
    @OrNull package var checkpoint: Checkpoint?
    /// Why a later one could not be saved; nil if none failed since.
    @OrNull package var checkpointProblem: String?
    package var restarts: Restarts
    /// The useful share of the time since the first launch, and the seconds of each activity; nil if unknown.
    @OrNull package var goodput: Goodput?
    /// One line about what is going on.
    package var message: String

    // Scripts read these names, so they do not change.
    private enum CodingKeys: String, CodingKey {
        case schemaVersion, run, state, pid, stage, stageIndex, stageCount, step, totalSteps, studentUpdates
        case criticUpdates, ratio, pendingRatio, imagesPerSecond, etaSeconds, losses, health, ranks, checkpoint
        case checkpointProblem, restarts, goodput, message, slowRank, transport, noun
        case launchNumber = "generation"
    }

    /// A run that has not begun a stage.
    package init(
        run: String, state: State, launchNumber: Int, pid: Int32, restarts: Restarts, ranks: [Rank] = [],
        imagesPerSecond: Double = 0, message: String
    ) {
        (self.run, self.state, self.launchNumber, self.pid) = (run, state, launchNumber, pid)
        (self.restarts, self.ranks) = (restarts, ranks)
        (self.imagesPerSecond, self.message) = (imagesPerSecond, message)
    }
}

extension RunStatus {
    /// Says how far the distillation has come: its schedule, its completed steps and its student's health.
    package mutating func describeDistillation(_ ratios: RatioSchedule, step: Int, health: StudentHealth?) {
        studentUpdates = ratios.studentUpdates(before: step)
        criticUpdates = step
        ratio = ratios.ratio(at: step)
        if ratios.lastSegment.firstStep > step, ratios.lastSegment.ratio != ratio {
            pendingRatio = .init(ratio: ratios.lastSegment.ratio, step: ratios.lastSegment.firstStep)
        }
        self.health = health
    }
}
