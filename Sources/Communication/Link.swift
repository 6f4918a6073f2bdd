import Glibc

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

/// The link of real ranks. Nobody else may use the communicator while an operation is under way.
package final class CommunicatorLink: Link {
    package let machines: Machines
    package let clock: any LinkClock = WallClock()
    private let communicator: any Communicator

    /// Without `machines`, all ranks are on one.
    package init(_ communicator: any Communicator, _ machines: Machines? = nil) {
        self.communicator = communicator
        self.machines = machines ?? Machines(rankCount: communicator.size, ranksPerMachine: communicator.size)
    }

    package var rank: Int { communicator.rank }

    package func begin(_ operation: LinkOperation) {
        communicator.thread.begin { () throws(CommunicationError) in try self.perform(operation) }
    }

    package var isBusy: Bool { communicator.thread.isBusy }

    package func wait() throws(CommunicationError) { try communicator.thread.wait() }

    package func perform(_ operation: LinkOperation) throws(CommunicationError) {
        switch operation {
        case .exchange(let sending, let receiving): try communicator.exchange(sending: sending, receiving: receiving)
        case .allReduceSum(let values): try communicator.allReduceSum(values)
        }
    }
}
