import Synchronization

/// A request that waits for its answer. Any thread may use it.
package final class HTTPExchange: Sendable {
    private enum State {
        case waiting, left
        case answered(HTTPAnswer)
    }

    private let state = Mutex(State.waiting)
    private let send: @Sendable (HTTPAnswer) -> Void

    init(send: @escaping @Sendable (HTTPAnswer) -> Void) { self.send = send }

    /// True once the client has closed the connection, so that nobody reads an answer.
    package var clientHasLeft: Bool { state.withLock { if case .left = $0 { true } else { false } } }
    var isWaiting: Bool { state.withLock { if case .waiting = $0 { true } else { false } } }
    /// Nil if there is none yet.
    var answer: HTTPAnswer? { state.withLock { if case .answered(let answer) = $0 { answer } else { nil } } }

    /// Sends the answer. Only the first one counts.
    package func answer(_ answer: HTTPAnswer) {
        let isFirst = state.withLock { state in
            guard case .waiting = state else { return false }
            state = .answered(answer)
            return true
        }
        if isFirst { send(answer) }
    }

    func leave() { state.withLock { if case .waiting = $0 { $0 = .left } } }
}
