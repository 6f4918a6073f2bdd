import DMDCommunication
import DMDDiffusion
import DMDModels
import DMDRuns
import DMDTensors
package import Logging

/// Work that the ranks of a run do in turns: each batch is made by one of them. Afterwards all have the results, which do
/// not depend on the number of ranks.
package struct SharedWork {
    let configuration: RunConfiguration
    let communicator: any Communicator
    package let logger: Logger

    /// Returns `count` rows of `width` values, the same on all ranks. `report` is called for every batch, also for those
    /// that other ranks make. Collective.
    package func rows(
        _ count: Int, width: Int, batch: Int? = nil, report: (_ images: Int) -> Void = { _ in },
        make: (Range<Int>) throws -> [Float]
    ) throws -> [Float] {
        let size = batch ?? configuration.evaluate.batch
        var rows = [Float](repeating: 0, count: count * width)
        for (batch, start) in stride(from: 0, to: count, by: size).enumerated() {
            let range = start..<min(count, start + size)
            if batch % communicator.size == communicator.rank {
                rows.replaceSubrange(range.lowerBound * width..<range.upperBound * width, with: try make(range))
            }
            report(range.count)
        }
        // Every row is zero on all ranks but one, so the sum is exact.
        try rows.withUnsafeMutableBufferPointer { try communicator.allReduceSum($0) }
        return rows
    }

    /// A result that one rank has computed.
    package struct Test<Outcome: Codable> {
        fileprivate let communicator: any Communicator, rank: Int
        fileprivate let outcome: Outcome?

        /// The result, on all ranks. Collective.
        package func get() throws -> Outcome {
            try communicator.broadcast(value: outcome.map { [$0] } ?? [], from: rank)[0]
        }
    }

    /// Computes a result on the rank whose `turn` it is, while the others go on. So begin all tests before you get one.
    package func test<Outcome>(_ turn: Int, _ compute: () throws -> Outcome) rethrows -> Test<Outcome> {
        let rank = turn % communicator.size
        return Test(communicator: communicator, rank: rank, outcome: rank == communicator.rank ? try compute() : nil)
    }

    /// Draws an example for each part of `condition`, and returns the `width` numbers by which `describe` describes each.
    /// The noise of an example depends only on the seed and on its place. Collective.
    func drawnRows(
        _ condition: Condition, width: Int, _ describe: (Tensor) -> [Float],
        report: () -> Void, generate: BatchedDrawing.Generator
    ) throws -> [Float] {
        let drawing = BatchedDrawing(
            Denoiser(configuration.network), seed: configuration.run.seed, purpose: .evaluationNoise,
            batch: configuration.evaluate.batch)
        return try rows(condition.count, width: width, report: { _ in report() }) {
            describe(drawing.images($0, of: condition, generate))
        }
    }
}
