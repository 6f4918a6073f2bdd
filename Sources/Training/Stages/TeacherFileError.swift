package import DMDCoordination
package import DMDFiles
package import DMDPublished

/// Why the teacher that `teacher.weights` names cannot be used.
package enum TeacherFileError: ErrorWithExitStatus, Equatable {
    /// The file cannot be read, is damaged, or holds another network's weights.
    case unusable(CheckpointError)
    /// The same for a folder.
    case unusableFolder(ModelFolderError)
    /// The run was begun with another file.
    case other(path: String, sha256: String, wanted: String)

    package var exitStatus: ExitStatus {
        switch self {
        case .unusable(.system): .inputMissing
        case .unusable(.mismatch): .badConfiguration
        case .unusable: .badData
        case .unusableFolder(let error): error.exitStatus
        case .other: .runFolderUnusable
        }
    }

    /// One line: what failed, where, and what to do next.
    package var description: String {
        switch self {
        case .unusable(.system(_, let path, let reason)):
            "teacher.weights: \(path) cannot be read: \(reason); correct the path, or leave the key out to train a teacher"
        case .unusable(.mismatch(let path, let reason)):
            "teacher.weights: \(path) does not fit this network: \(reason); use the data.* and network.* keys it was "
                + "trained with"
        case .unusable(.damaged(let path, let reason)):
            "teacher.weights: \(path) is not a valid safetensors file: \(reason); use a file that dmd2 checkpoint export or "
                + "\(ShippedScript.convertEDMPickle.command) has written"
        case .unusable(let error):
            "teacher.weights: \(error)"
        case .unusableFolder(let error):
            "teacher.weights: \(error)"
        case .other(let path, let sha256, let wanted):
            "teacher.weights: \(path) has SHA-256 \(sha256), but teacher.weightsSHA256 is \(wanted): restore the original "
                + "file, or start over with --fresh"
        }
    }
}
