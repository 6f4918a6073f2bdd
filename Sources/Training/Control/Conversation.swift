package import DMDCoordination

/// One rank's side of the control protocol. It decides what to send and interprets the answers, without socket or
/// clock. Times are seconds on a monotonic clock.
package struct Conversation {
    /// The seconds after which unanswered questions and unconfirmed metrics are sent again.
    package static let patience = 2.0
    /// The seconds between two heartbeats, and between two unanswered hellos.
    package static let heartbeatSeconds = 1.0

    /// How the coordinator answered a question.
    package enum Answer: Equatable {
        /// It has taken note.
        case done
        /// The requested window.
        case window(PlanWindow)
        /// The request failed, for this reason.
        case failed(String)
    }

    private struct Question {
        var message: WorkerMessage
        var sentAt: Double?
    }

    private let hello: WorkerMessage
    private var isWelcome = false
    private var helloAt: Double?
    private var heartbeatAt: Double?
    private var questions: [Question] = []
    /// The questions that `noted` answers, in the order in which they were sent. A question that was sent twice is here
    /// twice, so that its second answer does not count for the next question.
    private var toBeNoted: [WorkerMessage] = []
    private var answers: [(question: WorkerMessage, answer: Answer)] = []
    private var heartbeatCount = 0
    /// Metrics that the coordinator has not confirmed, with the number of their heartbeat, oldest first.
    private var unanswered: [(number: Int, metrics: [MetricRow], sentAt: Double)] = []

    /// Progress since the last heartbeat, and metrics that have not arrived.
    package var ledger = ProgressLedger()
    /// When the last message from the coordinator arrived.
    package private(set) var heardAt: Double
    /// The reason why this worker must end at once, or nil.
    package private(set) var supersession: String?
    /// True once the coordinator has said that the run is to stop.
    package private(set) var isStopAsked = false
    /// True after `close()`. Nothing more is sent then.
    package private(set) var isClosed = false

    /// A conversation of a rank that introduces itself with this message.
    package init(hello: WorkerMessage, startingAt now: Double) {
        self.hello = hello
        heardAt = now
    }

    /// Ends the conversation. Unanswered questions are given up.
    package mutating func close() { isClosed = true }

    /// Asks something. Metrics measured before the question are sent before it.
    package mutating func ask(_ message: WorkerMessage) {
        questions.append(Question(message: message))
        heartbeatAt = nil
    }

    /// Removes and returns the answer to a question. Returns nil if there is none yet.
    package mutating func takeAnswer(to message: WorkerMessage) -> Answer? {
        guard let index = answers.firstIndex(where: { $0.question == message }) else { return nil }
        return answers.remove(at: index).answer
    }

    /// Returns the messages to send now, in order. Until the coordinator welcomes the rank, it only says hello.
    package mutating func messagesToSend(at now: Double) -> [WorkerMessage] {
        guard isWelcome else {
            guard isDue(helloAt, every: Self.heartbeatSeconds, at: now) else { return [] }
            helloAt = now
            return [hello]
        }
        var messages: [WorkerMessage] = []
        if let oldest = unanswered.first, now - oldest.sentAt >= Self.patience { takeBackMetrics() }
        if ledger.isUrgent || isDue(heartbeatAt, every: Self.heartbeatSeconds, at: now) {
            repeat {
                messages.append(.heartbeat(heartbeat: nextHeartbeat(at: now)))
            } while !questions.isEmpty && ledger.hasMetrics
            heartbeatAt = now
        }
        for index in questions.indices where isDue(questions[index].sentAt, every: Self.patience, at: now) {
            questions[index].sentAt = now
            messages.append(questions[index].message)
            if questions[index].message.isNoted { toBeNoted.append(questions[index].message) }
        }
        return messages
    }

    /// When the next message is due if nothing else happens, in seconds. This time may have passed.
    package var nextDue: Double {
        guard isWelcome else { return helloAt.map { $0 + Self.heartbeatSeconds } ?? heardAt }
        let questionsDue = questions.map { $0.sentAt.map { $0 + Self.patience } ?? heardAt }
        let metricsDue = unanswered.first.map { [$0.sentAt + Self.patience] } ?? []
        let heartbeatDue = heartbeatAt.map { $0 + Self.heartbeatSeconds } ?? heardAt
        return (questionsDue + metricsDue).reduce(ledger.isUrgent ? heardAt : heartbeatDue, min)
    }

    /// Takes in a message from the coordinator.
    package mutating func receive(_ message: CoordinatorMessage, at now: Double) {
        heardAt = now
        switch message {
        case .welcome:
            // A new coordinator does not know the earlier questions, so they are sent again.
            if !isWelcome {
                toBeNoted = []
                for index in questions.indices { questions[index].sentAt = nil }
                heartbeatAt = nil
            }
            isWelcome = true
        case .helloWanted:
            isWelcome = false
            helloAt = nil
            // A new coordinator does not have these metrics, and the one before it may have lost them.
            takeBackMetrics()
        case .heartbeatSeen(let number, let isStopping):
            if isStopping == true { isStopAsked = true }
            unanswered.removeAll { $0.number == number }
        case .superseded(let reason):
            supersession = reason
        case .refused(let reason) where !isWelcome:
            supersession = reason
        case .refused(let reason):
            // Questions are answered in order, except those about checkpoints. Those are never refused.
            settleFirst(.failed(reason)) { !$0.isCheckpoint }
        case .stageBegun(let stage):
            settleFirst(.done) { if case .beginStage(let asked) = $0 { asked.name == stage } else { false } }
        case .plan(let window):
            settleFirst(.window(window)) {
                $0 == .planRequest(stage: window.stage, firstStep: window.firstStep)
            }
        case .checkpointCommitted(let stage, let step):
            settleFirst(.done) { $0.isCheckpoint(stage, step) }
        case .checkpointFailed(let stage, let step, let reason):
            settleFirst(.failed(reason)) { $0.isCheckpoint(stage, step) }
        case .noted:
            guard !toBeNoted.isEmpty else { return }
            let message = toBeNoted.removeFirst()
            settleFirst(.done) { $0 == message }
        }
    }

    private mutating func nextHeartbeat(at now: Double) -> Heartbeat {
        var heartbeat = ledger.takeHeartbeat()
        guard !heartbeat.metrics.isEmpty else { return heartbeat }
        heartbeatCount += 1
        heartbeat.number = heartbeatCount
        unanswered.append((heartbeatCount, heartbeat.metrics, now))
        return heartbeat
    }

    private mutating func takeBackMetrics() {
        ledger.putBack(unanswered.flatMap(\.metrics))
        unanswered = []
        heartbeatAt = nil
    }

    private func isDue(_ last: Double?, every seconds: Double, at now: Double) -> Bool {
        last.map { now - $0 >= seconds } ?? true
    }

    private mutating func settleFirst(_ answer: Answer, where matches: (WorkerMessage) -> Bool) {
        // An answer that fits no question is the second answer to one that was asked twice.
        guard let message = questions.map(\.message).first(where: matches) else { return }
        questions.removeAll { $0.message == message }
        answers.append((message, answer))
    }
}

extension WorkerMessage {
    /// True if the coordinator answers this message with `noted`, which does not say what it answers.
    fileprivate var isNoted: Bool {
        switch self {
        case .notice, .checkpointDropped, .stageFinished, .finished, .failed: true
        case .hello, .heartbeat, .beginStage, .planRequest, .checkpointPrepared: false
        }
    }

    fileprivate var isCheckpoint: Bool { if case .checkpointPrepared = self { true } else { false } }

    fileprivate func isCheckpoint(_ stage: String, _ step: Int) -> Bool {
        guard case .checkpointPrepared(let checkpoint) = self else { return false }
        return checkpoint.stage == stage && checkpoint.step == step
    }
}
