package import DMDCommunication
package import DMDConfiguration
import DMDCoordination
import DMDDiffusion
import DMDFiles
package import DMDRuns
import Foundation

/// A batch, and the number of equal parts that the ranks share.
package struct BatchCut: Codable, Equatable, Sendable {
    package let batch: Int, microbatches: Int

    /// The stages that have a cut of their own.
    package static let stages = [RunStage.teacher, .classifier, .distil]

    /// Smaller parts waste most of a core, and some losses compare the examples of a part.
    private static let leastPart = 4

    package init(batch: Int, microbatches: Int) { (self.batch, self.microbatches) = (batch, microbatches) }

    /// False if the ranks would wait for more than a tenth of their time, for those that have a microbatch more.
    package func keepsBusy(ranks: Int) -> Bool { 10 * microbatches >= 9 * ((microbatches + ranks - 1) / ranks * ranks) }

    /// A cut with a part for each rank, if this one has too few, or with `evenly` if it leaves many ranks waiting. Its batch is larger
    /// only as far as that needs.
    package func fitted(toRanks ranks: Int, evenly: Bool = false) -> Self {
        guard ranks > microbatches || evenly && !keepsBusy(ranks: ranks) else { return self }
        let part = max((batch + ranks - 1) / ranks, min(batch / microbatches, Self.leastPart))
        return Self(batch: part * ranks, microbatches: ranks)
    }
}

/// The cuts with which a run has gone on in place of its configuration's, for the sake of its ranks.
///
/// The bits of the weights depend on the cut. So `batches.json` records it before its first step, and without `launch.recuts` it stays
/// when the ranks become fewer again.
package struct BatchCuts: Sendable {
    private struct Record: Codable, Equatable {
        let configured: BatchCut, used: BatchCut
    }

    /// By the section of the configuration.
    private var recorded: [String: Record] = [:], wanted: [String: Record] = [:]
    private var path = ""

    package init() {}

    /// Gives the configuration the cuts for these ranks. Collective.
    package init(_ configuration: inout RunConfiguration, _ communicator: any Communicator) throws {
        path = RunFolderLayout(configuration.run.folder).batches
        let json = try communicator.broadcast(value: FileManager.default.contents(atPath: path))
        guard let found = try? JSONDecoder().decode([String: Record].self, from: json ?? Data("{}".utf8)),
            found.values.allSatisfy({ $0.used.microbatches > 0 && $0.used.batch >= $0.used.microbatches })
        else { throw CommandFailure(.badData, "\(path) is damaged; remove it, and the run cuts its batches anew") }
        recorded = found
        for stage in BatchCut.stages {
            let (configured, earlier) = (configuration[cutOf: stage], recorded[stage.rawValue])
            let last = earlier.flatMap { $0.configured == configured ? $0.used : nil } ?? configured
            let recuts = configuration.launch.recuts
            let used = (recuts ? configured : last).fitted(toRanks: communicator.size, evenly: recuts)
            if used != last { wanted[stage.rawValue] = Record(configured: configured, used: used) }
            configuration[cutOf: stage] = used
        }
    }

    /// Rank 0 calls this before a stage trains. Returns what to tell the user if its cut is new.
    mutating func record(before step: Int, of stage: String) throws -> String? {
        let section = stage == RunStage.imitate.rawValue ? RunStage.distil.rawValue : stage
        guard let new = wanted.removeValue(forKey: section) else { return nil }
        let last = recorded.updateValue(new, forKey: section)?.used ?? new.configured
        try AtomicFile.write(Array(WireFormat.encode(recorded)), to: path)
        return
            "for its ranks, \(stage) has batches of \(new.used.batch) in \(new.used.microbatches) microbatches from step \(step) on, "
            + "in place of \(last.batch) in \(last.microbatches)"
    }
}

extension RunConfiguration {
    /// The imitation has that of the distillation.
    package subscript(cutOf stage: RunStage) -> BatchCut {
        get {
            switch stage {
            case .teacher: BatchCut(batch: teacher.batch, microbatches: teacher.microbatches)
            case .classifier: BatchCut(batch: classifier.batch, microbatches: classifier.microbatches)
            default: BatchCut(batch: distil.batch, microbatches: distil.microbatches)
            }
        }
        set {
            switch stage {
            case .teacher: (teacher.batch, teacher.microbatches) = (newValue.batch, newValue.microbatches)
            case .classifier: (classifier.batch, classifier.microbatches) = (newValue.batch, newValue.microbatches)
            default: (distil.batch, distil.microbatches) = (newValue.batch, newValue.microbatches)
            }
        }
    }

    /// What so many ranks make of it.
    package func cut(forRanks ranks: Int) -> Self {
        BatchCut.stages.reduce(into: self) {
            $0[cutOf: $1] = $0[cutOf: $1].fitted(toRanks: ranks, evenly: launch.recuts)
        }
    }
}
