import DMDKernels

/// What a rank still has to do for the updates of a step: operations of its link, and the arithmetic between them, in an order
/// that is the same on all ranks.
///
/// The thread that trains does the arithmetic, with its whole pool, whenever it calls ``advance()`` between two layers.
package final class Agenda {
    private enum Item {
        case work(() -> Void)
        case operation(LinkOperation)
    }

    private let link: any Link
    /// The next one is last.
    private var items: [Item] = []
    /// Those that follow them, in their order.
    private var later: [Item] = []
    private var failure: CommunicationError?
    /// The time for which it has kept the thread that trains, by its arithmetic or by waiting.
    package private(set) var seconds = 0.0

    init(_ link: any Link) { self.link = link }

    /// True if nothing waits for its turn.
    package var isEmpty: Bool { items.isEmpty && later.isEmpty }

    package func append(_ work: @escaping () -> Void) { later.append(.work(work)) }

    func append(_ operation: LinkOperation) { later.append(.operation(operation)) }

    /// Does what needs no waiting. ``finish(until:)`` throws what fails.
    package func advance() {
        guard !isEmpty, !link.isBusy, failure == nil else { return }
        let start = link.clock.seconds
        defer { seconds += link.clock.seconds - start }
        do { try link.wait() } catch { return failure = error }
        while let item = next() {
            switch item {
            case .work(let work): work()
            case .operation(let operation): return link.begin(operation)
            }
        }
    }

    /// Does everything, or as much as it takes.
    package func finish(until isEnough: () -> Bool = { false }) throws(CommunicationError) {
        if let failure { throw failure }
        let start = link.clock.seconds
        defer { seconds += link.clock.seconds - start }
        func waiting(_ body: () throws(CommunicationError) -> Void) throws(CommunicationError) {
            let timer = OperationProfile.start(.reduction)
            defer { timer.stop() }
            try body()
        }
        while !isEnough() {
            try waiting(link.wait)
            switch next() {
            case nil: return
            case .work(let work): work()
            case .operation(let operation): try waiting { () throws(CommunicationError) in try link.perform(operation) }
            }
        }
    }

    /// Forgets everything after a failure, but waits until the link has let go of the memory.
    package func abandon() {
        try? link.wait()
        (items, later) = ([], [])
    }

    private func next() -> Item? {
        if items.isEmpty { (items, later) = (later.reversed(), []) }
        return items.popLast()
    }
}
