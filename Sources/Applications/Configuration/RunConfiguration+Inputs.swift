import DMDCoordination
import DMDDatasets
import DMDDiffusion
import DMDPublished
import DMDRuns
import DMDTraining
import Foundation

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
        inputs += (teacher.model?.weightPaths ?? []).map { ("teacher.weights", $0) }
        return inputs + data.conditions.map { ("data.conditions", $0) }
    }

    /// Throws a `CommandFailure` if a result would replace a file that the run reads.
    package func checkIsNoInput(_ output: String) throws {
        func place(_ path: String) -> String { URL(fileURLWithPath: path).resolvingSymlinksInPath().path }
        guard FileManager.default.fileExists(atPath: output),
            let input = inputs.first(where: { !$0.path.isEmpty && place($0.path) == place(output) })
        else { return }
        throw CommandFailure(.usage, "\(output) would replace the run's \(input.key); choose another name")
    }
}
