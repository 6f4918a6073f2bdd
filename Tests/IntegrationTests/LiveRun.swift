import DMDCoordination
import DMDRuns
import Foundation

/// A run under a coordinator, as a test looks at it from outside.
struct LiveRun {
    let folder: String

    /// Returns the coordinator's status, or nil if no coordinator answers.
    func status() throws -> RunStatus? {
        guard let address = address(), let keys = try? address.keys(for: .status) else { return nil }
        let answer: ServerMessage
        do {
            answer = try ControlClient(connectingTo: address.endpoint, keys: keys).request(
                ClientMessage.control(request: .status), expecting: ServerMessage.self, timeoutMilliseconds: 500)
        } catch MessagingError.noAnswer {
            return nil
        }
        guard case .control(.status(let run)) = answer else { return nil }
        return run
    }

    /// Returns the address that the coordinator has written down, or nil if there is none.
    func address() -> CoordinatorAddress? {
        FileManager.default.contents(atPath: "\(folder)/coordinator.json").flatMap {
            try? JSONDecoder().decode(CoordinatorAddress.self, from: $0)
        }
    }

    /// Waits until a step of a stage is granted, and returns the status then.
    ///
    /// Grants are in the journal at once; the steps a rank has completed are only known once a second.
    func reach(_ stage: String, step: Int) async throws -> RunStatus {
        try await eventually("step \(step) of \(stage)") { isGranted(stage, step: step) ? try status() : nil }
    }

    func isGranted(_ stage: String, step: Int) -> Bool {
        // The journal does not exist until the run has begun.
        ((try? journal().plans()) ?? []).contains { $0.window.stage == stage && $0.window.endStep > step }
    }

    func journal() throws -> Journal { try Journal.reading(path: "\(folder)/journal.sqlite") }
}
