import DMDCoordination
import Glibc
import Synchronization

/// Signals that ask a program to stop. They are only counted, and the program looks at the counts.
package enum TerminationSignals {
    /// Terminals, people, service managers and batch systems send these. Some batch systems warn with SIGUSR1, SIGUSR2
    /// or SIGXCPU before they kill.
    package static let numbers = [SIGHUP, SIGINT, SIGTERM, SIGUSR1, SIGUSR2, SIGXCPU]

    private static let received = Atomic<Int>(0)
    private static let receivedInterrupts = Atomic<Int>(0)

    /// How many have arrived.
    package static var count: Int { received.load(ordering: .relaxed) }

    /// How many of them were SIGINT, which Ctrl-C sends.
    package static var interruptCount: Int { receivedInterrupts.load(ordering: .relaxed) }

    /// Those that this process ignores. If it has not changed them, its parent wanted this: `nohup` for SIGHUP, and a
    /// shell script for the SIGINT of its background jobs. They must stay ignored.
    package static var ignored: [Int32] {
        numbers.filter { number in
            var action = sigaction()
            // SIG_IGN is the address 1, which Swift cannot compare with a function.
            return sigaction(number, nil, &action) == 0
                && unsafeBitCast(action.__sigaction_handler.sa_handler, to: Int.self) == 1
        }
    }

    /// Returns a command that runs another one while it ignores some signals, or never sees them. Subprocess gives a
    /// new process the default for all signals.
    package static func command(
        _ command: [String], ignoring ignored: [Int32] = [], blocking blocked: [Int32] = []
    ) -> [String] {
        // `env` would take a program with an equals sign in its path for a variable, so a shell starts it.
        ["/usr/bin/env"] + ignored.map { "--ignore-signal=\($0)" } + blocked.map { "--block-signal=\($0)" }
            + ["/bin/sh", "-c", "exec \"$0\" \"$@\""] + command
    }

    /// For a run that has nothing to save yet. A batch script then starts it again, as it does after a save.
    package static func endResumably() {
        for number in Set(numbers).subtracting(ignored) {
            signal(number) { _ in _exit(ExitStatus.stoppedResumable.rawValue) }
        }
    }

    /// From now on these signals do nothing.
    package static func ignore() { for number in numbers { signal(number, SIG_IGN) } }

    /// From now on the signals are counted instead of ending the program, except for those that it ignores. The main
    /// thread must call this, because the system gives it the signals.
    ///
    /// The handler runs on a stack of its own. Matrix products of the libraries keep numbers below the end of the
    /// thread's stack, where a handler would overwrite them.
    package static func startCounting() {
        let byteCount = 1 << 16
        var stack = stack_t(ss_sp: malloc(byteCount), ss_flags: 0, ss_size: byteCount)
        sigaltstack(&stack, nil)
        var signals = sigset_t()
        sigemptyset(&signals)
        let ignored = self.ignored
        for number in numbers where !ignored.contains(number) {
            var action = sigaction()
            // An atomic increment is among the few things a signal handler may do.
            action.__sigaction_handler.sa_handler = { number in
                if number == SIGINT { TerminationSignals.receivedInterrupts.add(1, ordering: .relaxed) }
                TerminationSignals.received.add(1, ordering: .relaxed)
            }
            action.sa_flags = SA_RESTART | Int32(SA_ONSTACK)
            sigaction(number, &action, nil)
            sigaddset(&signals, number)
        }
        // A program inherits the signals that the thread which started it had blocked.
        pthread_sigmask(SIG_UNBLOCK, &signals, nil)
    }
}
