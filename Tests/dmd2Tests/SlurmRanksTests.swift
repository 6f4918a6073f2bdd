import DMDCoordination
import Testing

@testable import dmd2

struct SlurmRanksTests {
    private let nodes = (1...8).map { HostSlots(name: "n\($0)", slots: 16) }

    @Test("A run with all tasks of a Slurm job gets the ranks that a host file of its nodes would give")
    func allTasks() {
        let settings = RunCommand.settings(forSlurmJob: nodes, after: ["launch.ranks=128"])
        #expect(settings == ["launch.ranks=126", "launch.grows=true"])
    }

    @Test(
        "Other ranks, or other hosts, stay as the user has set them",
        arguments: [
            [], ["launch.ranks=64"], ["launch.ranks=128", "launch.grows=false"],
            ["launch.hostFile=h", "launch.ranks=128"],
        ])
    func ownChoice(given: [String]) { #expect(RunCommand.settings(forSlurmJob: nodes, after: given).isEmpty) }
}
