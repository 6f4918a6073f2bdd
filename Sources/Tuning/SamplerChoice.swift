package import DMDConfiguration
package import DMDDatasets
package import DMDDiffusion
import DMDFiles
import DMDJobs
import DMDModels
import DMDRuns
import DMDTensors
import DMDTraining

/// Finds the sampler with which a given teacher comes nearest to the data, by the energy distance between their observables.
///
/// Guidance is meant to lead away from the data, so all draw without it.
package struct SamplerChoice {
    package typealias Candidate = (sampler: TeacherConfiguration.Sampler, steps: Int)

    private let run: RunConfiguration, teacher: ThreadedTeacher
    /// The run's own comes first, and then the others by their cost.
    private var candidates: [Candidate]
    private var count = 0

    /// Shares of the run's time: for this trial, and for the teacher's samples in the smallest verdict.
    private static let trialShare = 0.02, verdictShare = 0.05
    private static let groups = 8, fewestSamples = 64, mostSamples = 512
    /// A dearer sampler must be nearer by so many standard errors.
    private static let clearErrors = 3.0

    /// Nil if the run's `seconds` are too few to try any other. `secondsPerCall` is for one example on one rank.
    package init?(_ run: RunConfiguration, exampleCount: Int, seconds: Double, secondsPerCall: Double) {
        let steps = run.evaluate.teacherHeunSteps
        (self.run, teacher, candidates) = (run, ThreadedTeacher(run), [(run.teacher.sampler, steps)])
        func cost(_ candidate: Candidate) -> Double {
            Double(run.sampler(candidate.sampler, steps: candidate.steps, guidance: 1).networkCalls) * secondsPerCall
        }
        // A briefly trained teacher of pictures may leave noise in them, unless its sampler forgets earlier errors.
        let others: [Candidate] = [
            (.dpmSolverSDE, steps), (run.kind.valuesAreBounded ? .ancestral : .dpmSolver, steps), (.ancestral, 50),
            (.predictorCorrector, 100),
            (.predictorCorrector, 500),
        ]
        for other in others {
            let affordable =
                Self.trialShare * seconds * Double(teacher.threads) / (candidates + [other]).map(cost).reduce(0, +)
            let samples = min(exampleCount, Int(min(Double(Self.mostSamples), affordable)))
            guard samples >= Self.fewestSamples,
                Double(Sizes.fewestJudged) * cost(other) <= Self.verdictShare * seconds * Double(run.launch.ranks)
            else { break }
            (candidates, count) = (candidates + [other], samples / Self.groups * Self.groups)
        }
        if count == 0 { return nil }
    }

    package func best(for examples: any ExampleSource, _ described: any ExampleObservables) throws -> Candidate {
        let (real, known) = try TrainingExamples(examples, seed: run.run.seed).batch(
            first: 0, count: min(examples.count, Self.mostSamples))
        let observables = RealObservables(described, examples: real, known, classes: 0)
        let (target, condition) = (observables.rows(of: real, known), known[0..<count])
        let distances = try candidates.map { candidate in
            let samples = try teacher.samples(
                0..<count, of: condition, with: run.sampler(candidate.sampler, steps: candidate.steps, guidance: 1))
            let rows = observables.rows(of: samples, condition)
            return rows.elements.allSatisfy(\.isFinite)
                ? energyDistances(rows, inGroups: Self.groups, to: target)
                : [Double](repeating: .infinity, count: Self.groups)
        }
        return candidates[Self.nearest(distances)]
    }

    /// The place of the winner, given the distances of the same groups of samples for each candidate.
    ///
    /// A sampler that fails in some groups makes the gains scatter as much as it raises them. So their variance counts at most as
    /// that between two samplers like the challenger.
    package static func nearest(_ distances: [[Double]]) -> Int {
        distances.indices.reduce(0) { best, other in
            let gains: [Double] = zip(distances[best], distances[other]).map(-)
            let gain = gains.sampleMoments
            let variance = min(gain.variance, 2 * distances[other].sampleMoments.variance)
            let error = (variance / Double(distances[other].count)).squareRoot()
            return gain.mean == .infinity || gain.mean > clearErrors * error ? other : best
        }
    }
}
