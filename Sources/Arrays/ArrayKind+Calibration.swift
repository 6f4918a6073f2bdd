import DMDConfiguration
import DMDDiffusion
import DMDFiles
import DMDLibrary
import DMDModels
import DMDRuns
package import DMDTensors
import DMDTraining
package import DMDTransforms
import Foundation

extension ArrayKind {
    /// The `transform` with which this student's numbers are decoded. For a table, it is calibrated with samples of the student.
    ///
    /// The run `keeps` the calibration of each student that it evaluates beside the transform, so that it outlives the cache and the
    /// prepared rows. Throws: if it has to be made, and these rows are gone or the samples are not finite.
    package func calibrated(_ transform: ArrayTransform, for student: NetworkWeights, keeps: Bool = false) throws
        -> ArrayTransform
    {
        guard let count = transform.table?.calibrationCount else { return transform }
        let saved = try Data(contentsOf: URL(filePath: transformFile))
        let sources = [student.named.flatMap(\.value.elements).withUnsafeBytes { Data($0) }, saved]
        let key =
            "calibration \(configuration.distil.studentSigmas) \(sources.map { $0.withUnsafeBytes(SHA256Hasher.hash) })"
        let folder = RunFolderLayout(configuration.run.folder).latents + "/calibrations"
        let kept = RunCache(folder: folder)
        if keeps { try DurableFolder.create(folder) }
        let json =
            try kept[key]
            ?? (keeps ? kept : RunCache(configuration)).bytes(key) {
                Array(try calibrating(transform, student, count: count).jsonData)
            }
        return try JSONDecoder().decode(ArrayTransform.self, from: Data(json))
    }

    private func calibrating(_ transform: ArrayTransform, _ student: NetworkWeights, count: Int) throws
        -> ArrayTransform
    {
        let denoiser = Denoiser(configuration.network)
        let sampler = StudentSampler(denoiser: denoiser, sigmas: configuration.distil.studentSigmas.map { Float($0) })
        let conditions = try conditionsOfData(transform, neededFor: "the student's calibration")(0..<count)
        var rows: [Float] = []
        for first in stride(from: 0, to: count, by: 500) {
            let own = Array(conditions[first...].prefix(500))
            // People's seeds of evaluationNoise must not give the rows of the calibration.
            BatchedDrawing(denoiser, seed: 0, purpose: .calibrationNoise, batch: own.count, first: first).forEachBatch(
                of: try transform.condition(own, first: first, seed: 0, sigmaData: sigmaData),
                { sampler.sample(student, condition: $0, noise: $1) }, use: { rows += $1.elements })
        }
        try NotFinite.check(rows, count: count, of: "student")
        return transform.calibrated(to: rows, conditions: conditions, sigmaData: sigmaData)
    }
}
