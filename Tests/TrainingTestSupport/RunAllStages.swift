import DMDCommunication
package import DMDConfiguration
import DMDCoordination
import DMDJobs
package import DMDRuns
import DMDTraining
import Logging

/// Runs all stages, or those up to `last`, with that many threads as ranks, scheduled by rank 0. Returns what rank 0 announces:
/// the hashes of the weights.
package func runAllStages(
    _ configuration: RunConfiguration, ranks: Int = 1, upTo last: RunStage? = nil
) throws -> [String] {
    try InProcessCommunicator.run(rankCount: ranks) { communicator in
        let lead =
            communicator.rank == 0
            ? try InProcessControl(owning: OwnedRunFolder(configuration: configuration, fresh: false), rankCount: ranks)
            : nil
        let launchNumber = try communicator.broadcast(value: lead?.launchNumber ?? 0)
        let control: any ControlLink = lead ?? UnheardRank(launchNumber: launchNumber)
        var (lines, cut) = ([String](), configuration)
        let cuts = try BatchCuts(&cut, communicator)
        let worker = Worker(
            cut.job, cuts: cuts, communicator: communicator, control: control, printsWeightsHash: true,
            upTo: last, logger: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }
        ) { lines.append($0) }
        _ = try worker.run()
        return lines
    }[0]
}
