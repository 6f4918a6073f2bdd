import DMDCoordination
import DMDRuns
import Foundation
import Synchronization

/// Sorts mpirun's output into one file per rank, and reports what it says about the end.
final class RankOutput: Sendable {
    /// A line of mpirun's `--tag-output`.
    struct TaggedLine: Equatable {
        var rank: Int
        var isError: Bool
        var text: String

        /// Reads `[1,RANK]<stdout>:TEXT`; nil for a line that is mpirun's own.
        init?(_ line: String) {
            guard line.hasPrefix("["), let close = line.firstIndex(of: "]"),
                let comma = line[..<close].firstIndex(of: ","), let colon = line[close...].firstIndex(of: ":"),
                let rank = Int(line[line.index(after: comma)..<close])
            else { return nil }
            switch line[line.index(after: close)..<colon] {
            case "<stdout>": isError = false
            case "<stderr>": isError = true
            default: return nil
            }
            self.rank = rank
            // Open MPI 5 adds a space.
            text = String(line[line.index(after: colon)...].trimmingPrefix(" "))
        }
    }

    private struct State {
        var files: [String: FileHandle] = [:]
        var report: MPIRunReport
    }

    private let folder: String
    private let state: Mutex<State>

    /// Creates the folder for the files `rank-R.log` and `mpirun.log`. The launch's ranks run on `hosts`.
    init(folder: String, hosts: Set<String>) throws {
        self.folder = folder
        state = Mutex(State(report: MPIRunReport(hosts: hosts)))
        try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true)
    }

    /// What the output has said so far.
    var report: MPIRunReport { state.withLock(\.report) }

    /// Takes one line of mpirun's output.
    func take(_ line: String) {
        guard let tagged = TaggedLine(line) else {
            state.withLock { $0.report.take(line) }
            return append(line, to: "mpirun.log")
        }
        take(tagged.text, ofRank: tagged.rank, isError: tagged.isError)
    }

    func take(_ line: String, ofRank rank: Int, isError: Bool) {
        append(line, to: "rank-\(rank).log")
        state.withLock { state in
            if isError {
                state.report.take(line, fromErrorsOf: rank)
            } else {
                state.report.heardRank()
            }
        }
    }

    private func append(_ text: String, to name: String) {
        state.withLock { state in
            if state.files[name] == nil { state.files[name] = newFile("\(folder)/\(name)") }
            // If the disk is full, lines of the log are lost, but the run goes on.
            try? state.files[name]?.write(contentsOf: Data("\(text)\n".utf8))
        }
    }

    /// Nil if the file cannot be made; the output is then lost, but the run is not.
    private func newFile(_ path: String) -> FileHandle? {
        FileManager.default.createFile(atPath: path, contents: nil) ? FileHandle(forWritingAtPath: path) : nil
    }
}

extension RankOutput {
    /// The lines about weights that rank 0 of a launch has printed, for other programs. A launch also repeats the lines
    /// of the launches before it.
    static func weightsLines(inLogs folder: String) -> [String] {
        guard let bytes = FileManager.default.contents(atPath: "\(folder)/rank-0.log") else { return [] }
        return String(decoding: bytes, as: UTF8.self).split(separator: "\n").map(String.init)
            .filter { $0.hasPrefix("weights ") }
    }
}
