package import DMDConfiguration
package import DMDCoordination
package import DMDDiffusion
import DMDFiles
import DMDModels
import DMDRuns
package import DMDTensors

/// The teacher that is distilled: a frozen denoiser and its weights. The denoiser is a network or a closed form.
package struct FrozenTeacher {
    package let denoiser: Denoiser
    package let weights: NetworkWeights

    package init(denoiser: Denoiser, weights: NetworkWeights) { (self.denoiser, self.weights) = (denoiser, weights) }

    /// The teacher that a configuration chooses: the network with its `trained` weights, or a closed form.
    package init(_ configuration: DistillationConfiguration, denoiser: Denoiser, trained: NetworkWeights) {
        switch configuration.teacher {
        case .network: self.init(denoiser: denoiser, weights: trained)
        case .closedForm: self = .closedForm(like: denoiser)
        }
    }

    /// The weights for distribution matching, rounded if the critic's are. Otherwise a critic that starts as the teacher would
    /// differ from it, and the student would follow the rounding error.
    package func weights(beside critic: NetworkOptimizer) -> NetworkWeights {
        critic.rounding != nil && weights.precision == critic.weights.precision ? weights.rounded() : weights
    }

    /// Its samples within the student's range. Known entries stay, and so does what is not finite, so that it is noticed.
    package func clipped(_ samples: Tensor, _ condition: Condition) -> Tensor {
        guard let range = denoiser.studentRange else { return samples }
        let values = samples.elements.map { $0.isFinite ? min(max($0, range.lowerBound), range.upperBound) : $0 }
        return denoiser.completed(Variable(Tensor(values, samples.shape)), condition).value
    }

    /// The exact denoiser of the points of `mixture2d`, for the same images as `denoiser`. It computes on the CPU even if
    /// other networks are on a device.
    package static func closedForm(like denoiser: Denoiser) -> FrozenTeacher {
        let exact = ClosedFormBackbone.denoiser(of: .eightModes, imageShape: denoiser.imageShape)
        let none = NetworkWeights(exact.layout)
        none.device = nil
        return FrozenTeacher(denoiser: exact, weights: none)
    }
}

/// The teacher of a run: the file that `teacher.weights` names, or the newest intact checkpoint.
package struct StoredTeacher {
    /// The moving average, which is what is distilled.
    package let weights: NetworkWeights
    /// The teacher's number of updates, nil if it comes from a file, and whether its training is complete.
    package let step: Int?
    package let isComplete: Bool

    /// Reads the teacher and changes nothing in the run's folder.
    ///
    /// Throws: `MissingTeacher` if the folder has none, `CheckpointError` or `TeacherFileError` if it does not fit the
    /// configured network.
    package init(_ configuration: RunConfiguration, denoiser: Denoiser) throws {
        let precision = configuration.precision.onThisProcessor.teacher
        if let published = try configuration.publishedTeacher(denoiser.layout, precision: precision) {
            (weights, step, isComplete) = (published, nil, true)
            return
        }
        weights = NetworkWeights(denoiser.layout, precision: precision)
        if configuration.teacher.isGiven {
            _ = try configuration.readTeacherFile(into: weights)
            (step, isComplete) = (nil, true)
            return
        }
        let folder = RunFolderLayout(configuration.run.folder)
        guard let found = try folder.checkpoints(of: "teacher").newestVerified(settingAside: false).found else {
            throw MissingTeacher(folder: folder.path)
        }
        let reader = try CheckpointReader(found)
        for (name, value) in weights.named {
            let stored = "teacher.\(StageState.Part.average.rawValue)\(name)"
            try reader.read(TensorDestination(stored, value))
        }
        weights.update { _ in }
        (step, isComplete) = (found.manifest.step, found.isComplete)
    }
}

/// A run folder that has no teacher yet.
package struct MissingTeacher: ErrorWithExitStatus {
    let folder: String

    package var description: String {
        "\(folder) has no checkpoint of a teacher yet: dmd2 run \(folder.pathForShell) trains one, and saves it every "
            + "teacher.checkpointEverySteps steps"
    }

    package var exitStatus: ExitStatus { .inputMissing }
}

extension NetworkWeights {
    /// SHA-256 over names and values, lower-case hexadecimal. Checkpoints store it to name their teacher.
    var sha256: String {
        var hasher = SHA256Hasher()
        for (name, value) in named {
            Array(name.utf8).withUnsafeBytes { hasher.update($0) }
            hasher.update(UnsafeRawBufferPointer(value.buffer))
        }
        return hasher.finish()
    }
}
