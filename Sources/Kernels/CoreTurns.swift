import Glibc

/// How the ranks of a machine share fewer cores: they pause one after the other, so that all get equally far.
///
/// They read the same clock, and so need no message. Left to itself, the system may let two ranks share a core for a whole step, and
/// uses more cores than a host file allows.
package struct CoreTurns: Sendable {
    /// Each rank pauses once in this time. That is long beside a kernel, and short beside a step.
    private static let roundSeconds = 0.02

    /// Each kernel waits for this process's turn. Set it before any thread computes.
    nonisolated(unsafe) package static var ofProcess: Self?

    /// Both are shares of a round.
    private let pauseStart: Double, pauseLength: Double

    /// For one of the `rankCount` ranks of a machine, if there are `crowding` times as many ranks as slots.
    package init(rank: Int, of rankCount: Int, crowding: Double) {
        (pauseStart, pauseLength) = (Double(rank) / Double(rankCount), 1 - 1 / crowding)
    }

    /// What is left of its pause at a time on the monotonic clock; 0 in its turn.
    package func pauseSeconds(at seconds: Double) -> Double {
        let rounds = seconds / Self.roundSeconds - pauseStart
        return Self.roundSeconds * max(0, pauseLength - (rounds - rounds.rounded(.down)))
    }

    package func wait() {
        let seconds = pauseSeconds(at: clockSeconds())
        if seconds > 0 { usleep(UInt32(1e6 * seconds)) }
    }
}
