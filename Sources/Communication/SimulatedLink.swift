import DMDKernels

/// How the ranks of a launch are connected, and a latency-bandwidth model of their messages.
package struct Interconnect: Sendable, Equatable {
    /// The number of consecutive ranks that share a machine and its link.
    package var ranksPerNode: Int
    /// The speed of a machine's link, in bytes a second each way.
    package var linkBytesPerSecond: Double
    /// The time before the first byte of a message arrives at another machine, seconds.
    package var latencySeconds: Double
    /// The speed of a machine's memory, in bytes a second.
    package var memoryBytesPerSecond: Double

    package init(
        ranksPerNode: Int, linkBytesPerSecond: Double, latencySeconds: Double, memoryBytesPerSecond: Double
    ) {
        (self.ranksPerNode, self.linkBytesPerSecond) = (ranksPerNode, linkBytesPerSecond)
        (self.latencySeconds, self.memoryBytesPerSecond) = (latencySeconds, memoryBytesPerSecond)
    }

    /// The memory of two sockets with DDR5. A few cores cannot use all of it.
    package static let serverMemoryBytesPerSecond = 300e9

    /// That of a launch. On a single machine, messages go through shared memory.
    private func latencySeconds(ranks: Int) -> Double {
        ranks > ranksPerNode ? latencySeconds : min(latencySeconds, 5e-6)
    }

    /// The time of an exchange in which a machine's link carries `linkBytes` one way, and its ranks send each other
    /// `localBytes`.
    ///
    /// The ranks first meet, in log2(ranks) rounds. Local bytes cross the memory four times, because they are copied into a
    /// shared segment and out of it.
    package func exchangeSeconds(ranks: Int, linkBytes: Double = 0, localBytes: Double = 0) -> Double {
        let rounds = Int.bitWidth - (ranks - 1).leadingZeroBitCount
        return Double(1 + rounds) * latencySeconds(ranks: ranks) + linkBytes / linkBytesPerSecond
            + 4 * localBytes / memoryBytesPerSecond
    }

    /// The time of an all-reduce along a ring: all parts but one go round twice, and are added once.
    package func allReduceSeconds(ranks: Int, byteCount: Int) -> Double {
        let passed = Double(byteCount * (ranks - 1)) / Double(ranks)
        let (members, isSpread) = (min(ranks, ranksPerNode), ranks > ranksPerNode)
        return Double(2 * ranks - 3) * latencySeconds(ranks: ranks) + 3 * passed * Double(members)
            / memoryBytesPerSecond
            + exchangeSeconds(
                ranks: ranks, linkBytes: isSpread ? 2 * passed : 0,
                localBytes: 2 * passed * Double(isSpread ? members - 1 : members))
    }
}

/// The link of one rank of a launch whose other ranks do not exist. Operations take as long as the ``Interconnect`` says, if
/// all ranks enter them together and send as much as this one. Zeros arrive.
package final class SimulatedLink: Link {
    package let rank: Int
    package let machines: Machines
    package let clock: any LinkClock
    /// The bytes that this rank has sent to other machines.
    package private(set) var sentByteCount = 0
    private let connection: Interconnect
    private var freeAtSeconds = 0.0

    package init(rank: Int, of rankCount: Int, _ connection: Interconnect, clock: any LinkClock) {
        (self.rank, self.connection, self.clock) = (rank, connection, clock)
        machines = Machines(rankCount: rankCount, ranksPerMachine: connection.ranksPerNode)
    }

    package func begin(_ operation: LinkOperation) {
        let (here, ranks, start) = (machines.neighbours(of: rank), machines.rankCount, clock.seconds)
        switch operation {
        case .allReduceSum(let values):
            // One rank of a machine sends its part of the ring to the next.
            if here.count < ranks { sentByteCount += 8 * values.count * (ranks - 1) / ranks / here.count }
            freeAtSeconds = start + connection.allReduceSeconds(ranks: ranks, byteCount: 4 * values.count)
        case .exchange(let sending, let receiving):
            func byteCount(_ transfers: [Transfer], local: Bool) -> Int {
                transfers.reduce(0) { $0 + (here.contains($1.peer) == local ? $1.bytes.count : 0) }
            }
            let sent = byteCount(sending, local: false)
            sentByteCount += sent
            freeAtSeconds =
                start
                + connection.exchangeSeconds(
                    ranks: ranks, linkBytes: Double(here.count * max(sent, byteCount(receiving, local: false))),
                    localBytes: Double(here.count * byteCount(receiving, local: true)))
            // The tensors of a dry run take no memory until something writes to them.
            for transfer in receiving where !KernelCall.areTraced {
                transfer.bytes.initializeMemory(as: UInt8.self, repeating: 0)
            }
        }
    }

    package var isBusy: Bool { clock.seconds < freeAtSeconds }

    package func wait() { clock.wait(until: freeAtSeconds) }

    package func perform(_ operation: LinkOperation) {
        begin(operation)
        wait()
    }
}

/// A time that only passes when somebody says so.
package final class VirtualClock: LinkClock {
    package var seconds = 0.0

    package init() {}

    package func wait(until end: Double) { seconds = max(seconds, end) }
}
