package import DMDConfiguration
import DMDDiffusion
import DMDFiles
import DMDJobs
import DMDModels
import DMDRuns
import DMDTensors
import DMDTraining
import DMDTransforms

/// The student or the teacher of a run, as its evaluation samples with it.
package struct RunSampler {
    /// Network calls for one example.
    package private(set) var networkCalls: Int
    /// Where the weights come from, as free text for a file's header.
    let metadata: [String: String]
    /// That of these weights; nil for the run's.
    private(set) var transform: ArrayTransform?
    private let denoiser: Denoiser
    private var generate: BatchedDrawing.Generator

    /// Throws `CheckpointError.mismatch` if the weights are not those of the configured network.
    package init(_ export: WeightsExport, configuration: RunConfiguration) throws {
        let denoiser = Denoiser(configuration.network)
        self.init(export.role, denoiser, try export.network(denoiser.layout), export.metadata, configuration)
        transform = export.description.transform
        networkCalls *= transform?.candidates ?? 1
        generate = transform?.choosing(among: generate, sigmaData: Float(configuration.network.sigmaData)) ?? generate
    }

    /// The teacher in the file of `teacher.weights`.
    package init(givenTeacherOf configuration: RunConfiguration) throws {
        // The teacher's samples need the same parts as those of its student.
        let students = RunFolderLayout(configuration.run.folder).checkpoints(of: ExportedRole.student.stage)
        try students.newestCommitted(below: nil, settingAside: false).found.map(configuration.checkParts)
        let denoiser = Denoiser(configuration.network)
        let weights = NetworkWeights(denoiser.layout)
        let sha256 = try configuration.readTeacherFile(into: weights)
        self.init(.teacher, denoiser, weights, ["role": "teacher", "teacher.sha256": sha256], configuration)
    }

    private init(
        _ role: ExportedRole, _ denoiser: Denoiser, _ weights: NetworkWeights, _ metadata: [String: String],
        _ configuration: RunConfiguration
    ) {
        (self.metadata, self.denoiser) = (metadata, denoiser)
        let precision = configuration.precision.onThisProcessor
        if role == .teacher {
            let (sampler, weights) = (configuration.teacherSampler, weights.copied(precision: precision.teacher))
            networkCalls = sampler.networkCalls
            generate = { sampler.sample(denoiser, weights, noise: $1(0), condition: $0) }
        } else {
            let sampler = StudentSampler(
                denoiser: denoiser, sigmas: configuration.distil.studentSigmas.map { Float($0) })
            let weights = weights.copied(precision: precision.student)
            networkCalls = sampler.networkCalls
            generate = { sampler.sample(weights, condition: $0, noise: $1) }
        }
    }

    /// The examples of a condition, which have the numbers from `first` on. Example i starts from noise number i of the seed.
    ///
    /// Throws: if one is not finite.
    func examples(of condition: Condition, first: Int, seed: UInt64) throws -> Tensor {
        let examples = BatchedDrawing(
            denoiser, seed: seed, purpose: .evaluationNoise, batch: condition.count, first: first
        )
        .images(0..<condition.count, of: condition, generate)
        try NotFinite.check(examples.elements, count: condition.count, first: first, of: metadata["role"] ?? "network")
        return examples
    }
}
