package import DMDCoordination

/// The reason why a forecast is impossible.
package enum LaunchForecastError: ErrorWithExitStatus, Sendable, Equatable, CustomStringConvertible {
    /// Kernels that the measurements do not have.
    case incompleteRates(missing: [String])

    package var exitStatus: ExitStatus { .badData }

    package var description: String {
        switch self {
        case .incompleteRates(let missing):
            "the rates lack \(missing.joined(separator: ", ")): measure them with dmd2 bench kernels --json"
        }
    }
}
