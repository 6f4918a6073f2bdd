import ArgumentParser
import DMDConfiguration
import DMDCoordination
import DMDKernels
import DMDRuns
import DMDTraining
import Foundation

/// Checks what a run depends on, before it begins.
struct DoctorCommand: ParsableCommand {
    static let configuration = ToolDescription.doctor.configuration(
        discussion:
            "It prints a line for each check and writes nothing. The exit code is 78 if a check fails.")

    @Argument(
        help:
            "A configuration file, a name that dmd2 config lists, or a run folder. Default: check only the installation."
    )
    var config: String?

    @OptionGroup var overrides: ConfigurationOverrides
    @OptionGroup var format: BenchmarkFormat

    func run() throws {
        var findings: [Finding] = []
        try examine { finding in
            findings.append(finding)
            // Checks may take a while, so each result is shown at once.
            guard !format.json else { return }
            print(FindingLine.text(finding))
        }
        if format.json { print(try BenchmarkFormat.line(findings)) }
        let failed = findings.filter { $0.outcome == .failed }.map(\.name)
        guard failed.isEmpty else {
            throw CommandFailure(
                .badConfiguration,
                "\(failed.count) of \(findings.count) checks failed: \(failed.joined(separator: ", "))")
        }
    }

    private func examine(_ report: (Finding) -> Void) throws {
        guard let config else {
            let standard = try RunConfiguration.parse(
                yaml: "run: {name: doctor}", fileName: "", overrides: overrides.assignments)
            for finding in [BuildCheck.finding, LaunchCheck(standard).mpirun] { report(finding) }
            return
        }
        let configuration = try RunConfiguration.load(path: config, overrides: overrides.assignments)
        ThreadPool.configure(threadCount: configuration.launch.threadsOfTool)
        Doctor(configuration).examine(report)
    }
}

/// A finding of `dmd2 doctor` on one line.
enum FindingLine {
    /// `ok       labels             1,797 images …`, and the advice after a dash.
    static func text(_ finding: Finding) -> String {
        let outcome = finding.outcome == .failed ? "FAILED" : finding.outcome.rawValue
        let head = padded(outcome, to: 9) + padded(finding.name, to: 19)
        return head + finding.measured + (finding.advice.map { " – \($0)" } ?? "")
    }

    private static func padded(_ text: String, to width: Int) -> String {
        text + String(repeating: " ", count: max(1, width - text.count))
    }
}
