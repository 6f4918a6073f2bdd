import CDMDLinux
import Foundation

/// A program such as `mpirun`, `srun` or `torchrun`, which has started the same command as several *tasks*. Together they make one run.
package struct Launcher: Equatable, Sendable {
    package enum Kind: Sendable { case openMPI, slurm, other }

    package let kind: Kind
    /// The number of this task, from 0.
    package let task: Int, taskCount: Int
    package let spansMachines: Bool

    /// If this variable is 1, each task makes a run of its own.
    package static let ownRun = "DMD2_OWN_RUN"
    /// Variable with the path of a file that exists as long as the other tasks wait for rank 0.
    package static let waiting = "DMD2_TASKS_WAIT"

    /// Nil without a launcher. A single task of Slurm is none, since an interactive shell is one too.
    package init?(environment: [String: String] = ProcessInfo.processInfo.environment) {
        func number(_ name: String) -> Int? { environment[name].flatMap { Int($0) } }
        let signs: [(kind: Kind, task: String, count: String)] = [
            (.openMPI, "OMPI_COMM_WORLD_RANK", "OMPI_COMM_WORLD_SIZE"), (.other, "RANK", "WORLD_SIZE"),
            (.slurm, "SLURM_PROCID", "SLURM_STEP_NUM_TASKS"), (.other, "PMI_RANK", "PMI_SIZE"),
        ]
        guard environment[Self.ownRun] != "1",
            let sign = signs.first(where: { number($0.count) ?? 0 > ($0.kind == .openMPI ? 0 : 1) }),
            let task = number(sign.task), let count = number(sign.count)
        else { return nil }
        (kind, self.task, taskCount) = (sign.kind, task, count)
        spansMachines = kind == .openMPI && number("OMPI_COMM_WORLD_LOCAL_SIZE") ?? count < count
    }

    /// True if the tasks themselves become the ranks, which then nobody can restart. Otherwise the first one starts ranks as usual.
    package var lendsRanks: Bool { kind == .openMPI && taskCount > 1 }

    /// The overrides that give the run a rank for each task.
    package var settings: [String] { kind == .other ? [] : ["launch.ranks=\(taskCount)"] }

    /// A launcher binds each task to a core or a socket. But a rank may have several threads, and `--minutes` times the whole machine.
    package static func unbind() { shim_take_cores_of(getppid()) }

    /// Takes from the environment what a launcher or `MPI_Init` has put there, and what would make our mpirun a part of their job.
    package static func forget() {
        let environment = ProcessInfo.processInfo.environment
        if let nodes = environment["SLURM_STEP_NODELIST"], Self()?.kind == .slurm {
            setenv("SLURM_JOB_NODELIST", nodes, 1)
            setenv("SLURM_JOB_NUM_NODES", environment["SLURM_STEP_NUM_NODES"] ?? "1", 1)
            setenv("SLURM_CPU_BIND", "none", 1)
        }
        setenv(ownRun, "1", 1)
        guard environment["PMIX_RANK"] != nil else { return }
        let ofJob = /PMIX?_(?!MCA_)|PRTE_(?!MCA_)|OMPI_(?!MCA_|ALLOW_)|OMPI_MCA_(ess|orte_|pmix|initial_wdir)/
        for name in environment.keys where name.starts(with: ofJob) { unsetenv(name) }
    }
}
