import DMDCommunication
import DMDConfiguration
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
        _ count: Int, width: Int, batch: Int? = nil, report: (_ examples: Int) -> Void = { _ in },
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

    /// Computes a result for each item. The ranks take the items in turns, and all get all results. Collective.
    package func map<Item, Outcome: Codable>(_ items: [Item], _ compute: (Item) throws -> Outcome) throws -> [Outcome] {
        let ranks = items.indices.map { $0 % communicator.size }
        let computed = try zip(items, ranks).map { $1 == communicator.rank ? [try compute($0)] : [] }
        return try zip(computed, ranks).map { try communicator.broadcast(value: $0, from: $1)[0] }
    }

    /// Lets a student draw an example for each part of `condition`, and returns the `width` numbers by which `describe` describes each.
    /// The noise of an example depends only on the seed and on its place. Collective.
    func drawnRows(
        _ sampler: StudentSampler, _ student: NetworkWeights, _ condition: Condition, width: Int, report: () -> Void,
        describe: (Tensor, Condition) -> [Float]
    ) throws -> [Float] {
        let drawing = BatchedDrawing(
            Denoiser(configuration.network), seed: configuration.run.seed, purpose: .evaluationNoise,
            batch: configuration.evaluate.batch)
        return try rows(condition.count, width: width, report: { _ in report() }) { range in
            let samples = drawing.images(range, of: condition) { sampler.sample(student, condition: $0, noise: $1) }
            return describe(samples, condition[range])
        }
    }
}
