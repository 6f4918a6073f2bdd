import DMDCommunication
import DMDFiles
import DMDRuns
import DMDTensors
import Foundation

/// One rank's part in a save. It first collects its share of the state in memory that it allocated before. Then training may
/// change the state, while one thread writes the copy and another hashes it.
final class ShardWriter {
    /// The outcome of this rank's part.
    enum Outcome: Codable {
        /// The files, by the rank whose share they hold.
        case written([Int: FileFingerprint], WritingSeconds)
        case failed(String)
    }

    /// Writes the share of an owner for a save; the file is on the disk when it returns.
    typealias Write =
        @Sendable (_ owner: Int, _ share: [TensorView], _ save: CheckpointSave) throws(CheckpointError)
        -> (FileFingerprint, WritingSeconds)

    private let shares: StateShares
    /// For each rank, the ranks whose shares it writes.
    private let writers: [[Int]]
    private let communicator: any Communicator
    private let write: Write
    private let copies: [ShardCopy]
    private let outcome = WaitableLock<Outcome?>(nil)

    /// Allocates memory for the shares that this rank writes. `written` names those of each rank.
    init(_ shares: StateShares, _ communicator: any Communicator, written: (Int) -> [Int], write: @escaping Write) {
        (self.shares, self.communicator, self.write) = (shares, communicator, write)
        writers = (0..<communicator.size).map(written)
        copies = writers[communicator.rank].map { ShardCopy(of: $0, shares) }
    }

    /// Fills the copies. What every rank holds comes from this one's memory, and the rest from its owners.
    private func collect() throws {
        let rank = communicator.rank
        var (sending, receiving) = ([Transfer](), [Transfer]())
        for (index, vector) in shares.vectors.enumerated() {
            for (writer, written) in writers.enumerated() {
                for (copy, share) in written.enumerated() {
                    let part = shares.parts[index][share].elements
                    let holders =
                        vector.values.whole == nil ? vector.optimizer.ownership.owners(of: part) : [(writer, part)]
                    for (holder, elements) in holders {
                        if writer != rank {
                            if holder == rank {
                                sending.append(Transfer(peer: writer, values: vector.memory(elements)))
                            }
                            continue
                        }
                        let target = copies[copy].memory(elements, of: index)
                        if holder == rank {
                            _ = target.update(fromContentsOf: vector.memory(elements))
                        } else {
                            receiving.append(Transfer(peer: holder, values: target))
                        }
                    }
                }
            }
        }
        try communicator.exchange(sending: sending, receiving: receiving)
    }

    /// Copies the state and begins to write it. Collective. Traps if the write before has not been finished.
    func begin(_ save: CheckpointSave) throws {
        precondition(!isWriting, "shard writer: a second save begins before the first is finished")
        try collect()
        isWriting = true
        outcome.withLock { $0 = nil }
        let (owners, copies, write, outcome) = (writers[communicator.rank], copies, write, outcome)
        Thread.detachNewThread {
            let result = Result { () throws(CheckpointError) in
                var files: [Int: FileFingerprint] = [:]
                var seconds = WritingSeconds()
                for (owner, copy) in zip(owners, copies) {
                    let (file, taken) = try write(owner, copy.tensors, save)
                    files[owner] = file
                    seconds = seconds + taken
                }
                return Outcome.written(files, seconds)
            }
            outcome.withLock {
                switch result {
                case .success(let written): $0 = written
                case .failure(let error): $0 = .failed("\(error)")
                }
            }
        }
    }

    /// True from `begin` to `finish`.
    private(set) var isWriting = false

    /// True if `finish` would not wait.
    var isDone: Bool { outcome.withLock { $0 != nil } }

    /// Waits until the files are written, and returns the outcome. Traps if no write was begun.
    func finish() -> Outcome {
        precondition(isWriting, "shard writer: nothing to finish")
        isWriting = false
        while true {
            if let result = outcome.wait(seconds: 1, until: { $0 }) { return result }
        }
    }
}

/// Memory for one rank's share of a state.
///
/// `@unchecked Sendable`: between `ShardWriter.begin` and the end of its thread only that thread touches the floats,
/// and before and after only the thread that trains.
private final class ShardCopy: @unchecked Sendable {
    private(set) var tensors: [TensorView] = []
    /// For each vector, the first element of the share, and the values from there on.
    private let parts: [(start: Int, values: UnsafeMutableBufferPointer<Float>)]

    /// It touches every page, so that later copies cause no page faults.
    init(of share: Int, _ shares: StateShares) {
        parts = shares.parts.map { parts in
            let values = UnsafeMutableBufferPointer<Float>.allocate(capacity: parts[share].elements.count)
            values.initialize(repeating: 0)
            return (parts[share].elements.lowerBound, values)
        }
        tensors = shares.vectors.enumerated().flatMap { index, vector in
            vector.tensors(shares.parts[index][share].tensors).map {
                TensorView(
                    name: $0.name, shape: $0.shape, elements: UnsafeBufferPointer(memory($0.elements, of: index)))
            }
        }
    }

    deinit { for part in parts { part.values.deallocate() } }

    /// The place of some elements of a vector.
    func memory(_ elements: Range<Int>, of vector: Int) -> UnsafeMutableBufferPointer<Float> {
        let (start, values) = parts[vector]
        return UnsafeMutableBufferPointer(rebasing: values[elements.lowerBound - start..<elements.upperBound - start])
    }
}

/// The files that all ranks together have written for one checkpoint.
struct WrittenShards {
    /// The file with each rank's own share, in rank order.
    let files: [FileFingerprint]
    /// The seconds of the slowest rank.
    let seconds: WritingSeconds

    /// The reason why the checkpoint failed.
    enum Failure: Error, CustomStringConvertible, Equatable {
        /// A rank could not write.
        case notWritten(rank: Int, reason: String)
        /// Two ranks that should hold the same values do not: memory or a processor has failed.
        case copyDiffers(rank: Int, of: Int)

        var description: String {
            switch self {
            case .notWritten(let rank, let reason): "rank \(rank): \(reason)"
            case .copyDiffers(let rank, let owner):
                "ranks \(rank) and \(owner) should have the same values, but differ: check the memory of their machines"
            }
        }
    }

    /// Combines the ranks' reports, which come in rank order. Compares each copy with its original.
    init(_ outcomes: [ShardWriter.Outcome]) throws(Failure) {
        var written: [[Int: FileFingerprint]] = []
        var slowest = WritingSeconds()
        for (rank, outcome) in outcomes.enumerated() {
            switch outcome {
            case .failed(let reason): throw .notWritten(rank: rank, reason: reason)
            case .written(let files, let seconds):
                written.append(files)
                if seconds.total >= slowest.total { slowest = seconds }
            }
        }
        for (rank, files) in written.enumerated() {
            for (owner, copy) in files where written[owner][owner] != copy {
                throw .copyDiffers(rank: rank, of: owner)
            }
        }
        files = written.enumerated().compactMap { rank, files in files[rank] }
        seconds = slowest
    }
}
