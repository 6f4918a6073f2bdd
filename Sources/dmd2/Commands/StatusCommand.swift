import ArgumentParser
package import DMDCoordination
import DMDFiles
import DMDRuns
import Foundation

struct StatusCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "status", abstract: "Show the state of a run.",
        discussion: """
            For a run that has ended, this is its last known state. The exit code is 0 if the run is live or finished, \
            and otherwise 69.
            """)

    @OptionGroup var argument: RunArgument
    @OptionGroup var format: OutputFormat

    @Flag(help: "Refresh every second until the run ends.")
    var watch = false

    func run() async throws {
        let folder = try argument.folder()
        while watch ? try await folder.isStillLive() : folder.liveCoordinator != nil {
            try show(folder.status(), of: folder, live: true)
            guard watch else { return }
            try await Task.sleep(for: .seconds(1))
        }
        guard let status = try folder.recordedStatus() else { throw folder.noCoordinator }
        try show(status, of: folder, live: false)
        if status.state != .done {
            let next =
                try folder.hasCollapsed
                ? "its training has collapsed; change a setting, and begin again: dmd2 run \(folder.path.pathForShell) --fresh --set KEY=VALUE"
                : "the run is neither live nor finished; unless it is just starting, continue it with dmd2 run \(folder.path.pathForShell)"
            throw CommandFailure(.unavailable, "\(folder.path): \(next)")
        }
    }

    private func show(_ status: RunStatus, of folder: RunFolder, live: Bool) throws {
        let clearScreen = watch && !format.json && isatty(STDOUT_FILENO) == 1 ? "\u{1B}[H\u{1B}[2J" : ""
        try format.show([ShownStatus(live: live, folder: folder.path, status: status)]) {
            clearScreen + StatusText.text($0)
        }
    }
}

/// A run's status as `dmd2 status --json` prints it: the same keys whether the run is live or over.
package struct ShownStatus: Encodable {
    /// True if a coordinator gave it, false if it is what the journal knew last.
    package let live: Bool
    package let folder: String
    /// The status. Its keys are on the same level as the other two.
    package let status: RunStatus

    private enum CodingKeys: CodingKey {
        case live, folder
    }

    package func encode(to encoder: any Encoder) throws {
        try status.encode(to: encoder)
        var container = encoder.container(keyedBy: CodingKeys.self)
        try container.encode(live, forKey: .live)
        try container.encode(folder, forKey: .folder)
    }
}

/// The status as text.
package enum StatusText {
    /// The lines, without a line end after the last.
    package static func text(_ shown: ShownStatus) -> String {
        let status = shown.status
        let process = status.pid > 0 ? ", process \(status.pid)" : ""
        var rows = [("run", "\(status.run), \(status.state.rawValue), launch \(status.launchNumber)\(process)")]
        rows.append(("folder", shown.folder))
        if status.stage != nil {
            rows.append(("stage", ProgressLine.plain(status)))
            rows.append(("updates", updates(status)))
            if let health = status.health { rows.append(("health", health.line)) }
        }
        rows.append(("checkpoint", status.checkpoint.map(checkpoint) ?? "none"))
        if let problem = status.checkpointProblem { rows.append(("not saved", problem)) }
        if status.pid > 0 { rows.append(("restarts", restarts(status.restarts))) }
        if let goodput = status.goodput {
            rows.append(("goodput", PostmortemText.goodput(goodput.ratio, goodput.seconds)))
        }
        if let transport = status.transport { rows.append(("transport", transport)) }
        if let slowRank = status.slowRank { rows.append(("slow", "\(slowRank)")) }
        rows += status.ranks.map { ("rank \($0.rank)", rank($0)) }
        if !status.message.isEmpty { rows.append(("now", status.message)) }
        return Rows.text(rows)
    }

    private static func updates(_ status: RunStatus) -> String {
        guard let ratio = status.ratio else { return "\(status.step)" }
        let change = status.pendingRatio.map { ", \($0.ratio) from step \($0.step)" } ?? ""
        return "\(status.studentUpdates) student, \(status.criticUpdates) critic (ratio \(ratio)\(change))"
    }

    private static func checkpoint(_ checkpoint: RunStatus.Checkpoint) -> String {
        "\(checkpoint.stage) step \(checkpoint.step), \(shortDuration(seconds: checkpoint.ageSeconds)) ago"
    }

    private static func restarts(_ restarts: RunStatus.Restarts) -> String {
        let count = "\(restarts.used) of \(restarts.budget) without progress"
        return restarts.lastCause.map { "\(count); last cause: \($0)" } ?? count
    }

    private static func rank(_ rank: RunStatus.Rank) -> String {
        let silence = shortDuration(seconds: rank.heartbeatAgeSeconds)
        return "\(rank.phase.rawValue), step \(rank.step), \(rank.host) process \(rank.pid), heard \(silence) ago"
            + (rank.suspected ? ", silent" : "") + (rank.memory.map { ", \($0.residentBytes >> 20) MiB" } ?? "")
    }
}
