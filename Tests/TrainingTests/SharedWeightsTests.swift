import DMDCommunication
import DMDJobs
import DMDRuns
import DMDTensors
import DMDTrainingTestSupport
import Foundation
import Logging
import Testing

@testable import DMDTraining

struct SharedWeightsTests {
    /// The weights of a rank after it was offered shared memory.
    private struct Outcome: Sendable {
        var hash: String
        /// The mapped file in which the weights lie, as the system names it; nil for memory of the process.
        var file: String?
    }

    /// Shares weights among ranks on these machines; each rank begins with weights of its seed.
    private static func share(nodes: [String], seeds: [UInt64]) throws -> [Outcome] {
        let configuration = TinyRun().configuration
        return try InProcessCommunicator.run(rankCount: nodes.count) { communicator in
            let worker = Worker(
                configuration.job, communicator: communicator, control: UnheardRank(launchNumber: 1),
                nodeName: nodes[communicator.rank], printsWeightsHash: false,
                logger: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }
            ) { _ in }
            var layout = ParameterLayout()
            _ = layout.add("weight", [300, 7], .normal(deviation: 1))
            let shared = try worker.sharedOnMachine(NetworkWeights(layout, seed: seeds[communicator.rank]))
            let file = try mappedFile(at: UInt(bitPattern: shared.values.pointer))
            // The others look before this one's mapping goes.
            try communicator.barrier()
            return Outcome(hash: shared.sha256, file: file)
        }
    }

    /// Device, inode and name of the file that is mapped at an address, from lines such as
    /// `7f0c-7f0d r--s 00000000 00:01 1043 /memfd:dmd2 (deleted)`.
    private static func mappedFile(at address: UInt) throws -> String? {
        // A file without a length, of which `String(contentsOfFile:)` reads the first page only.
        let maps = try FileHandle(forReadingFrom: URL(filePath: "/proc/self/maps")).readToEnd() ?? Data()
        for line in String(decoding: maps, as: UTF8.self).split(separator: "\n") {
            let fields = line.split(separator: " ", maxSplits: 5)
            let range = fields[0].split(separator: "-").compactMap { UInt($0, radix: 16) }
            guard range.count == 2, (range[0]..<range[1]).contains(address) else { continue }
            return fields.count == 6 && fields[5].contains("memfd") ? "\(fields[3]) \(fields[4])" : nil
        }
        return nil
    }

    @Test("The ranks of a machine share one memory for frozen weights, and a lone rank keeps its own")
    func sharing() throws {
        let outcomes = try Self.share(nodes: ["a", "b", "a", "b", "b", "c"], seeds: [1, 1, 1, 1, 1, 1])
        #expect(Set(outcomes.map(\.hash)).count == 1)
        let files = outcomes.map(\.file)
        #expect(files[0] != nil && files[0] == files[2])
        #expect(files[1] != nil && files[1] == files[3] && files[1] == files[4] && files[1] != files[0])
        #expect(files[5] == nil)
    }

    @Test("A rank keeps its own weights if the shared ones differ")
    func differing() throws {
        let outcomes = try Self.share(nodes: ["a", "a", "a"], seeds: [1, 2, 1])
        #expect(outcomes[0].hash == outcomes[2].hash && outcomes[0].hash != outcomes[1].hash)
        #expect(outcomes[0].file != nil && outcomes[0].file == outcomes[2].file && outcomes[1].file == nil)
    }
}
