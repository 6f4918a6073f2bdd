package import DMDConfiguration
import DMDDatasets
import DMDDiffusion
import DMDFiles
import DMDForecasts
import DMDJobs
import DMDModels
import DMDRuns
import DMDTensors
package import DMDTraining
import Foundation

/// Checks everything that a run depends on, before it costs hours: folder, launch, data, noise levels, teacher,
/// gradient, memory, disks. It changes nothing.
///
/// Each check is a separate function that judges values. This type provides the values.
package struct Doctor {
    private let configuration: RunConfiguration
    /// Why the teacher that the configuration names cannot be used.
    private let teacherProblem: TeacherFileError?
    private let denoiser: Denoiser
    private let seed: UInt64

    package init(_ configuration: RunConfiguration) {
        do throws(TeacherFileError) {
            // A run records the hash of its teacher, so the settings to compare need it too.
            self.configuration = try configuration.bindingTeacherFile()
            teacherProblem = nil
        } catch {
            (self.configuration, teacherProblem) = (configuration, error)
        }
        denoiser = Denoiser(configuration.network)
        seed = configuration.run.seed
    }

    /// Makes all checks, in the order in which a run would meet the problems, and reports each result at once.
    package func examine(_ report: (Finding) -> Void) {
        for finding in [BuildCheck.finding] + LaunchCheck(configuration).findings { report(finding) }
        let sample = examineData(report)
        report(NoiseLevelCheck.finding(denoiser.schedule, configuration.distil))
        let weights = examineTeacher(sample, report)
        report(matchingGradient(weights))
        report(memory(dataBytes: (try? configuration.kind.dataBytes(of: configuration.kind.open())) ?? DataBytes()))
        report(disk)
        if let nodeDisk { report(nodeDisk) }
    }

    /// Examines the data. Returns a sample of them, or nil if they cannot be read.
    private func examineData(_ report: (Finding) -> Void) -> LabelledExamples? {
        let kind = configuration.kind
        do {
            let examples = try configuration.kind.openPreparedData()
            guard examples.hasImages else {
                report(Finding(.ok, "data", "\(NumberText.count(examples.count)) prompts without pictures"))
                return nil
            }
            for finding in kind.findings(on: examples) { report(finding) }
            let sample = try TrainingExamples(examples, seed: seed).sample()
            report(
                DataCheck.pixels(
                    sample.pixels, isBounded: kind.valuesAreBounded, sigmaData: configuration.network.sigmaData))
            return sample
        } catch let missing as UnpreparedData {
            report(Finding(.skipped, "data", "\(missing)"))
            if let examples = try? kind.open() {
                for finding in kind.findings(beforePreparationOf: examples) { report(finding) }
            }
        } catch {
            // The readers of data sets refuse such labels themselves.
            let isOfLabels = if case DatasetError.labelOutOfRange = error { true } else { false }
            report(Finding(.failed, isOfLabels ? "labels" : "data", "\(error)"))
        }
        return nil
    }

    /// The trained weights of the teacher's network, if there are any.
    private func examineTeacher(_ images: LabelledExamples?, _ report: (Finding) -> Void) -> StoredTeacher? {
        let name = "teacher"
        if let teacherProblem {
            report(Finding(.failed, name, "\(teacherProblem)"))
            return nil
        }
        var stored: StoredTeacher?
        do {
            stored = try StoredTeacher(configuration, denoiser: denoiser)
        } catch let missing as MissingTeacher {
            // A closed form needs no training.
            if configuration.distil.teacher == .network {
                report(Finding(.skipped, name, "\(missing)"))
                return nil
            }
        } catch {
            report(Finding(.failed, name, "\(error)"))
            return nil
        }
        for doubt in configuration.doubts { report(Finding(.warning, name, doubt.fact, advice: doubt.advice)) }
        if let finding = configuration.conventionFinding {
            report(finding)
            return stored
        }
        guard let images else {
            report(Finding(.skipped, name, "there are no images to try it on"))
            return stored
        }
        let settings = configuration.distil
        let batch = settings.batch / settings.microbatches
        if settings.teacher == .closedForm {
            let check = TeacherTrial(.closedForm(like: denoiser), images, seed: seed, batch: batch)
            report(check.finding(sigmas: triedSigmas, whose: "closed form", isComplete: true))
        } else if let stored {
            let teacher = FrozenTeacher(denoiser: denoiser, weights: stored.weights)
            report(
                TeacherTrial(teacher, images, seed: seed, batch: batch).finding(
                    sigmas: triedSigmas, whose: describe(stored), isComplete: stored.isComplete
                ) {
                    teacher.otherPrediction(on: images, sigmas: triedSigmas, seed: seed, batch: batch)
                        .map(configuration.advice)
                })
        }
        return stored
    }

    /// Five levels over the range in which teacher and critic are compared, and those from which the student starts.
    private var triedSigmas: [Float] {
        let settings = configuration.distil
        let indices = (0...4).map { settings.minIndex + $0 * (settings.maxIndex - settings.minIndex) / 4 }
        return Set(denoiser.schedule.sigmas(indices) + settings.studentSigmas.map { Float($0) }).sorted()
    }

    private func describe(_ teacher: StoredTeacher) -> String {
        guard let step = teacher.step else { return configuration.teacher.weights }
        return "\(step) updates" + (teacher.isComplete ? "" : ", still in training")
    }

    private func matchingGradient(_ stored: StoredTeacher?) -> Finding {
        let precision = configuration.precision.onThisProcessor.critic
        let teacher =
            stored?.weights.copied(precision: precision)
            ?? NetworkWeights(denoiser.layout, precision: precision, seed: seed)
        let critic = CriticNetwork(denoiser, configuration.distil)
            .weights(from: teacher, precision: precision, seed: seed)
        // An optimiser may round the weights. That of one among many ranks takes little memory.
        let optimizer = NetworkOptimizer(
            critic, AdamWConfiguration(), keepsAverage: false, owner: configuration.owner(rank: 0, of: 64))
        return ZeroGradientCheck.finding(
            denoiser, configuration.distil,
            teacher: FrozenTeacher(denoiser: denoiser, weights: teacher).weights(beside: optimizer), critic: critic,
            classes: configuration.network.classes,
            seed: seed, whose: stored.map { "teacher of " + describe($0) } ?? "fresh network")
    }

    private func memory(dataBytes: DataBytes) -> Finding {
        let launch = configuration.launch
        let ranks = launch.ranksToCheckHere
        let needed = ranks * configuration.rankBytes(dataBytes: dataBytes)
        return MemoryCheck.finding(
            ranks: ranks, needed: needed, total: launch.memoryBytes,
            // Memory that the configuration promises is another machine's, or not yet free.
            available: launch.memoryGiB > 0 ? nil : MachineMemory.availableByteCount)
    }

    private var disk: Finding {
        let folder = RunFolderLayout(configuration.run.folder)
        let path = NearestFolder(to: folder.path).path
        do {
            return DiskCheck.finding(
                CheckpointForecast(configuration), free: try FreeSpace.byteCount(at: path),
                present: byteCount(below: folder.checkpoints), path: path)
        } catch {
            return Finding(.failed, "disk", "\(error)")
        }
    }

    /// The finding about this machine's own disk. Nil if the run saves nothing there.
    private var nodeDisk: Finding? {
        guard let folder = NodeFolder(configuration.checkpoints, machine: ThisMachine.name) else { return nil }
        do {
            try folder.check()
            let path = NearestFolder(to: folder.path).path
            return DiskCheck.nodeFinding(
                CheckpointForecast(configuration), free: try FreeSpace.byteCount(at: path), path: path)
        } catch {
            return Finding(.failed, DiskCheck.nodeName, "\(error)")
        }
    }

    /// Returns the bytes of all files in a folder and its subfolders, or 0 if the folder does not exist.
    private func byteCount(below path: String) -> Int {
        guard let names = FileManager.default.enumerator(atPath: path) else { return 0 }
        var total = 0
        while names.nextObject() != nil {
            let attributes = names.fileAttributes
            if attributes?[.type] as? FileAttributeType == .typeRegular {
                total += (attributes?[.size] as? NSNumber)?.intValue ?? 0
            }
        }
        return total
    }
}
