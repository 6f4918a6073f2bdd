import DMDArrays
package import DMDConfiguration
import DMDCoordination
import DMDFiles
import DMDModels
import DMDPipelines
import DMDPublished
package import DMDRuns
import DMDTraining
import Foundation

extension RunConfiguration {
    /// Reads the shape of the networks from the files that the configuration names: those of the data, and those of the
    /// teacher. The folder of a published model describes all networks, and has their autoencoder.
    package mutating func readNamedFiles(continuesRun: Bool) throws(ConfigurationError) {
        try readNetwork(continuesRun: continuesRun)
        try checkFeatures(continuesRun: continuesRun)
    }

    private mutating func readNetwork(continuesRun: Bool) throws(ConfigurationError) {
        let graph = try openGraph(continuesRun: continuesRun)
        if !(kind is any ArrayKind), let problem = data.problemOfArrays {
            throw .unusableFile(key: "data.source", reason: problem, status: .badConfiguration)
        }
        do {
            if !(continuesRun && useLearntShapes()) { try type(of: kind).readFiles(into: &self) }
        } catch {
            guard continuesRun, error.isAboutMissingFile, useRecordedNetwork() else { throw error }
        }
        if let graph { return network.use(graph) }
        guard teacher.isGiven else { return }
        do throws(ModelFolderError) {
            switch try ModelSource(path: teacher.weights) {
            case .weights(let path, let folder?):
                teacher.weights = path
                network.use(folder)
            case .model(let folder):
                // A name in Hugging Face's cache may lead to other weights later, so the run records the folder.
                if data.autoencoder == teacher.weights { data.autoencoder = "" }
                (teacher.model, teacher.weights) = (folder, folder.path)
                network.use(folder)
                if data.autoencoder.isEmpty { data.autoencoder = teacher.weights }
            case nil
            where !FileManager.default.fileExists(atPath: teacher.weights) || DurableFolder.isFolder(teacher.weights):
                throw .notModel(path: teacher.weights)
            // The file may be one of weights, whatever its name is.
            case .weights, nil: break
            }
        } catch {
            throw .unusableFile(key: "teacher.weights", reason: "\(error)", status: error.exitStatus)
        }
    }

    /// The error that the teacher's file is not there. A run can be inspected without it, so it is only an error if other
    /// keys do not fit: without the teacher, nobody can tell.
    package var missingFile: ConfigurationError? {
        guard teacher.isGiven, teacher.model == nil, !teacher.isONNX else { return nil }
        do {
            _ = try SafetensorsFile(path: ShippedWeights.path(of: teacher.weights))
            return nil
        } catch {
            let problem = TeacherFileError.unusable(error)
            return .unusableFile(
                key: "teacher.weights", reason: "\(problem)".replacing("teacher.weights: ", with: ""),
                status: problem.exitStatus)
        }
    }
}
