import DMDConfiguration
import DMDEvaluation
import DMDFiles
import DMDRuns
import Foundation

/// `report.html` of a run that still trains, with its curves so far.
struct ProgressPage {
    private let job: Job
    private var dueAtSeconds = monotonicSeconds() + 10

    init(_ job: Job) { self.job = job }

    /// All ranks wait for it, so it takes at most 0.2% of the time. Training can do without, so a failure is ignored.
    mutating func write(at step: Int, of stage: String, isLast: Bool) {
        let (start, run) = (monotonicSeconds(), job.kind.configuration.run)
        guard isLast || start >= dueAtSeconds else { return }
        defer { dueAtSeconds = monotonicSeconds() + max(30, 500 * (monotonicSeconds() - start)) }
        let folder = RunFolderLayout(run.folder)
        guard let curves = try? ReportCurves.curves(Journal.reading(path: folder.journal)) else { return }
        var contents = ReportContents(
            title: "\(run.name): \(isLast ? "stopped" : "training") at step \(step) of \(stage)", runName: run.name,
            configuration: job.kind.configuration.yaml)
        contents.curves = curves
        contents.privacyNote = "These are the curves so far. Samples and the verdict follow when the run has ended."
        try? AtomicFile.write(Report.html(contents), to: folder.report)
    }
}
