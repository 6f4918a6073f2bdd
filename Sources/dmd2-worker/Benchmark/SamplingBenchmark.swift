package import DMDConfiguration
import DMDDiffusion
import DMDForecasts
import DMDKernels
import DMDModels
import DMDRuns
import DMDTensors
import DMDTraining

/// Times complete samplers: the student, and the teacher with two numbers of network calls.
package struct SamplingBenchmark {
    /// One sampler.
    package struct Row: Encodable, Sendable {
        package let sampler: String
        package let network_calls: Int
        /// Seconds of a batch, from noise to images. The median if there are several batches.
        package let seconds: Double
        package let batches: Int
        package let images_per_second: Double
        /// The student's images per second, divided by those of this sampler.
        package let student_is_times_faster: Double
    }

    /// What was measured.
    package struct Measurement: Encodable, Sendable {
        package let threads: Int
        package let batch: Int
        package let samplers: [Row]
    }

    private let configuration: RunConfiguration
    private let batch: Int
    private let teacherSteps: [Int]

    /// Samples `batch` images at a time. The weights are random, because the time does not depend on them. n Heun steps
    /// of the teacher take 2n - 1 calls. The defaults are those of EDM for CIFAR-10 (35 calls) and for ImageNet at
    /// 64x64 (511 calls).
    package init(_ configuration: RunConfiguration, batch: Int, teacherSteps: [Int] = [18, 256]) {
        (self.configuration, self.batch, self.teacherSteps) = (configuration, batch, teacherSteps)
    }

    /// Runs each sampler: batches of the student for half a second, one batch of the teacher at each number of steps.
    package func run() -> Measurement {
        ThreadPool.configure(threadCount: configuration.launch.threadsPerRank)
        let denoiser = Denoiser(configuration.network)
        let precision = configuration.precision.onThisProcessor
        let teacherWeights = NetworkWeights(
            denoiser.layout, precision: precision.teacher, seed: configuration.run.seed)
        let studentWeights = teacherWeights.copied(precision: precision.student)
        let noises = configuration.distil.studentSigmas.indices.map { number in
            RandomStream(seed: configuration.run.seed, purpose: .evaluationNoise, draw: number)
                .normal(denoiser.shape(batch), step: 0, firstSample: 0)
        }
        let condition = denoiser.backbone.exampleCondition(count: batch)
        let student = StudentSampler(
            denoiser: denoiser, sigmas: configuration.distil.studentSigmas.map { Float($0) })
        let studentSeconds = Self.seconds(atLeast: 0.5) {
            _ = student.sample(studentWeights, condition: condition) { noises[$0] }
        }
        let fastest = median(studentSeconds)
        var rows = [row("student", calls: student.networkCalls, studentSeconds, student: fastest)]
        for steps in teacherSteps {
            let teacher = HeunSampler(steps: steps)
            let seconds = Self.seconds(atLeast: 0) {
                _ = teacher.sample(denoiser, teacherWeights, noise: noises[0], condition: condition)
            }
            rows.append(row("teacher", calls: teacher.networkCalls, seconds, student: fastest))
        }
        return Measurement(threads: ThreadPool.threadCount, batch: batch, samplers: rows)
    }

    private func row(_ sampler: String, calls: Int, _ seconds: [Double], student: Double) -> Row {
        Row(
            sampler: sampler, network_calls: calls, seconds: median(seconds), batches: seconds.count,
            images_per_second: Double(batch) / median(seconds), student_is_times_faster: median(seconds) / student)
    }

    /// Times `body` until `duration` has passed, and at least once. If `duration` is above 0, it first makes a call
    /// that is not timed. Only the student, which runs first, needs this.
    private static func seconds(atLeast duration: Double, _ body: () -> Void) -> [Double] {
        if duration > 0 { body() }
        var seconds: [Double] = []
        repeat { seconds.append(elapsedSeconds(body)) } while seconds.reduce(0, +) < duration
        return seconds
    }
}
