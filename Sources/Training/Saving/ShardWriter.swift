import DMDCommunication
import DMDFiles
import DMDRuns
import DMDTensors
import Foundation

/// One rank's part in a save. It first collects its shard of the state in memory that it allocated before. Then training may
/// change the state, while one thread writes the copy and another hashes it.
final class ShardWriter {
    /// The outcome of this rank's part.
    enum Outcome: Codable {
        /// The files, by the rank whose shard they hold.
        case written([Int: FileFingerprint], WritingSeconds)
        case failed(String)
    }

    /// Writes the shard of an owner for a save; the file is on the disk when it returns.
    typealias Write =
        @Sendable (_ owner: Int, _ shard: [TensorView], _ save: CheckpointSave) throws(CheckpointError)
        -> (FileFingerprint, WritingSeconds)

    private let split: StateSplit
    /// For each rank, the ranks whose shards it writes.
    private let writers: [[Int]]
    private let communicator: any Communicator
    private let write: Write
    private let copies: [ShardCopy]
    private let outcome = WaitableLock<Outcome?>(nil)

    /// Allocates memory for the shards that this rank writes. `written` names those of each rank.
    init(_ split: StateSplit, _ communicator: any Communicator, written: (Int) -> [Int], write: @escaping Write) {
        (self.split, self.communicator, self.write) = (split, communicator, write)
        writers = (0..<communicator.size).map(written)
        copies = writers[communicator.rank].map { ShardCopy(of: $0, split) }
    }

    /// Fills the copies. What every rank holds comes from this one's memory, and the rest from its owners.
    private func collect() throws {
        let rank = communicator.rank
        var moves: [Move] = []
        for (index, vector) in split.vectors.enumerated() {
            for (writer, written) in writers.enumerated() {
                for (copy, shard) in written.enumerated() {
                    let part = split.shards[index][shard].elements
                    let holders =
                        vector.values.whole == nil ? vector.optimizer.ownership.owners(of: part) : [(writer, part)]
                    for (holder, elements) in holders where holder == rank || writer == rank {
                        let target = { self.copies[copy].memory(elements, of: index) }
                        moves.append((holder, { vector.memory(elements) }, writer, target))
                    }
                }
            }
        }
        try communicator.move(moves)
    }

    /// Copies the state and begins to write it. Collective. Traps if the write before has not been finished.
    func begin(_ save: CheckpointSave) throws {
        precondition(!isWriting, "shard writer: a second save begins before the first is finished")
        try collect()
        isWriting = true
        outcome.withLock { $0 = nil }
        let (owners, copies, write, outcome) = (writers[communicator.rank], copies, write, outcome)
        Thread.detachNewThread {
            do {
                var files: [Int: FileFingerprint] = [:]
                var seconds = WritingSeconds()
                for (owner, copy) in zip(owners, copies) {
                    let (file, taken) = try write(owner, copy.tensors, save)
                    files[owner] = file
                    seconds = seconds + taken
                }
                let written = Outcome.written(files, seconds)
                outcome.withLock { $0 = written }
            } catch {
                outcome.withLock { $0 = .failed("\(error)") }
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

/// Memory for one rank's shard of a state.
///
/// `@unchecked Sendable`: between `ShardWriter.begin` and the end of its thread only that thread touches the floats,
/// and before and after only the thread that trains.
private final class ShardCopy: @unchecked Sendable {
    private(set) var tensors: [TensorView] = []
    /// For each vector, the first element of the shard, and the values from there on.
    private let parts: [(start: Int, values: UnsafeMutableBufferPointer<Float>)]

    /// It touches every page, so that later copies cause no page faults.
    init(of shard: Int, _ split: StateSplit) {
        parts = split.shards.map { parts in
            let values = UnsafeMutableBufferPointer<Float>.allocate(capacity: parts[shard].elements.count)
            values.initialize(repeating: 0)
            return (parts[shard].elements.lowerBound, values)
        }
        tensors = split.vectors.enumerated().flatMap { index, vector in
            vector.tensors(split.shards[index][shard].tensors).map {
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
    /// The file with each rank's own shard, in rank order.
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
