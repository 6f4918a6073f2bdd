/// Detects a collapsing student from the metrics of its last updates.
package struct StudentHealth: Codable, Equatable, Sendable {
    /// The severity of the student's condition.
    package enum Grade: String, Codable, Sendable {
        /// Nothing stands out.
        case healthy
        /// Something to watch; training goes on.
        case doubtful
        /// Recent updates look like a collapse. Only the stage's final checkpoint is published.
        case unhealthy
        /// The student, or the head, is of no use any more.
        case collapsed
    }

    package var grade: Grade
    /// The problem that stands out, or nil.
    @OrNull package var cause: String?
    /// Mean brightness minus the data's, in units of the data's contrast.
    package var brightnessDrift: Double
    /// The mean of the absolute distances. In `brightnessDrift`, a brightness that goes up and down cancels out.
    package var brightnessDistance: Double
    /// Contrast as a multiple of the data's.
    package var contrastRatio: Double
    /// Weighted squared error of the teacher on the student's images.
    @OrNull package var teacherError: Double?
    /// The relative difference between the critic's and the teacher's error on the student's images: see `CriticLag`.
    @OrNull package var criticLag: Double?
    /// Mean logit of real images minus that of generated ones; nil without a head.
    @OrNull package var headGap: Double?
    /// The norms of two gradients at an image, of the matching loss and of the GAN loss. Then the second divided by the
    /// first.
    @OrNull package var matchingGradient: Double?
    @OrNull package var ganGradient: Double?
    @OrNull package var gradientRatio: Double?
    /// Student updates it is a mean over.
    package var updates: Int

    /// A verdict is a mean over this many updates. A student that recovers within them has not collapsed.
    static let window = 8
    /// A head is saturated for good after it has won this many updates in a row. It may win easily for a while.
    static let headWindow = 32

    /// The health after the updates known so far; nil before the first.
    package static func of(_ history: StudentHistory) -> StudentHealth? {
        let recent = history.lastSteps(window, having: needed).compactMap { history[step: $0] }
        guard let last = recent.last else { return nil }
        let start = Start(history)
        var health = StudentHealth(recent)
        let newest = collapse(in: [last], since: start)
        let lasting = collapse(in: recent, since: start)
        let headCause = "the head is saturated: its loss is below \(saturatedHeadLoss)"
        if let cause = lasting, recent.count == window {
            health.mark(.collapsed, cause)
        } else if saturatedSince(history, for: headWindow) != nil {
            health.mark(.collapsed, headCause)
        } else if saturatedSince(history, for: window) != nil {
            health.mark(.unhealthy, headCause)
        } else if let cause = newest ?? lasting {
            health.mark(.unhealthy, cause)
        } else if let cause = health.doubt, recent.count == window {
            health.mark(.doubtful, cause)
        }
        return health
    }

    /// The last step of an update that did not look like a collapse; nil if all known ones do. The state before that
    /// step is known to be sound.
    package static func lastSoundStep(_ history: StudentHistory) -> Int? {
        if let saturated = saturatedSince(history, for: headWindow) { return saturated - 1 }
        let start = Start(history)
        return history.lastSteps(headWindow, having: needed).last { step in
            history[step: step].map { collapse(in: [$0], since: start) == nil } ?? false
        }
    }

    /// The step of the first of the last `count` updates, if the head was saturated in all of them; otherwise nil.
    private static func saturatedSince(_ history: StudentHistory, for count: Int) -> Int? {
        let steps = history.lastSteps(count, having: [.headLoss])
        let losses = steps.compactMap { history[step: $0]?[.headLoss] }
        return losses.count == count && losses.allSatisfy { $0 < saturatedHeadLoss } ? steps.first : nil
    }

    /// The greatest `brightnessDistance` of a sound student. It grows with the spread of the data's brightness, or else two batches
    /// of real pictures could exceed it.
    private static func mostBrightnessDistance(_ updates: [StudentHistory.Update]) -> Double {
        let (contrast, between) = dataScales(updates)
        return explodedBrightness * max(1, between / contrast)
    }

    private static let needed: [StudentMetric] = [.brightness, .dataBrightness, .contrast, .dataContrast]

    // These limits are far from the values of any good run. A student begins with the teacher's blurred guess, whose
    // contrast is lower than the data's. From there it comes closer.
    private static let vanishedContrast = 0.03
    // A student that starts from noise of 80 first draws the mean of the data. For points and photographs, the mean has
    // hardly any contrast. So constant images are a collapse only if there was more contrast before, or if many updates
    // have changed nothing.
    private static let vanishedShareOfStart = 0.5
    private static let updatesFromBlank = 100
    private static let explodedContrast = 2.5
    // The blurred guess of dark pictures may be too bright from the start. As long as it stays as it was, it is no collapse.
    private static let explodedBrightness = 0.75, steadyBrightness = 0.4
    // The blurred guess is easy to denoise: a good teacher's error on real photographs is ten times as large. So a grown error
    // is a collapse only if it also exceeds that of a network whose output is zero.
    private static let explodedTeacherError = 5.0, errorWithoutNetwork = 1.0
    private static let saturatedHeadLoss = 0.01
    private static let doubtfulBrightness = 0.5
    private static let doubtfulContrast = 1.5
    private static let doubtfulLag = 0.25

    /// The data's contrast, and the standard deviation of their brightness. Flat pictures differ far more from each other than within
    /// themselves. That spread is their contrast then.
    private static func dataScales(_ updates: [StudentHistory.Update]) -> (contrast: Double, between: Double) {
        let (within, brightness) = (updates.mean(.dataContrast) ?? 0, updates.mean(.dataBrightness) ?? 0)
        let between = max(0, (updates.mean(.dataBrightnessSquare) ?? 0) - brightness * brightness).squareRoot()
        return (max(within, between > 2 * within ? between : 0, 1e-6), between)
    }

    private init(_ updates: [StudentHistory.Update]) {
        grade = .healthy
        let (within, brightness) = (updates.mean(.dataContrast) ?? 0, updates.mean(.dataBrightness) ?? 0)
        let contrast = Self.dataScales(updates).contrast
        brightnessDrift = ((updates.mean(.brightness) ?? 0) - brightness) / contrast
        brightnessDistance =
            updates.map { abs(($0[.brightness] ?? 0) - ($0[.dataBrightness] ?? 0)) }.reduce(0, +)
            / Double(updates.count) / contrast
        teacherError = updates.mean(.teacherError)
        contrastRatio = ((updates.mean(.contrast) ?? 0) + (contrast - within)) / contrast
        criticLag = CriticLag.of(updates)
        if let real = updates.mean(.realLogit), let generated = updates.mean(.generatedLogit) {
            headGap = real - generated
        }
        matchingGradient = updates.mean(.matchingGradient)
        ganGradient = updates.mean(.ganGradient)
        gradientRatio = GradientRatio.of(updates)
        self.updates = updates.count
    }

    private mutating func mark(_ grade: Grade, _ cause: String) { (self.grade, self.cause) = (grade, cause) }

    /// The first images, and whether the student has had time to draw others. Both help to recognise a collapse.
    private struct Start {
        let teacherError: Double?
        /// Contrast as a multiple of the data's.
        let contrastRatio: Double
        /// As ``StudentHealth/brightnessDrift``.
        let brightnessDrift: Double
        let isLongAgo: Bool

        init(_ history: StudentHistory) {
            teacherError = history.first?[.teacherError]
            let health = history.first.map { StudentHealth([$0]) }
            (contrastRatio, brightnessDrift) = (health?.contrastRatio ?? 0, health?.brightnessDrift ?? 0)
            isLongAgo =
                history.lastSteps(StudentHealth.updatesFromBlank, having: StudentHealth.needed).count
                == StudentHealth.updatesFromBlank
        }
    }

    /// Returns why these updates are those of a collapsed student, or nil if they are not.
    private static func collapse(in updates: [StudentHistory.Update], since start: Start) -> String? {
        let health = StudentHealth(updates)
        let (brightnessDrift, brightnessDistance, contrastRatio) = (
            health.brightnessDrift, health.brightnessDistance, health.contrastRatio
        )
        guard brightnessDrift.isFinite, contrastRatio.isFinite else { return "the student's images are not finite" }
        let hasVanished = contrastRatio < vanishedShareOfStart * start.contrastRatio
        if contrastRatio < vanishedContrast, hasVanished || start.isLongAgo {
            return "the images are constant: contrast \(figure(contrastRatio)) of the data's"
        }
        if contrastRatio > explodedContrast {
            return "exploding drift: contrast \(figure(contrastRatio)) times the data's"
        }
        // A brightness that swings has a large distance, but little drift.
        let isSteady =
            abs(brightnessDrift - start.brightnessDrift) < steadyBrightness
            && brightnessDistance - abs(brightnessDrift) < steadyBrightness
        if brightnessDistance > mostBrightnessDistance(updates), !isSteady || start.isLongAgo {
            return "exploding drift: brightness is off by \(figure(brightnessDistance)) times the data's contrast"
        }
        if let first = start.teacherError, let teacherError = health.teacherError,
            teacherError > max(explodedTeacherError * first, errorWithoutNetwork)
        {
            let growth = figure(teacherError / first)
            return "exploding drift: the teacher's error on the images is \(growth) times the first"
        }
        return nil
    }

    /// What is worth watching.
    private var doubt: String? {
        if abs(brightnessDrift) > Self.doubtfulBrightness { return "brightness drifts" }
        if contrastRatio > Self.doubtfulContrast { return "contrast grows" }
        if let criticLag, criticLag > Self.doubtfulLag { return "the critic lags" }
        return nil
    }

    /// `healthy: brightness +0.02, contrast 0.97 of the data's, critic lag -0.03, head gap 0.41, GAN/DM gradient 0.8`.
    package var line: String {
        var parts = ["brightness \(signed(brightnessDrift))", "contrast \(figure(contrastRatio)) of the data's"]
        if let criticLag { parts.append("critic lag \(signed(criticLag))") }
        if let headGap { parts.append("head gap \(figure(headGap))") }
        if let gradientRatio { parts.append("GAN/DM gradient \(figure(gradientRatio))") }
        let verdict = cause.map { "\(grade.rawValue) (\($0))" } ?? grade.rawValue
        return "\(verdict): " + parts.joined(separator: ", ")
    }

    private func signed(_ value: Double) -> String { (value < 0 ? "" : "+") + figure(value) }
}

/// The reason to end a run before its goal: its training went wrong and cannot recover.
package struct Collapse: Equatable, Sendable {
    package var stage: String
    /// The step at which it was noticed, and the student updates until then; nil in a stage without a student.
    package var step: Int
    package var studentUpdates: Int?
    package var cause: String
    /// State saved after this step must not be used, because the training had already gone wrong.
    package var lastSoundStep: Int

    package var description: String {
        let update = studentUpdates.map { " (student update \($0))" } ?? ""
        return "\(stage) collapsed at step \(step)\(update): \(cause)"
    }
}
