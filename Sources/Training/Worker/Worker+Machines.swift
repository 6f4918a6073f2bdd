import DMDCommunication
import DMDConfiguration
import DMDCoordination
import DMDKernels
import DMDRuns
import DMDTensors
import Foundation
import Glibc
import Logging

extension Worker {
    /// True if a file that another machine has written shows within ten seconds.
    package static func sees(_ path: String) -> Bool {
        for _ in 0..<10 where !FileManager.default.fileExists(atPath: path) { Thread.sleep(forTimeInterval: 1) }
        return FileManager.default.fileExists(atPath: path)
    }

    /// Checks that all machines see the same run folder, because a checkpoint needs the files of all ranks. Collective.
    /// Throws `folderNotShared` on all ranks.
    func checkFolderIsShared() throws {
        guard communicator.size > 1 else { return }
        // NFS clients cache lookups, so the name must be new.
        let mark = lead == nil ? "" : ".\(UUID().uuidString)"
        // If nothing can be written, the first save says so.
        let isWritten = lead != nil && FileManager.default.createFile(atPath: "\(folder.path)/\(mark)", contents: nil)
        let name = try communicator.broadcast(value: isWritten ? mark : "")
        guard !name.isEmpty else { return }
        let path = "\(folder.path)/\(name)"
        defer { if isWritten { try? FileManager.default.removeItem(atPath: path) } }
        let blind = Set(try communicator.allGather(value: Self.sees(path) ? [] : [nodeName]).joined())
        guard !blind.isEmpty else { return }
        throw WorkerError.folderNotShared(
            folder.path, by: blind.sorted().joined(separator: ", "), writtenOn: try machines().names[0])
    }

    /// Collective.
    func machines() throws -> Machines { Machines(names: try communicator.allGather(value: nodeName)) }

    /// Says what carries the data between the machines, and warns if they have something faster. Collective.
    func reportTransport() throws {
        guard let transport = Transport.ofProcess, try machines().ranks.count > 1 else { return }
        for note in Note.summaryAndWarnings(Transport.report(try communicator.gather(value: transport))) {
            try lead?.notice(note.text, isRoutine: note.isRoutine)
        }
    }

    /// The same weights, frozen, in memory that the ranks of a machine share. Collective.
    ///
    /// The first rank of a machine copies its weights into a file in memory. Every rank compares the file with its own
    /// weights. It keeps its own copy if they differ, or if it cannot open the file.
    func sharedOnMachine(_ weights: NetworkWeights) throws -> NetworkWeights {
        guard communicator.size > 1, weights.values.count > 0 else { return weights }
        let machines = try machines()
        let leader = machines.leader(of: communicator.rank)
        let isOffering = leader == communicator.rank && machines.names.count { $0 == nodeName } > 1
        let file = isOffering ? MemoryFile(holding: weights.values) : nil
        let path = try communicator.allGather(value: file?.path ?? "")[leader]
        let storage = Storage(mapping: path, count: weights.values.count)
        // The file has its name until every rank has opened it.
        try withExtendedLifetime(file) { try communicator.barrier() }
        guard let storage, memcmp(storage.pointer, weights.values.pointer, weights.values.count * 4) == 0 else {
            return weights
        }
        return NetworkWeights(
            weights.layout, precision: weights.precision,
            values: Tensor(storage, offset: 0, shape: weights.values.shape))
    }

    /// Logs the place of this rank, once at its start. Too few cores for its threads is the most common cause of a slow run.
    func reportPlacement(_ precision: PrecisionConfiguration) {
        let (rank, ranks, threads) = (communicator.rank, communicator.size, configuration.launch.threadsPerRank)
        let roles = [("teacher", precision.teacher), ("student", precision.student), ("critic", precision.critic)]
            .map { "\($0) \($1.rawValue)" }.joined(separator: ", ")
        let place = "rank \(rank) of \(ranks) on \(ProcessInfo.processInfo.hostName)"
        logger.info("\(place): \(threads) threads, may run on cores \(allowedCores), \(Processor.builtFor); \(roles)")
    }

    /// The cores the process may run on, as the kernel lists them: `0-1,4`.
    private var allowedCores: String {
        let key = "Cpus_allowed_list:"
        let status = (try? String(contentsOfFile: "/proc/self/status", encoding: .utf8)) ?? ""
        guard let line = status.split(separator: "\n").first(where: { $0.hasPrefix(key) }) else { return "unknown" }
        return line.dropFirst(key.count).trimmingCharacters(in: .whitespaces)
    }
}
