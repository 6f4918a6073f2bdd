import Foundation
import Synchronization
import Testing

@testable import DMDPages
@testable import dmd2_worker

struct PictureDeskTests {
    /// A drawer that draws only when the test says so, and notes what it began.
    private final class Drawer: Sendable {
        private let begun = Mutex<[UInt64]>([])
        private let permission = DispatchSemaphore(value: 0)

        var seeds: [UInt64] { begun.withLock { $0 } }

        func allow(_ count: Int) { for _ in 0..<count { permission.signal() } }

        func draw(_ order: PictureOrder, _ isWanted: @Sendable () -> Bool) -> [UInt8] {
            begun.withLock { $0.append(order.seed) }
            while permission.wait(timeout: .now() + 0.001) == .timedOut {
                if !isWanted() { return Array("unfinished".utf8) }
            }
            return Array("\(order.prompt) \(order.seed)".utf8)
        }
    }

    private let drawer = Drawer()
    private let desk: PictureDesk

    init() { desk = PictureDesk { [drawer] in drawer.draw($0, $1) } }

    private func order(_ seed: UInt64) -> HTTPExchange {
        let exchange = HTTPExchange { _ in }
        desk.order(PictureOrder(prompt: "fox", seed: seed), for: exchange)
        return exchange
    }

    private func wait(until condition: () -> Bool) async throws {
        while !condition() { try await Task.sleep(for: .milliseconds(1)) }
    }

    @Test("Pictures whose clients have left are not begun, and a running one ends early", .timeLimit(.minutes(1)))
    func leaving() async throws {
        let first = order(0)
        try await wait { drawer.seeds == [0] }
        let left = (1...20).map(order)
        let last = order(21)
        for client in left + [first] { client.leave() }
        try await wait { drawer.seeds.count > 1 }
        drawer.allow(1)
        try await wait { last.answer != nil }
        #expect(drawer.seeds == [0, 21] && last.answer?.body == Array("fox 21".utf8))
    }

    @Test("A picture that was drawn is not drawn again", .timeLimit(.minutes(1)))
    func kept() async throws {
        drawer.allow(1)
        let clients = (0..<3).map { _ in order(7) }
        try await wait { clients.allSatisfy { $0.answer != nil } }
        #expect(order(7).answer == clients[0].answer && drawer.seeds == [7])
        #expect(clients[0].answer?["Seed"] == "7" && clients[0].answer?["Content-Type"] == "image/png")
    }

    @Test("If too many wait, the next client learns when to come back", .timeLimit(.minutes(1)))
    func overload() async throws {
        let clients = (0..<UInt64(PictureQueue<HTTPExchange>.limit)).map(order)
        let refused = order(1000).answer
        #expect(refused?.code == 503 && refused?["Retry-After"].flatMap { Int($0) } ?? 0 > 0)
        for client in clients { client.leave() }
    }
}
