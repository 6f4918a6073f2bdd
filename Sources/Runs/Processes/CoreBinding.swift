import DMDFiles
import Foundation

/// OpenMP's variables that bind threads to cores, which job scripts often set.
///
/// With one of them, libgomp binds the main thread of a program to the first core as soon as it is loaded. All ranks of a machine would
/// share this core, and count no others.
package enum CoreBinding {
    private static let variables = ["OMP_PROC_BIND", "OMP_PLACES", "GOMP_CPU_AFFINITY"]

    /// Keeps the variables from the programs that this one starts. Call this before there are other threads.
    package static func switchOff() { for name in variables { unsetenv(name) } }

    /// A warning if this program seems to have inherited such a binding, as from a Python that has imported PyTorch.
    ///
    /// It is not undone, because it looks the same as a limit that somebody has set with `taskset`.
    package static func warning(
        environment: [String: String] = ProcessInfo.processInfo.environment, ownCores: Int = ThisMachine.coreCount,
        groupCores: Int = ThisMachine.groupCoreCount
    ) -> String? {
        let names = variables.filter { environment[$0] != nil }.listed()
        let jobCores = min(groupCores, environment["SLURM_CPUS_ON_NODE"].flatMap { Int($0) } ?? .max)
        guard !names.isEmpty, environment["OMP_PROC_BIND"]?.lowercased() != "false", ownCores < jobCores else {
            return nil
        }
        return
            "warning: only \(ownCores) of \(jobCores) cores can be used, probably because \(names) bound the program that started "
            + "dmd2; unset \(names) before you start that program"
    }
}
