import DMDDiffusion

/// diffusers' `FlowMatchEulerDiscreteScheduler`, for x = (1 - t) x0 + t eps. A student's draws new noise after each step.
struct FlowScheduler: Scheduler {
    private static let className: JSONValue = "FlowMatchEulerDiscreteScheduler"
    /// The steps that a student was trained for. diffusers passes over keys that begin like this.
    private static let stepsKey = "_student_steps"

    let prediction = Prediction.flow
    let schedule: NoiseSchedule
    let isStudent: Bool
    let maximumSteps: Int
    private let shift: Double
    /// The levels are stretched to end at this t.
    private let terminal: Double?

    /// The t of each step. The shift counts twice at the lower end, as in diffusers.
    private static func times(_ count: Int, shift: Double, terminal: Double?) -> [Double] {
        guard count > 1 else { return [1] }
        let lowest = shiftedTime(1 / Double(NoiseSchedule.levels), by: shift)
        let times = (0..<count).map { shiftedTime(1 + (lowest - 1) * Double($0) / Double(count - 1), by: shift) }
        return terminal.map { terminal in times.map { 1 - (1 - $0) * (1 - terminal) / (1 - times[count - 1]) } }
            ?? times
    }

    func sigmas(_ count: Int) -> [Float] {
        precondition((1...maximumSteps).contains(count), "FlowScheduler: \(count) steps of \(maximumSteps)")
        return Self.times(count, shift: shift, terminal: terminal).map { time in
            // So the network gets the timestep that diffusers computes in float32.
            let t = Double(Float(time) * 1000) / 1000
            return t < 1 ? Float(t / (1 - t)) : NoiseSchedule.pureNoise
        }
    }

    func teacherSampler(steps: Int, guidance: Float) -> DDIMSampler {
        DDIMSampler(sigmas: sigmas(steps) + [0], guidance: guidance)
    }

    /// The first level must be pure noise. The last one gives the terminal t, the second the shift; the others must follow.
    func ofStudent(sigmas: [Double]) -> (any Scheduler)? {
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
            terminal: terminal)
        return zip(student.sigmas(times.count), sigmas).dropFirst().allSatisfy { abs($1 / Double($0) - 1) < 3e-3 }
            ? student : nil
    }

    /// Evenly spaced t with the teacher's shift.
    func studentSigmas(_ count: Int) -> [Float] {
        (0..<count).map { $0 == 0 ? NoiseSchedule.pureNoise : Float(shift * Double(count - $0) / Double($0)) }
    }

    var studentFile: [String: JSONValue] {
        [
            "_class_name": Self.className, Self.stepsKey: .number(Double(maximumSteps)), "num_train_timesteps": 1000,
            "shift": .number(shift), "shift_terminal": terminal.map(JSONValue.number) ?? .null,
            "stochastic_sampling": true,
        ]
    }
}

extension FlowScheduler {
    init(_ file: JSONFile) throws(ModelFolderError) {
        try file.require(["_class_name": Self.className, "num_train_timesteps": 1000])
        try file.require(
            [
                "invert_sigmas": false, "use_beta_sigmas": false, "use_dynamic_shifting": false,
                "use_exponential_sigmas": false, "use_karras_sigmas": false,
            ], orAbsent: true)
        shift = try file.number("shift", in: 0.01...100) ?? 1
        terminal = try file.number("shift_terminal", in: 1e-6...0.999)
        guard let schedule = NoiseSchedule(rawValue: "flow shift=\(shift) offset=1") else {
            preconditionFailure("FlowScheduler: no schedule has the shift \(shift)")
        }
        self.schedule = schedule
        isStudent = try file.flag("stochastic_sampling", default: false)
        maximumSteps = file.has(Self.stepsKey) ? try file.count(Self.stepsKey) : NoiseSchedule.levels / 2
    }
}
