import DMDDatasets
import DMDDiffusion
package import DMDFiles
package import DMDLibrary
import DMDModels
import DMDTensors

/// Arrays of a run's student or teacher, in the units and the layout of the data.
package struct SampledArrays {
    /// Network calls for one example.
    package let networkCalls: Int
    private let transform: ArrayTransform
    private let names: (values: String, conditions: [String])
    private let examples: [[Float]], conditions: [[Float]]

    /// Makes examples. All have the given conditions. If there are none, they have those of some of the data.
    ///
    /// Throws: if the run has not prepared its data, if its files cannot be read, or if the conditions do not fit.
    package init(
        _ sampler: RunSampler, configuration: RunConfiguration, count: Int, conditions given: [Float]? = nil,
        seed: UInt64,
        report: (Int) -> Void = { _ in }
    ) throws {
        let kind = ArrayKind(configuration)
        let transform = try kind.savedTransform()
        let conditions =
            try given.map { [[Float]](repeating: $0, count: count) }
            ?? kind.someConditions(count: count, seed: seed)
        var examples: [[Float]] = []
        sampler.forEachBatch(of: try transform.condition(conditions), seed: seed) { range, rows in
            examples += range.map { index in
                let row = index - range.lowerBound
                return transform.decoded(
                    rows.samples(row..<row + 1).elements, conditions: conditions[index],
                    sigmaData: Float(configuration.network.sigmaData))
            }
            report(range.upperBound)
        }
        (self.transform, self.conditions, self.examples) = (transform, conditions, examples)
        networkCalls = sampler.networkCalls
        // npy files have no names for their arrays.
        let values = configuration.data.values
        names = (values.isEmpty ? "examples" : values, configuration.data.conditionNames)
    }

    /// Writes an HDF5 file with the arrays that the data have, whole or not at all.
    package func write(to path: String) throws(CheckpointError) {
        var first = 0
        let conditionArrays = zip(names.conditions, transform.conditionWidths).map { name, width in
            defer { first += width }
            return (name, [conditions.count, width], conditions.map { $0[first..<first + width] })
        }
        let arrays = [(names.values, [examples.count] + transform.sizes, examples.map { $0[...] })] + conditionArrays
        try AtomicFile.replace(path) { temporary throws(CheckpointError) in
            do {
                try HDF5Array.write(
                    to: temporary,
                    arrays.map { name, sizes, rows in (name: name, sizes: sizes, rows: { rows[$0].flatMap { $0 } }) })
            } catch {
                throw .system(operation: "write", path: path, reason: "HDF5 refuses")
            }
        }
    }
}

/// Conditions, noise and the examples that a student of arrays makes from them. They are a test for its ONNX model.
///
/// All tensors are float32. Their shapes are `conditions` `[N, conditions]`, `noise` `[N, values]` and `examples` `[N,
/// numbers of an example]`. A student with more calls also needs `noise1`, `noise2` and so on.
package struct ArrayExample {
    private let tensors: [(name: String, value: Tensor)]

    /// `conditions` has a row for each example.
    package init(_ student: Student, conditions: [[Float]], seed: UInt64) throws(DMDError) {
        let examples = try student.examples(conditions: conditions, seed: seed)
        func matrix(_ rows: [[Float]]) -> Tensor { Tensor(Array(rows.joined()), Shape(rows.count, rows[0].count)) }
        let noise = student.sigmas.indices.map { call in
            let noise = RandomStream(seed: seed, purpose: .evaluationNoise, draw: call)
                .normal(Shape(conditions.count, student.network.imageChannels), step: 0, firstSample: 0)
            return (call == 0 ? "noise" : "noise\(call)", noise)
        }
        tensors = [("conditions", matrix(conditions))] + noise + [("examples", matrix(examples))]
    }

    /// Writes the file, whole or not at all.
    package func write(to path: String) throws(CheckpointError) {
        _ = try SafetensorsFile.replace(path, by: tensors, metadata: [:])
    }
}
