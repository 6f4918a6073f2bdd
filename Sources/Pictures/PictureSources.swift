package import DMDConfiguration
import DMDCoordination
package import DMDDatasets
import DMDFiles
import DMDModels
package import DMDPipelines
package import DMDPublished
package import DMDTraining
import Foundation

extension TeacherConfiguration {
    /// The whole of its ``model``, with the text encoders.
    package var folder: ModelFolder? { model as? ModelFolder }
}

extension RunConfiguration {
    /// That of `data.autoencoder`, or the curve of `network.shades`; nil if the networks learn the pictures themselves.
    package func loadAutoencoder() throws -> (any Autoencoder)? {
        data.autoencoder.isEmpty ? network.learntShades : try openAutoencoder(data.autoencoder)
    }

    /// The pictures as the networks get them, or as the autoencoder does.
    var pictureShape: ExampleShape {
        guard !data.autoencoder.isEmpty else { return network.imageShape }
        let scale = teacher.folder?.pipeline.latents.pixelsPerLatent ?? TinyAutoencoder.scale
        return ExampleShape(pictureSide: scale * network.resolution, width: scale * network.imageWidth, channels: 3)
    }
}

extension PictureKind {
    /// Opens the data set. It does not yet read the images of an uncompressed file or a folder. With an autoencoder,
    /// the images are the pictures that it will turn into latents.
    ///
    /// Throws: `DatasetError` if a file is missing or damaged, `DataMismatch` if the images do not fit the network.
    func openPictures() throws -> any ExampleSource {
        let (data, network) = (configuration.data, configuration.network)
        let examples: any ExampleSource =
            if case .file(let path) = data.source {
                try openFile(path)
            } else {
                try DigitsRecords.embedded()
            }
        let isIDX = if case .file(let path) = data.source { DataFormat(at: path) == .records } else { false }
        guard data.labels.isEmpty || isIDX else {
            throw DataMismatch(
                found: "classes of its own", wanted: "those of data.labels", cure: "leave data.labels out")
        }
        if let survey = examples.survey { try check(survey) }
        let found = (examples.shape.sizes, examples.classCount)
        // With an autoencoder, the data must be pictures that it can read. Prompts without pictures have the size of
        // the networks' images.
        let wanted = ((examples.hasImages ? configuration.pictureShape : network.imageShape).sizes, network.classes)
        guard found == wanted else {
            func text(_ size: ([Int], Int)) -> String {
                "\(size.0.map(String.init).joined(separator: "x")) images of \(size.1) classes"
            }
            throw DataMismatch(found: text(found), wanted: text(wanted))
        }
        if network.readsCaptions && examples.captions.allSatisfy(\.isEmpty) {
            throw DataMismatch(
                found: "no captions", wanted: "captions for the network",
                cure: "use captioned pictures, or a network without captions")
        }
        return examples
    }

    /// Those of a published model that draws classes.
    private var modelClasses: ModelClasses? { configuration.teacher.folder?.pipeline.classes }

    private func survey(of path: String) throws -> PictureSurvey {
        let network = configuration.network
        return try modelClasses?.survey(of: path)
            ?? PictureSurvey(path: path, wanted: network.readsCaptions ? .captions : .classes(network.classes))
    }

    private func openFile(_ path: String) throws -> any ExampleSource {
        let (labels, network, side) = (
            configuration.data.labels, configuration.network, configuration.pictureShape.sizes[0]
        )
        switch DataFormat(at: path) {
        case .arrays: throw DatasetError.unusable(source: path, problem: "it holds arrays or a table, not pictures")
        case .lmdb:
            let images = try ByteImages(lmdb: path, resolution: side, classes: modelClasses?.count ?? network.classes)
            return modelClasses == nil ? images : ClassCaptions(images)
        case .pictures: return StoredPictures(try survey(of: path), configuration)
        case .prompts: return try PromptList(path: path, shape: network.imageShape)
        case .records:
            return labels.isEmpty
                ? try DigitsRecords.read(path: path)
                : try ByteImages(
                    idx: FileContent(path: path), labels: FileContent(path: labels), resolution: side,
                    classes: network.classes)
        }
    }

    /// Throws: if the pictures have no captions for a network that reads them, or another number of classes.
    private func check(_ survey: PictureSurvey) throws(DataMismatch) {
        let network = configuration.network
        let found = ([survey.summary] + survey.notes).joined(separator: "; ")
        if network.readsCaptions && !survey.hasCaptions {
            throw DataMismatch(
                found: found, wanted: "captions for the network",
                cure:
                    "write them into text files beside the pictures, such as 1.txt beside 1.jpg, or into a table; or learn the "
                    + "pictures alone, with configs/cifar10.yaml and data.classes 1")
        }
        if survey.classCount != network.classes {
            throw DataMismatch(
                found: found, wanted: "data.classes \(network.classes)",
                cure: "set data.classes to \(survey.classCount), or correct the folder")
        }
    }

    /// What `dmd2 doctor` finds out about labels and number of the pictures. `missing` names a figure that needs more.
    package func findings(on source: any ExampleSource, missing: String?) -> [Finding] {
        let network = configuration.network
        let copies = source.hasImages ? PictureSurvey.noteOnCopies(of: source.count) : nil
        let notes = [copies, missing].compactMap(\.self)
        return [DataCheck.labels(source.labels, classes: network.classes, isConditional: network.conditional)]
            + (notes.isEmpty
                ? []
                : [
                    Finding(
                        .warning, "amount", "\(NumberText.count(source.count)) pictures",
                        advice: notes.joined(separator: "; "))
                ])
    }

    /// The pictures in the subfolder `held-out`, which no network trains on. Nil if there is no such folder.
    package func openHeldOut() throws -> (any ExampleSource)? {
        guard case .file(let path) = configuration.data.source, DataFile.isFolder(path + "/held-out") else {
            return nil
        }
        let survey = try survey(of: path + "/held-out")
        guard survey.hasCaptions else {
            throw DatasetError.unusable(
                source: survey.path, problem: "its pictures have no captions; write them, or remove the folder")
        }
        return StoredPictures(survey, configuration)
    }
}
