import DMDApplications
import DMDDiffusion
import DMDRuns
import DMDTraining

/// The time of a stage of a run.
package struct StageForecast: Encodable, Sendable {
    package let stage: String
    package let seconds: Double
}

extension RunTimes {
    /// What an update takes besides: metrics, reports, and waiting for the slowest rank. It only matters for tiny networks.
    private static let updateSeconds = 5e-4
    /// The statistics of the evaluation and the report, on rank 0. They took about a second for each kind of data.
    private static let statisticsSeconds = 1.0

    /// The stages of a run, in order.
    func stages(ranks: Int, _ data: DataForecast) -> [StageForecast] {
        let (plan, distil) = (StagePlan(configuration), configuration.distil)
        func seconds(_ stage: RunStage) -> Double {
            switch stage {
            case .prepare: data.preparationSeconds / Double(ranks)
            case .teacher:
                Double(configuration.teacher.steps) * (teacherStep(ranks: ranks).seconds + Self.updateSeconds)
            case .classifier:
                Double(configuration.classifier.steps) * (classifierStep(ranks: ranks).seconds + Self.updateSeconds)
            case .pairs:
                drawing(images: distil.pairs, ranks: ranks, [.teacherCall: configuration.pairSampler.networkCalls])
            case .imitate:
                Double(configuration.imitate.steps) * (imitationStep(ranks: ranks).seconds + Self.updateSeconds)
            case .distil:
                distillation(studentUpdates: distil.studentUpdates, criticUpdates: distil.steps, ranks: ranks).seconds
                    + Double(distil.studentUpdates + distil.steps) * Self.updateSeconds + measurements(ranks: ranks)
                    + samples(ranks: ranks, data)
            case .evaluate: evaluation(ranks: ranks, data)
            }
        }
        return RunStage.allCases.filter(plan.contains).map { StageForecast(stage: $0.rawValue, seconds: seconds($0)) }
    }

    /// The network calls with which the student draws an image.
    private var studentCalls: [Pass: Int] { [.studentCall: configuration.distil.studentSigmas.count] }

    /// The evaluations of the student during the distillation.
    private func measurements(ranks: Int) -> Double {
        let settings = configuration.evaluate
        guard settings.everyStudentUpdates > 0 else { return 0 }
        return Double(configuration.distil.studentUpdates / settings.everyStudentUpdates)
            * drawing(
                images: settings.inLoopImages, ranks: ranks, studentCalls.merging([.judgement: 1]) { $1 })
    }

    /// The samples at the start and at each checkpoint of the distillation.
    private func samples(ranks: Int, _ data: DataForecast) -> Double {
        let (steps, interval) = (configuration.distil.steps, configuration.distil.checkpointEverySteps)
        let checkpoints = interval > 0 ? (steps + interval - 1) / interval : 1
        let batch = configuration.distil.batch / configuration.distil.microbatches
        return Double(1 + checkpoints) * sheet(batch: batch, ranks: ranks, studentCalls, data)
    }

    /// The pictures of a sheet, whose batches the ranks share.
    private func sheet(batch: Int, ranks: Int, _ calls: [Pass: Int], _ data: DataForecast) -> Double {
        let batches = max(1, (data.shown + batch - 1) / batch)
        return crowding(ranks) * own(batches, ranks) / Double(batches)
            * (drawing(images: data.shown, ranks: 1, calls) + data.decodingSeconds)
    }

    private func evaluation(ranks: Int, _ data: DataForecast) -> Double {
        var calls = studentCalls
        calls[.teacherCall] = configuration.teacherSampler.networkCalls
        let report = [studentCalls, [.teacherCall: configuration.teacherSampler.networkCalls]].reduce(
            Self.statisticsSeconds
        ) { $0 + sheet(batch: configuration.evaluate.batch, ranks: ranks, $1, data) }
        calls[.judgement] = 2
        let verdict = data.judging.map {
            $0.seconds(images: data.evaluated, ranks: ranks)
                + drawing(images: $0.furtherCalls(images: data.evaluated), ranks: ranks, [.teacherCall: 1])
        }
        return drawing(images: data.evaluated, ranks: ranks, calls) + (verdict ?? 0)
            + drawing(images: data.count, ranks: ranks, [.judgement: 1])
            + data.comparisonSeconds * crowding(ranks) * own(3, ranks) / 3 + report
    }
}
