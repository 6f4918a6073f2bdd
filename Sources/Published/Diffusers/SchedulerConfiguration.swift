package import DMDDiffusion

/// The content of `scheduler/scheduler_config.json` of a model with betas: the quantity that it predicts, and the timesteps.
///
/// A timestep is the index of a level of the schedule.
package struct SchedulerConfiguration: Scheduler, Equatable {
    /// The betas of a kind of model.
    package enum Betas: Sendable {
        case stableDiffusion, ddpm

        fileprivate var schedule: NoiseSchedule { self == .ddpm ? .ddpm : .stableDiffusion }
        fileprivate var values: BetaSchedule { self == .ddpm ? .ddpm : .stableDiffusion }
        fileprivate var name: String { self == .ddpm ? "linear" : "scaled_linear" }
    }

    /// How the timesteps of a sampler are chosen.
    package enum Spacing: Sendable, Equatable {
        /// A teacher's, from almost the last level down to level 0, or to 1 in Stable Diffusion.
        case leading
        /// A teacher's that draws with DPM-Solver++, from the last level down.
        case linspace
        /// A teacher's, from the last level down.
        case trailing
        /// Those of a student that draws in a few steps: some of the `steps` that it was trained for.
        case student(steps: Int)
    }

    /// The quantity that the denoiser predicts.
    package let prediction: Prediction
    /// The noise levels that the denoiser knows: all 1000, or the first of them.
    package let levels: Int
    package let spacing: Spacing
    package var betas = Betas.stableDiffusion
    package var schedule: NoiseSchedule { betas.schedule }

    /// True for a student, which draws in a few steps.
    package var isStudent: Bool { if case .student = spacing { true } else { false } }

    package var maximumSteps: Int { if case .student(let steps) = spacing { steps } else { levels / 2 } }

    /// The timesteps of a sampler with `count` steps, descending.
    ///
    /// They are those of diffusers' `LCMScheduler` for a student, and of its `DDIMScheduler` or
    /// `DPMSolverMultistepScheduler` for a teacher.
    /// Traps: if there are fewer than one or more than `maximumSteps`.
    package func timesteps(_ count: Int) -> [Int] {
        precondition((1...maximumSteps).contains(count), "SchedulerConfiguration: \(count) steps of \(maximumSteps)")
        return (0..<count).map { step in
            switch spacing {
            case .leading:
                return (count - 1 - step) * (levels / count) + (betas == .ddpm ? 0 : 1)
            case .linspace:
                return Int((Double(count - step) * (Double(levels - 1) / Double(count))).rounded(.toNearestOrEven))
            case .trailing:
                return Int((Double(levels) - Double(step) * Double(levels) / Double(count)).rounded(.toNearestOrEven))
                    - 1
            case .student(let steps):
                let place = Int(Double(step) * (Double(steps) / Double(count)))
                return (steps - place) * (levels / steps) - 1
            }
        }
    }

    package func sigmas(_ count: Int) -> [Float] { schedule.sigmas(timesteps(count)) }

    /// Stable Diffusion ends at the smallest level, the others without noise.
    package func teacherSampler(steps: Int, guidance: Float) -> DDIMSampler {
        DDIMSampler(
            sigmas: sigmas(steps) + [betas == .ddpm ? 0 : schedule.sigma(0)], guidance: guidance,
            extrapolates: spacing == .linspace)
    }
}

extension SchedulerConfiguration {
    package func ofStudent(sigmas: [Double]) -> (any Scheduler)? {
        Self(studentSigmas: sigmas, prediction: prediction, betas: betas)
    }

    /// The scheduler of a student with a call at each of these noise levels, descending.
    ///
    /// Nil if `LCMScheduler` cannot have their timesteps: they must be evenly spaced down from the first.
    package init?(studentSigmas sigmas: [Double], prediction: Prediction, betas: Betas = .stableDiffusion) {
        let schedule = betas.schedule
        guard let first = sigmas.first else { return nil }
        // The student begins at the last of all levels or at a lower one.
        let start = Int(schedule.time(Float(first)).rounded())
        for levels in [NoiseSchedule.levels, start + 1] where levels >= sigmas.count {
            self.init(prediction: prediction, levels: levels, spacing: .student(steps: sigmas.count), betas: betas)
            // The nearest level is taken for each sigma. So they may differ by half the distance between neighbouring
            // levels.
            let areEqual = zip(schedule.sigmas(timesteps(sigmas.count)), sigmas).allSatisfy { own, sigma in
                abs(sigma / Double(own) - 1) < 3e-3
            }
            if areEqual { return }
        }
        return nil
    }

    /// A student begins at the last level.
    package func studentSigmas(_ count: Int) -> [Float] {
        Self(prediction: prediction, levels: NoiseSchedule.levels, spacing: .student(steps: count), betas: betas)
            .sigmas(count)
    }

    /// The file of a student, as `LCMScheduler` reads it. `DDIMScheduler` and others can also read it, but have other
    /// defaults. So no key may be left out.
    package var studentFile: [String: JSONValue] {
        var values: [String: JSONValue] = [
            "_class_name": "LCMScheduler", "num_train_timesteps": .number(Double(levels)),
            "original_inference_steps": .number(Double(maximumSteps)), "beta_schedule": .text(betas.name),
            "beta_start": .number(betas.values.first), "beta_end": .number(betas.values.last), "clip_sample": false,
            "set_alpha_to_one": false,
            "steps_offset": 1, "prediction_type": prediction == .v ? "v_prediction" : "epsilon",
        ]
        if levels < NoiseSchedule.levels {
            values["trained_betas"] = .list(betas.values.betas.prefix(levels).map(JSONValue.number))
        }
        return values
    }

    /// The classes that make noisy images as √ā x0 + √(1 - ā) eps. A teacher is sampled by DDIM whatever its
    /// class, except for DPM-Solver++ with the betas of DDPM, as in PixArt.
    private static let classes: [JSONValue] = [
        "DDIMScheduler", "DDIMParallelScheduler", "DDPMScheduler", "DDPMParallelScheduler", "DEISMultistepScheduler",
        "DPMSolverMultistepScheduler", "SASolverScheduler", "TCDScheduler",
        "DPMSolverSDEScheduler", "DPMSolverSinglestepScheduler", "EulerAncestralDiscreteScheduler",
        "EulerDiscreteScheduler", "HeunDiscreteScheduler", "KDPM2AncestralDiscreteScheduler",
        "KDPM2DiscreteScheduler", "LCMScheduler", "LMSDiscreteScheduler", "PNDMScheduler", "UniPCMultistepScheduler",
    ]

    package init(_ file: JSONFile, _ betas: Betas) throws(ModelFolderError) {
        guard let name = file["_class_name"], Self.classes.contains(name) else {
            throw file.refusal("_class_name", supported: "a class with betas, such as DDIMScheduler")
        }
        try file.require([
            "beta_schedule": .text(betas.name), "beta_start": .number(betas.values.first),
            "beta_end": .number(betas.values.last),
        ])
        try file.require(
            ["rescale_betas_zero_snr": false, "timestep_type": "discrete", "use_flow_sigmas": false], orAbsent: true)
        (levels, self.betas) = (try Self.levels(file, betas), betas)
        try file.require(["num_train_timesteps": .number(Double(levels))])
        prediction = try file.prediction()
        if name == "LCMScheduler" || name == "TCDScheduler" {
            let steps = file["original_inference_steps"] == nil ? 50 : try file.count("original_inference_steps")
            guard steps <= levels else {
                throw file.refusal("original_inference_steps", supported: "a number up to \(levels)")
            }
            spacing = .student(steps: steps)
        } else if name == "DPMSolverMultistepScheduler", betas == .ddpm {
            spacing = .linspace
        } else {
            spacing = file["timestep_spacing"] == "trailing" ? .trailing : .leading
        }
    }

    /// The number of noise levels. A student of one step may begin at a lower one than the last; then its file lists
    /// the betas up to there.
    private static func levels(_ file: JSONFile, _ known: Betas) throws(ModelFolderError) -> Int {
        guard case .list(let betas) = file["trained_betas"] else {
            try file.require(["trained_betas": .null], orAbsent: true)
            return NoiseSchedule.levels
        }
        var kept = 1.0
        let areKnown = betas.enumerated().allSatisfy { index, value in
            guard case .number(let beta) = value, index < NoiseSchedule.levels else { return false }
            kept *= 1 - beta
            // Betas in files are rounded to float32.
            let sigma = ((1 - kept) / kept).squareRoot()
            return abs(sigma / Double(known.schedule.sigma(index)) - 1) < 1e-4
        }
        guard areKnown, betas.count > 1 else {
            throw file.refusal("trained_betas", supported: "the first betas of \(known.name)")
        }
        return betas.count
    }
}

extension JSONFile {
    /// The quantity that a scheduler's file says that the network predicts.
    func prediction() throws(ModelFolderError) -> Prediction {
        switch self["prediction_type"] {
        case nil, "epsilon": .epsilon
        case "v_prediction": .v
        default: throw refusal("prediction_type", supported: "epsilon or v_prediction")
        }
    }
}
