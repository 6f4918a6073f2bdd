package import DMDConfiguration
package import DMDDiffusion
import DMDModels
import DMDRuns
import DMDTensors

/// The samples of one generator for a condition. A rank keeps its first batches, because several tests read them.
package final class Drawing {
    /// `teacher` or `student`.
    let role: String
    let networkCalls: Int
    let condition: Condition
    let generate: BatchedDrawing.Generator
    /// They take the place of the generator's.
    var given: Tensor?
    /// The time of this rank's fastest batch, for one example.
    private(set) var secondsPerExample = Double.infinity

    private let batches: BatchedDrawing, batch: Int
    private var kept: [Int: Tensor] = [:]
    static let mostKeptNumbers = 1 << 25

    init(
        _ role: String, networkCalls: Int, _ condition: Condition, _ configuration: RunConfiguration,
        generate: @escaping BatchedDrawing.Generator
    ) {
        (self.role, self.networkCalls, self.condition, self.generate) = (role, networkCalls, condition, generate)
        batch = configuration.evaluate.batch
        batches = BatchedDrawing(
            Denoiser(configuration.network), seed: configuration.run.seed, purpose: .evaluationNoise, batch: batch)
    }

    /// The drawing that chooses each sample among so many `candidates` of this one's generator.
    package func choosing(
        among candidates: Int, _ configuration: RunConfiguration,
        by choose: (@escaping BatchedDrawing.Generator) -> BatchedDrawing.Generator
    ) -> Drawing {
        Drawing(role, networkCalls: networkCalls * candidates, condition, configuration, generate: choose(generate))
    }

    /// The same generator for another condition.
    func forOther(_ condition: Condition, _ configuration: RunConfiguration) -> Drawing {
        Drawing(role, networkCalls: networkCalls, condition, configuration, generate: generate)
    }

    /// A batch of `evaluate.batch` samples, or its beginning.
    ///
    /// Throws: if one is not finite.
    func samples(_ range: Range<Int>) throws(NotFinite) -> Tensor {
        if let given { return given.samples(range) }
        let first = range.lowerBound
        if let samples = kept[first] { return samples.samples(0..<range.count) }
        let (whole, start) = (first..<min(condition.count, first + batch), monotonicSeconds())
        let samples = batches.images(whole, of: condition, generate)
        secondsPerExample = min(secondsPerExample, (monotonicSeconds() - start) / Double(whole.count))
        try NotFinite.check(samples.elements, count: whole.count, first: first, of: role)
        if kept.count * samples.count < Self.mostKeptNumbers { kept[first] = samples }
        return samples.samples(0..<range.count)
    }
}
