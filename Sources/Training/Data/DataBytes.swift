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
    /// False for runs of versions up to 0e29875, which keep the sizes of their samples and files however large an example is.
    package var boundsDataInMemory: Bool { run.defaults > 5 }

    /// The most examples of `width` numbers that a rank reads at once for statistics: 600 MB in float64, but at least 16.
    package func mostSampledExamples(width: Int) -> Int { boundsDataInMemory ? max(16, 75_000_000 / width) : .max }
}
