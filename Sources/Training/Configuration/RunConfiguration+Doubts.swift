import DMDDiffusion
import DMDFiles
import DMDModels
import Foundation

extension RunConfiguration {
    /// What makes a poor student, though a run can use it.
    package var doubts: [(fact: String, advice: String)] {
        (teacher.model?.doubts ?? []) + [teacherDoubt, teacherAverageDoubt, studentAverageDoubt].compactMap { $0 }
    }

    /// A moving average starts at the untrained weights, and keeps decay^updates of them. This share spoils it.
    private static let harmfulShare = 0.1
    /// Shorter stages only try out a configuration.
    private static let fewestTeacherSteps = 500, fewestStudentUpdates = 50

    private var teacherAverageDoubt: (fact: String, advice: String)? {
        let share = pow(teacher.emaDecay, Double(teacher.steps))
        guard !teacher.isGiven, teacher.steps >= Self.fewestTeacherSteps, share > Self.harmfulShare else { return nil }
        return (
            "after \(NumberText.count(teacher.steps)) steps, the teacher's average is \(Int((100 * share).rounded()))% untrained weights",
            "set teacher.emaHalfLifeImages to \(teacher.steps * teacher.batch / 10) or less"
        )
    }

    private var studentAverageDoubt: (fact: String, advice: String)? {
        let (updates, share) = (distil.studentUpdates, pow(distil.emaDecay, Double(distil.studentUpdates)))
        guard evaluate.student == .average, updates >= Self.fewestStudentUpdates, share > Self.harmfulShare else {
            return nil
        }
        return (
            "after \(NumberText.count(updates)) updates, the student's average is \(Int((100 * share).rounded()))% undistilled weights",
            "set distil.emaDecay to \(NumberText.share(1 - max(0.001, 7 / Double(updates)))) or less, or evaluate.student to raw"
        )
    }
}
