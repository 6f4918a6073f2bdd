import DMDDiffusion
package import DMDFiles
import DMDKernels
import DMDTensors
import Foundation
import Glibc

/// A student as a folder that diffusers reads: its denoiser and scheduler, and the other parts of the teacher's folder.
package struct StudentFolder {
    /// Files of the teacher's folder, and their names in the new one.
    private let copies: [(source: String, name: String)]
    private let texts: [(name: String, text: String)]
    private let denoiser: NetworkWeights
    /// The folder of the denoiser.
    private let denoiserFolder: String
    private let hasHalfPrecision: Bool

    /// Finds what the folder will hold. `student` is what ``ModelFolder/distilled(resolution:_:_:)`` returns, and
    /// `readme` describes it.
    package init(_ student: ModelFolder, readme: String) throws(ModelFolderError) {
        precondition(student.scheduler.isStudent, "StudentFolder: \(student.path) is no student")
        let (files, part) = (student.files, student.pipeline.denoiserFolder)
        let (index, scheduler) = (try files.json("model_index.json"), student.scheduler.studentFile)
        var changes: [String: JSONValue] = ["scheduler": ["diffusers", .text(student.scheduler.className)]]
        var copies: [(source: String, name: String)] = []
        for other in index.parts where other != part && other != "scheduler" {
            let found = try files.all(of: other)
            // Some people leave out parts that no picture needs, such as the safety checker.
            if found.isEmpty { changes[other] = [.null, .null] }
            copies += found.map { ($0.path, "\(other)/\($0.name)") }
        }
        self.copies = copies
        texts = [
            ("README.md", readme),
            ("model_index.json", index.json(changing: changes)),
            ("scheduler/scheduler_config.json", JSONValue.file(scheduler)),
            (
                "\(part)/config.json",
                try files.json("\(part)/config.json")
                    .json(changing: student.pipeline.studentConfiguration(resolution: student.resolution))
            ),
        ]
        denoiserFolder = part
        denoiser = try student.denoiserWeights(
            student.network.makeBackbone().layout, precision: .float32, savesMemory: true)
        hasHalfPrecision = try files.reading(part) { files throws(CheckpointError) in
            files.allSatisfy { file in file.entries.values.allSatisfy { $0.type == .float16 } }
        }
    }

    /// The denoiser's file has a tensor for each.
    private var entries: [ParameterLayout.Entry] { (denoiser.adapted?.network ?? denoiser).layout.entries }

    /// The number of tensors in the denoiser's file.
    package var tensorCount: Int { entries.count }

    /// Writes the folder. If that fails, nothing is left. Returns the length and hash of the denoiser's file.
    ///
    /// The denoiser has numbers of 16 bits if the teacher's has them, or if `inHalfPrecision` asks for it. Other files are
    /// hard links to the teacher's where the file system allows it.
    package func write(to path: String, inHalfPrecision: Bool = false) throws(CheckpointError) -> FileFingerprint {
        try AtomicFile.replace(path) { folder throws(CheckpointError) in
            for (source, name) in copies {
                let target = "\(folder)/\(name)"
                try DurableFolder.create(target.parentFolder)
                try Self.copy(source, to: target)
            }
            for (name, text) in texts {
                try DurableFolder.create("\(folder)/\(name)".parentFolder)
                try AtomicFile.write(text, to: "\(folder)/\(name)")
            }
            return try writeDenoiser(
                to: "\(folder)/\(denoiserFolder)/diffusion_pytorch_model.safetensors",
                as: hasHalfPrecision || inHalfPrecision ? .float16 : .float32)
        }
    }

    private func writeDenoiser(
        to path: String, as type: SafetensorsType
    ) throws(CheckpointError) -> FileFingerprint {
        var writer = try SafetensorsWriter(
            path: path, entries.map { ($0.name, $0.shape) }, as: type, metadata: ["format": "pt"])
        for (index, entry) in entries.enumerated() { try writer.append(entry.name, denoiser.mergedWeight(index)) }
        return try writer.finish()
    }

    /// Gives a file a second name, or copies it to another file system. Downloaded folders often hold symbolic links,
    /// which would point nowhere.
    private static func copy(_ source: String, to target: String) throws(CheckpointError) {
        if linkat(AT_FDCWD, source, AT_FDCWD, target, AT_SYMLINK_FOLLOW) == 0 { return }
        let file = URL(filePath: source).resolvingSymlinksInPath().path
        do {
            try FileManager.default.copyItem(atPath: file, toPath: target)
        } catch {
            throw .system(operation: "copy", path: file, reason: error.localizedDescription)
        }
    }
}
