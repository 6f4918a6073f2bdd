package import DMDCoordination
package import DMDFiles
import Foundation

/// The job of a batch system or of Kubernetes, which starts the same command again after an interruption. Only its first start
/// may begin a run anew.
package struct BatchJob {
    private let name: String
    /// False if this is known to be its first start. A job's script may well use `--fresh` twice.
    private let mayBeRepeated: Bool

    /// Nil outside of a job.
    package init?(environment: [String: String] = ProcessInfo.processInfo.environment) {
        if let given = environment["DMD2_JOB"], !given.isEmpty {
            (name, mayBeRepeated) = (given, true)
        } else if let number = environment["SLURM_JOB_ID"] {
            (name, mayBeRepeated) = ("Slurm \(number)", environment["SLURM_RESTART_COUNT", default: "0"] != "0")
        } else {
            return nil
        }
    }

    /// The nodes of the Slurm job, with a slot for each task. Empty outside of one.
    package static func slurmHosts() throws -> [HostSlots] {
        let environment = ProcessInfo.processInfo.environment
        do {
            return try HostListParser.slurmHosts(
                nodeList: environment["SLURM_JOB_NODELIST"] ?? "",
                tasksPerNode: environment["SLURM_TASKS_PER_NODE"] ?? "")
        } catch {
            throw CommandFailure(.badConfiguration, "SLURM_JOB_NODELIST: \(error)")
        }
    }

    /// True if an earlier start of this job has begun the run in a folder.
    package func hasBegun(_ layout: RunFolderLayout) -> Bool {
        mayBeRepeated && FileManager.default.contents(atPath: layout.job) == Data(name.utf8)
    }

    package func noteBeginning(_ layout: RunFolderLayout) throws(CheckpointError) {
        try AtomicFile.write(name, to: layout.job)
    }
}
