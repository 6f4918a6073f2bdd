import DMDCoordination
import DMDPages
import DMDRuns
import Foundation

/// Serves the run's pages over HTTP. The coordinator's loop gives it observations, and never waits for a reader.
final class StatusServer: Sendable {
    /// The address that was taken, such as `http://127.0.0.1:9464`.
    let address: String
    /// The newest observation, left by one thread and read by another.
    private let newest: WaitableLock<RunObservation?>

    /// Listens at an endpoint from here on, until the program ends. Throws a `CommandFailure` if it cannot.
    init(endpoint: HTTPEndpoint, pages: StatusPages) throws {
        let newest = WaitableLock<RunObservation?>(nil)
        do {
            let server = try HTTPServer(host: endpoint.host, port: endpoint.port) { request, exchange in
                let observation = newest.withLock { $0 }
                exchange.answer(pages.answer(to: request, observation: observation, at: monotonicSeconds()))
            }
            address = "http://\(endpoint.host):\(server.port)"
        } catch {
            throw CommandFailure(
                .unavailable,
                "coordinator.httpEndpoint \(endpoint): cannot listen there (\(error)); use another port, such as "
                    + "\(endpoint.host):*, or leave it out")
        }
        self.newest = newest
    }

    /// Shows this from now on.
    func show(_ observation: RunObservation) { newest.withLock { $0 = observation } }
}
