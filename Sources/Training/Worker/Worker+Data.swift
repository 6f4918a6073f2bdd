import DMDCommunication
import DMDCoordination
import DMDDatasets
import DMDRuns
import DMDTensors
import Foundation
import Logging

extension Worker {
    /// Opens the data, converts what is not converted yet, and returns what the networks learn. Collective.
    func prepareData() throws -> any ExampleSource {
        if let examples = try preparedData() { return examples }
        let source = try kind.open()
        // When a run goes on, its user has read this already.
        if let lead, !FileManager.default.fileExists(atPath: kind.isPrepared ? folder.latents : folder.checkpoints) {
            for note in try kind.notes(on: source) { try lead.notice(note.text, isRoutine: note.isRoutine) }
        }
        guard kind.isPrepared else { return source }
        let preparation = try leadFirst(kind.cachesPreparation) { try kind.preparation(of: source) }
        if let lead {
            for note in preparation.notes { try lead.notice(note.text, isRoutine: note.isRoutine) }
            try preparation.begin()
            kind.keepOutline(of: source)
            // Before a network has learnt from them, the settings may change.
            if !folder.hasSaved(.teacher) {
                let outdated = try preparation.parts.reduce(0) { count, part in
                    let origin = part.files.origin
                    return try count + part.files.removeFiles { made in origin.contains { made[$0] != $1 } }
                }
                if outdated > 0 { try lead.notice("the settings of the prepared data have changed; making them again") }
            }
        }
        try makeMissing(preparation.parts)
        for part in preparation.parts { try checkLeftOut(part.files, of: source) }
        // Training cannot reuse this memory, because its tensors have other sizes.
        StoragePool.releaseUnused()
        return try leadFirst(true, preparation.examples)
    }

    /// What the launch before has learnt from, without a look at the original data. Nil at the first launch, and if prepared files
    /// have changed. Collective.
    private func preparedData() throws -> (any ExampleSource)? {
        guard ControlEnvironment.isRestart, kind.isPrepared else { return nil }
        let preparation = try? kind.outline.map(kind.preparation)
        let isUsable = preparation?.parts.allSatisfy { lead == nil || $0.files.areComplete } ?? false
        return try communicator.allGather(value: isUsable).contains(false) ? nil : preparation?.examples()
    }

    /// Calls `body` on rank 0 before the others do, which then find its results in the ``RunCache``. Collective.
    private func leadFirst<Result>(_ othersWait: Bool, _ body: () throws -> Result) throws -> Result {
        guard othersWait else { return try body() }
        if lead != nil { RunCache(configuration).create() }
        let first = try lead.map { _ in try body() }
        try communicator.barrier()
        return try first ?? body()
    }

    /// Says how many pictures were left out. Throws if more than a tenth are broken, because then something is wrong with
    /// the data. Collective.
    private func checkLeftOut(_ files: BatchFiles, of source: any ExampleSource) throws {
        let leftOut = try files.leftOut()
        guard let first = leftOut.first else { return }
        guard PictureSurvey.mayLeaveOut(leftOut.count, of: source.count) else {
            try communicator.barrier()
            // All ranks have read the files now. Without these, the run can begin again with better pictures.
            if lead != nil { for file in Set(leftOut.map { $0 / files.batch }) { unlink(files.path(file)) } }
            var problem = "number \(first + 1)"
            do { _ = try source.examples([first]) } catch { problem = "\(error)" }
            throw DatasetError.badPictures(count: leftOut.count, tried: source.count, first: problem)
        }
        try lead?.notice(
            "left out \(leftOut.count) of \(source.count) pictures that cannot be used; the logs in \(folder.logs) name "
                + "them; if you repair them, start again with --fresh")
    }

    /// Makes the files of images that are missing. Collective.
    ///
    /// The ranks share the files. Each file is one batch of fixed size, so its bytes do not depend on the number of
    /// ranks. Good files are kept. Damaged ones are reported and made again.
    ///
    /// Throws: `BatchFilesError` if there are images of another origin.
    private func makeMissing(_ parts: [Preparation.Part]) throws {
        if try communicator.broadcast(value: lead != nil && parts.allSatisfy(\.files.areComplete)) { return }
        var damage: [String] = []
        let missing = try parts.map { part in
            let own = stride(from: communicator.rank, to: part.files.fileCount, by: communicator.size)
            let missing = try part.files.missing(among: Array(own)) { damage.append($0) }
            return try communicator.allGather(value: missing).joined().sorted()
        }
        for fault in try communicator.gather(value: damage).joined() { try lead?.notice("\(fault); making it again") }
        try make(missing, of: parts)
        for part in parts where lead != nil { try part.files.noteComplete() }
        try communicator.barrier()
    }

    private func make(_ missing: [[Int]], of parts: [Preparation.Part]) throws {
        let (name, count) = (RunStage.prepare.rawValue, missing.joined().count)
        guard count > 0 else { return }
        try lead?.beginStage(
            StageDeclaration(
                name: name, index: index(of: name), count: stageCount, goal: .tasks(count: count),
                checkpointInterval: 0, windowSteps: count, noun: kind.noun))
        var turn = 0
        for (part, missing) in zip(parts, missing) {
            for file in missing {
                let range = part.files.range(file)
                if turn % communicator.size == communicator.rank {
                    try part.files.write(file, part.make(range) { logger.warning("\($0)") })
                }
                turn += 1
                control.report(
                    ProgressReport(
                        stage: name, step: turn, totalSteps: count, phase: .evaluating, images: range.count))
            }
        }
        try communicator.barrier()
        try lead?.stageFinished(name, step: count)
    }
}
