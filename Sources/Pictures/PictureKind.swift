import DMDConfiguration
package import DMDCoordination
package import DMDDatasets
import DMDDiffusion
import DMDFiles
import DMDModels
import DMDPipelines
package import DMDPublished
package import DMDRules
import DMDRuns
import DMDTensors
package import DMDTraining
import Foundation

/// What class images, captions and published models have in common: the examples are pictures. The networks learn them
/// at a small size, or as the latents of an autoencoder.
package protocol PictureKind: KindWithRules {}

extension PictureKind {
    package func open() throws -> any ExampleSource {
        let source = try openPictures()
        _ = try configuration.openPrompts()
        if configuration.network.readsCaptions { _ = try openHeldOut() }
        let distil = configuration.distil
        let reason =
            !configuration.teacher.isGiven
            ? "the training of a teacher"
            : distil.usesGAN
                ? "distil.ganWeight \(distil.ganWeight.yaml)"
                : configuration.usesRealExamples ? "their observables" : nil
        if let reason, !source.hasImages {
            throw DataMismatch(
                found: "prompts without pictures", wanted: "pictures for \(reason)",
                cure: "use captioned pictures, or set teacher.weights, distil.recipe plain and distil.ganWeight 0")
        }
        return source
    }

    package var isPrepared: Bool {
        guard configuration.data.autoencoder.isEmpty else { return true }
        return if case .file(let path) = configuration.data.source { DataFormat(at: path) == .pictures } else { false }
    }

    package func preparation(of source: any ExampleSource) throws -> Preparation {
        let source = try inOrderOfRun(source)
        guard let latents = try latents(of: source, batch: max(configuration.evaluate.batch, source.count / 200)) else {
            return Preparation { source }
        }
        let begin = {
            try recordClasses(of: source)
            try recordScale(of: source)
        }
        return Preparation([latents], begin: begin) {
            PreparedPictures(source, leaving: try latents.files.leftOut(), in: latents.files, configuration.network)
        }
    }

    /// Writes down what is black and white in the pictures, before any of them is converted.
    package func recordScale(of source: any ExampleSource) throws { try (source as? StoredPictures)?.scale.record() }

    /// The files with the converted pictures, `batch` in each. Nil if the networks learn the data unchanged, or if the data
    /// have no pictures.
    package func latents(of source: any ExampleSource, batch: Int) throws -> Preparation.Part? {
        guard source.hasImages && isPrepared else { return nil }
        let (data, network) = (configuration.data, configuration.network)
        var origin = ["captions.sha256": source.captionsSHA256, "resolution": String(network.resolution)]
        if network.width > 0 { origin["width"] = String(network.width) }
        if !network.shades.isEmpty { origin["shades"] = "\(network.shades)" }
        if !data.autoencoder.isEmpty {
            let path = try autoencoderPath(data.autoencoder)
            origin["autoencoder.sha256"] = try RunCache(configuration).sha256(of: "autoencoder", at: path) {
                try autoencoderSHA256(data.autoencoder)
            }
        }
        if source.classCount > 1 {
            let labels = source.labels.map(String.init).joined(separator: " ")
            origin["labels.sha256"] = Array(labels.utf8).withUnsafeBytes(SHA256Hasher.hash(of:))
        }
        let files = BatchFiles(
            folder: RunFolderLayout(configuration.run.folder).latents, origin: origin, batch: batch,
            count: source.count
        ).keepingBatch
        var loaded: (any Autoencoder)?
        return Preparation.Part(files: files) { range, warn in
            let autoencoder = try loaded ?? configuration.loadAutoencoder()
            loaded = autoencoder
            let (images, leftOut) = try readable(range, of: source, warn)
            let latents = autoencoder?.encode(images) { shape in
                RandomStream(seed: configuration.run.seed, purpose: .latentNoise)
                    .normal(shape, step: 0, firstSample: range.lowerBound)
            }
            return BatchFiles.Batch(latents ?? images, leftOut: leftOut)
        }
    }

    /// Reads some pictures, `[N, H, W, C]`. Broken ones are described to `warn` and left out: their values are zeros.
    private func readable(
        _ range: Range<Int>, of source: any ExampleSource, _ warn: (String) -> Void
    ) throws(DatasetError) -> (images: Tensor, leftOut: [Int]) {
        var pixels: [Float] = []
        pixels.reserveCapacity(range.count * source.elementCount)
        var leftOut: [Int] = []
        for number in range {
            do throws(DatasetError) {
                pixels += try source.examples([number]).pixels
            } catch {
                guard case .badPicture = error else { throw error }
                warn("left out: \(error)")
                leftOut.append(number)
                pixels += [Float](repeating: 0, count: source.elementCount)
            }
        }
        return (Tensor(pixels, Shape([range.count] + source.shape.sizes)), leftOut)
    }

    package func notes(on source: any ExampleSource) throws -> [Note] { try pictureNotes(on: source) }

    package func pictureNotes(on source: any ExampleSource) throws -> [Note] {
        let captions = try configuration.openPrompts()?.captions ?? source.captions
        return Note.summaryAndWarnings(source.survey.map { ["\($0.path): \($0.summary)"] + $0.notes } ?? [])
            + Note.summaryAndWarnings(try valueNotes(on: source))
            + (try configuration.noteOnLength(of: captions).map { [.warning($0)] } ?? [])
    }

    private func valueNotes(on source: any ExampleSource) throws(DatasetError) -> [String] {
        guard let pictures = source as? StoredPictures else { return [] }
        // An autoencoder reads colours only.
        let isLearnt = configuration.data.autoencoder.isEmpty
        let notes = try pictures.scale.notes(channels: isLearnt ? pictures.shape.channelCount : nil)
        guard isLearnt else { return notes }
        let pixels = (0..<pictures.count).spread(atMost: 32).flatMap { (try? pictures.examples([$0]).pixels) ?? [] }
        guard !pixels.isEmpty else { return notes }
        // Dark pictures with a few bright spots have far less spread than photos, and then a network learns nothing.
        let shades = configuration.network.learntShades
        let contrast = DataCheck.pixels(
            shades.map { pixels.map($0.number) } ?? pixels, isBounded: true, sigmaData: configuration.network.sigmaData)
        return try notes + (shades?.notes(on: pixels, levels: pictures.scale.levels().ofSamples) ?? [])
            + (contrast.advice.map { ["pixels as the networks see them: \(contrast.measured): \($0)"] } ?? [])
    }

    package func autoencoder() throws -> (any Autoencoder)? { try configuration.loadAutoencoder() }

    package var valuesAreBounded: Bool { configuration.data.autoencoder.isEmpty }

    package func tryExamples(_ examples: any ExampleSource) throws(DatasetError) {
        if isPrepared { try DataCheck.checkPictures(examples) }
    }

    package func findings(beforePreparationOf pictures: any ExampleSource) -> [Finding] {
        guard pictures.hasImages else { return [] }
        let survey = pictures.survey.map { survey in
            let long = try? configuration.noteOnLength(of: pictures.captions)
            return DataCheck.survey(survey, notes: long.map { [$0] } ?? [])
        }
        let values = (try? valueNotes(on: pictures)).flatMap(DataCheck.values)
        return (survey.map { [$0] } ?? []) + findings(on: pictures) + [DataCheck.pictures(pictures)]
            + (values.map { [$0] } ?? [])
    }
}

extension Shades {
    /// Names them in the units of the files, and warns if any of the `pixels` has another.
    fileprivate func notes(on pixels: [Float], levels: PictureLevels.Range) -> [String] {
        func text(_ shade: Double) -> String {
            let value = levels.value(at: Float(shade + 1) / 2)
            return levels.white - levels.black >= 100
                ? NumberText.count(Int(value.rounded())) : NumberText.figure(value)
        }
        let ranges = pieces.map(\.shades)
        let outside = pixels.count { pixel in
            !ranges.contains { ($0.lowerBound - 0.002...$0.upperBound + 0.002).contains(Double(pixel)) }
        }
        let percent = NumberText.figure(100 * Double(outside) / Double(pixels.count))
        return ["network.shades: " + Self.note(on: ranges, text)]
            + (outside == 0
                ? []
                : ["\(percent)% of the pixels have other values, and are learnt as the nearest; widen network.shades"])
    }
}

extension RunConfiguration {
    /// Says how many captions are longer than the networks read; nil if none is.
    package func noteOnLength(of captions: [String]) throws(ModelFolderError) -> String? {
        let encoders = teacher.folder?.pipeline.textEncoders
        let tooLong = try encoders?.tooLong(captions) ?? network.tooLong(captions)
        guard let first = tooLong.first else { return nil }
        let words = encoders?.readableLength ?? "\(network.textWords) words"
        return
            "\(tooLong.count) of \(captions.count) captions are too long: the networks read only their first \(words); "
            + (encoders == nil ? "shorten them or raise network.textWords" : "shorten them") + "; the first: "
            + (first.count > 60 ? first.prefix(60) + "…" : first)
    }
}
