import DMDDiffusion
package import DMDTensors

extension TeacherConfiguration {
    package var learningRateSchedule: LearningRateSchedule {
        LearningRateSchedule(
            peak: Float(learningRate), warmupUpdates: warmupSteps, totalUpdates: steps,
            decayFraction: Float(decayFraction))
    }
}

extension ClassifierConfiguration {
    package var learningRateSchedule: LearningRateSchedule {
        LearningRateSchedule(peak: Float(learningRate), warmupUpdates: 20, totalUpdates: steps, decayFraction: 0.5)
    }
}

extension ImitationConfiguration {
    package var learningRateSchedule: LearningRateSchedule {
        LearningRateSchedule(peak: Float(learningRate), warmupUpdates: 20, totalUpdates: steps, decayFraction: 0.7)
    }
}

extension DistillationConfiguration {
    package var studentLearningRateSchedule: LearningRateSchedule { learningRateSchedule(peak: studentLearningRate) }
    package var criticLearningRateSchedule: LearningRateSchedule { learningRateSchedule(peak: criticLearningRate) }

    private func learningRateSchedule(peak: Double) -> LearningRateSchedule {
        LearningRateSchedule(
            peak: Float(peak), warmupUpdates: warmupUpdates, totalUpdates: studentUpdates,
            decayFraction: Float(decayFraction))
    }
}
