package import DMDCoordination
import Glibc

/// Why a program ends early: a documented exit status, and one line with the failure and its remedy.
package struct CommandFailure: ErrorWithExitStatus, Equatable {
    package let exitStatus: ExitStatus
    package let description: String

    package init(_ status: ExitStatus, _ description: String) { (exitStatus, self.description) = (status, description) }
}

/// Ends this process at once, with its output written. Success becomes a failure if standard output has lost text.
///
/// The `exit` of the C library first frees what other threads may still use. A thread that hashes a checkpoint would then crash,
/// and turn a clean stop into a failure.
package func endProcess(_ code: Int32) -> Never {
    StandardStream.finishOutput()
    if code == ExitStatus.done.rawValue, let failure = StandardStream.outputFailure {
        StandardError.write(failure: failure)
        _exit(ExitStatus.runFolderUnusable.rawValue)
    }
    _exit(code)
}
