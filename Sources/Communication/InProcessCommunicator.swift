import Glibc
import Synchronization

/// A group of threads of this process that behaves as an MPI job would, for tests.
package final class InProcessCommunicator: Communicator {
    package let rank: Int
    package let size: Int
    package let collectives = CollectiveCounter()
    package let thread = LastingThread()
    private let meeting: MeetingPoint

    private init(rank: Int, meeting: MeetingPoint) {
        self.rank = rank
        self.size = meeting.size
        self.meeting = meeting
    }

    /// Runs `body` once per rank, each on a thread of its own, and returns the results in rank order.
    ///
    /// When a rank throws, the operations the others are waiting in throw too, and the first error is rethrown here.
    package static func run<Output: Sendable>(
        rankCount: Int, _ body: @escaping @Sendable (InProcessCommunicator) throws -> Output
    ) throws -> [Output] {
        precondition(rankCount > 0, "in-process group: \(rankCount) ranks")
        let meeting = MeetingPoint(size: rankCount)
        let outcomes = Outcomes<Output>()
        let threads = (0..<rankCount).map { rank in
            startThread {
                let communicator = InProcessCommunicator(rank: rank, meeting: meeting)
                let outcome = Result { try body(communicator) }
                // This is noted before the others learn of it, because their errors are consequences.
                outcomes.append(outcome, rank: rank)
                if case .failure = outcome { meeting.close() }
            }
        }
        for thread in threads { pthread_join(thread, nil) }
        return try outcomes.inRankOrder()
    }

    package func barrier() throws(CommunicationError) {
        _ = try meet("barrier", Offer())
    }

    package func finish() throws(CommunicationError) {
        _ = try meet("finish", Offer())
    }

    package func broadcast(_ bytes: UnsafeMutableRawBufferPointer, from root: Int) throws(CommunicationError) {
        let offers = try meet("broadcast", Offer(bytes: bytes))
        if rank != root { bytes.copyMemory(from: UnsafeRawBufferPointer(offers[root].bytes)) }
        try barrier()
    }

    package func exchange(sending: [Transfer], receiving: [Transfer]) throws(CommunicationError) {
        let offers = try meet("exchange", Offer(transfers: sending))
        var waiting = offers.map { offer in offer.transfers.filter { $0.peer == rank }[...] }
        for transfer in receiving {
            precondition(transfer.peer != rank, "exchange: rank \(rank) with itself")
            guard let source = waiting[transfer.peer].popFirst() else {
                preconditionFailure("exchange: rank \(transfer.peer) sends less than rank \(rank) expects")
            }
            precondition(
                source.bytes.count == transfer.bytes.count,
                "exchange: \(source.bytes.count) bytes sent, \(transfer.bytes.count) expected")
            transfer.bytes.copyMemory(from: UnsafeRawBufferPointer(source.bytes))
        }
        precondition(waiting.allSatisfy(\.isEmpty), "exchange: more was sent to rank \(rank) than it expects")
        try barrier()
    }

    package func allReduceSum(_ values: UnsafeMutableBufferPointer<Float>) throws(CommunicationError) {
        let offers = try meet("all-reduce", Offer(bytes: UnsafeMutableRawBufferPointer(values)))
        var sum = [Float](repeating: 0, count: values.count)
        for offer in offers {
            for (index, value) in offer.bytes.bindMemory(to: Float.self).enumerated() { sum[index] += value }
        }
        try barrier()
        _ = values.update(fromContentsOf: sum)
    }

    package func abort(code: Int32) -> Never { endRank(code) }

    private func meet(_ operation: String, _ offer: Offer) throws(CommunicationError) -> [Offer] {
        collectives.enter()
        guard let offers = meeting.meet(rank: rank, offer: offer) else {
            throw CommunicationError(operation: operation, rank: rank, size: size, reason: "another rank gave up")
        }
        return offers
    }
}

/// The data that a rank shows the others during one operation.
private struct Offer {
    var bytes = UnsafeMutableRawBufferPointer(start: nil, count: 0)
    var transfers: [Transfer] = []
}

/// A barrier where all ranks wait for each other.
///
/// `@unchecked Sendable`: every stored variable is read and written under `mutex`.
private final class MeetingPoint: @unchecked Sendable {
    let size: Int
    private let mutex = UnsafeMutablePointer<pthread_mutex_t>.allocate(capacity: 1)
    private let everyoneHere = UnsafeMutablePointer<pthread_cond_t>.allocate(capacity: 1)
    private var arriving: [Offer]
    private var shown: [Offer] = []
    private var arrivedCount = 0
    private var round = 0
    private var isClosed = false

    init(size: Int) {
        self.size = size
        arriving = Array(repeating: Offer(), count: size)
        pthread_mutex_init(mutex, nil)
        pthread_cond_init(everyoneHere, nil)
    }

    deinit {
        pthread_cond_destroy(everyoneHere)
        pthread_mutex_destroy(mutex)
        everyoneHere.deallocate()
        mutex.deallocate()
    }

    /// Waits for all ranks and returns their offers, or nil once a rank has given up.
    func meet(rank: Int, offer: Offer) -> [Offer]? {
        pthread_mutex_lock(mutex)
        defer { pthread_mutex_unlock(mutex) }
        let thisRound = round
        arriving[rank] = offer
        arrivedCount += 1
        if arrivedCount == size {
            shown = arriving
            arrivedCount = 0
            round += 1
            pthread_cond_broadcast(everyoneHere)
        }
        while round == thisRound && !isClosed { pthread_cond_wait(everyoneHere, mutex) }
        // A round that was completed counts, even if somebody has given up since.
        return round == thisRound ? nil : shown
    }

    func close() {
        pthread_mutex_lock(mutex)
        defer { pthread_mutex_unlock(mutex) }
        isClosed = true
        pthread_cond_broadcast(everyoneHere)
    }
}

/// The results of the ranks, in the order in which they end.
private final class Outcomes<Output: Sendable>: Sendable {
    private let finished = Mutex<[(rank: Int, outcome: Result<Output, any Error>)]>([])

    func append(_ outcome: Result<Output, any Error>, rank: Int) {
        finished.withLock { $0.append((rank, outcome)) }
    }

    /// The first error is the one to report: those after it are its consequences.
    func inRankOrder() throws -> [Output] {
        let all = finished.withLock { $0 }
        for entry in all { if case .failure(let error) = entry.outcome { throw error } }
        return try all.sorted { $0.rank < $1.rank }.map { try $0.outcome.get() }
    }
}
