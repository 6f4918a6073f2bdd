package import DMDCoordination
package import DMDDatasets
package import DMDEvaluation
package import DMDFiles
import DMDPublished

extension DatasetError: ErrorWithExitStatus {
    package var exitStatus: ExitStatus {
        switch self {
        case .unreadable: .inputMissing
        case .unwritable: .unavailable
        // The storage may be back at the next launch.
        case .readFailed: .unexpectedFailure
        case .labelsNotNamed, .noArray, .severalArrays: .badConfiguration
        case .unknownKind, .empty, .wrongColumnCount, .badValue, .notIDX, .truncatedFile,
            .corruptFile, .excess, .countsDiffer, .labelOutOfRange, .notTar, .notText, .noPictures, .noPrompts, .notCSV,
            .notJSON,
            .missingText,
            .badPicture, .badPictures, .badArray, .unusable, .noLayers:
            .badData
        }
    }
}

extension EvaluationError: ErrorWithExitStatus {
    package var exitStatus: ExitStatus {
        switch self {
        case .tooFewSamples: .badConfiguration
        case .featuresNotFinite: .badData
        }
    }
}

extension PictureError: ErrorWithExitStatus {
    package var exitStatus: ExitStatus { .unexpectedFailure }
}

extension ModelFolderError: ErrorWithExitStatus {
    package var exitStatus: ExitStatus {
        switch self {
        case .notModel, .notInCache, .missing, .noScheduler: .inputMissing
        case .damaged, .notFinite, .notDownloaded, .noClass: .badData
        case .mismatch, .unsupported, .pickled, .inParts, .otherForm: .badConfiguration
        }
    }
}
