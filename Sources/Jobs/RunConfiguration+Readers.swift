package import DMDConfiguration
import DMDDatasets
package import DMDRuns
import DMDTraining

extension RunConfiguration {
    /// Who can read all that the run learns from, for what is written at `output`.
    package func readersOfInputs(at output: String) -> Readers {
        Readers(
            of: namedInputs.flatMap { ArrayFile.isPattern($0) ? (try? ArrayFile.files(at: $0)) ?? [] : [$0] },
            at: output)
    }

    /// Who may read the run's files. A run whose data are gone stays as private as it is.
    package var readers: Readers {
        min(readersOfInputs(at: run.folder), layout.readers(at: run.folder))
    }
}
