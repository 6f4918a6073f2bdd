package import DMDConfiguration
import DMDCoordination
import DMDDiffusion
import DMDFiles
package import DMDKernels
import DMDModels
import DMDONNX
import DMDPublished
package import DMDTensors
import DMDTransforms

// A teacher that was trained elsewhere comes as one safetensors file, which has the network's names and shapes. Or it is an
// ONNX file, or a published model, whose weights stay in its folder.
extension RunConfiguration {
    /// Fills in the hash of the teacher's file. `run.yaml` then records it, and the run can only go on with the same
    /// teacher. Without a file nothing changes.
    ///
    /// Throws if the file cannot be read, if it does not hold this network's weights, or if it does not have the
    /// configured hash.
    package func bindingTeacherFile() throws(TeacherFileError) -> RunConfiguration {
        guard teacher.isGiven else { return self }
        var bound = self
        if let model = teacher.model {
            bound.teacher.weightsSHA256 = try Self.inFolder { () throws(ModelFolderError) in
                try model.checkFiles()
                return try model.denoiserSHA256()
            }
        } else if let graph = network.graph {
            bound.teacher.weightsSHA256 = try readTeacherFile(into: NetworkWeights(graph.layout))
        } else {
            do {
                let file = try SafetensorsFile(weights: ShippedWeights.path(of: teacher.weights))
                let layout = network.makeBackbone().layout
                _ = try NetworkWeights.places(of: layout, in: [file], storedName: file.storedName)
                bound.teacher.weightsSHA256 = try file.sha256()
            } catch {
                throw .unusable(error)
            }
        }
        try checkTeacher(sha256: bound.teacher.weightsSHA256)
        return bound
    }

    /// Reads the file into `weights` and returns the hash of what it read. The file may have changed since the run began.
    /// Throws as `bindingTeacherFile` does.
    package func readTeacherFile(into weights: NetworkWeights) throws(TeacherFileError) -> String {
        let sha256: String
        do {
            if let graph = network.graph {
                graph.read(into: weights)
                sha256 = graph.sha256
                for (name, value) in weights.named { try value.checkIsFinite(name, in: teacher.weights) }
            } else {
                let file = try SafetensorsFile(weights: ShippedWeights.path(of: teacher.weights))
                let storedName = file.storedName
                sha256 = try file.readAll(into: weights.named.map { TensorDestination(storedName($0), $1) })
                for (name, value) in weights.named { try value.checkIsFinite(storedName(name), in: file.path) }
            }
        } catch {
            throw .unusable(error)
        }
        try checkTeacher(sha256: sha256)
        weights.update { _ in }
        return sha256
    }

    /// The frozen weights of a published model, which stay in their files. Nil for other teachers.
    package func publishedTeacher(
        _ layout: ParameterLayout, precision: DMDKernels.ElementType
    ) throws(TeacherFileError) -> NetworkWeights? {
        guard let model = teacher.model else { return nil }
        return try Self.inFolder { () throws(ModelFolderError) in
            try model.denoiserWeights(layout, precision: precision, savesMemory: network.savesMemory)
        }
    }

    /// Latents do not exist before a run. Their teacher is tried once they do, like other given ones.
    package var checksConvention: Bool { teacher.isONNX && data.autoencoder.isEmpty }

    /// What makes a poor student of a given teacher, though a run can use it. Nil if there is nothing.
    var teacherDoubt: (fact: String, advice: String)? {
        guard teacher.isGiven else { return nil }
        if let graph = network.graph {
            let others = graph.layout.entries.map(\.nameInGraph).filter {
                !$0.hasSuffix("weight") && !$0.hasSuffix("bias")
            }
            return graph.marksParameters || others.isEmpty
                ? nil
                : (
                    "\(teacher.weights) does not mark its parameters, so \(others.listed()) are trained",
                    "name any buffers among them in network.frozen"
                )
        }
        let advice = "its student will be blurred; name the model that it came from in teacher.weights"
        if let model = teacher.model { return model.signOfStudent.map { ("\(teacher.weights) \($0)", advice) } }
        let file = try? SafetensorsFile(weights: ShippedWeights.path(of: teacher.weights))
        return file.flatMap { try? NetworkDescription($0).studentSigmas }.map {
            ("\(teacher.weights) is itself a student, which draws in \(counted($0.count, "step"))", advice)
        } ?? file?.doubtAboutAdapters
    }

    /// Throws if a run would distil its teacher without the adapters that were saved with it, and nobody has asked for that.
    package func checkAdapters() throws(TeacherFileError) {
        guard teacher.isGiven, !teacher.ignoresAdapters,
            let doubt = teacher.model?.doubtAboutAdapters
                ?? (try? SafetensorsFile(weights: teacher.weights))?.doubtAboutAdapters
        else { return }
        let other = "if they are fused already or unwanted, set teacher.ignoresAdapters to true"
        throw .unusableFolder(
            .otherForm(path: teacher.weights, cure: "may lose its adapters: \(doubt.fact); \(doubt.advice); \(other)"))
    }

    private static func inFolder<Result>(
        _ body: () throws(ModelFolderError) -> Result
    ) throws(TeacherFileError) -> Result {
        do { return try body() } catch { throw .unusableFolder(error) }
    }

    private func checkTeacher(sha256: String) throws(TeacherFileError) {
        guard teacher.weightsSHA256.isEmpty || teacher.weightsSHA256 == sha256 else {
            throw .other(path: teacher.weights, sha256: sha256, wanted: teacher.weightsSHA256)
        }
    }
}
