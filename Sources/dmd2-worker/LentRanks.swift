import DMDCommunication
import DMDCoordination
import DMDRuns
import DMDTraining
import Foundation

/// The tasks of somebody's mpirun as the ranks of a run.
///
/// The first task runs `dmd2 run` as usual, but its coordinator starts only rank 0, which joins MPI in that task's place. The others
/// have waited since their start, and get from rank 0 what our own mpirun would have given them.
struct LentRanks {
    let communicator: MPICommunicator
    let arguments: [String]

    private struct Order: Codable, Sendable {
        let arguments: [String], variables: [String: String]
    }

    /// Nil if this process is no such rank. Ends it if the run does not begin.
    init?() throws {
        let environment = ProcessInfo.processInfo.environment
        guard let launcher = Launcher(), launcher.lendsRanks,
            launcher.task > 0 || environment[Launcher.waiting] != nil
        else { return nil }
        TerminationSignals.ignore()
        Launcher.unbind()
        if let mark = environment[Launcher.waiting] { unlink(mark) }
        for (name, value) in MPIProgram.withoutSingleCopy { setenv("OMPI_MCA_\(name)", value, 0) }
        if launcher.spansMachines {
            for (name, value) in MPINetwork.variablesWithoutBridges() { setenv(name, value, 0) }
        }
        communicator = try MPICommunicator()
        guard communicator.size == launcher.taskCount else {
            let library = MPICommunicator.libraryVersion.prefix { $0 != "," }
            let own = (try? Installation.program("mpirun")) ?? "the mpirun of that version"
            throw CommandFailure(.unavailable, "this mpirun does not fit the programs' \(library); use \(own)")
        }
        let names = [ControlEnvironment.endpoint, ControlEnvironment.launchNumber]
        let order = try communicator.broadcast(
            value: Order(
                arguments: Array(CommandLine.arguments.dropFirst()),
                variables: environment.filter { names.contains($0.key) }))
        guard !order.variables.isEmpty else {
            try communicator.finish()
            endProcess(0)
        }
        for (name, value) in order.variables { setenv(name, value, 1) }
        arguments = order.arguments
    }
}
