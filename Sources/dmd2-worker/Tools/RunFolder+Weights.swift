import DMDConfiguration
import DMDCoordination
import DMDDiffusion
import DMDExport
import DMDFiles
import DMDJobs
import DMDRuns
import DMDTraining
import Foundation

// What the commands that use a run's networks take from its folder.
extension RunFolder {
    /// The configuration that the run has recorded.
    ///
    /// Throws: a `CommandFailure` if the folder is not that of a run.
    func configuration() throws -> RunConfiguration {
        guard layout.holdsRun else {
            if DurableFolder.isFile(layout.journal) { throw StudentParts(layout).failure(of: layout.configuration) }
            throw CommandFailure(
                .inputMissing,
                "\(path) is neither the folder of a run nor of Stable Diffusion; name one of these, or a file of weights"
            )
        }
        return try RunConfiguration(ofRunIn: path)
    }

    /// The weights that a command draws with. It repeats what the evaluation has found about copies.
    func weightsToSample(of role: ExportedRole, step: Int?, values: ExportedValues?, _ configuration: RunConfiguration)
        throws -> WeightsExport
    {
        let checkpoint = try checkpoint(of: role, step: step, configuration)
        if let finding = try findingOfCopies(by: role) { warn("\(finding); do not pass its samples on as synthetic") }
        return try WeightsExport(checkpoint, role: role, values: values, configuration: configuration)
    }

    /// The finding of the evaluation that a network copies training examples; nil if it has made none.
    func findingOfCopies(by role: ExportedRole) throws -> String? {
        guard let json = FileManager.default.contents(atPath: layout.evaluation) else { return nil }
        guard let evaluation = try? JSONSerialization.jsonObject(with: json) as? [String: Any] else {
            throw CommandFailure(
                .badData,
                "\(layout.evaluation) is damaged, and says whether the student copies training examples; continue the run, which writes it again"
            )
        }
        let sections = [role.rawValue] + (role == .student ? ["verdict"] : [])
        let copies = sections.compactMap { (evaluation[$0] as? [String: Any])?["copies"] as? [String: Any] }
        guard let share = copies.first(where: { $0["found"] as? Bool == true })?["share"] as? NSNumber else {
            return nil
        }
        return
            "the \(role) copies training examples: \(Int((100 * share.doubleValue).rounded()))% of its samples lie next to one"
    }

    func warn(_ text: String) { StandardError.write(line: "warning: " + text) }

    /// The checkpoint with a network: the newest intact one, or that of a step. It warns if the newest is not the end of the training.
    ///
    /// Throws: a `CommandFailure` if the checkpoint is missing or damaged, or if the run has lost something that its samples depend on.
    func checkpoint(of role: ExportedRole, step: Int?, _ configuration: RunConfiguration) throws -> Checkpoint {
        let checkpoint = try intactCheckpoint(of: role, step: step, configuration)
        try configuration.checkParts(of: checkpoint)
        return checkpoint
    }

    private func intactCheckpoint(of role: ExportedRole, step: Int?, _ configuration: RunConfiguration) throws
        -> Checkpoint
    {
        if role == .teacher, configuration.teacher.isGiven {
            throw CommandFailure(
                .inputMissing, "\(path): this run did not train its teacher; use \(configuration.teacher.weights)")
        }
        let store = layout.checkpoints(of: role.stage)
        guard try !store.publishedSteps().isEmpty else {
            let elsewhere = try layout.nodeCheckpoints(of: role.stage).publishedSteps()
            let hint =
                elsewhere.isEmpty
                ? "; dmd2 status \(path.pathForShell) says how the run is doing"
                : " in the run folder, only on the ranks' own disks; save one with dmd2 checkpoint now"
            throw CommandFailure(.inputMissing, "\(path): no checkpoint of \(role.stage)\(hint)")
        }
        guard let step else {
            let search = try store.newestVerified(settingAside: false)
            guard let found = search.found else {
                throw CommandFailure(
                    .badData, "\(path): no checkpoint of \(role.stage) can be used; dmd2 checkpoint verify says why")
            }
            let doubts = search.rejected.map(\.description)
            if let doubt = doubts.first
                ?? (found.isIntermediate ? "\(path) has no checkpoint from the end of \(role.stage)" : nil)
            {
                warn("\(doubt); this is the earlier \(role) of step \(found.manifest.step), which no report describes")
            }
            return found
        }
        switch try store.judge(namedStep: step) {
        case .sound(let checkpoint): return checkpoint
        case .rejected(let rejected): throw CommandFailure(.badData, rejected.description)
        }
    }
}
