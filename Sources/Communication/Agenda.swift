import DMDKernels

/// What a rank still has to do for the updates of a step: operations of its link, and the arithmetic between them, in an order
/// that is the same on all ranks.
///
/// The thread that trains does the arithmetic, with its whole pool, whenever it calls ``advance()`` between two layers.
package final class Agenda {
    private enum Item {
        /// An operation that `overtakes` begins before work just ahead of it that `yields`.
        case work(() -> Void, yields: Bool)
        case operation(LinkOperation, overtakes: Bool)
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

    package func append(yields: Bool = false, _ work: @escaping () -> Void) {
        later.append(.work(work, yields: yields))
    }

    func append(_ operation: LinkOperation, overtakes: Bool = false) {
        later.append(.operation(operation, overtakes: overtakes))
    }

    /// Does what needs no waiting. ``finish(until:)`` throws what fails.
    package func advance() {
        guard !isEmpty, !link.isBusy, failure == nil else { return }
        let start = link.clock.seconds
        defer { seconds += link.clock.seconds - start }
        do { try link.wait() } catch { return failure = error }
        while let item = next() {
            switch item {
            case .work(let work, let yields): if perform(work, yields: yields) { return }
            case .operation(let operation, _): return link.begin(operation)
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
            case .work(let work, let yields): _ = perform(work, yields: yields)
            case .operation(let operation, _):
                try waiting { () throws(CommunicationError) in try link.perform(operation) }
            }
        }
    }

    /// Forgets everything after a failure, but waits until the link has let go of the memory.
    package func abandon() {
        try? link.wait()
        (items, later) = ([], [])
    }

    /// Returns true if an operation has overtaken the work, and is under way.
    private func perform(_ work: () -> Void, yields: Bool) -> Bool {
        defer { work() }
        guard yields, case .operation(let operation, overtakes: true) = items.last ?? later.first else { return false }
        _ = next()
        link.begin(operation)
        return true
    }

    private func next() -> Item? {
        if items.isEmpty { (items, later) = (later.reversed(), []) }
        return items.popLast()
    }
}
