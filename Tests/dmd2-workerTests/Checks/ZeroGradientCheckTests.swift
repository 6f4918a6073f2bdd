import DMDConfiguration
import DMDDiffusion
import DMDKernels
import DMDModels
import DMDTensors
import DMDTraining
import DMDTrainingTestSupport
import Testing
import dmd2_worker

struct ZeroGradientCheckTests {
    /// The check on a network away from its start, whose output is not zero, and a critic that `change` has changed.
    private static func finding(
        _ precision: ElementType = .float32, _ options: (inout RunConfiguration) -> Void = { _ in },
        change: (Tensor) -> Void = { _ in }
    ) -> Finding {
        let run = TinyRun {
            $0.network = NetworkConfiguration()
            options(&$0)
        }
        let teacher = NetworkWeights(run.denoiser.layout, precision: precision, seed: 1)
        teacher.update { values in
            let noise = RandomStream(seed: 1, purpose: .checkNoise)
                .normal(Shape(1, values.count), step: 0, firstSample: 0)
            for index in values.buffer.indices { values.buffer[index] += 0.05 * noise.buffer[index] }
        }
        let settings = run.configuration.distil
        let critic = CriticNetwork(run.denoiser, settings).weights(from: teacher, precision: precision, seed: 1)
        critic.update(change)
        return ZeroGradientCheck.finding(
            run.denoiser, settings, teacher: teacher, critic: critic, classes: 10, seed: 1, whose: "network")
    }

    @Test("If the critic equals the teacher, the matching gradient is zero, with every option")
    func equal() {
        let finding = Self.finding()
        #expect(finding.outcome == .ok, "\(finding.measured)")
        #expect(finding.measured == "network: with a copy as critic, the largest value is 0 (must be 0)")
        #expect(
            Self.finding(
                .float32,
                {
                    TinyRun.allOptions(&$0)
                    $0.distil.teacherGuidance = 3
                    $0.distil.matchingWeight = 0
                }
            ).outcome == .ok)
    }

    @Test("In bfloat16, the gradient is zero too", .enabled(if: Processor.hasBFloat16, "needs AVX512-BF16"))
    func bfloat16() { #expect(Self.finding(.bfloat16).outcome == .ok) }

    @Test("A critic that differs in a single weight fails")
    func different() {
        let finding = Self.finding(change: { $0.buffer[0] += 0.01 })
        #expect(finding.outcome == .failed && finding.advice != nil, "\(finding.measured)")
    }

    @Test("Weights that are not numbers fail, although the direction would be 0")
    func notNumbers() {
        let finding = Self.finding(change: { $0.buffer[0] = .nan })
        #expect(finding.outcome == .failed)
        #expect(finding.measured.hasSuffix("denoised images are not finite"), "\(finding.measured)")
    }
}
