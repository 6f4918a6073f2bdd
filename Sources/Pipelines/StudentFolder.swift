import DMDDiffusion
package import DMDFiles
import DMDKernels
import DMDModels
package import DMDPublished
import DMDTensors
import Foundation

/// A student as a folder that diffusers reads: its denoiser and scheduler, and the other parts of the teacher's folder.
package struct StudentFolder {
    /// Files and folders of the teacher, and their names in the new folder.
    private var copies: [(source: String, name: String)] = []
    /// The same for the weights of its encoders. Publishers often add the same ones in other formats, which are left out.
    private var weights: [(file: SafetensorsFile, name: String)] = []
    private var texts: [(name: String, text: String)] = []
    private let denoiser: NetworkWeights
    /// The folder of the denoiser.
    private let denoiserFolder: String
    /// The type of each tensor in the teacher's denoiser.
    private let teacherTypes: [String: SafetensorsType]

    /// Finds what the folder will hold. `student` is what ``ModelFolder/distilled(resolution:_:_:)`` returns, and
    /// `readme` describes it.
    package init(_ student: ModelFolder, readme: String) throws(ModelFolderError) {
        precondition(student.scheduler.isStudent, "StudentFolder: \(student.path) is no student")
        let (files, part) = (student.files, student.pipeline.denoiserFolder)
        denoiserFolder = part
        denoiser = try student.denoiserWeights(
            student.network.makeBackbone().layout, precision: .float32, savesMemory: true)
        teacherTypes = try files.reading(part) { files throws(CheckpointError) in
            files.reduce(into: [:]) { types, file in types.merge(file.entries.mapValues(\.type)) { first, _ in first } }
        }
        let (index, scheduler) = (try files.json("model_index.json"), student.scheduler.studentFile)
        var changes: [String: JSONValue] = [
            "_class_name": .text(index.pipelineName), "scheduler": ["diffusers", .text(student.scheduler.className)],
        ]
        for other in index.parts where other != part && other != "scheduler" {
            let folder = "\(files.path)/\(other)"
            if ((try? FileManager.default.contentsOfDirectory(atPath: folder)) ?? []).isEmpty {
                // Some people leave out parts that no picture needs, such as the safety checker.
                changes[other] = [.null, .null]
            } else if other == "vae" || other.hasPrefix("text_encoder") {
                copies.append(("\(folder)/config.json", "\(other)/config.json"))
                add(try files.reading(other) { files throws(CheckpointError) in files }, as: other)
            } else {
                copies.append((folder, other))
            }
        }
        texts += [
            ("README.md", readme),
            ("model_index.json", index.json(changing: changes)),
            ("scheduler/scheduler_config.json", JSONValue.file(scheduler)),
            (
                "\(part)/config.json",
                try files.json("\(part)/config.json")
                    .json(changing: student.pipeline.studentConfiguration(resolution: student.resolution))
            ),
        ]
    }

    /// Adds the weights of a part under the names that diffusers looks for, and an index if they are in several files.
    private mutating func add(_ files: [SafetensorsFile], as part: String) {
        let stem = ModelFiles.stem(of: part)
        guard files.count > 1 else { return weights.append((files[0], "\(part)/\(stem).safetensors")) }
        var (places, byteCount): ([String: JSONValue], Int) = ([:], 0)
        for (number, file) in files.enumerated() {
            let name = WeightFiles.name(stem, part: number + 1, of: files.count)
            weights.append((file, "\(part)/\(name)"))
            for (tensor, entry) in file.entries {
                places[tensor] = .text(name)
                byteCount += entry.byteRange.count
            }
        }
        let index: [String: JSONValue] = [
            "metadata": .object(["total_size": .number(Double(byteCount))]), "weight_map": .object(places),
        ]
        texts.append(("\(part)/\(stem).safetensors.index.json", JSONValue.file(index)))
    }

    /// The denoiser's file has a tensor for each.
    private var entries: [ParameterLayout.Entry] { (denoiser.adapted?.network ?? denoiser).layout.entries }

    /// The number of tensors in the denoiser's file.
    package var tensorCount: Int { entries.count }

    /// Writes the folder. If that fails, nothing is left. Returns the length and hash of the denoiser's file.
    ///
    /// Each tensor of the denoiser has the type of the teacher's, or float16 if `inHalfPrecision` asks for it. Float8 would
    /// round away what the student has learnt, so it becomes bfloat16. No file is shared with the teacher.
    package func write(to path: String, inHalfPrecision: Bool = false) throws(CheckpointError) -> FileFingerprint {
        try AtomicFile.replace(path) { folder throws(CheckpointError) in
            for name in copies.map(\.name) + weights.map(\.name) + texts.map(\.name) {
                try DurableFolder.create("\(folder)/\(name)".parentFolder)
            }
            for (file, name) in weights { try file.copy(to: "\(folder)/\(name)") }
            for (source, name) in copies { try AtomicFile.copy(source, to: "\(folder)/\(name)") }
            for (name, text) in texts { try AtomicFile.write(text, to: "\(folder)/\(name)") }
            return try writeDenoiser(
                to: "\(folder)/\(denoiserFolder)/\(WeightFiles.diffusersStem).safetensors",
                inHalfPrecision: inHalfPrecision)
        }
    }

    private func writeDenoiser(to path: String, inHalfPrecision: Bool) throws(CheckpointError) -> FileFingerprint {
        let entries = entries
        let types = entries.map { entry -> SafetensorsType in
            let type = inHalfPrecision ? .float16 : teacherTypes[entry.name] ?? .float32
            return type.byteCount == 1 ? .bfloat16 : type
        }
        // With the wider types first, each tensor begins at a multiple of its own, as readers that map the file need it.
        let order = entries.indices.sorted { (types[$1].byteCount, $0) < (types[$0].byteCount, $1) }
        var writer = try SafetensorsWriter(
            path: path, order.map { (entries[$0].name, entries[$0].shape, types[$0]) }, metadata: ["format": "pt"])
        for index in order { try writer.append(entries[index].name, denoiser.mergedWeight(index)) }
        return try writer.finish()
    }
}
