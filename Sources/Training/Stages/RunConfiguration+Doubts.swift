import DMDConfiguration
import DMDDiffusion
import DMDFiles
import DMDModels
import DMDPublished
import Foundation

extension RunConfiguration {
    /// What makes a poor student, though a run can use it.
    package var doubts: [(fact: String, advice: String)] {
        (teacher.model?.doubts ?? [])
            + [teacherDoubt, teacherAverageDoubt, studentAverageDoubt, laterCallDoubt, startDoubt, shareDoubt]
            .compactMap { $0 }
    }

    /// The shares that the recipes and the features bring are nobody's mistake.
    private var shareDoubt: (fact: String, advice: String)? {
        let usual = (distil.recipe == .short ? withPresets.distil : DistillationConfiguration()).ganShare
        return distil.ganWeight != .byShare && distil.ganShare > usual && !distil.featuresLead
            ? ("distil.ganShare has no effect", "set distil.ganWeight to auto") : nil
    }

    private var startDoubt: (fact: String, advice: String)? {
        let highest = network.noiseSchedule.range.upperBound
        guard teacher.isONNX, let first = distil.studentSigmas.first, first > 1.001 * highest else { return nil }
        return (
            "the student starts with more noise than its teacher's schedule has",
            "keep distil.studentSigmas at or below \(NumberText.figure(highest))"
        )
    }

    private var laterCallDoubt: (fact: String, advice: String)? {
        let highest = Double(network.noiseSchedule.sigma(distil.maxIndex))
        guard distil.trainedCalls == .all, distil.recipe != .paper,
            let next = distil.studentSigmas.dropFirst().first, next >= highest
        else { return nil }
        return (
            "the student's first call is matched at one noise level only, because distil.maxIndex, \(NumberText.figure(highest)), is below the second call's",
            "raise distil.maxIndex"
        )
    }

    /// A moving average starts at the untrained weights, and keeps decay^updates of them. This share spoils it.
    private static let harmfulShare = 0.1
    /// Shorter stages only try out a configuration.
    private static let fewestTeacherSteps = 500, fewestStudentUpdates = 50

    private var teacherAverageDoubt: (fact: String, advice: String)? {
        let share = pow(teacher.emaDecay, Double(teacher.steps))
        guard !teacher.isGiven, teacher.emaDecay < 1, teacher.steps >= Self.fewestTeacherSteps,
            share > Self.harmfulShare
        else { return nil }
        return (
            "after \(NumberText.count(teacher.steps)) steps, the teacher's moving average is \(Int((100 * share).rounded()))% untrained weights",
            "set teacher.emaHalfLifeImages to 0"
        )
    }

    private var studentAverageDoubt: (fact: String, advice: String)? {
        let (updates, share) = (distil.studentUpdates, pow(distil.emaDecay, Double(distil.studentUpdates)))
        guard evaluate.student == .average, distil.emaDecay < 1, updates >= Self.fewestStudentUpdates,
            share > Self.harmfulShare
        else {
            return nil
        }
        return (
            "after \(NumberText.count(updates)) updates, the student's moving average is \(Int((100 * share).rounded()))% undistilled weights",
            "set distil.emaDecay to 1"
        )
    }
}
