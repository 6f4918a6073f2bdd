package import DMDCoordination
import DMDFiles
import Foundation

/// A run folder that cannot be used.
package struct RunFolderError: ErrorWithExitStatus, Equatable {
    package let description: String
    package var exitStatus: ExitStatus { .runFolderUnusable }

    /// It holds a run with other settings. `hasTeacher` is true if a run with the new settings could use its teacher.
    package static func otherSettings(folder: String, differences: [String], hasTeacher: Bool = false) -> Self {
        let keeping =
            "; to keep its teacher, type dmd2 checkpoint export \(folder.pathForShell) --role teacher --output teacher.safetensors, "
            + "and add --set teacher.weights=teacher.safetensors to a run in another folder"
        return Self(
            description:
                "\(folder) has a run with other settings (\(differences.joined(separator: "; "))): restore them, "
                + "set another run.folder, or start over with --fresh" + (hasTeacher ? keeping : ""))
    }

    package static func changedFile(folder: String, path: String) -> Self {
        Self(
            description:
                "\(path) has changed since the run in \(folder) began; restore the original file, or start over "
                + "with --fresh")
    }

    static func foreignFiles(folder: String, names: [String]) -> Self {
        Self(
            description:
                "\(folder) holds no run, but files that a run would replace (\(names.listed(most: 3))); move them, or set "
                + "another run.folder")
    }

    static func overtaken(folder: String) -> Self {
        Self(description: "another command has used \(folder) while this one was starting; set another run.folder")
    }

    package static func unusable(folder: String, reason: String) -> Self {
        Self(description: "\(folder) cannot be used as the run folder: \(reason)")
    }

    static func nodeFolderUnusable(folder: String, reason: String) -> Self {
        Self(description: "\(folder) cannot be used as checkpoints.nodeFolder: \(reason)")
    }
}
