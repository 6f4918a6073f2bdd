import DMDConfiguration
import DMDDatasets
import DMDDiffusion
import DMDEvaluation
import DMDFiles
import DMDLibrary
import DMDModels
import DMDRuns
package import DMDTensors
import DMDTraining
package import DMDTransforms
import Foundation

extension ArrayKind {
    /// The `transform` with which this student's numbers are decoded. For a table, it is calibrated with samples of the student,
    /// and may get a ``RowChooser``.
    ///
    /// The run `keeps` the calibration of each student that it evaluates beside the transform, so that it outlives the cache and the
    /// prepared rows. Throws: if it has to be made, and these rows are gone or the samples are not finite.
    package func calibrated(_ transform: ArrayTransform, for student: NetworkWeights, keeps: Bool = false) throws
        -> ArrayTransform
    {
        guard let count = transform.table?.calibrationCount else { return transform }
        let saved = try Data(contentsOf: URL(filePath: transformFile))
        let sources = [student.named.flatMap(\.value.elements).withUnsafeBytes { Data($0) }, saved]
        let candidates = configuration.distil.candidates
        let key =
            (candidates > 1 ? "\(candidates) candidates, " : "")
            + "calibration \(configuration.distil.studentSigmas) \(sources.map { $0.withUnsafeBytes(SHA256Hasher.hash) })"
        let folder = RunFolderLayout(configuration.run.folder).latents + "/calibrations"
        let kept = RunCache(folder: folder)
        if keeps { try DurableFolder.create(folder) }
        let json =
            try kept[key]
            ?? (keeps ? kept : RunCache(configuration)).bytes(key) {
                let conditions = try conditionsOfData(transform, neededFor: "the student's calibration")(0..<count)
                let rows = try rows(of: student, transform, for: conditions)
                let calibrated = transform.calibrated(to: rows, conditions: conditions, sigmaData: sigmaData)
                return Array(
                    (try chooser(for: student, transform, calibrated).map(calibrated.with) ?? calibrated).jsonData)
            }
        return try JSONDecoder().decode(ArrayTransform.self, from: Data(json))
    }

    private func rows(
        of student: NetworkWeights, _ transform: ArrayTransform, for conditions: [[Double]], first offset: Int = 0,
        reorder: (Tensor) -> Tensor = { $0 }
    ) throws -> [Float] {
        let denoiser = Denoiser(configuration.network)
        let sampler = StudentSampler(denoiser: denoiser, sigmas: configuration.distil.studentSigmas.map { Float($0) })
        var rows: [Float] = []
        for first in stride(from: 0, to: conditions.count, by: 500) {
            let own = Array(conditions[first...].prefix(500))
            // People's seeds of evaluationNoise must not give the rows of the calibration.
            BatchedDrawing(denoiser, seed: 0, purpose: .calibrationNoise, batch: own.count, first: offset + first)
                .forEachBatch(
                    of: try transform.condition(own, first: first, seed: 0, sigmaData: sigmaData),
                    { condition, noise in sampler.sample(student, condition: condition) { reorder(noise($0)) } },
                    use: { rows += $1.elements })
        }
        try NotFinite.check(rows, count: conditions.count, of: "student")
        return rows
    }

    /// Nil unless trees tell the student's rows from those that it has learnt, clearly enough to pay for the candidates.
    private func chooser(for student: NetworkWeights, _ transform: ArrayTransform, _ calibrated: ArrayTransform) throws
        -> RowChooser?
    {
        let (candidates, numberCount) = (configuration.distil.candidates, configuration.network.numberCount)
        let (fewestRows, mostQuantities, leastAUC) = (1000, 256, 0.56)
        guard candidates > 1 else { return nil }
        let prepared = try preparedExamples(neededFor: "the choice among the student's candidates")
        let indices = split(count: prepared.count).training.spread(
            atMost: min(50_000, (1 << 22) / (transform.width + numberCount)))
        guard indices.count >= fewestRows else { return nil }
        let (examples, condition) = try prepared.examples(indices).batch
        let real = transform.quantities(of: examples.elements, sigmaData: sigmaData)
        guard real[0].count <= mostQuantities else { return nil }
        let chooser = RowChooser(
            candidates: candidates, real: real, conditionWidth: numberCount, whitening: whiteningMatrix)
        let (conditions, given) = (try prepared.conditions(indices), chooser.features(of: real, condition))
        func drawn(_ candidate: Int, first: Int) throws -> Tensor {
            let rows = try rows(of: student, transform, for: conditions, first: first) {
                chooser.reordered($0, for: candidate)
            }
            return chooser.features(of: calibrated.quantities(of: rows, sigmaData: sigmaData), condition)
        }
        let sides = try [given.rows, drawn(0, first: 0).rows]
        func part(tested: Bool) -> [[[Float]]] {
            sides.map { rows in rows.indices.filter { $0.isMultiple(of: 10) == tested }.map { rows[$0] } }
        }
        let learnt = part(tested: false)
        let fitted = chooser.with(BoostedTrees.trees(positives: learnt[0], negatives: learnt[1]))
        let logits = part(tested: true).map { fitted.logits($0.matrix) }
        guard ROCArea(negatives: logits[1], positives: logits[0]).value >= leastAUC else { return nil }
        return fitted.balanced(real: given, drawn: try (0..<candidates).map { try drawn($0, first: indices.count) })
    }
}
