package import DMDDiffusion

/// How a pipeline's denoiser was trained, and the noise levels at which it draws: `scheduler/scheduler_config.json`.
package protocol Scheduler: Sendable {
    /// The quantity that the denoiser predicts, and the noise levels that it knows.
    var prediction: Prediction { get }
    var schedule: NoiseSchedule { get }
    /// True for a student, which draws in a few steps.
    var isStudent: Bool { get }
    var maximumSteps: Int { get }
    /// The noise levels of a sampler with `count` steps, descending.
    ///
    /// Traps: if there are fewer than one or more than `maximumSteps`.
    func sigmas(_ count: Int) -> [Float]
    /// How a teacher draws at these levels.
    func teacherSampler(steps: Int, guidance: Float) -> DDIMSampler

    /// The scheduler of a student with a call at each of these noise levels, descending. Nil if diffusers has none.
    func ofStudent(sigmas: [Double]) -> (any Scheduler)?
    /// Noise levels for a student with `count` calls that diffusers has a scheduler for.
    func studentSigmas(_ count: Int) -> [Float]
    /// The content of a student's file.
    var studentFile: [String: JSONValue] { get }
}

extension Scheduler {
    /// The class of a student's scheduler in diffusers.
    package var className: String { studentFile["_class_name"]?.string ?? "" }
}
