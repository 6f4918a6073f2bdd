import DMDFiles
import Foundation

extension OwnedRunFolder {
    /// Makes room for another student, because the teacher trains on after these steps.
    ///
    /// The run as it was stays in the folder `teacher-STEP` inside this one, which commands take like any run folder. Both share
    /// checkpoints and prepared data, which never change, so it takes little space. Returns what to tell the user; nil if there was no student. Call this
    /// before the journal is opened.
    package func makeRoom(forTeacherAfter step: Int) throws -> String? {
        func folders(of stage: RunStage) -> [String] { layout.stores(of: stage).map(\.folder) }
        guard layout.hasSaved(.distil) else {
            for path in [layout.pairs] + folders(of: .imitate) { try AtomicFile.remove(path) }
            return nil
        }
        let distil = RunStage.distil.rawValue
        let aside = RunFolderLayout("\(layout.path)/teacher-\(step)")
        let results = [layout.pairs, layout.samples, layout.evaluation, layout.evaluationTable, layout.report]
        let shared = [
            layout.configuration, layout.network, layout.graph, layout.dataFiles, layout.latents, layout.texts,
            layout.checkpoints,
        ]
        let files = FileManager.default
        try DurableFolder.create(aside.path)
        for source in shared + layout.copies + results where files.fileExists(atPath: source) {
            let target = aside.path + source.dropFirst(layout.path.count)
            // People edit files such as run.yaml.
            try DurableFolder.isFolder(source) ? layout.link(source, to: target) : AtomicFile.copy(source, to: target)
        }
        if files.fileExists(atPath: layout.journal) {
            try AtomicFile.remove(aside.journal)
            try files.copyItem(atPath: layout.journal, toPath: aside.journal)
            try Journal.writing(path: layout.journal).forget(stage: distil)
        }
        for path in results + folders(of: .imitate) + folders(of: .distil) { try AtomicFile.remove(path) }
        return "the student of this teacher is kept as the run \(aside.path); a new one follows"
    }
}

extension RunFolderLayout {
    /// Gives a file, or all files in a folder, a second name.
    fileprivate func link(_ source: String, to target: String) throws {
        guard DurableFolder.isFolder(source) else {
            guard Foundation.link(source, target) == 0 || errno == EEXIST else {
                throw RunFolderError.unusable(
                    folder: path,
                    reason: "\(target) cannot be made (\(systemErrorText())); copy the folder and continue the copy")
            }
            return
        }
        try DurableFolder.create(target)
        for name in try FileManager.default.contentsOfDirectory(atPath: source) {
            try link("\(source)/\(name)", to: "\(target)/\(name)")
        }
    }
}
