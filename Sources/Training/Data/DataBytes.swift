import DMDConfiguration
package import DMDDatasets
import DMDRuns

/// The memory that the data take in each rank.
package struct DataBytes: Sendable, Equatable {
    /// Beside the networks, while they train.
    package let kept: Int
    /// At the peak of the stage `prepare`, when there are no networks yet.
    package let preparing: Int
    /// It knows what the verdict adds after the training. Nil if the data get none.
    package fileprivate(set) var verdictCost: VerdictCost?

    package init(kept: Int = 0, preparing: Int = 0) { (self.kept, self.preparing) = (kept, preparing) }
}

extension DataKind {
    /// That of the `examples` that ``open()`` returned, with the verdict on them.
    package func dataBytes(of examples: any ExampleSource) -> DataBytes {
        var bytes = bytes(of: examples)
        if StagePlan(self).contains(.evaluate) { bytes.verdictCost = try? verdictCost(of: examples) }
        return bytes
    }
}

extension RunConfiguration {
    /// The most examples of `width` numbers that a rank reads at once for statistics: 600 MB in float64, but at least 16.
    package func mostSampledExamples(width: Int) -> Int { max(16, 75_000_000 / width) }
}
