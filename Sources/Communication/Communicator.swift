import Glibc
import Synchronization

/// A fixed group of processes (or threads) that exchange large buffers.
///
/// Every operation but `abort` is collective: all ranks call the same operations in the same order, with sizes that
/// agree, or the group waits forever. No operation allocates in proportion to its data, except `gather`.
/// Threading: one thread of a rank at a time.
package protocol Communicator: AnyObject {
    /// This process's number, in `0..<size`.
    var rank: Int { get }

    /// The number of processes.
    var size: Int { get }

    /// The operations that this rank has entered.
    var collectives: CollectiveCounter { get }

    /// Does the operations that the rank does not wait for.
    var thread: LastingThread { get }

    /// Returns when every rank has called it.
    func barrier() throws(CommunicationError)

    /// Copies `bytes` of rank `root` over `bytes` of every other rank. The count is the same on all ranks.
    func broadcast(_ bytes: UnsafeMutableRawBufferPointer, from root: Int) throws(CommunicationError)

    /// Sends and receives any number of buffers, all at once: an all-to-all with a free layout and no packing.
    ///
    /// The k-th transfer that rank a sends to rank b fills the k-th transfer that b receives from a; their counts are
    /// equal. Returns when all are complete. Traps on a transfer with oneself.
    func exchange(sending: [Transfer], receiving: [Transfer]) throws(CommunicationError)

    /// Replaces `values` by their element-wise sum over all ranks. The order of summation is not specified, but every
    /// rank gets the same bits.
    func allReduceSum(_ values: UnsafeMutableBufferPointer<Float>) throws(CommunicationError)

    /// Leaves the group. This must be the last call.
    func finish() throws(CommunicationError)

    /// Ends every process of the group at once with exit status `code`. Not collective.
    func abort(code: Int32) -> Never
}

/// One buffer to send to another rank, or to receive from it. The caller keeps the memory alive.
package struct Transfer {
    /// The other rank.
    package var peer: Int
    /// The bytes to read (sending) or to overwrite (receiving).
    package var bytes: UnsafeMutableRawBufferPointer

    package init(peer: Int, bytes: UnsafeMutableRawBufferPointer) { (self.peer, self.bytes) = (peer, bytes) }

    package init(peer: Int, values: UnsafeMutableBufferPointer<Float>) {
        self.init(peer: peer, bytes: UnsafeMutableRawBufferPointer(values))
    }
}

/// Numbers that go from one rank to another, or to itself. Each of the two is asked only for its own memory.
package typealias Move = (
    from: Int, source: () -> UnsafeMutableBufferPointer<Float>, to: Int, target: () -> UnsafeMutableBufferPointer<Float>
)

extension Communicator {
    /// Copies `values` of rank `root` over `values` of every other rank. The count is the same on all ranks.
    package func broadcast(
        _ values: UnsafeMutableBufferPointer<Float>, from root: Int
    ) throws(CommunicationError) {
        try broadcast(UnsafeMutableRawBufferPointer(values), from: root)
    }

    /// Returns rank `root`'s message on every rank. What the other ranks pass is ignored.
    package func broadcast(message: [UInt8], from root: Int) throws(CommunicationError) -> [UInt8] {
        var byteCount = Int64(message.count)
        try withUnsafeMutableBytes(of: &byteCount) { bytes throws(CommunicationError) in
            try broadcast(bytes, from: root)
        }
        var result = rank == root ? message : [UInt8](repeating: 0, count: Int(byteCount))
        try result.withUnsafeMutableBufferPointer { bytes throws(CommunicationError) in
            try broadcast(UnsafeMutableRawBufferPointer(bytes), from: root)
        }
        return result
    }

    /// Returns the bytes of all ranks, in rank order, on rank 0, and an empty array elsewhere. Counts may differ.
    package func gather(_ bytes: [UInt8]) throws(CommunicationError) -> [[UInt8]] {
        func gathered(_ own: [UInt8], counts: [Int]) throws(CommunicationError) -> [[UInt8]] {
            let buffers = (rank == 0 ? counts : [own.count]).map {
                UnsafeMutableRawBufferPointer.allocate(byteCount: $0, alignment: 1)
            }
            defer { for buffer in buffers { buffer.deallocate() } }
            buffers[0].copyBytes(from: own)
            let transfers = buffers.enumerated().map { Transfer(peer: $0, bytes: $1) }
            try exchange(sending: rank == 0 ? [] : transfers, receiving: Array(transfers.dropFirst()))
            return rank == 0 ? buffers.map(Array.init) : []
        }
        let counts = try gathered(
            withUnsafeBytes(of: bytes.count, Array.init), counts: Array(repeating: 8, count: size))
        return try gathered(bytes, counts: counts.map { $0.withUnsafeBytes { $0.loadUnaligned(as: Int.self) } })
    }

    /// Carries out moves that all ranks list in the same order. A rank may leave out those that it has no part in.
    package func move(_ moves: [Move]) throws(CommunicationError) {
        var (sending, receiving) = ([Transfer](), [Transfer]())
        for move in moves {
            switch (move.from, move.to) {
            case (rank, rank): _ = move.target().update(fromContentsOf: move.source())
            case (rank, _): sending.append(Transfer(peer: move.to, values: move.source()))
            case (_, rank): receiving.append(Transfer(peer: move.from, values: move.target()))
            default: break
            }
        }
        try exchange(sending: sending, receiving: receiving)
    }
}

/// Counts the operations of its group that a rank has entered. All ranks enter the same ones in the same order. If
/// ranks stand still, the others wait for the one with the lowest count.
///
/// Threading: any thread.
package final class CollectiveCounter: Sendable {
    private let entered = Atomic<Int>(0)

    package init() {}

    /// Operations entered so far, including the present one.
    package var count: Int { entered.load(ordering: .relaxed) }

    /// The rank enters an operation.
    func enter() { entered.add(1, ordering: .relaxed) }
}

/// A collective operation that could not be completed. The group cannot be used afterwards.
package struct CommunicationError: Error, Sendable, Equatable, CustomStringConvertible {
    /// The operation that failed, such as `broadcast`.
    package var operation: String
    /// The rank on which it failed.
    package var rank: Int
    /// The number of ranks in the group; 0 when it failed before that was known.
    package var size: Int
    /// The message-passing library's own words.
    package var reason: String

    package var description: String {
        let place = size == 0 ? "before the ranks were known" : "on rank \(rank) of \(size)"
        return "\(operation) failed \(place): \(reason); "
            + "look for an earlier failure in the logs of the other ranks, then start the run again to continue it"
    }
}

/// A group of one: a process that was not started by `mpirun`. Nothing is copied and nothing fails.
package final class SelfCommunicator: Communicator {
    package let rank = 0
    package let size = 1
    /// Counts nothing: nobody waits for the only rank.
    package let collectives = CollectiveCounter()
    package private(set) lazy var thread = LastingThread()

    package init() {}

    /// Returns at once.
    package func barrier() {}

    /// Leaves `bytes` as they are.
    package func broadcast(_ bytes: UnsafeMutableRawBufferPointer, from root: Int) {}

    /// Traps if there is anything to exchange, because there is no other rank.
    package func exchange(sending: [Transfer], receiving: [Transfer]) {
        precondition(
            sending.isEmpty && receiving.isEmpty,
            "exchange: \(sending.count) sent and \(receiving.count) received in a group of one")
    }

    /// Leaves `values` as they are.
    package func allReduceSum(_ values: UnsafeMutableBufferPointer<Float>) {}

    /// Does nothing, because there is no other rank.
    package func finish() {}

    /// Ends the process with exit status `code`.
    package func abort(code: Int32) -> Never { endRank(code) }
}

/// Ends the process. `exit` would first free what the threads that write and hash a checkpoint still use.
func endRank(_ code: Int32) -> Never {
    fflush(nil)
    _exit(code)
}
