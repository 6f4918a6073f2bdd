import DMDPages
import DMDRuns
import Foundation
import Synchronization

/// Draws the pictures that clients order, one after the other on a thread of its own.
final class PictureDesk: Sendable {
    /// Draws a picture, as the bytes of a PNG file. The closure says whether anybody still waits for it.
    typealias Drawer = @Sendable (PictureOrder, @escaping @Sendable () -> Bool) throws -> [UInt8]

    /// Bytes of the pictures that are kept for the next client who wants the same.
    private static let keptBytes = 64 << 20

    private struct State {
        var queue = PictureQueue<HTTPExchange>(hasLeft: \.clientHasLeft)
        var kept: [PictureOrder: [UInt8]] = [:]
        var secondsPerPicture = 1.0
        /// True once nobody waits for the picture that is being drawn. It then stays unfinished.
        var isGivenUp = false
    }

    private let state = Mutex(State())
    private let orders = DispatchSemaphore(value: 0)
    private let draw: Drawer

    /// Begins to wait for orders.
    init(_ draw: @escaping Drawer) {
        self.draw = draw
        Thread.detachNewThread { [self] in
            while true {
                orders.wait()
                drawNext()
            }
        }
    }

    /// Answers with the picture as soon as it is drawn, or with a 503 if too many are waiting.
    func order(_ order: PictureOrder, for exchange: HTTPExchange) {
        let answer = state.withLock { state -> HTTPAnswer? in
            if let picture = state.kept[order] { return order.answer(picture) }
            if state.queue.add(order, for: exchange) { return nil }
            let seconds = Int((Double(state.queue.count) * state.secondsPerPicture).rounded(.up))
            return .text(
                503, "\(state.queue.count) pictures are waiting; try again in \(seconds) s",
                headers: [("Retry-After", "\(seconds)")])
        }
        if let answer { exchange.answer(answer) } else { orders.signal() }
    }

    private func drawNext() {
        let next = state.withLock { state in
            state.isGivenUp = false
            return state.queue.next()
        }
        guard let order = next else { return }
        let start = monotonicSeconds()
        let result = Result { try draw(order) { [self] in isWanted(order) } }
        let clients = state.withLock { state -> [HTTPExchange] in
            if state.isGivenUp { return [] }
            if case .success(let picture) = result {
                state.secondsPerPicture = monotonicSeconds() - start
                if state.kept.values.reduce(picture.count, { $0 + $1.count }) > Self.keptBytes { state.kept = [:] }
                state.kept[order] = picture
            }
            return state.queue.remove(order)
        }
        for client in clients {
            switch result {
            case .success(let picture): client.answer(order.answer(picture))
            case .failure(let error): client.answer(.text(500, "\(error)"))
            }
        }
    }

    /// False once all clients of a picture have left. Then it stays so, even if a new one comes.
    private func isWanted(_ order: PictureOrder) -> Bool {
        state.withLock { state in
            state.isGivenUp = state.isGivenUp || state.queue.clients(of: order).allSatisfy(\.clientHasLeft)
            return !state.isGivenUp
        }
    }
}
