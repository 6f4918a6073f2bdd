package import DMDCoordination
import DMDFiles
import Glibc
import Synchronization

/// Standard output and standard error of a program that must outlive its readers. A pipe may be closed (`| head`), and
/// a terminal may go away. Text that nobody reads any more is dropped.
package enum StandardStream {
    case output, error

    /// The error number of the first write to standard output that failed; 0 if there is none.
    private static let outputError = Atomic<Int32>(0)

    /// From here on a write to a pipe that nobody reads fails, instead of ending the program.
    package static func outliveReaders() { signal(SIGPIPE, SIG_IGN) }

    /// Writes `text`, or as much of it as possible. If standard output loses some, the program goes on, but
    /// ``endProcess(_:)`` reports no success.
    package func write(_ text: String) {
        let descriptor = self == .output ? STDOUT_FILENO : STDERR_FILENO
        var rest = Array(text.utf8)[...]
        while !rest.isEmpty {
            let (count, number) = rest.withUnsafeBytes { (Glibc.write(descriptor, $0.baseAddress, $0.count), errno) }
            if count >= 0 {
                rest = rest.dropFirst(count)
            } else if number == EAGAIN {
                var room = pollfd(fd: descriptor, events: Int16(POLLOUT), revents: 0)
                poll(&room, 1, -1)
            } else if number != EINTR {
                if self == .output { Self.noteOutputError(number) }
                return
            }
        }
    }

    private static func noteOutputError(_ number: Int32) {
        var status = stat()
        let isHungUp = number == EIO && fstat(STDOUT_FILENO, &status) == 0 && status.st_mode & S_IFMT == S_IFCHR
        if isHungUp || number == EPIPE || number == ECONNRESET { return }
        _ = outputError.compareExchange(expected: 0, desired: number, ordering: .relaxed)
    }

    /// Asks for the errors that file servers report only when a file is closed, such as a quota that is used up.
    static func finishOutput() {
        if fflush(nil) != 0 { noteOutputError(errno) }
        let copy = dup(STDOUT_FILENO)
        if copy >= 0, close(copy) != 0 { noteOutputError(errno) }
    }

    /// One line that says why standard output has lost text; nil if it has lost none.
    static var outputFailure: String? {
        let number = outputError.load(ordering: .relaxed)
        return number == 0
            ? nil : "cannot write to standard output: \(systemErrorText(number)); make room, or send it elsewhere"
    }
}

/// Standard error, for everything that is not the result of a command: progress and failures.
package enum StandardError {
    package static var isTerminal: Bool { !JSONMessage.isWanted && isatty(STDERR_FILENO) == 1 }

    /// Writes a warning with the name of the program before it. It replaces the progress bar that any program has drawn.
    package static func write(line: String, from program: String = "dmd2") { write(.warning(line), from: program) }

    package static func write(_ note: Note, from program: String = "dmd2") {
        guard JSONMessage.isWanted else {
            return write((isTerminal ? "\r\u{1B}[K" : "") + "\(program): \(note.text)\n")
        }
        JSONMessage(note.isRoutine ? .note : .warning, String(note.text.trimmingPrefix("warning: "))).write()
    }

    /// Says why the program ends. `hint` is only for somebody who types commands.
    static func write(failure: String, hint: String = "", from program: String = "dmd2") {
        if JSONMessage.isWanted { return JSONMessage(.failure, failure).write() }
        for line in (failure + hint).split(whereSeparator: \.isNewline) { write(line: String(line), from: program) }
    }

    /// Writes a line of progress for a log. `line` has title and steps, and may say more.
    package static func write(progress line: String, title: String, step: Int, of total: Int) {
        JSONMessage.isWanted ? JSONMessage(progress: title, step: step, of: total).write() : write(line + "\n")
    }

    /// Processes that start from here on write plain lines, as the reader of a rank's output expects.
    package static func leaveChildrenPlain() { if JSONMessage.isWanted { unsetenv(JSONMessage.variable) } }

    private static func write(_ text: String) { StandardStream.error.write(text) }

    /// Draws a line on the terminal for the next one to overwrite: the cursor returns to the first column, so that a
    /// line from elsewhere covers it too.
    package static func redraw(_ line: String) { write("\u{1B}[K" + line + "\r") }

    /// Erases what `redraw` has drawn.
    package static func eraseLine() { if isTerminal { write("\r\u{1B}[K") } }

    /// The width of the terminal; 80 without a terminal.
    package static var columns: Int {
        var size = winsize()
        guard ioctl(STDERR_FILENO, UInt(TIOCGWINSZ), &size) == 0, size.ws_col > 0 else { return 80 }
        return Int(size.ws_col)
    }
}
