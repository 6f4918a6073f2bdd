package import DMDConfiguration
import DMDDiffusion
import DMDJobs
package import DMDRuns
import DMDTraining

/// The model of a run's time: the seconds of single steps and network calls on all its ranks together, and the stages that they add up to.
///
/// `--minutes` takes these seconds from a clock. `dmd2 plan` takes them from ``RunTimes``, which also knows other machines.
package struct Pace: Sendable {
    /// What an update takes besides its arithmetic: metrics, reports, and meeting the other ranks. It only matters for tiny networks.
    static let updateSeconds = 8e-4
    /// The statistics of the evaluation and the report, on rank 0.
    private static let statisticsSeconds = 1.0

    var ranks = 1
    /// The threads of a machine for each of its cores, but at least 1. The seconds of steps and calls include it.
    var crowding = 1.0
    /// One step of each stage that trains. That of `imitate` is without the teacher's samples, and that of `distil` a whole cycle.
    package var teacher = 0.0, classifier = 0.0, imitate = 0.0, distil = 0.0
    /// A step in which only the critic learns.
    var criticStep = 0.0
    /// What a step takes more while it computes the features of real examples.
    var realFeatures = 0.0
    /// For one example: a call of the teacher, one of the student, and its description by the classifier.
    package var call = 0.0, studentCall = 0.0, judgement = 0.0
    /// Before the first stage and after the last.
    package var startSeconds = 0.0
    package var data = DataForecast()

    package init() {}

    /// The time of so many steps of a stage; 0 for one that does not train in this run.
    package func seconds(of stage: RunStage, steps: Int, _ run: RunConfiguration) -> Double {
        let all: [RunStage: Double] = [.teacher: teacher, .classifier: classifier, .imitate: imitate, .distil: distil]
        guard let each = all[stage], each > 0 else { return 0 }
        let calls =
            switch stage {
            case .imitate: run.imitationSchedule.drawnBatches(inUpdates: steps) * run.imitationSampler.networkCalls
            case .distil: (run.regressionSchedule?.drawnBatches(inUpdates: steps) ?? 0) * run.pairSampler.networkCalls
            default: 0
            }
        return Double(steps) * each + Double(calls) * Double(run.distil.batch) * call
    }

    /// The time of a whole stage.
    package func seconds(of stage: RunStage, _ run: RunConfiguration) -> Double {
        switch stage {
        case .prepare: data.preparationSeconds / Double(ranks)
        case .teacher: seconds(of: stage, steps: run.teacher.steps, run)
        case .classifier: seconds(of: stage, steps: run.classifier.steps, run)
        case .imitate: seconds(of: stage, steps: run.imitate.steps, run)
        case .distil:
            seconds(of: stage, steps: run.distil.studentUpdates, run) + Double(run.distil.criticWarmupUpdates)
                * criticStep
                + Double(run.distil.realFeatureSteps) * realFeatures + watchingSeconds(run)
        case .evaluate: evaluationSeconds(examples: data.evaluated, run)
        }
    }

    /// The time of the evaluation, if each generator draws so many examples.
    package func evaluationSeconds(examples: Int, _ run: RunConfiguration) -> Double {
        let generators = [Double(run.teacherSampler.networkCalls) * call, studentSeconds(run)]
        let drawing = shared(examples, run) * generators.reduce(2 * judgement, +) + shared(data.count, run) * judgement
        let verdict = data.verdictCost.map {
            $0.seconds(images: examples, ranks: ranks) + shared($0.furtherCalls(images: examples), run) * call
        }
        // Up to three ranks share the kind's own tests.
        let own = data.comparisonSeconds(examples: examples) * crowding * Double((2 + ranks) / ranks) / 3
        let report = generators.reduce(Self.statisticsSeconds) {
            $0 + sheetSeconds(each: $1, batch: run.evaluate.batch)
        }
        return drawing + (verdict ?? 0) + own + report
    }

    private func studentSeconds(_ run: RunConfiguration) -> Double {
        Double(run.distil.studentSigmas.count) * studentCall
    }

    /// What the student draws during the distillation: to be measured, to find the best, and a sheet at the start and at each checkpoint.
    private func watchingSeconds(_ run: RunConfiguration) -> Double {
        let (distil, every, each) = (run.distil, run.evaluate.everyStudentUpdates, studentSeconds(run))
        let measurements = every > 0 ? Double(distil.studentUpdates / every) : 0
        let comparisons =
            run.keepsBestStudent ? Double(BestStudent.comparisons * BestStudent.samplesForEachExample(of: run.kind)) : 0
        let checkpoints = distil.checkpointEverySteps > 0 ? 1 + (distil.steps - 1) / distil.checkpointEverySteps : 1
        return shared(run.evaluate.inLoopImages, run) * (measurements * (each + judgement) + comparisons * each)
            + Double(1 + checkpoints) * sheetSeconds(each: each, batch: distil.batch / distil.microbatches)
    }

    private func sheetSeconds(each: Double, batch: Int) -> Double {
        shared(data.shown, batch: batch) * (each + crowding * data.decodingSeconds / Double(ranks * max(1, data.shown)))
    }

    private func shared(_ examples: Int, _ run: RunConfiguration) -> Double {
        shared(examples, batch: run.evaluate.batch)
    }

    /// Ranks share whole batches, and wait for the one with the most. So the examples take as long as this many would without waiting.
    private func shared(_ examples: Int, batch: Int) -> Double {
        Double(ranks * min(examples, (examples + ranks * batch - 1) / (ranks * batch) * batch))
    }
}
