import DMDArrays
package import DMDConfiguration
import DMDCoordination
import DMDFiles
import DMDModels
package import DMDONNX
package import DMDRuns
import DMDTraining
import DMDTransforms

extension RunConfiguration {
    /// Opens a teacher that is an ONNX file, and sets the keys of the data that follow from it. Nil for other teachers.
    ///
    /// A restart reads the run's copy, and so does a run whose file is gone.
    package mutating func openGraph(continuesRun: Bool) throws(ConfigurationError) -> ONNXNetwork? {
        guard teacher.isONNX else { return nil }
        let copy = layout.graph
        let readsCopy =
            continuesRun && DurableFolder.isFile(copy)
            && (ControlEnvironment.isRestart || !DurableFolder.isFile(teacher.weights))
        let graph = if let open = network.graph { open } else { try graph(at: readsCopy ? copy : teacher.weights) }
        network.graph = graph
        if kind is any ArrayKind {
            if data.transform == .auto { data.transform = .unchanged }
            let inputs = graph.conditions.map(\.name)
            if data.conditions.isEmpty { data.conditions = inputs + data.maskNames.filter { !inputs.contains($0) } }
        }
        return graph
    }

    func graph(at path: String) throws(ConfigurationError) -> ONNXNetwork {
        do { return try ONNXNetwork(path: path, frozen: network.frozen) } catch {
            throw ConfigurationError(error, key: "teacher.weights", path: path)
        }
    }
}

extension ConfigurationError {
    init(_ error: ONNXError, key: String, path: String) {
        let status: ExitStatus = if case .missing = error { .inputMissing } else { .badData }
        self = .unusableFile(key: key, reason: (status == .badData ? "\(path): " : "") + "\(error)", status: status)
    }
}
