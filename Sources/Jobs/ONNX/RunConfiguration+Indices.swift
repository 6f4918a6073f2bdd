import DMDArrays
import DMDConfiguration
import DMDDatasets
import DMDDiffusion
import DMDModels
import DMDONNX
import DMDTraining

extension RunConfiguration {
    /// A failure if a time of the schedule, or a condition of the data, lies outside a table of an ONNX teacher; otherwise nil.
    func indexFinding(on examples: any ExampleSource) throws -> Finding? {
        guard let graph = network.graph else { return nil }
        let (check, arrays) = (graph.indexCheck, examples.arrayData)
        guard arrays != nil || network.arraySizes.isEmpty else { return nil }
        /// Those of some examples of arrays, or of some classes of pictures.
        func conditions(_ range: Range<Int>) throws -> [[Float]] {
            guard let arrays else { return range.map { [Float($0)] } }
            var rows: [[Float]] = []
            try arrays.forEachRow(range, readsValues: false) { rows.append($1.conditions.map { Float($0) }) }
            return rows
        }
        for batch in (0..<(arrays?.count ?? network.classes)).batches(ofRowsOf: network.numberCount)
        where check.readsConditions {
            if let fault = check.fault(conditions: try conditions(batch)) {
                return Finding(.failed, "teacher", fault, advice: "number the conditions as in its training")
            }
        }
        let denoiser = Denoiser(network)
        if !network.unconditional.isEmpty {
            let none = denoiser.guidance.unconditional(Condition(labels: [0], numbers: try conditions(0..<1)))
            if let fault = check.fault(conditions: arrays == nil ? [none.knownLabels.map { Float($0) }] : none.numbers)
            {
                return Finding(
                    .failed, "teacher", fault,
                    advice: "give network.unconditional what stood for no condition in its training")
            }
        }
        let times = denoiser.schedule.sigmas(Array(0..<NoiseSchedule.levels)).map {
            graph.input(forTime: denoiser.preconditioning.conditioning(denoiser.known($0)))
        }
        return check.fault(times: times, conditions: try conditions(0..<1)[0]).map {
            Finding(
                .failed, "teacher", $0,
                advice: "give network.noiseSchedule the steps and the form of time of its training")
        }
    }
}
