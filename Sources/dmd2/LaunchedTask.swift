import ArgumentParser
import DMDFiles
import DMDRuns
import Foundation

extension Launcher {
    /// Calls `body` in the first task, with the overrides for its run. The other tasks become ranks of that run, or end.
    static func inFirstTask(_ body: (_ settings: [String]) async throws -> Int32) async throws -> Int32 {
        guard let launcher = Self() else { return try await body([]) }
        unbind()
        guard launcher.lendsRanks else {
            if launcher.task == 1 {
                StandardError.write(
                    line: "the first of these \(launcher.taskCount) tasks starts the run, and the others end; "
                        + "for a run in each, set \(ownRun)=1")
            }
            forget()
            return launcher.task == 0 ? try await body(launcher.settings) : 0
        }
        if launcher.task > 0 { try Installation.become("dmd2-worker", arguments: []) }
        let mark = NSTemporaryDirectory() + "/dmd2-tasks-\(UUID().uuidString)"
        try AtomicFile.write("", to: mark)
        setenv(waiting, mark, 1)
        defer {
            // No rank 0 has come. Without a coordinator, it sends the others home.
            if DurableFolder.isFile(mark), let worker = try? Installation.program("dmd2-worker") {
                try? Process.run(URL(fileURLWithPath: worker), arguments: []).waitUntilExit()
            }
        }
        return try await body(launcher.settings)
    }
}
