package import DMDConfiguration
import DMDDatasets
import DMDDiffusion
import DMDJobs
import DMDModels
import DMDRuns
import DMDTensors
package import DMDTraining

/// What the data of a run mean for its memory and its time.
package struct DataForecast: Sendable {
    package var bytes = DataBytes()
    /// The examples that the networks can learn.
    package var count = 0
    /// The examples that each generator draws in the evaluation, and those for the report.
    package var evaluated: Int, shown = 0
    /// Seconds in which an autoencoder decodes the examples for a report.
    package var decodingSeconds = 0.0
    /// The kind's own tests: the seconds of one rank for an example, and how many examples they need and can have.
    package var comparison = (seconds: 0.0, fewest: 0, most: 0)
    /// Nil if these data get no verdict.
    package var verdictCost: VerdictCost? { bytes.verdictCost }
    /// Seconds in which one process prepares all data. 0 if the run needs no preparation.
    package var preparationSeconds = 0.0

    /// For data that cannot be read.
    package init(evaluated: Int = 0) { self.evaluated = evaluated }

    /// Reads the data, and prepares some of them to see how long it takes. It writes nothing.
    package init(_ configuration: RunConfiguration, preparation: Preparation? = nil) throws {
        let kind = configuration.kind
        let examples = try kind.open()
        bytes = kind.dataBytes(of: examples)
        count = examples.count
        evaluated = kind.evaluatedCount(of: examples)
        let heldOut = max(1, min(evaluated, count / 5))
        comparison = (try kind.comparisonSeconds(count: count) / Double(heldOut), kind.fewestCompared, heldOut)
        shown = try kind.sampleSheet(of: examples)?.rows.count ?? 0
        if !configuration.data.autoencoder.isEmpty, shown > 0 {
            let latents = Tensor(repeating: 0, Denoiser(configuration.network).shape(1))
            decodingSeconds = try Double(shown) * elapsedSeconds { _ = try kind.pictures(of: latents) }
        }
        if kind.isPrepared {
            preparationSeconds = try (preparation ?? kind.preparation(of: examples)).parts.reduce(0) {
                try $0 + Self.seconds($1)
            }
        }
    }

    func comparisonSeconds(examples: Int) -> Double {
        examples < comparison.fewest ? 0 : Double(min(examples, comparison.most)) * comparison.seconds
    }

    /// The seconds in which one process would make all files of a part.
    private static func seconds(_ part: Preparation.Part) throws -> Double {
        // The first call also loads the models.
        _ = try part.make(0..<1) { _ in }
        var count = 1
        while true {
            let seconds = try elapsedSeconds { _ = try part.make(0..<count) { _ in } }
            if seconds > 0.1 || count == part.files.count { return seconds * Double(part.files.count) / Double(count) }
            count = min(4 * count, part.files.count)
        }
    }
}
