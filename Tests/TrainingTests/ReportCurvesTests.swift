import DMDConfiguration
import DMDCoordination
import DMDDiffusion
import DMDTensors
import DMDTrainingTestSupport
import Testing

@testable import DMDTraining

@Test("The report plots every loss of the distillation")
func lossesArePlotted() throws {
    let plotted = Set(ReportCurves.plans.filter { $0.stage == "distil" }.flatMap(\.series).map(\.metric))
    let stage = try TinyRun().distillationStage()
    let losses = stage.networks.flatMap(\.metricNames).filter { $0.hasPrefix("loss.") }
    #expect(losses.count > 3 && Set(losses).isSubset(of: plotted))
}

@Test("The contrast of a student with several calls is that of its finished images", arguments: [3, 4, 8])
func contrastOfLastCall(microbatches: Int) throws {
    let runs = [DistillationConfiguration.TrainedCalls.all, .last].map { calls in
        TinyRun {
            ($0.distil.studentSigmas, $0.distil.trainedCalls) = ([2.5, 0.9, 0.3], calls)
            ($0.distil.batch, $0.distil.microbatches) = (2 * microbatches, microbatches)
        }
    }
    func meanContrast(_ run: TinyRun, of chosen: [Int]) throws -> Float {
        let stage = try run.distillationStage()
        let gradient = Tensor(repeating: 0, Shape(stage.networks[0].optimizer.weights.layout.elementCount))
        return try chosen.reduce(0) { sum, microbatch in
            let metrics = try stage.accumulate(
                network: 0, step: 0, kind: .criticAndStudent, microbatch: microbatch, gradient: gradient)
            return sum + metrics["image.contrast", default: .nan] / Float(chosen.count)
        }
    }
    let all = Array(0..<microbatches)
    let finished = all.filter {
        runs[0].configuration.distil.trainedCall(ofMicrobatch: $0, step: 0, seed: runs[0].seed) == 2
    }
    // The images are the same, so only the rounding of the weights differs.
    #expect(try abs(meanContrast(runs[0], of: all) / meanContrast(runs[1], of: finished) - 1) < 1e-5)
}
