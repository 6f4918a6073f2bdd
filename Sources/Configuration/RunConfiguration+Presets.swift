import DMDDiffusion
import DMDModels
import DMDTensors

extension RunConfiguration {
    /// The values of `distil.recipe`, the schedule of an ONNX teacher, and a share for own features.
    /// None depends on the length of a stage, so a run can become longer.
    package var withPresets: Self {
        var preset = self
        switch distil.recipe {
        case .plain: break
        case .paper: preset.usePaper()
        case .short: preset.useShort()
        }
        if teacher.isONNX { preset.network.noiseSchedule = network.prediction.usualSchedule }
        if !distil.features.isEmpty { preset.distil.featureShare = 3 }
        return preset
    }

    /// The official program's settings for ImageNet-64 (Yin et al. 2024, appendix F).
    private mutating func usePaper() {
        (distil.ratio, distil.studentSigmas, distil.minIndex, distil.maxIndex) = (5, [80], 20, 980)
        (distil.studentLearningRate, distil.criticLearningRate, distil.beta1) = (2e-6, 2e-6, 0.9)
        (distil.warmupUpdates, distil.decayFraction) = (72, 0)
        (distil.ganWeight, distil.criticGanWeight, distil.headGroups) = (3e-3, 1e-2, 32)
        evaluate.student = .raw
    }

    /// What has won at equal processor time in runs of minutes. `Tuning.docc/Decisions.md` has the comparisons.
    private mutating func useShort() {
        (teacher.optimizer, teacher.learningRate) = (.muon, 6e-3)
        (teacher.warmupSteps, teacher.decayFraction, teacher.sampler) = (50, 0.7, .multistep)
        (teacher.emaHalfLifeImages, distil.emaDecay) = (0, 1)
        imitate.learningRate = 4e-3
        (distil.optimizer, distil.studentLearningRate, distil.criticLearningRate) = (.muon, 4e-4, 2e-3)
        (distil.beta1, distil.beta2, distil.maxGradientNorm) = (0.5, 0.99, 1)
        (distil.ratio, distil.criticWarmupUpdates, distil.decayFraction) = (1, 20, 0.6)
        (distil.ganWeight, distil.criticGanWeight, distil.ganMaxIndex) = (.byShare, 0.1, 400)
        (distil.discriminator, distil.ganShare) = (.data, 3)
        (evaluate.student, evaluate.teacherHeunSteps) = (.best, 16)
    }
}
