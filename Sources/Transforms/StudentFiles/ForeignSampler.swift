package import DMDDiffusion
import DMDFiles
import DMDModels
import DMDONNX
import Foundation

/// The form of a student in the terms of the PyTorch module that its teacher came from, which reads pictures with their channels first.
package struct ForeignSampler {
    package private(set) var form: StudentForm
    /// The same as the free text of a file of weights. The manual's page on ONNX describes it.
    package private(set) var metadata: [String: String] = [:]

    /// Nil unless it describes the student of a foreign network.
    package init?(_ student: NetworkDescription) {
        guard case let network = student.network, network.isForeign, let sigmas = student.studentSigmas else {
            return nil
        }
        func ordered(_ axes: [Int]) -> [Int] {
            network.arraySizes.isEmpty ? Array(axes.suffix(1) + axes.dropLast()) : axes
        }
        let waves = network.startWaves.map {
            Wave(frequencies: ordered($0.frequencies), mean: $0.mean, deviation: $0.deviation)
        }
        var denoiser = Denoiser(network)
        denoiser.startPatterns = waves.map { $0.pattern(sizes: ordered(network.exampleShape.sizes)) }
        form = StudentForm(denoiser, sigmas: sigmas.map { Float($0) })
        if let graph = network.graph {
            for call in form.calls.indices { form.calls[call].time = graph.input(forTime: form.calls[call].time) }
        }
        if let (least, most) = student.transform?.bounds, let last = form.calls.indices.last {
            let range = (form.calls[last].least...form.calls[last].most).clamped(to: least...most)
            (form.calls[last].least, form.calls[last].most) = (range.lowerBound, range.upperBound)
        }
        metadata["student.calls"] = JSONEncoder.sorted().text(of: form.calls)
        metadata["student.waves"] = JSONEncoder.sorted().text(of: waves)
        metadata["student.timeSizes"] = JSONEncoder.sorted().text(of: network.graph?.time.sizes ?? [])
        metadata["student.timeType"] = "\(network.graph?.time.type ?? .float32)"
        metadata["student.baseline"] = network.baselineJSON
        metadata["student.mask"] = network.mask.map { JSONEncoder.sorted().text(of: $0) }
        metadata["student.holeFlags"] = student.transform?.holeFlags.map(JSONEncoder.sorted().text)
        if let missing = student.transform?.missingPlaces, !missing.isEmpty {
            metadata["student.missing"] = JSONEncoder.sorted().text(of: missing)
        }
        metadata["student.maskInputs"] = network.maskFields.map { JSONEncoder.sorted().text(of: $0.map(\.name)) }
    }
}
