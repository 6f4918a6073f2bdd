/// The measurements of a student update besides its losses. The raw values are their names among a step's metrics.
///
/// All are means over images, so that the values of microbatches add up. Brightness of an image is the mean of its
/// pixels, contrast their standard deviation. The contrast of arrays is their deviation between examples.
package enum StudentMetric: String, Codable, Sendable, CaseIterable {
    /// Brightness of the student's images, and of as many real ones.
    case brightness = "image.brightness"
    case dataBrightness = "data.brightness"
    /// The square of an image's brightness: with the mean it gives the spread over images.
    case brightnessSquare = "image.brightness_square"
    case dataBrightnessSquare = "data.brightness_square"
    /// Contrast of the student's images, and of as many real ones.
    case contrast = "image.contrast"
    case dataContrast = "data.contrast"
    /// Weighted squared error with which critic and teacher denoise the student's images. Neither was trained on these
    /// images. Noise levels and noise are those of the matching loss.
    case criticError = "denoising.critic"
    case teacherError = "denoising.teacher"
    /// L2 norm, at one image, of the gradient of the matching loss and of the weighted GAN loss of that image.
    case matchingGradient = "image_gradient.matching"
    case ganGradient = "image_gradient.gan"
    /// The head's loss, and its mean logits.
    case headLoss = "loss.head"
    case realLogit = "logit.real"
    case generatedLogit = "logit.generated"

    fileprivate var isOfStudent: Bool { ![.headLoss, .realLogit, .generatedLogit].contains(self) }
}

/// The measurements of a stage's student updates, by step. Metrics may come in any order, and again after a restart.
package struct StudentHistory: Equatable, Sendable {
    /// The values of one student update. Values that were not measured are missing.
    package struct Update: Equatable, Sendable {
        private var values: [StudentMetric: Double] = [:]

        package init() {}

        /// The value of a metric, nil while it has not arrived or if the run does not measure it.
        package subscript(metric: StudentMetric) -> Double? {
            get { values[metric] }
            set { values[metric] = newValue }
        }

        /// True if all of these have arrived.
        package func has(_ metrics: [StudentMetric]) -> Bool { metrics.allSatisfy { self[$0] != nil } }
    }

    private var updates: [Int: Update] = [:]
    /// The steps of the updates, ascending.
    private var steps: [Int] = []

    package init() {}

    /// Adds a row if it belongs to a student update. Ignores rows of critic-only steps and other metrics.
    package mutating func add(_ row: MetricRow) {
        guard let metric = StudentMetric(rawValue: row.name) else { return }
        if updates[row.step] == nil {
            // The head is measured in every step, but only those with a student update belong here.
            guard metric.isOfStudent else { return }
            // The new step is nearly always the last one.
            steps.insert(row.step, at: (steps.lastIndex { $0 < row.step } ?? -1) + 1)
        }
        updates[row.step, default: Update()][metric] = row.value
    }

    /// The student update at a step; nil if there was none or it is not known.
    package subscript(step step: Int) -> Update? { updates[step] }

    /// The first update that is known; nil before any is.
    package var first: Update? { steps.first.flatMap { updates[$0] } }

    /// The steps of the last updates for which all these metrics have arrived, ascending, at most `count` of them.
    package func lastSteps(_ count: Int, having metrics: [StudentMetric]) -> [Int] {
        steps.reversed().lazy.filter { updates[$0]?.has(metrics) == true }.prefix(count).reversed()
    }

    /// Forgets the updates from a step on: they will be made again.
    package mutating func forget(from step: Int) {
        updates = updates.filter { $0.key < step }
        steps.removeAll { $0 >= step }
    }
}

extension [StudentHistory.Update] {
    /// The mean over the updates that have the metric; nil if none has it.
    func mean(_ metric: StudentMetric) -> Double? {
        let values = compactMap { $0[metric] }
        return values.isEmpty ? nil : values.reduce(0, +) / Double(values.count)
    }
}

/// Compares two gradients at the student's images: that of the GAN and that of distribution matching.
package enum GradientRatio {
    /// The mean norm of the GAN's gradient at an image, with its weight, divided by that of the matching loss. Nil if
    /// one of the losses is missing, and if the matching gradient is 0. It is 0 in the first update, because the critic
    /// is still the teacher.
    ///
    /// This is a ratio of means over `updates`. A mean of ratios would depend mostly on the few updates with a small
    /// matching gradient.
    package static func of(_ updates: [StudentHistory.Update]) -> Double? {
        guard let matching = updates.mean(.matchingGradient), matching > 0 else { return nil }
        return updates.mean(.ganGradient).map { $0 / matching }
    }
}

/// How far the critic is behind the student.
package enum CriticLag {
    /// (critic's error) / (teacher's error) - 1 on the student's images, over these updates; nil without one.
    ///
    /// Both denoise the same new images with the same noise, so most of the chance cancels. The teacher has never seen
    /// the student's images. If the critic denoises them worse than the teacher, it still follows an older student, and
    /// the matching gradient points away from the present one.
    package static func of(_ updates: [StudentHistory.Update]) -> Double? {
        let critic = updates.compactMap { $0[.criticError] }.reduce(0, +)
        let teacher = updates.compactMap { $0[.teacherError] }.reduce(0, +)
        return teacher > 0 ? critic / teacher - 1 : nil
    }
}
