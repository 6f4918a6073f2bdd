import DMDArrays
package import DMDConfiguration
package import DMDDatasets
import DMDDiffusion
package import DMDFiles
import DMDMigrations
import DMDModels
import DMDONNX
import DMDPictures
import DMDRuns
import DMDTraining
import DMDTransforms

// What belongs to a run's student beside its weights.
extension RunConfiguration {
    var layout: RunFolderLayout { RunFolderLayout(run.folder) }

    /// The values of black and white; nil unless the run learns pictures.
    package var pictureLevels: PictureLevels.Range? {
        get throws { kind is any PictureKind ? try PictureScale(self, []).levels().ofSamples : nil }
    }

    /// The parts as they are now. Until the student trains, the run may still change the settings that are only its own.
    func parts(of stage: String) throws -> StudentParts {
        var parts = StudentParts(layout)
        if let levels = try pictureLevels {
            parts.add("\(levels.black) \(levels.white)", of: "latents/levels.json")
        }
        guard stage == RunStage.distil.rawValue else { return parts }
        parts.add("\(distil.studentSigmas) \(distil.loraRank) \(distil.loraAlpha)", of: "run.yaml")
        if let graph = network.graph { parts.add(graph.sha256, of: "network.onnx") }
        if teacher.model == nil {
            var shape = network
            shape.savesMemory = false
            parts.add(shape.json, of: "network.json")
        }
        return parts
    }

    /// Throws a `CommandFailure` unless the run has all that the weights of a checkpoint need, as it was when they were saved.
    package func checkParts(of checkpoint: Checkpoint) throws {
        let parts = try parts(of: checkpoint.manifest.stage)
        // A checkpoint may record no parts.
        if run.defaults.records("network.json"), teacher.model == nil, savedNetwork == nil {
            throw parts.failure(of: layout.network)
        }
        try parts.check(against: checkpoint)
        if run.defaults.records("latents/source.json"), let arrays = kind as? any ArrayKind, arrays.savedSource == nil {
            throw parts.failure(of: layout.latents + "/source.json")
        }
    }
}
