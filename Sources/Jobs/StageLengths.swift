package import DMDConfiguration
package import DMDCoordination
import DMDDiffusion
import DMDFiles
package import DMDRuns
import DMDTensors
import DMDTraining

/// What becomes of the lengths of stages that have begun when a run continues with other settings.
package struct StageLengths {
    /// The configuration with the lengths that count.
    package private(set) var configuration: RunConfiguration
    /// The keys that differ from what the user gave, as `section.key=value`.
    package private(set) var overrides: [String] = []
    /// What the user should know: a line for each changed length.
    package private(set) var notices: [Note] = []
    /// The teacher if it trains longer now, or else the finished student if that does.
    package private(set) var outgrown: Outgrown?

    private typealias Length = (
        key: String, stage: RunStage, value: WritableKeyPath<RunConfiguration, Int>,
        schedule: KeyPath<RunConfiguration, LearningRateSchedule>
    )

    private static var lengths: [Length] {
        [
            ("teacher.steps", .teacher, \.teacher.steps, \.teacher.learningRateSchedule),
            ("classifier.steps", .classifier, \.classifier.steps, \.classifier.learningRateSchedule),
            ("distil.studentUpdates", .distil, \.distil.studentUpdates, \.distil.studentLearningRateSchedule),
        ]
    }

    /// `typed` are the settings of the command line.
    package init(_ configuration: RunConfiguration, typed: [String], fresh: Bool) {
        self.configuration = configuration
        let layout = RunFolderLayout(configuration.run.folder)
        guard !fresh, let earlier = try? RunConfiguration.loadRecorded(inRunFolder: layout.path) else { return }
        for length in Self.lengths {
            let done = layout.savedUpdates(of: length.stage)
            let (before, wanted) = (earlier[keyPath: length.value], configuration[keyPath: length.value])
            guard done > 0, before != wanted else { continue }
            let hasStudent = length.stage == .teacher && layout.hasSaved(.distil)
            if wanted < done {
                keep(
                    done, length,
                    "\(length.key) is \(wanted), but \(length.stage.rawValue) has done \(done), and keeps them")
            } else if hasStudent, !typed.contains(where: { $0.hasPrefix("\(length.key)=") }) {
                keep(
                    before, length,
                    "\(length.key) stays \(before), because the student has learnt from this teacher; for a longer training of the "
                        + "teacher and a new student, add --set \(length.key)=\(wanted)")
            } else {
                func rate(_ configuration: RunConfiguration) -> String {
                    NumberText.figure(Double(configuration[keyPath: length.schedule].rate(update: done)))
                }
                let change =
                    "\(length.key) is \(wanted) now, \(before) before: \(length.stage.rawValue) goes on after \(done), with a "
                    + "learning rate of \(rate(configuration)) where the earlier schedule had \(rate(earlier)); it falls to 0 over the last "
                    + "\(configuration[keyPath: length.schedule].decayUpdates)"
                notices.append(.routine(change))
                if length.stage == .teacher, wanted > done { outgrown = .teacher(steps: done) }
            }
        }
        let updates = layout.savedUpdates(of: .distil)
        if outgrown == nil, configuration.distil.studentUpdates > updates, layout.hasCompleted(.distil) {
            outgrown = .student(updates: updates)
        }
    }

    private mutating func keep(_ value: Int, _ length: Length, _ notice: String) {
        configuration[keyPath: length.value] = value
        overrides.append("\(length.key)=\(value)")
        notices.append(.warning(notice))
    }
}
