import DMDDiffusion
import Glibc

/// What a `scheduler_config.json` records about the training of its network. Its other keys only choose a sampler.
struct RecordedTraining: Sendable {
    let prediction: Prediction
    let schedule: NoiseSchedule
    /// Only EDM's schedulers have one.
    private(set) var sigmaData: Double?

    /// The ā that stands for a last step without signal, as in diffusers' samplers that work with sigma.
    private static let leastKept = 0x1p-24

    init(_ file: JSONFile) throws(ModelFolderError) {
        let name = file["_class_name"]
        if name == "EDMEulerScheduler" || name == "EDMDPMSolverMultistepScheduler" {
            try file.require(["prediction_type": "epsilon"], orAbsent: true)
            let (least, most) = (
                try file.number("sigma_min", in: 1e-9...1e9) ?? 0.002,
                try file.number("sigma_max", in: 1e-9...1e9) ?? 80
            )
            let rho = try file.number("rho", in: 0.1...100) ?? 7
            guard let levels = NoiseSchedule(rawValue: "karras sigmaMin=\(least) sigmaMax=\(most) rho=\(rho)") else {
                throw file.refusal("sigma_max", supported: "a number above sigma_min")
            }
            (prediction, schedule, sigmaData) = (.edm, levels, try file.number("sigma_data", in: 1e-6...1e6) ?? 0.5)
        } else if file.has("beta_schedule"), file["use_flow_sigmas"] != true {
            try file.require(["timestep_type": "discrete", "predict_epsilon": true], orAbsent: true)
            prediction = file["prediction_type"] == "sample" ? .x0 : try file.prediction()
            schedule = try Self.schedule(ofBetasIn: file)
        } else if file.has("shift") || file["use_flow_sigmas"] == true {
            try file.require(["use_dynamic_shifting": false, "prediction_type": "flow_prediction"], orAbsent: true)
            (prediction, schedule) = (.flow, try FlowScheduler(file, patchSide: 1).schedule)
        } else {
            throw file.refusal("_class_name", supported: "classes with betas, and those of EDM and of flow matching")
        }
    }

    /// It has the name of one of ours if there is such, and otherwise lists the betas.
    private static func schedule(ofBetasIn file: JSONFile) throws(ModelFolderError) -> NoiseSchedule {
        let isListed = file.has("trained_betas")
        var text = isListed ? listing(file["trained_betas"]?.elements ?? []) : try Self.text(ofFormulaIn: file)
        let shift = try file.number("snr_shift_scale", in: 1e-3...1e3) ?? 1
        let endsInNoise = try file.flag("rescale_betas_zero_snr", default: false)
        if shift != 1 || endsInNoise, let plain = NoiseSchedule(rawValue: text) {
            var kept = plain.stepSigmas.map { 1 / (1 + shift * Double($0) * Double($0)) }
            if endsInNoise {
                // Lin et al. 2024, algorithm 1: √ā is stretched so that it keeps its first value and ends at 0.
                let (first, last) = (kept[0].squareRoot(), kept[kept.count - 1].squareRoot())
                kept = kept.map { pow(($0.squareRoot() - last) * first / (first - last), 2) }
                kept[kept.count - 1] = min(leastKept, kept[kept.count - 2] / 4)
            }
            text = listing(zip(kept, [1] + kept).map { .number(1 - $0 / $1) })
        }
        guard let schedule = NoiseSchedule(rawValue: text) else {
            throw file.refusal(
                isListed ? "trained_betas" : "beta_schedule", supported: "2 to 100,000 betas between 0 and 1")
        }
        return schedule
    }

    private static func text(ofFormulaIn file: JSONFile) throws(ModelFolderError) -> String {
        let steps = try file.count("num_train_timesteps")
        let (first, last) = (
            try file.number("beta_start", in: 0...1) ?? 0.0001, try file.number("beta_end", in: 0...1) ?? 0.02
        )
        switch file["beta_schedule"] {
        case "linear": return "ddpm betaStart=\(first) betaEnd=\(last) steps=\(steps)"
        case "scaled_linear": return "stableDiffusion betaStart=\(first) betaEnd=\(last) steps=\(steps)"
        case "squaredcos_cap_v2": return "cosine steps=\(steps)"
        case "sigmoid":
            let places: [Double] = (0..<steps).map { 12 * Double($0) / Double(max(1, steps - 1)) - 6 }
            return listing(places.map { .number(first + (last - first) / (1 + exp(-$0))) })
        default: throw file.refusal("beta_schedule", supported: "linear, scaled_linear, squaredcos_cap_v2 or sigmoid")
        }
    }

    private static func listing(_ betas: [JSONValue]) -> String {
        (["betas"] + betas.map(\.description)).joined(separator: " ")
    }
}
