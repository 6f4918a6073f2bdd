import DMDDiffusion
import DMDKernels
import DMDModels
import DMDPublished
package import DMDRuns
import DMDTensors
import DMDTransforms

extension RunConfiguration {
    /// The rules about several keys that do not depend on the kind of data.
    package static let commonRelations: [ConfigurationRelation<Self>] =
        RunSettings.relations.map { $0.inside(\.settings) } + networkRelations
        + precisionRelations + [
            ConfigurationRelation("distil.minIndex", ["distil.maxIndex"]) {
                $0.distil.minIndex > $0.distil.maxIndex
                    ? "\($0.distil.minIndex) is greater than distil.maxIndex (\($0.distil.maxIndex)); lower it" : nil
            },
            ConfigurationRelation("teacher.weightsSHA256", ["teacher.weights"]) {
                $0.teacher.weightsSHA256.isEmpty || $0.teacher.isGiven
                    ? nil : "is a hash without a file; set teacher.weights too, or leave it out"
            },
            ConfigurationRelation("distil.teacherGuidance", guidanceKeys) {
                guidanceProblem($0, scale: $0.distil.teacherGuidance)
            },
            ConfigurationRelation("evaluate.teacherGuidance", guidanceKeys) {
                guidanceProblem($0, scale: $0.evaluate.teacherGuidance)
            },
            ConfigurationRelation("teacher.labelDropout", ["network.conditional", "network.textChannels"]) {
                $0.teacher.labelDropout > 0 && !$0.network.isConditional
                    ? "\($0.teacher.labelDropout.yaml) needs a network that reads labels; use 0, or network.conditional true"
                    : nil
            },
            ConfigurationRelation("distil.candidates", ["data.transform"]) {
                $0.distil.candidates > 1 && $0.data.transform != .table
                    ? "is for data.transform table; leave it out" : nil
            },
            ConfigurationRelation("distil.ratio", ["distil.matchingWeight"]) {
                $0.distil.ratio == .automatic && $0.distil.matchingWeight == 0
                    ? "auto needs the matching loss, but distil.matchingWeight is 0; use a number" : nil
            },
            ConfigurationRelation("distil.prompts", ["network.textChannels", "network.type"]) {
                $0.distil.prompts.isEmpty || $0.network.textChannels > 0
                    ? nil
                    : "is for networks with a text encoder of their own; name prompts in data.source, or leave it out"
            },
            ConfigurationRelation("distil.prompts", ["distil.ganWeight"]) {
                $0.distil.prompts.isEmpty || !$0.usesRealExamples
                    ? nil : "has captions without pictures; use distil.recipe plain and distil.ganWeight 0"
            },
            ConfigurationRelation("network.channelMultipliers", networkKeyNames + headKeys, headProblem),
            ConfigurationRelation("launch.device", networkKeyNames) {
                $0.launch.usesOwnKernels || !$0.network.faults.isEmpty
                    || $0.network.makeBackbone().isMadeOfKernels
                    ? nil
                    : "\($0.launch.device) cannot compute network.type \($0.network.backbone.rawValue), which runs on the "
                        + "CPU alone; use cpu"
            },
            ConfigurationRelation("distil.matchingWeight", ["distil.ganWeight"]) {
                $0.distil.matchingWeight == 0 && !$0.distil.usesGAN && $0.distil.furtherLosses.isEmpty
                    ? "0 needs a GAN, but distil.ganWeight is 0 too; make one of them positive" : nil
            },
            ConfigurationRelation("distil.criticGanWeight", ["distil.ganWeight"]) {
                $0.distil.usesGAN && $0.distil.criticGanWeight == 0
                    ? "0 leaves the discriminator untrained; make it positive, or set distil.ganWeight 0 too" : nil
            },
            ConfigurationRelation("distil.pairs", ["distil.regressionWeight"]) {
                $0.distil.regressionWeight > 0 && $0.distil.pairs == 0
                    ? "0, but distil.regressionWeight is \($0.distil.regressionWeight.yaml); regression needs pairs"
                    : nil
            },
            ConfigurationRelation("distil.studentSigmas", ["network.type"], studentTimestepsProblem),
            ConfigurationRelation("evaluate.teacherHeunSteps", ["teacher.sampler"]) {
                stepsProblem($0, $0.evaluate.teacherHeunSteps)
            },
            ConfigurationRelation("distil.pairHeunSteps", ["teacher.sampler"]) {
                stepsProblem($0, $0.distil.pairHeunSteps)
            },
            ConfigurationRelation("network.directStudent", ["imitate.steps"]) {
                $0.network.directStudent && $0.imitate.steps == 0
                    ? "needs imitate.steps, in which the student learns that" : nil
            },
            ConfigurationRelation("distil.loraRank", ["network.type"], adapterProblem),
        ]

    /// The keys that the network is built from.
    private static let networkKeyNames = schema.filter { $0.section == "network" || $0.section == "data" }.map(\.name)

    /// The configured kind of network checks its own keys.
    private static let networkRelations = networkKeyNames.map { key in
        ConfigurationRelation<Self>(key, networkKeyNames) { configuration in
            let faults = configuration.network.faults
            if let unknown = faults.first(where: { !networkKeyNames.contains($0.key) }) {
                preconditionFailure(
                    "\(configuration.network.backbone.rawValue) finds fault with \(unknown.key), not a key")
            }
            return faults.first { $0.key == key }?.problem
        }
    }

    private static func stepsProblem(_ configuration: RunConfiguration, _ steps: Int) -> String? {
        configuration.teacher.sampler == .ddim && steps > NoiseSchedule.levels
            ? "ddim has \(NoiseSchedule.levels) noise levels, not \(steps); use at most that many steps" : nil
    }

    private static let guidanceKeys = [
        "network.conditional", "network.textChannels", "network.unconditional", "teacher.labelDropout",
    ]

    /// Guidance needs a teacher that denoises with a label and without.
    private static func guidanceProblem(_ configuration: RunConfiguration, scale: Double) -> String? {
        // Published models of texts were trained for guidance.
        if scale == 1 || configuration.teacher.model != nil { return nil }
        if configuration.network.backbone == .onnx {
            return configuration.network.unconditional.isEmpty
                ? "\(scale.yaml) needs to know what stands for no condition; say it in network.unconditional" : nil
        }
        if !configuration.network.isConditional {
            return "\(scale.yaml) needs a teacher that reads labels; use 1, or network.conditional true"
        }
        if configuration.teacher.labelDropout == 0 {
            return
                "\(scale.yaml) needs a teacher that was also trained without labels; use 1, or teacher.labelDropout 0.1"
        }
        return nil
    }

    /// Some networks cannot compute in every type.
    private static let precisionRelations = [
        precisionRelation("precision.teacher", \.precision.teacher),
        precisionRelation("precision.student", \.precision.student),
        precisionRelation("precision.critic", \.precision.critic),
    ]

    private static func precisionRelation(
        _ key: String, _ type: @escaping @Sendable (Self) -> ElementType
    ) -> ConfigurationRelation<Self> {
        ConfigurationRelation(key, ["network.type", "distil.loraRank", "precision.teacher"]) {
            if !$0.network.backbone.family.hasBFloat16 && type($0) == .bfloat16 {
                return "bfloat16 does not go with network.type \($0.network.backbone.rawValue); leave it out"
            }
            return $0.distil.loraRank > 0 && type($0) != $0.precision.teacher
                ? "\(type($0).yaml) differs from precision.teacher, but adapters (distil.loraRank) compute as the "
                    + "teacher does; use \($0.precision.teacher.yaml)" : nil
        }
    }

    private static let headKeys = ["distil.headGroups", "distil.ganWeight", "distil.discriminator"]

    /// The discriminator head's group norm has its own number of groups.
    @Sendable private static func headProblem(_ configuration: RunConfiguration) -> String? {
        guard configuration.distil.usesHead, configuration.network.faults.isEmpty else { return nil }
        guard let channels = configuration.network.makeBackbone().headFeature?.channels else {
            return "the network has no feature that a discriminator can read; use distil.discriminator data"
        }
        guard channels.isMultiple(of: configuration.distil.headGroups) else {
            return
                "the coarsest level has \(channels) channels, which the discriminator head cannot split into "
                + "distil.headGroups (\(configuration.distil.headGroups)); make one a multiple of the other"
        }
        return nil
    }

    /// Adapters only work with networks that say which layers to adapt.
    @Sendable private static func adapterProblem(_ configuration: RunConfiguration) -> String? {
        guard configuration.distil.loraRank > 0, configuration.network.faults.isEmpty else { return nil }
        let network = configuration.network.makeBackbone()
        let adapters = LowRankAdapters(of: network.layout, rank: 1, alpha: 1, where: network.isAdaptable)
        return adapters.layout.entries.isEmpty
            ? "\(configuration.distil.loraRank) is for a Stable Diffusion teacher or a published transformer; use 0, which trains all weights"
            : nil
    }

    /// Other programs can only draw with students that they have a scheduler for.
    @Sendable private static func studentTimestepsProblem(_ configuration: RunConfiguration) -> String? {
        let sigmas = configuration.distil.studentSigmas
        guard let scheduler = configuration.teacher.model?.scheduler, scheduler.ofStudent(sigmas: sigmas) == nil else {
            return nil
        }
        let proposal = scheduler.studentSigmas(sigmas.count).map { Double("\($0)") ?? 0 }
        let name = configuration.teacher.model?.configurationName
        let fault =
            sigmas.count == 1
            ? "is no level at which diffusers can start this model"
            : "are not evenly spaced timesteps, which diffusers needs"
        return "\(sigmas.yaml) \(fault); " + (name.map { "start from the configuration \($0), or " } ?? "")
            + "use \(proposal.yaml)"
    }
}
