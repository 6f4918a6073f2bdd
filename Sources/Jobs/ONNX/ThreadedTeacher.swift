import DMDCommunication
package import DMDConfiguration
package import DMDDiffusion
import DMDKernels
import DMDModels
import DMDRuns
package import DMDTensors
package import DMDTraining

/// A given teacher before its run: it draws in this process, with a thread for each rank that this machine would have.
package struct ThreadedTeacher: Sendable {
    private let run: RunConfiguration
    package let threads: Int

    package init(_ run: RunConfiguration) {
        (self.run, threads) = (run, max(1, min(run.launch.ranks, ThisMachine.coreCount / run.launch.threadsPerRank)))
        ThreadPool.configure(threadCount: run.launch.threadsPerRank)
    }

    package func teacher() throws -> FrozenTeacher {
        let denoiser = Denoiser(run.network)
        return FrozenTeacher(denoiser: denoiser, weights: try StoredTeacher(run, denoiser: denoiser).weights)
    }

    /// What a call takes for one example on one rank: the best of three, because the first makes the kernels.
    package func secondsPerCall(batch: Int) throws -> Double {
        let teacher = try teacher()
        let x = RandomStream(seed: 1, purpose: .checkNoise).normal(
            teacher.denoiser.shape(batch), step: 0, firstSample: 0)
        let (condition, sigma) = (teacher.denoiser.backbone.exampleCondition(count: batch), teacher.denoiser.known(1))
        return (0..<3).reduce(.infinity) { least, _ in
            let start = monotonicSeconds()
            _ = teacher.denoiser(
                Variable(x), sigma: condition.labels.map { _ in sigma }, condition: condition, .frozen(teacher.weights))
            return min(least, (monotonicSeconds() - start) / Double(batch))
        }
    }

    /// A sample for each of some entries of `condition`, within the student's range.
    package func samples(_ range: Range<Int>, of condition: Condition, with sampler: any TeacherSampler) throws
        -> Tensor
    {
        let parts = try InProcessCommunicator.run(rankCount: threads) { group -> [Float] in
            let (teacher, batch) = (try teacher(), run.evaluate.batch)
            let drawing = BatchedDrawing(teacher.denoiser, seed: run.run.seed, purpose: .checkNoise, batch: batch)
            let ends = [group.rank, group.rank + 1].map { range.lowerBound + $0 * range.count / threads }
            return stride(from: ends[0], to: ends[1], by: batch).flatMap { first in
                drawing.images(first..<min(ends[1], first + batch), of: condition) {
                    teacher.clipped(sampler.sample(teacher.denoiser, teacher.weights, noise: $1(0), condition: $0), $0)
                }.elements
            }
        }
        return Tensor(parts.flatMap(\.self), Denoiser(run.network).shape(range.count))
    }
}
