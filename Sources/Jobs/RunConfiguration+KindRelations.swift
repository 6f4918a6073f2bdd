package import DMDConfiguration
import DMDDatasets
import DMDDiffusion
import DMDModels
import DMDPictures
package import DMDRuns
import DMDTraining
import Foundation

extension RunConfiguration: RunnableConfiguration {
    /// All rules that concern several keys.
    package static var relations: [ConfigurationRelation<Self>] {
        microbatchRelations + commonRelations + kindRelations + DataKinds.all.flatMap { $0.relations }
            + pictureRelations
    }

    private static let microbatchRelations = BatchCut.stages.map { stage in
        ConfigurationRelation<Self>("\(stage.rawValue).batch", ["\(stage.rawValue).microbatches"]) {
            let cut = $0[cutOf: stage]
            guard !cut.batch.isMultiple(of: cut.microbatches), StagePlan($0).contains(stage) else { return nil }
            return
                "\(cut.batch) is not divisible by \(stage.rawValue).microbatches (\(cut.microbatches)); use a multiple of \(cut.microbatches)"
        }
    }

    private static let kindRelations: [ConfigurationRelation<Self>] = [
        ConfigurationRelation(
            "distil.featureShare", ["distil.features", "data.source", "data.transform"]
        ) { $0.problemOfFeatures },
        ConfigurationRelation("evaluate.everyStudentUpdates", ["data.source", "network.textChannels"]) {
            $0.evaluate.everyStudentUpdates > 0 && !$0.kind.hasClassifier
                ? "needs the run's classifier, which only works on images with labels; leave it out" : nil
        },
        ConfigurationRelation("evaluate.features", ["data.source", "network.textChannels"]) {
            !$0.evaluate.features.isEmpty && !$0.kind.hasClassifier
                ? "only works on images with classes or without a condition; leave it out" : nil
        },
    ]
}

/// The rules about keys for pictures.
private let pictureRelations: [ConfigurationRelation<RunConfiguration>] = [
    ConfigurationRelation("data.imageChannels", ["data.source", "data.autoencoder"]) {
        $0.kind is any PictureKind && ![1, 3].contains($0.network.imageChannels) && $0.data.autoencoder.isEmpty
            ? "a picture cannot have \($0.network.imageChannels) channels; use 1 (grey) or 3 (colour)" : nil
    },
    ConfigurationRelation("data.levels", ["data.source"]) {
        $0.data.levels.isEmpty || $0.mayHavePictureFiles
            ? nil : "is for the picture files of a folder, a tar or a zip file in data.source; leave it out"
    },
    ConfigurationRelation("data.width", ["data.source"]) {
        $0.network.width == 0 || $0.mayHavePictureFiles
            ? nil : "is for the picture files of a folder, a tar or a zip file in data.source; leave it out"
    },
    ConfigurationRelation("network.shades", ["data.source", "data.autoencoder"]) {
        $0.network.shades.isEmpty || $0.kind is any PictureKind && $0.mayHavePictureFiles && $0.data.autoencoder.isEmpty
            ? nil
            : "is for the picture files of a folder, a tar or a zip file, without an autoencoder; leave it out"
    },
    ConfigurationRelation("data.labels", ["data.source"]) {
        $0.data.labels.isEmpty || $0.readsPictureFiles ? nil : "goes with an IDX file in data.source; leave it out"
    },
    ConfigurationRelation("data.autoencoder", ["data.source"]) {
        $0.data.autoencoder.isEmpty || $0.readsPictureFiles
            ? nil : "is for a folder of pictures in data.source; leave it out"
    },
    ConfigurationRelation("data.source", ["data.resolution", "data.imageChannels", "data.classes"]) {
        let network = $0.network
        return $0.data.source == .digits && (network.resolution, network.imageChannels, network.classes) != (8, 1, 10)
            ? "digits are 8x8, 1 channel, 10 classes, \(network.foundSizes); "
                + "leave data.resolution, imageChannels and classes out" : nil
    },
]

extension RunConfiguration {
    fileprivate var readsPictureFiles: Bool { kind is any PictureKind && !data.source.isBuiltIn }

    /// True for a folder, a tar or a zip file, and for one that is not there.
    fileprivate var mayHavePictureFiles: Bool {
        guard case .file(let path) = data.source else { return false }
        return DataFormat(at: path) == .pictures || !FileManager.default.fileExists(atPath: path)
    }
}
