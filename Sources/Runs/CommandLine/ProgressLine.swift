package import DMDCoordination
import Foundation

/// A run's progress on one line.
package enum ProgressLine {
    /// The line for a log: `3/4 distil, step 812/2000, critic 0.123, 312 images/s, ETA 2m 10s`.
    package static func plain(_ status: RunStatus) -> String {
        guard status.stage != nil else { return status.message }
        return ([title(status), "step \(status.step)/\(status.totalSteps)"] + losses(status) + speed(status))
            .joined(separator: ", ")
    }

    /// The stage and its place: `3/4 distil`.
    package static func title(_ status: RunStatus) -> String {
        "\(status.stageIndex + 1)/\(status.stageCount) \(status.stage ?? "")"
    }

    /// The line for a terminal, with a bar, at most `columns` wide.
    package static func bar(_ status: RunStatus, columns: Int) -> String {
        guard let stage = status.stage else { return String(status.message.prefix(columns)) }
        return bar(
            "[\(status.stageIndex + 1)/\(status.stageCount)] \(stage)", step: status.step, of: status.totalSteps,
            losses(status) + speed(status), columns: columns)
    }

    /// A line with a title, a bar, the steps and details, at most `columns` wide.
    package static func bar(_ title: String, step: Int, of total: Int, _ details: [String], columns: Int) -> String {
        let fraction = total > 0 ? min(1, Double(step) / Double(total)) : 0
        let head = title + " "
        // The width of the number stays, so that the bar does not shrink as the number grows.
        let padding = String(repeating: " ", count: max(0, String(total).count - String(step).count))
        let text = ([" \(padding)\(step)/\(total)"] + details).joined(separator: "  ")
        let width = max(8, min(30, columns - head.count - text.count - 1))
        let filled = Int(fraction * Double(width))
        let bar = String(repeating: "█", count: filled) + String(repeating: "░", count: width - filled)
        return String((head + bar + text).prefix(columns))
    }

    /// The time that is left, at the pace of the `seconds` since step `first`. Nothing until a later step is done.
    package static func eta(step: Int, of total: Int, seconds: Double, since first: Int) -> [String] {
        step > first ? ["ETA \(shortDuration(seconds: seconds / Double(step - first) * Double(total - step)))"] : []
    }

    /// The speed, if it is known. At the beginning of a stage it is not.
    private static func speed(_ status: RunStatus) -> [String] {
        let (rate, noun) = (status.imagesPerSecond, status.noun ?? .image)
        let images =
            rate >= 1
            ? "\(Int(rate.rounded())) \(noun.plural)/s" : String(format: "%.0f s \(noun.withArticle)", 1 / rate)
        return (rate > 0 ? [images] : []) + (status.etaSeconds.map { ["ETA \(shortDuration(seconds: $0))"] } ?? [])
    }

    private static func losses(_ status: RunStatus) -> [String] {
        status.losses.filter { $0.key.hasPrefix("loss.") }.sorted { $0.key < $1.key }
            .map { "\($0.key.dropFirst("loss.".count)) \(String(format: "%.3g", $0.value))" }
    }
}

/// Shows on standard error how far a computation of this process is. A terminal gets a bar. Elsewhere it prints a line
/// when the title changes, and every ten seconds.
package struct StepsDisplay {
    private let isTerminal = StandardError.isTerminal
    private var title = ""
    /// The first step of a computation also makes its primitives, and says nothing about the rest. So the clock starts after it.
    private var first = (step: 0, time: ContinuousClock.now)
    private var lastLine = ContinuousClock.now

    package init() {}

    /// Shows that `step` of `total` steps are done.
    package mutating func show(_ title: String, step: Int, of total: Int) {
        let now = ContinuousClock.now
        let isNew = title != self.title
        if isNew || first.step == 0 { (self.title, first) = (title, (step, now)) }
        let eta = ProgressLine.eta(step: step, of: total, seconds: (now - first.time) / .seconds(1), since: first.step)
        if isTerminal {
            StandardError.redraw(
                ProgressLine.bar(title, step: step, of: total, eta, columns: StandardError.columns - 1))
        } else if isNew || now - lastLine >= .seconds(10) {
            lastLine = now
            let line = (["\(title), step \(step)/\(total)"] + eta).joined(separator: ", ")
            StandardError.write(progress: line, title: title, step: step, of: total)
        }
    }

    package func finish() { StandardError.eraseLine() }
}

extension StandardError {
    /// Does work that has no steps to count, and says every eight seconds that it goes on.
    package static func showing<Value>(_ activity: String, while work: () throws -> Value) rethrows -> Value {
        if JSONMessage.isWanted { return try work() }
        let (ended, began) = (DispatchSemaphore(value: 0), ContinuousClock.now)
        Thread.detachNewThread {
            while ended.wait(timeout: .now() + 8) == .timedOut {
                let seconds = (ContinuousClock.now - began) / .seconds(1)
                StandardStream.error.write("still \(activity), \(shortDuration(seconds: seconds))\n")
            }
        }
        defer { ended.signal() }
        return try work()
    }
}

/// A short duration: `48s`, `2m 05s`, `3h 12m`.
package func shortDuration(seconds: Double) -> String {
    guard seconds.isFinite, seconds < 1e9 else { return "-" }
    let whole = Int(max(0, seconds).rounded())
    switch whole {
    case ..<60: return "\(whole)s"
    case ..<3600: return String(format: "%ldm %02lds", whole / 60, whole % 60)
    default: return String(format: "%ldh %02ldm", whole / 3600, whole / 60 % 60)
    }
}

/// Lines with a name and a value.
package enum Rows {
    /// The lines, with the values in one column and no line end after the last.
    package static func text(_ rows: [(name: String, value: String)]) -> String {
        let width = (rows.map(\.name.count).max() ?? 0) + 2
        return rows.map { $0.name.padding(toLength: width, withPad: " ", startingAt: 0) + $0.value }
            .joined(separator: "\n")
    }
}
