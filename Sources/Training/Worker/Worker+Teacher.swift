import DMDCommunication
import DMDConfiguration
import DMDDatasets
import DMDDiffusion
import DMDFiles
import DMDPublished
import DMDRuns
import DMDTensors

extension Worker {
    /// The weights that `teacher.weights` names. Rank 0 reads a file and broadcasts it. Every rank opens a folder
    /// itself.
    func givenTeacher(_ denoiser: Denoiser, precision: PrecisionConfiguration) throws -> NetworkWeights {
        if let published = try configuration.publishedTeacher(denoiser.layout, precision: precision.teacher) {
            return published
        }
        let weights = NetworkWeights(denoiser.layout, precision: precision.teacher)
        if let lead {
            let sha256 = try configuration.readTeacherFile(into: weights)
            try lead.notice("the teacher is \(configuration.teacher.weights), SHA-256 \(sha256)", isRoutine: true)
        }
        try communicator.broadcast(weights.values.buffer, from: 0)
        weights.update { _ in }
        return weights
    }

    /// Tells people before a long training if a given teacher cannot be right. Only rank 0 tries it, before the first
    /// checkpoint of the distillation.
    func tryTeacher(_ teacher: FrozenTeacher, _ data: TrainingExamples) throws {
        guard let lead, try folder.checkpoints(of: RunStage.distil.rawValue).publishedSteps().isEmpty else { return }
        try configuration.teacher.model?.checkWeightsAreFinite()
        guard data.source.hasImages, !configuration.checksConvention else { return }
        let (seed, settings) = (configuration.run.seed, configuration.distil)
        let batch = settings.batch / settings.microbatches
        // A few images at two levels are enough to notice a gross fault.
        let (sigmas, fewest) = (teacher.denoiser.schedule.sigmas([400, 600].map { min($0, settings.maxIndex) }), 16)
        let sample = try data.sample(mostValues: 1 << 20)
        let trial = TeacherTrial(teacher, sample, seed: seed, batch: batch, fewest: fewest)
        guard let fault = trial.run(sigmas: sigmas).fault else { return }
        let place = if case .worse(let sigma, _) = fault { " at sigma \(NumberText.figure(Double(sigma)))" } else { "" }
        let other = teacher.otherPrediction(on: sample, sigmas: sigmas, seed: seed, batch: batch, fewest: fewest)
        try lead.notice(
            "\(configuration.teacher.weights) is a bad teacher\(place): "
                + (other.map { "\(configuration.advice(toName: $0)), and start again" }
                    ?? "a formula without a network removes noise from your data better; dmd2 doctor \(folder.path.pathForShell) says more")
        )
    }
}
