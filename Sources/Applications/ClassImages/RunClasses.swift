import DMDDatasets
import DMDFiles
import DMDModels
import DMDRuns
import DMDTensors
import DMDTraining
import Foundation

// A class is a number for the networks. So its name must keep its number as long as the run goes on, whatever order the
// program of the day gives the names.
extension PictureKind {
    /// The same pictures with the classes in the order in which the run learnt them.
    ///
    /// Throws: `DataMismatch` if there are other classes now.
    func inOrderOfRun(_ source: any ExampleSource) throws -> any ExampleSource {
        guard let survey = source.survey, !survey.classNames.isEmpty else { return source }
        guard let recorded = recordedClasses else { return try inOrderOfPreparedPictures(source, survey) }
        if recorded == survey.classNames { return source }
        guard recorded.sorted() == survey.classNames.sorted() else {
            func text(_ names: [String], without others: [String]) -> String {
                let own = names.filter { !others.contains($0) }
                return "\(names.count) classes"
                    + (own.isEmpty ? "" : ", among them \(own.prefix(5).joined(separator: ", "))")
            }
            throw DataMismatch(
                found: text(survey.classNames, without: recorded),
                wanted: "the \(text(recorded, without: survey.classNames)), that the run began with",
                cure: "correct the data, or begin again with --fresh")
        }
        return try opened(survey, in: recorded)
    }

    /// Writes down the order of the classes, unless the run has done this before.
    func recordClasses(of source: any ExampleSource) throws {
        guard let names = source.survey?.classNames, !names.isEmpty, recordedClasses == nil else { return }
        try AtomicFile.write(
            [UInt8](JSONEncoder().encode(names)), to: RunFolderLayout(configuration.run.folder).classes)
    }

    var recordedClasses: [String]? {
        FileManager.default.contents(atPath: RunFolderLayout(configuration.run.folder).classes).flatMap {
            try? JSONDecoder().decode([String].self, from: $0)
        }
    }

    private func opened(_ survey: PictureSurvey, in order: [String]) throws -> any ExampleSource {
        StoredPictures(
            try PictureSurvey(path: survey.path, wanted: .classes(survey.classCount), classOrder: order),
            configuration)
    }

    /// Earlier versions recorded no order. One of them sorted folders with the slash at their end, so that `dog house`
    /// came before `dog`. The pictures that the run has prepared show which version began it.
    private func inOrderOfPreparedPictures(
        _ source: any ExampleSource, _ survey: PictureSurvey
    ) throws -> any ExampleSource {
        let otherOrder = survey.classNames.sorted { $0 + "/" < $1 + "/" }
        guard case .folders = survey.layout.source, otherOrder != survey.classNames,
            FileManager.default.fileExists(atPath: RunFolderLayout(configuration.run.folder).latents)
        else { return source }
        let other = try opened(survey, in: otherOrder)
        guard let otherPictures = other.survey?.pictures,
            let (files, make) = try latents(of: source, batch: 1).map({ ($0.files.keepingBatch, $0.make) }),
            let makeOther = try latents(of: other, batch: 1)?.make
        else { return source }
        for index in survey.pictures.indices where survey.pictures[index] != otherPictures[index] {
            let count = configuration.network.imageShape.count
            guard let stored = try? files.values([index], elementCount: count) else { continue }
            func difference(_ make: (Range<Int>, (String) -> Void) throws -> BatchFiles.Batch) throws -> Float {
                let batch = try make(index..<index + 1) { _ in }
                // A broken picture shows nothing.
                return batch.leftOut.isEmpty
                    ? zip(stored, batch.images.elements).reduce(0) { $0 + abs($1.0 - $1.1) } : .infinity
            }
            let (own, others) = (try difference(make), try difference(makeOther))
            if own != others { return others < own ? other : source }
        }
        return source
    }
}
