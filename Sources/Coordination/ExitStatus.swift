/// The exit codes of all programs. Scripts and batch systems read them, so they do not change.
package enum ExitStatus: Int32, Codable, Sendable, CaseIterable {
    /// The run, or the command, did all it was asked to do.
    case done = 0
    /// An unexpected failure. Only the line on standard error describes it.
    case unexpectedFailure = 1
    /// The command line does not make sense.
    case usage = 2
    /// A data set or a checkpoint is damaged beyond use.
    case badData = 65
    /// An input file is missing or cannot be read.
    case inputMissing = 66
    /// A program or a service that is needed is not available: mpirun, a free port, a coordinator.
    case unavailable = 69
    /// The run folder cannot be used: owned by a live run, made with other settings, or not writable.
    case runFolderUnusable = 73
    /// Stopped before the end with its state saved; starting it again continues.
    case stoppedResumable = 75
    /// The run refuses a request and says why. For example, it may set its ratio itself.
    case refused = 77
    /// The configuration is wrong.
    case badConfiguration = 78
    /// The processor lacks instructions this build uses.
    case processorUnsupported = 79
    /// Gave up after restarts without progress; starting it again without a change is pointless.
    case gaveUp = 93
    /// Training collapsed, and the message says how. The newest checkpoint is from before that. Starting it again
    /// without a change is pointless.
    case collapsed = 94

    /// True if a restart would fail in the same way. Then the coordinator does not try one.
    package var isPermanent: Bool {
        switch self {
        case .usage, .badData, .inputMissing, .unavailable, .runFolderUnusable, .refused, .badConfiguration,
            .processorUnsupported, .gaveUp, .collapsed:
            true
        case .done, .unexpectedFailure, .stoppedResumable: false
        }
    }
}

/// An error with the exit status of a program that fails because of it.
package protocol ErrorWithExitStatus: Error, CustomStringConvertible {
    var exitStatus: ExitStatus { get }
}

extension ExitStatus {
    /// The exit status of a program that fails because of this error; nil if the error does not know it.
    package init?(for error: any Error) {
        guard let status = (error as? any ErrorWithExitStatus)?.exitStatus else { return nil }
        self = status
    }
}

/// Interprets termination signals.
///
/// Many senders signal a program several times: `timeout` signals the program and its process group, a service manager
/// all processes, and a batch system sends SIGINT, SIGTERM and warnings before them. They all want the run to save.
/// Only a second Ctrl-C on the keyboard means to kill it. Times are seconds on a monotonic clock.
package struct StopSignals: Sendable {
    /// What the sender of a signal wants.
    package enum Wish: Equatable, Sendable {
        /// Save, and end.
        case stop
        /// End at once.
        case kill
    }

    /// A second SIGINT comes from the keyboard if it is this long after the first, seconds. Programs are faster.
    package static let keyboardSeconds = 1.0

    private var isStopping = false
    private var firstInterrupt: Double?

    package init() {}

    /// Takes in a signal. `isInterrupt` means SIGINT, which Ctrl-C sends. Returns nil if it says nothing new.
    package mutating func wish(isInterrupt: Bool, at now: Double) -> Wish? {
        if isInterrupt {
            if let firstInterrupt { return now - firstInterrupt >= Self.keyboardSeconds ? .kill : nil }
            firstInterrupt = now
        } else if isStopping {
            return nil
        }
        isStopping = true
        return .stop
    }
}
