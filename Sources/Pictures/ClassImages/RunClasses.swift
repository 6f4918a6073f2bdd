import DMDConfiguration
import DMDDatasets
import DMDFiles
import DMDMigrations
import DMDRuns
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
        var recorded = survey.classNames
        if case .folders = survey.layout.source {
            recorded = configuration.run.defaults.order(ofClassFolders: recorded)
        }
        recorded = recordedClasses ?? recorded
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
        return StoredPictures(
            try PictureSurvey(path: survey.path, wanted: .classes(survey.classCount), classOrder: recorded),
            configuration)
    }

    /// Writes down the order of the classes, unless the run has done this before.
    func recordClasses(of source: any ExampleSource) throws {
        guard let names = source.survey?.classNames, !names.isEmpty, recordedClasses == nil else { return }
        try AtomicFile.write(
            [UInt8](JSONEncoder().encode(names)), to: RunFolderLayout(configuration.run.folder).classes)
    }

    package var recordedClasses: [String]? {
        FileManager.default.contents(atPath: RunFolderLayout(configuration.run.folder).classes).flatMap {
            try? JSONDecoder().decode([String].self, from: $0)
        }
    }
}
