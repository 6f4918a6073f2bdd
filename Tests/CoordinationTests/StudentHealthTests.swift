import DMDCoordination
import Testing

@Suite struct StudentHealthTests {
    private func health(_ rows: [[MetricRow]]) -> StudentHealth? {
        StudentHealth.of(StudentHistory(rows.flatMap { $0 }))
    }

    @Test("A good student is healthy, with the figures that were computed by hand")
    func sound() throws {
        let rows = (0..<8).map { studentRows(step: 5 * $0, lag: -0.03, brightness: -0.33) }
        let health = try #require(self.health(rows))
        #expect(health.grade == .healthy && health.cause == nil && health.updates == 8)
        #expect(abs(health.brightnessDrift - 0.1) < 1e-12)
        #expect(abs(health.contrastRatio - 1) < 1e-12)
        #expect(abs((health.criticLag ?? 1) + 0.03) < 1e-12)
        #expect(abs((health.headGap ?? 0) - 0.4) < 1e-12)
        #expect(health.gradientRatio == 0.5)
        #expect(
            health.line
                == "healthy: brightness +0.10, contrast 1.00 of the data's, critic lag -0.03, head gap 0.40, "
                + "GAN/DM gradient 0.50")
    }

    @Test("Flat pictures are measured by the spread between them")
    func flatPictures() throws {
        func rows(_ step: Int, brightness: Double) -> [MetricRow] {
            let values: [(StudentMetric, Double)] = [
                (.brightness, brightness), (.dataBrightness, 0), (.dataBrightnessSquare, 0.25), (.contrast, 0.06),
                (.dataContrast, 0.01),
            ]
            return values.map { MetricRow(stage: "distil", step: step, name: $0.0.rawValue, value: $0.1) }
        }
        let sound = (0..<120).map { rows($0, brightness: 0.1) }
        let health = try #require(self.health(sound))
        #expect(
            health.grade == .healthy && abs(health.brightnessDrift - 0.2) < 1e-9
                && abs(health.contrastRatio - 1.1) < 1e-9)
        #expect(self.health(sound + (120..<128).map { rows($0, brightness: 0.6) })?.grade == .collapsed)
    }

    @Test("Chance is no collapse where pictures differ almost twice as much from each other as within themselves")
    func unevenLight() {
        let rows = (0..<120).map { step in
            let values: [(StudentMetric, Double)] = [
                (.brightness, step.isMultiple(of: 2) ? 0.1 : -0.1), (.dataBrightness, 0),
                (.dataBrightnessSquare, 0.057),
                (.contrast, 0.125), (.dataContrast, 0.125),
            ]
            return values.map { MetricRow(stage: "distil", step: step, name: $0.0.rawValue, value: $0.1) }
        }
        #expect(health(rows)?.grade == .healthy)
    }

    @Test(
        "A collapse is recognised after eight updates, and a single bad update is already unhealthy",
        arguments: [
            (-0.4, 0.01, "the images are constant"), (-0.4, 3.0, "exploding drift: contrast"),
            (0.2, 0.7, "exploding drift: brightness"), (.nan, 0.7, "the student's images are not finite"),
        ])
    func collapses(brightness: Double, contrast: Double, cause: String) {
        let sound = (0..<20).map { studentRows(step: $0) }
        func bad(_ count: Int) -> [[MetricRow]] {
            (20..<20 + count).map { studentRows(step: $0, brightness: brightness, contrast: contrast) }
        }
        #expect(health(sound)?.grade == .healthy)
        let first = health(sound + bad(1))
        #expect(first?.grade == .unhealthy || first?.grade == .collapsed)
        let last = health(sound + bad(8))
        #expect(last?.grade == .collapsed)
        #expect(last?.cause?.hasPrefix(cause) == true, "\(last?.cause ?? "")")
        #expect(StudentHealth.lastSoundStep(StudentHistory((sound + bad(8)).flatMap { $0 })) == 19)
    }

    @Test("A student may be blank for the first hundred updates, but must not become blank later")
    func blankStart() {
        func blank(_ steps: Range<Int>) -> [[MetricRow]] { steps.map { studentRows(step: $0, contrast: 0.015) } }
        #expect(health(blank(0..<99))?.grade == .healthy)
        #expect(health(blank(0..<100))?.grade == .collapsed)
        // Twice the contrast of the first images, then half of it again: still what it started as.
        let drawing = (20..<30).map { studentRows(step: $0, contrast: 0.03) }
        #expect(health(blank(0..<20) + drawing + blank(30..<40))?.grade == .healthy)
        #expect(health([studentRows(step: 0, contrast: 0.1)] + blank(1..<20))?.grade == .collapsed)
    }

    @Test("If the teacher denoises images far worse than the first ones, the verdict is an exploding drift")
    func teacherError() {
        var rows = (0..<20).map { studentRows(step: $0) }
        rows += (20..<28).map { step in
            studentRows(step: step).map { row in
                var row = row
                if row.name == StudentMetric.teacherError.rawValue { row.value = 12 }
                return row
            }
        }
        let health = health(rows)
        #expect(health?.grade == .collapsed)
        #expect(health?.cause == "exploding drift: the teacher's error on the images is 6.00 times the first")
    }

    @Test(
        "Sharp images are no collapse, though a good teacher's error on them is ten times that on the first, blurred ones"
    )
    func sharpeningStudent() {
        let rows = (0..<28).map { step in
            studentRows(step: step).map { row in
                var row = row
                if row.name.hasPrefix("denoising.") { row.value = step == 0 ? 0.004 : 0.04 }
                return row
            }
        }
        #expect(health(rows)?.grade == .healthy)
    }

    @Test("A student may be too bright from the start for a hundred updates, if it does not get brighter")
    func brightStart() {
        func rows(_ steps: Range<Int>, _ brightness: Double) -> [[MetricRow]] {
            steps.map { studentRows(step: $0, brightness: brightness) }
        }
        #expect(health(rows(0..<99, 0.6))?.grade == .doubtful)
        #expect(health(rows(0..<100, 0.6))?.grade == .collapsed)
        #expect(health(rows(0..<20, 0.6) + rows(20..<28, 1.2))?.grade == .collapsed)
    }

    @Test("A brightness that swings to both sides does not cancel")
    func swing() {
        let rows = (0..<8).map { studentRows(step: $0, brightness: -0.4 + ($0 % 2 == 0 ? 1 : -1)) }
        #expect(health(rows)?.grade == .collapsed)
    }

    @Test("A head that always wins is saturated after 32 updates, and a run without a head is fine")
    func head() {
        func rows(_ count: Int, loss: Double?) -> [[MetricRow]] {
            (0..<count).map { studentRows(step: $0, headLoss: loss) }
        }
        #expect(health(rows(40, loss: nil))?.grade == .healthy)
        #expect(health(rows(40, loss: nil))?.headGap == nil)
        #expect(health(rows(7, loss: 0.001))?.grade == .healthy)
        #expect(health(rows(31, loss: 0.001))?.grade == .unhealthy)
        #expect(health(rows(32, loss: 0.001))?.grade == .collapsed)
    }

    @Test("A critic that lags far, and a brightness that drifts, are only doubtful")
    func doubtful() {
        #expect(health((0..<8).map { studentRows(step: $0, lag: 0.4) })?.cause == "the critic lags")
        #expect(health((0..<8).map { studentRows(step: $0, brightness: 0.1) })?.cause == "brightness drifts")
        #expect(health((0..<8).map { studentRows(step: $0, brightness: 0.1) })?.grade == .doubtful)
    }

    @Test("Rows in any order, even repeated ones, give the same history, without critic-only steps")
    func order() {
        let rows = (0..<4).flatMap { studentRows(step: 5 * $0) }
        let critic = MetricRow(stage: "distil", step: 3, name: "loss.head", value: 1)
        let plain = StudentHistory(rows)
        #expect(StudentHistory(rows + rows + [critic]) == plain)
        #expect(plain.lastSteps(2, having: [.contrast]) == [10, 15])
        var forgetting = plain
        forgetting.forget(from: 10)
        #expect(forgetting.lastSteps(9, having: [.contrast]) == [0, 5])
    }
}
