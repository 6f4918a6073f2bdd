import DMDDiffusion
import DMDFiles
import DMDLibrary
import DMDModels
package import DMDTensors
import DMDTraining
package import DMDTransforms
import Foundation

extension ArrayKind {
    /// The `transform` with which this student's numbers are decoded. For a table, it is calibrated with samples of the student.
    ///
    /// It stays as it is if these are not finite, or if the prepared conditions are gone.
    package func calibrated(_ transform: ArrayTransform, for student: NetworkWeights) -> ArrayTransform {
        guard let count = transform.table?.calibrationCount else { return transform }
        let sources = [student.named.flatMap(\.value.elements).withUnsafeBytes { Data($0) }, transform.jsonData]
        let key =
            "calibration \(configuration.distil.studentSigmas) \(sources.map { $0.withUnsafeBytes(SHA256Hasher.hash) })"
        let json = try? RunCache(configuration).bytes(key) {
            Array(try calibrating(transform, student, count: count).jsonData)
        }
        return json.flatMap { try? JSONDecoder().decode(ArrayTransform.self, from: Data($0)) } ?? transform
    }

    private func calibrating(_ transform: ArrayTransform, _ student: NetworkWeights, count: Int) throws
        -> ArrayTransform
    {
        let denoiser = Denoiser(configuration.network)
        let sampler = StudentSampler(denoiser: denoiser, sigmas: configuration.distil.studentSigmas.map { Float($0) })
        let conditions =
            try someConditions(count: count)
        var rows: [Float] = []
        // People's seeds of evaluationNoise must not give the rows of the calibration.
        BatchedDrawing(denoiser, seed: 0, purpose: .calibrationNoise, batch: 500).forEachBatch(
            of: try transform.condition(conditions, seed: 0, sigmaData: sigmaData),
            { sampler.sample(student, condition: $0, noise: $1) }, use: { rows += $1.elements })
        guard rows.allSatisfy(\.isFinite) else { return transform }
        return transform.calibrated(to: rows, conditions: conditions, sigmaData: sigmaData)
    }
}
