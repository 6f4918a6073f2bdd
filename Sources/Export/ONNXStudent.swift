package import DMDConfiguration
import DMDDiffusion
package import DMDFiles
import DMDModels
import DMDONNX
import DMDRuns
import DMDTensors
import DMDTraining
import DMDTransforms

/// The student of a teacher from an ONNX file, in the forms that go back to its owner.
package struct ONNXStudent {
    private let export: WeightsExport, configuration: RunConfiguration
    private let network: ONNXNetwork, weights: NetworkWeights
    private let sampler: ForeignSampler

    /// Traps: if the run has another teacher.
    package init(_ export: WeightsExport, _ configuration: RunConfiguration) throws {
        guard let network = configuration.network.graph, let sampler = ForeignSampler(export.description) else {
            preconditionFailure("ONNXStudent: no graph")
        }
        (self.export, self.configuration, self.network, self.sampler) = (export, configuration, network, sampler)
        weights = try export.network(network.layout)
    }

    /// The trained parameters under the user's names.
    package func writeWeights(to path: String, inHalfPrecision: Bool) throws -> FileFingerprint {
        let metadata = export.origin.merging(sampler.metadata) { $1 }.merging(export.description.legend) { $1 }
        return try SafetensorsFile.replace(
            path, by: network.layout.entries.enumerated().map { ($1.nameInGraph, weights[$0]) }, metadata: metadata,
            as: inHalfPrecision ? .float16 : .float32)
    }

    package func writeModel(to path: String) throws -> FileFingerprint {
        let transform = export.description.transform
        let file = network.studentFile(
            weights, sampler.form, baseline: configuration.network.baselineMap,
            further: configuration.network.maskInputs, holeFlags: transform?.holeFlags,
            missing: transform?.missingPlaces ?? [],
            about: configuration.origin(of: export), metadata: export.description.legend)
        try AtomicFile.write(file, to: path)
        return FileFingerprint(byteCount: file.count, sha256: file.withUnsafeBytes(SHA256Hasher.hash))
    }

    /// Inputs of that model and the `examples` that we make of them, all in float32.
    package func writeExample(to path: String) throws {
        let count = network.fixedBatch ?? 8
        let labels = (0..<count).map { $0 % configuration.network.classes }
        let numbers =
            try export.exampleConditions(count: count, configuration)?.map { $0.map { Float($0) } }
            ?? labels.map { label in network.conditions.map { _ in Float(label) } }
        let (denoiser, calls) = (Denoiser(configuration.network), sampler.form.calls)
        let noises = noiseOfCalls(calls.count, denoiser.shape(count), seed: configuration.run.seed)
        let (condition, further) = (Condition(labels: labels, numbers: numbers), configuration.network.maskInputs)
        let drawn = StudentSampler(denoiser: denoiser, sigmas: configuration.distil.studentSigmas.map { Float($0) })
            .sample(weights, condition: condition) { noises[$0] }
        let last = calls[calls.count - 1]
        let clipped = Tensor(drawn.elements.map { min(max($0, last.least), last.most) }, drawn.shape)
        let (examples, ports) = (denoiser.completed(Variable(clipped), condition).value, network.conditions + further)
        for place in export.description.transform?.missingPlaces ?? [] {
            for row in 0..<count { examples.buffer[row * network.noisy.width + place] = .nan }
        }
        func shaped(_ x: Tensor) -> Tensor { channelsFirst(x).reshaped(Shape([count] + network.noisy.sizes)) }
        let conditions = zip(ports, ports.map(\.width).consecutiveRanges).map { port, places in
            Tensor(numbers.flatMap { $0[places] }, Shape([count] + port.sizes))
        }
        let inputs = zip(
            network.studentInputs(callCount: calls.count, further: further), noises.map(shaped) + conditions)
        _ = try SafetensorsFile.replace(
            path, by: inputs.map { ($0.name, $1) } + [("examples", shaped(examples))])
    }
}
