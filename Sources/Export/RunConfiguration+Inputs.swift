import DMDConfiguration
import DMDDatasets
import DMDDiffusion
import DMDJobs
import DMDPictures
import DMDPipelines
import DMDPublished
import DMDTraining

extension RunConfiguration {
    /// The files that the run reads, by their keys.
    private var inputs: [(key: String, path: String)] {
        var inputs = [
            ("data.labels", data.labels), ("teacher.weights", teacher.weights), ("distil.prompts", distil.prompts),
            ("teacher.samples", teacher.samples),
        ]
        inputs += Self.copiedFiles.map { ($0.key, self[keyPath: $0.file]) }
        if case .file(let path) = data.source {
            inputs = ((try? ArrayFile.files(at: path)) ?? [path]).map { ("data.source", $0) } + inputs
        }
        inputs += (teacher.folder?.weightPaths ?? []).map { ("teacher.weights", $0) }
        return inputs + data.conditions.map { ("data.conditions", $0) }
    }

    /// Throws a `CommandFailure` if a result would replace a file that the run reads.
    package func checkIsNoInput(_ output: String) throws {
        try OutputPath(output).checkReplacesNone(of: inputs.map { ("the run's \($0.key)", $0.path) })
    }
}
