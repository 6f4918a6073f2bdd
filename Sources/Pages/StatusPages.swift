package import DMDCoordination
import DMDRuns

/// Answers requests for the coordinator's HTTP pages. It has no socket of its own.
package struct StatusPages: Sendable {
    private let token: String?

    /// Pages for everybody, or for those who send `Authorization: Bearer TOKEN`.
    package init(token: String?) { self.token = token }

    /// Answers a request. `observation` is the newest one, or nil if the coordinator's loop has not begun.
    ///
    /// `/healthz` and `/readyz` need no token, because the programs that ask for them have none. They show nothing
    /// else.
    package func answer(to request: HTTPRequest, observation: RunObservation?, at now: Double) -> HTTPAnswer {
        let path = request.path?.count == 1 ? request.path?.first : nil
        guard let path, ["healthz", "readyz", "metrics", "status"].contains(path) else {
            return .text(404, "no such page; there are /metrics, /status, /healthz and /readyz")
        }
        if let refusal = request.refusal(allowing: ["GET"]) { return refusal }
        switch path {
        case "healthz": return verdict(observation.map { $0.illness(at: now) } ?? "starting")
        case "readyz": return verdict(observation.map { $0.unreadiness(at: now) } ?? "starting")
        default:
            guard isAllowed(request.headers["authorization"]) else {
                return .text(
                    401, "send the token of coordinator.httpToken, as Authorization: Bearer TOKEN",
                    headers: [("WWW-Authenticate", "Bearer")])
            }
            guard let observation else { return verdict("starting") }
            return path == "metrics"
                ? page(PrometheusText.contentType, PrometheusText(observation).text) : status(observation)
        }
    }

    /// Only the newest observation is of use, so nobody may store a page.
    private func page(_ contentType: String, _ text: String) -> HTTPAnswer {
        HTTPAnswer(
            200, headers: [("Content-Type", contentType), ("Cache-Control", "no-store")], body: Array(text.utf8))
    }

    private func verdict(_ problem: String?) -> HTTPAnswer {
        problem.map { .text(503, $0, headers: [("Retry-After", "1")]) } ?? page("text/plain; charset=utf-8", "ok\n")
    }

    private func status(_ observation: RunObservation) -> HTTPAnswer {
        do {
            let json = String(decoding: try WireFormat.encode(observation.status), as: UTF8.self)
            return page("application/json", json + "\n")
        } catch {
            return .text(500, "\(error)")
        }
    }

    /// Takes equally long wherever the first wrong byte is, so that nobody can find the token by measuring times.
    private func isAllowed(_ authorization: String?) -> Bool {
        guard let token else { return true }
        let words = (authorization ?? "").split(separator: " ", maxSplits: 1)
        guard words.count == 2, words[0].lowercased() == "bearer" else { return false }
        let (expected, given) = (Array(token.utf8), Array(words[1].utf8))
        guard expected.count == given.count else { return false }
        return zip(expected, given).reduce(UInt8(0)) { $0 | ($1.0 ^ $1.1) } == 0
    }
}

/// The state of a run at one moment, from the coordinator's loop. The HTTP pages show it.
package struct RunObservation: Sendable {
    /// The coordinator's loop counts as stuck if its last observation is older than this, seconds.
    package static let patienceSeconds = 10.0

    package var status: RunStatus
    package var counters: RunCounters
    package var journalBytes: Int
    /// When, on the monotonic clock, seconds.
    package var takenAt: Double

    package init(status: RunStatus, counters: RunCounters, journalBytes: Int, takenAt: Double) {
        (self.status, self.counters, self.journalBytes, self.takenAt) = (status, counters, journalBytes, takenAt)
    }

    /// Why the coordinator seems to be stuck; nil if it works.
    func illness(at now: Double) -> String? {
        let age = now - takenAt
        return age < Self.patienceSeconds ? nil : "the coordinator has been stuck for \(Int(age)) s"
    }

    /// Why the run is not training; nil if it is.
    func unreadiness(at now: Double) -> String? {
        if let illness = illness(at: now) { return illness }
        guard status.state == .running else { return "the run is \(status.state.rawValue)" }
        return status.ranks.first(where: \.suspected).map { "rank \($0.rank) is silent" }
    }
}
