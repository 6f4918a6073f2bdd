package import DMDDiffusion
import Glibc

/// diffusers' `FlowMatchEulerDiscreteScheduler`, for x = (1 - t) x0 + t eps. A student's draws new noise after each step.
package struct FlowScheduler: Scheduler {
    private static let className: JSONValue = "FlowMatchEulerDiscreteScheduler"
    /// The steps that a student was trained for. diffusers passes over keys that begin like this.
    private static let stepsKey = "_student_steps"

    package let prediction = Prediction.flow
    package let schedule: NoiseSchedule
    package let isStudent: Bool
    package let maximumSteps: Int
    private let shift: Double
    /// The levels are stretched to end at this t.
    private let terminal: Double?
    /// True if the shift follows from the size of the latents.
    private let isDynamic: Bool

    /// The t of each step. A fixed shift counts twice at the lower end, as in diffusers.
    private static func times(_ count: Int, shift: Double, terminal: Double?, isDynamic: Bool = false) -> [Double] {
        guard count > 1 else { return [1] }
        let lowest = shiftedTime(1 / Double(NoiseSchedule.levels), by: isDynamic ? 1 : shift)
        let times = (0..<count).map { shiftedTime(1 + (lowest - 1) * Double($0) / Double(count - 1), by: shift) }
        return terminal.map { terminal in times.map { 1 - (1 - $0) * (1 - terminal) / (1 - times[count - 1]) } }
            ?? times
    }

    package func sigmas(_ count: Int) -> [Float] {
        precondition((1...maximumSteps).contains(count), "FlowScheduler: \(count) steps of \(maximumSteps)")
        return Self.times(count, shift: shift, terminal: terminal, isDynamic: isDynamic).map { time in
            // So the network gets the timestep that diffusers computes in float32.
            let t = Double(Float(time) * 1000) / 1000
            return t < 1 ? Float(t / (1 - t)) : NoiseSchedule.pureNoise
        }
    }

    package func teacherSampler(steps: Int, guidance: Float) -> DDIMSampler {
        DDIMSampler(sigmas: sigmas(steps) + [0], guidance: guidance)
    }

    /// The first level must be pure noise. The last one gives the terminal t, the second the shift; the others must follow.
    package func ofStudent(sigmas: [Double]) -> (any Scheduler)? {
        let times = sigmas.map { $0 / (1 + $0) }
        guard let first = times.first, Float(first) == 1, times.count <= NoiseSchedule.levels else { return nil }
        let terminal = times.count > 1 ? times.last : nil
        var (low, high) = (0.01, 100.0)
        for _ in 0..<(times.count > 2 ? 60 : 0) {
            let middle = (low * high).squareRoot()
            if Self.times(times.count, shift: middle, terminal: terminal)[1] < times[1] {
                low = middle
            } else {
                high = middle
            }
        }
        let student = FlowScheduler(
            schedule: schedule, isStudent: true, maximumSteps: times.count, shift: (low * high).squareRoot(),
            terminal: terminal, isDynamic: false)
        return zip(student.sigmas(times.count), sigmas).dropFirst().allSatisfy { abs($1 / Double($0) - 1) < 3e-3 }
            ? student : nil
    }

    /// Evenly spaced t with the teacher's shift.
    package func studentSigmas(_ count: Int) -> [Float] {
        (0..<count).map { $0 == 0 ? NoiseSchedule.pureNoise : Float(shift * Double(count - $0) / Double($0)) }
    }

    package var studentFile: [String: JSONValue] {
        [
            "_class_name": Self.className, Self.stepsKey: .number(Double(maximumSteps)), "num_train_timesteps": 1000,
            "shift": .number(shift), "shift_terminal": terminal.map(JSONValue.number) ?? .null,
            "stochastic_sampling": true,
        ]
    }
}

extension FlowScheduler {
    /// A teacher is sampled by Euler's method whatever its class, and whichever spacing of the steps its file asks for.
    private static let flowClasses: [JSONValue?] = [className, "FlowMatchHeunDiscreteScheduler", studentClass]
    private static let studentClass: JSONValue = "FlowMatchLCMScheduler"

    /// `patchSide` is the number of patches along a side of the latents that the model was trained with.
    package init(_ file: JSONFile, patchSide: Int) throws(ModelFolderError) {
        let isOfFlow = Self.flowClasses.contains(file["_class_name"])
        // Solvers for betas, such as DPM-Solver++, have this key for flows.
        guard isOfFlow || file["use_flow_sigmas"] == true else {
            throw file.refusal("_class_name", supported: "a class for flows, such as \(Self.className)")
        }
        try file.require(["num_train_timesteps": 1000])
        try file.require(["invert_sigmas": false], orAbsent: true)
        let isStochastic = try file.flag("stochastic_sampling", default: false)
        isStudent = file["_class_name"] == Self.studentClass || file["_class_name"] == Self.className && isStochastic
        if isStudent {
            try file.require(
                ["use_beta_sigmas": false, "use_exponential_sigmas": false, "use_karras_sigmas": false], orAbsent: true)
        }
        isDynamic = try file.flag("use_dynamic_shifting", default: false)
        shift =
            isDynamic
            ? try Self.shift(ofPatches: patchSide * patchSide, file)
            : try file.number(isOfFlow ? "shift" : "flow_shift", in: Self.shifts) ?? 1
        terminal = try file.number("shift_terminal", in: 1e-6...0.999)
        guard let schedule = NoiseSchedule(rawValue: "flow shift=\(shift) offset=1") else {
            preconditionFailure("FlowScheduler: no schedule has the shift \(shift)")
        }
        self.schedule = schedule
        maximumSteps = file.has(Self.stepsKey) ? try file.count(Self.stepsKey) : NoiseSchedule.levels / 2
    }

    private static let shifts = 0.01...100.0

    /// `use_dynamic_shifting`: μ is a straight line over the number of patches, and the shift is e^μ, or μ itself.
    private static func shift(ofPatches patches: Int, _ file: JSONFile) throws(ModelFolderError) -> Double {
        let few = try file.number("base_image_seq_len", in: 1...1e9) ?? 256
        let many = try file.number("max_image_seq_len", in: 1...1e9) ?? 4096
        let low = try file.number("base_shift", in: -100...100) ?? 0.5
        let high = try file.number("max_shift", in: -100...100) ?? 1.15
        let mu = low + (high - low) * (Double(patches) - few) / (many - few)
        let shift = file["time_shift_type"] == "linear" ? mu : exp(mu)
        guard shifts.contains(shift) else {
            throw file.refusal("use_dynamic_shifting", supported: "shifts from 0.01 to 100, not \(shift)")
        }
        return shift
    }
}
