package import DMDConfiguration
package import DMDRuns
import DMDTraining
import Foundation

/// A run folder that goes away with this value.
package final class TemporaryRun: Sendable {
    package let folder = FileManager.default.temporaryDirectory.appendingPathComponent("run-\(UUID().uuidString)").path

    package init() {}

    package var layout: RunFolderLayout { RunFolderLayout(folder) }

    deinit { try? FileManager.default.removeItem(atPath: folder) }

    /// A configuration whose run is in the folder.
    package func configuration() -> RunConfiguration {
        var configuration = RunConfiguration(name: "test")
        configuration.run.folder = folder
        return configuration
    }

    /// The folder, owned by the caller.
    package func owned(fresh: Bool = false) throws -> OwnedRunFolder {
        try OwnedRunFolder(configuration: configuration(), fresh: fresh)
    }
}
