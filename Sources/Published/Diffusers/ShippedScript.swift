import DMDFiles
import Foundation

/// A script that comes with the programs, for messages that tell people to run it.
package enum ShippedScript: String, Sendable {
    case convertModel = "convert-model"
    case convertCheckpoint = "convert_checkpoint.py"
    case convertEDMPickle = "convert-edm-pickle.py"

    /// Its path for a shell: in the package or the checkout of the running program, or else where Debian's package has it.
    package var command: String {
        let folders = sequence(first: Bundle.main.bundleURL) { $0.path == "/" ? nil : $0.deletingLastPathComponent() }
        let paths = folders.flatMap { folder in
            ["share/dmd2/scripts", "scripts"].map { folder.appending(path: "\($0)/\(rawValue)").path }
        }
        return (paths.first(where: FileManager.default.fileExists) ?? "/usr/share/dmd2/scripts/\(rawValue)").forShell
    }
}
