import DMDDiffusion
package import DMDFiles
import DMDLibrary
import DMDModels
import DMDONNX
import DMDRuns
import DMDTensors
package import DMDTraining
import DMDTransforms

/// The student of a teacher from an ONNX file, in the forms that go back to its owner.
package struct ONNXStudent {
    private let export: WeightsExport, configuration: RunConfiguration
    private let network: ONNXNetwork, weights: NetworkWeights
    private let sampler: StudentSampler
    private var calls: [StudentCall]

    /// Traps: if the run has another teacher.
    package init(_ export: WeightsExport, _ configuration: RunConfiguration) throws {
        guard let network = configuration.network.graph else { preconditionFailure("ONNXStudent: no graph") }
        let denoiser = Denoiser(configuration.network)
        (self.export, self.configuration, self.network, weights) = (
            export, configuration, network, try export.network(network.layout)
        )
        sampler = StudentSampler(denoiser: denoiser, sigmas: configuration.distil.studentSigmas.map { Float($0) })
        let c = denoiser.ofStudent.preconditioning
        calls = sampler.sigmas.enumerated().map { [sampler] call, sigma in
            StudentCall(
                noise: call == 0 ? sampler.startScale : sigma, input: c.input(sigma),
                time: network.input(forTime: c.conditioning(sigma)),
                skip: c.skip(sigma), output: c.output(sigma))
        }
        for call in calls.indices {
            var range = denoiser.studentRange ?? calls[call].least...calls[call].most
            if call == calls.count - 1, let (least, most) = export.description.transform?.bounds {
                range = range.clamped(to: least...most)
            }
            (calls[call].least, calls[call].most) = (range.lowerBound, range.upperBound)
            calls[call].baseline = denoiser.hasDirectStudent ? 1 : 0
        }
    }

    /// Along the axes of the user's network, which reads pictures with their channels first.
    private var waves: [Wave] {
        configuration.network.startWaves.map { wave in
            guard configuration.network.arraySizes.isEmpty else { return wave }
            let frequencies = Array(wave.frequencies.suffix(1) + wave.frequencies.dropLast())
            return Wave(frequencies: frequencies, mean: wave.mean, deviation: wave.deviation)
        }
    }

    /// The trained parameters under the user's names. The metadata have `student.calls`, `student.waves` and any
    /// `student.baseline`, as JSON.
    package func writeWeights(to path: String, inHalfPrecision: Bool) throws -> FileFingerprint {
        var metadata = export.origin
        metadata["student.calls"] = sortedJSON(calls)
        metadata["student.waves"] = sortedJSON(waves)
        metadata["student.timeSizes"] = sortedJSON(network.time.sizes)
        metadata["student.timeType"] = "\(network.time.type)"
        metadata["student.baseline"] = configuration.network.baselineJSON
        return try SafetensorsFile.replace(
            path, by: network.layout.entries.enumerated().map { ($1.nameInGraph, weights[$0]) }, metadata: metadata,
            as: inHalfPrecision ? .float16 : .float32)
    }

    package func writeModel(to path: String) throws -> FileFingerprint {
        let patterns = waves.map { $0.pattern(sizes: network.noisy.sizes) }
        let file = network.studentFile(
            weights, calls: calls, baseline: configuration.network.baselineMap,
            patterns: patterns.map { ($0.direction, $0.mean, $0.gain(at: sampler.sigmas[0])) },
            about: configuration.origin(of: export))
        try AtomicFile.write(file, to: path)
        return FileFingerprint(byteCount: file.count, sha256: file.withUnsafeBytes(SHA256Hasher.hash))
    }

    /// Inputs of that model and the `examples` that we make of them, all in float32.
    package func writeExample(to path: String) throws {
        let (count, arrays) = (network.fixedBatch ?? 8, configuration.kind as? ArrayKind)
        let labels = (0..<count).map { $0 % configuration.network.classes }
        let numbers =
            try arrays?.someConditions(count: count).map { $0.map { Float($0) } }
            ?? labels.map { label in network.conditions.map { _ in Float(label) } }
        let noises = calls.indices.map {
            RandomStream(seed: configuration.run.seed, purpose: .evaluationNoise, draw: $0)
                .normal(Denoiser(configuration.network).shape(count), step: 0, firstSample: 0)
        }
        let drawn = sampler.sample(weights, condition: Condition(labels: labels, numbers: numbers)) { noises[$0] }
        let last = calls[calls.count - 1]
        let examples = Tensor(drawn.elements.map { min(max($0, last.least), last.most) }, drawn.shape)
        func channelsFirst(_ x: Tensor) -> Tensor {
            reorderAxes(Variable(x), [2, 0, 1]).value.reshaped(Shape([count] + network.noisy.sizes))
        }
        let conditions = zip(network.conditions, network.conditions.map(\.width).consecutiveRanges).map {
            port, places in
            Tensor(numbers.flatMap { $0[places] }, Shape([count] + port.sizes))
        }
        let inputs = zip(network.studentInputs(callCount: calls.count), noises.map(channelsFirst) + conditions)
        _ = try SafetensorsFile.replace(
            path, by: inputs.map { ($0.name, $1) } + [("examples", channelsFirst(examples))])
    }
}
