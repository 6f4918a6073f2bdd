import Glibc
import Synchronization

/// Which ranks share a machine. Only neighbours count as such, because only their microbatches are neighbours in the tree.
package struct Machines: Sendable, Equatable {
    /// The ranks of each machine.
    package let ranks: [Range<Int>]
    private let machineOfRank: [Int]

    /// `names` has the machine of each rank.
    package init(names: [some Equatable]) {
        let starts = names.indices.filter { $0 == 0 || names[$0] != names[$0 - 1] }
        ranks = zip(starts, starts.dropFirst() + [names.count]).map { $0..<$1 }
        machineOfRank = ranks.enumerated().flatMap { repeatElement($0, count: $1.count) }
    }

    /// The last machine may have fewer ranks.
    package init(rankCount: Int, ranksPerMachine: Int) {
        self.init(names: (0..<rankCount).map { $0 / ranksPerMachine })
    }

    package var rankCount: Int { machineOfRank.count }

    /// The ranks on the machine of a rank, itself included.
    package func neighbours(of rank: Int) -> Range<Int> { ranks[machineOfRank[rank]] }

    /// The rank of a machine through which all passes that `owner` sums or sends. On its own machine it is `owner`.
    func proxy(of owner: Int, on machine: Range<Int>) -> Int {
        machine.lowerBound + (owner - neighbours(of: owner).lowerBound) % machine.count
    }
}

/// A collective operation of a ``Link``: see ``Communicator``.
package enum LinkOperation {
    case exchange(sending: [Transfer], receiving: [Transfer])
    case allReduceSum(UnsafeMutableBufferPointer<Float>)
}

/// A rank's connection to the others. It carries one operation at a time, while the rank may compute.
package protocol Link: AnyObject {
    var rank: Int { get }
    var machines: Machines { get }
    var clock: any LinkClock { get }

    /// Begins an operation, whose memory nobody may touch until ``wait()`` has returned.
    func begin(_ operation: LinkOperation)

    /// True if ``wait()`` would have to wait.
    var isBusy: Bool { get }

    /// Returns when no operation is under way.
    func wait() throws(CommunicationError)

    /// The same as ``begin(_:)`` and ``wait()``.
    func perform(_ operation: LinkOperation) throws(CommunicationError)
}

/// The time in which a link works.
package protocol LinkClock: AnyObject {
    var seconds: Double { get }
    func wait(until seconds: Double)
}

/// The time of the real world.
package final class WallClock: LinkClock {
    private let start = ContinuousClock.now

    package init() {}

    package var seconds: Double { (ContinuousClock.now - start) / .seconds(1) }

    package func wait(until end: Double) {
        while case let left = end - seconds, left > 0 { usleep(UInt32(min(left, 1) * 1e6)) }
    }
}

/// The link of real ranks. An operation that the rank does not wait for gets a thread, because Open MPI moves data only while
/// a thread is in it. Nobody else may use the communicator meanwhile.
package final class CommunicatorLink: Link {
    package let machines: Machines
    package let clock: any LinkClock = WallClock()
    private let communicator: any Communicator
    private var running: (thread: pthread_t, job: Job)?

    /// `@unchecked Sendable`: only its thread uses it, until that has been joined.
    private final class Job: @unchecked Sendable {
        let isDone = Atomic(false)
        private let perform: () throws(CommunicationError) -> Void
        private(set) var outcome: Result<Void, CommunicationError> = .success(())

        init(_ perform: @escaping () throws(CommunicationError) -> Void) { self.perform = perform }

        func run() {
            outcome = Result(catching: perform)
            isDone.store(true, ordering: .releasing)
        }
    }

    /// Without `machines`, all ranks are on one.
    package init(_ communicator: any Communicator, _ machines: Machines? = nil) {
        self.communicator = communicator
        self.machines = machines ?? Machines(rankCount: communicator.size, ranksPerMachine: communicator.size)
    }

    package var rank: Int { communicator.rank }

    package func begin(_ operation: LinkOperation) {
        precondition(running == nil, "CommunicatorLink: a second operation begins before the first has ended")
        let job = Job { () throws(CommunicationError) in try self.perform(operation) }
        running = (startThread { job.run() }, job)
    }

    package var isBusy: Bool { running?.job.isDone.load(ordering: .acquiring) == false }

    package func wait() throws(CommunicationError) {
        guard let (thread, job) = running else { return }
        pthread_join(thread, nil)
        running = nil
        try job.outcome.get()
    }

    package func perform(_ operation: LinkOperation) throws(CommunicationError) {
        switch operation {
        case .exchange(let sending, let receiving): try communicator.exchange(sending: sending, receiving: receiving)
        case .allReduceSum(let values): try communicator.allReduceSum(values)
        }
    }
}

private final class ThreadBody: Sendable {
    let run: @Sendable () -> Void
    init(_ run: @escaping @Sendable () -> Void) { self.run = run }
}

/// The caller joins the thread.
func startThread(_ run: @escaping @Sendable () -> Void) -> pthread_t {
    var thread = pthread_t()
    let body = Unmanaged.passRetained(ThreadBody(run)).toOpaque()
    let code = pthread_create(
        &thread, nil,
        { argument in
            guard let argument else { return nil }
            Unmanaged<ThreadBody>.fromOpaque(argument).takeRetainedValue().run()
            return nil
        }, body)
    precondition(code == 0, "a thread could not be started, error \(code)")
    return thread
}
