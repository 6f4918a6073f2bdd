import DMDCoordination
import DMDDatasets
import DMDEvaluation
import DMDFiles
import DMDRuns
import DMDTraining
import Testing

struct ExitStatusTests {
    @Test("Every error that a person can cause has its documented exit status")
    func statuses() {
        let expected: [(any Error, DMDCoordination.ExitStatus)] = [
            (ConfigurationError.unreadable(path: "a", reason: "b"), .inputMissing),
            (ConfigurationError.faulty([]), .badConfiguration),
            (DatasetError.unreadable(path: "a", reason: "b"), .inputMissing),
            (DatasetError.truncatedFile(source: "a", byteCount: 1), .badData),
            (DatasetError.labelsNotNamed(source: "a"), .badConfiguration),
            (DatasetError.countsDiffer(first: "a", firstCount: 1, second: "b", secondCount: 2), .badData),
            (EvaluationError.tooFewSamples(count: 1, needed: 2, features: 1), .badConfiguration),
            (EvaluationError.featuresNotFinite, .badData),
            (CheckpointError.locked(path: "a", owner: "b"), .runFolderUnusable),
            (CheckpointError.damaged(path: "a", reason: "b"), .badData),
            (MessagingError.portInUse("a"), .unavailable),
            (RunFolderError.otherSettings(folder: "a", differences: []), .runFolderUnusable),
            (ControlError.coordinatorLost(endpoint: "a", seconds: 60), .stoppedResumable),
        ]
        for (error, status) in expected { #expect(DMDCoordination.ExitStatus(for: error) == status, "\(error)") }
    }

    @Test("Unknown errors have no exit status")
    func unknown() {
        struct Surprise: Error {}
        #expect(DMDCoordination.ExitStatus(for: Surprise()) == nil)
    }
}
