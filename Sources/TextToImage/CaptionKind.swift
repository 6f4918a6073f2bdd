package import DMDConfiguration
package import DMDCoordination
package import DMDDatasets
import DMDDiffusion
import DMDEvaluation
import DMDFiles
import DMDModels
import DMDPictures
import DMDPublished
import DMDRules
import DMDRuns
import DMDTensors
package import DMDTraining
import Logging

/// Pictures with captions, for networks that train a text encoder of their own.
package struct CaptionKind: PictureKind {
    package let configuration: RunConfiguration

    package init(_ configuration: RunConfiguration) { self.configuration = configuration }

    package static func matches(_ configuration: RunConfiguration) -> Bool { configuration.network.readsCaptions }

    package func notes(on source: any ExampleSource) throws -> [Note] {
        try pictureNotes(on: source)
            + [source.hasImages ? PictureSurvey.noteOnCopies(of: source.count) : nil].compactMap {
                $0.map(Note.warning)
            }
    }

    package func findings(on source: any ExampleSource) -> [Finding] { findings(on: source, missing: nil) }

    package func sampleSheet(of examples: any ExampleSource) throws -> SampleSheet? {
        try SampleSheet(captionsOf: examples, rowCount: 4, columns: SampleSheet.captionColumns)
    }

    package func evaluatedCount(of examples: any ExampleSource) -> Int {
        let leftOut = (try? openHeldOut())?.count ?? 0
        let most = configuration.evaluate.images
        return examples.hasImages ? min(examples.count, most) + min(leftOut, most) : 0
    }

    package func verdictCost(of examples: any ExampleSource) throws -> VerdictCost? {
        JudgedPictures.cost(configuration, examples)
    }

    /// Lets teacher and student draw captions of the data, and compares each result with all pictures of the data.
    ///
    /// They draw up to `evaluate.images` captions of the training, and as many that were left out of it.
    package func evaluate(_ stage: EvaluationStage) throws {
        let learnt = stage.examples.source
        guard learnt.hasImages else { return try stage.compareDrawings() }
        let leftOut = try heldOutImages(stage.ranks)
        let known = learnt.captions.indices.spread(atMost: configuration.evaluate.images)
        let captions = known.map { learnt.captions[$0] } + leftOut.captions
        let pictures = Dictionary(grouping: (learnt.captions + leftOut.captions).enumerated(), by: \.element)
        let own = captions.map { pictures[$0, default: []].map(\.offset) }
        let width = learnt.elementCount
        let data = try JudgedPictures(stage.examples, indices: known, configuration)
        let judged = try JudgedSamples(stage, data, condition: Condition(captions: captions))
        let drawn = try stage.rows(of: judged.drawings, count: captions.count, width: width)
        let sheets = try sampleSheet(of: learnt).map(stage.draw) ?? []

        let parts = [("known", "", 0..<known.count), ("left_out", " of new captions", known.count..<own.count)].filter {
            !$0.2.isEmpty
        }
        let found = try stage.ranks.map(drawn.both) { drawn -> [OwnPictures] in
            let made = Tensor(drawn, Shape(captions.count, width))
            var distances: [[Float]] = own.map { _ in [] }
            func compare(_ pictures: LabelledExamples) {
                let pictures = Tensor(pictures.pixels, Shape(pictures.count, width))
                for (n, row) in OwnPictures.distances(made: made, pictures: pictures).enumerated() {
                    distances[n] += row
                }
            }
            // The data may be larger than the memory.
            for start in stride(from: 0, to: learnt.count, by: 1000) {
                compare(try learnt.examples(Array(start..<min(learnt.count, start + 1000))))
            }
            if leftOut.count > 0 { compare(leftOut) }
            return parts.map { OwnPictures(distances: distances[$2], own: own[$2], learntCount: learnt.count) }
        }
        guard stage.isLead else { return }

        var result = stage.newResult()
        for (index, (field, suffix, _)) in parts.enumerated() {
            let figures = TeacherAndStudent(found).map { $0[index] }
            result.add("pictures" + suffix, field: field + ".pictures", figures.map(\.count), text: NumberText.count)
            result.add("nearest", field: field + ".own_first", figures.map(\.firstShare), text: NumberText.share)
            result.add(
                "among five nearest", field: field + ".own_among_five", figures.map(\.amongFiveShare),
                text: NumberText.share)
            result.set(field + ".nearest_distance", figures.map(\.nearestDistance))
        }
        try stage.finish(result, judged: judged) { $0.grids = try sheets + data.nearestSheet(judged) }
    }

    /// Returns at most `evaluate.images` images of the folder `held-out` inside the data's folder. No network learns
    /// them. Broken pictures are reported and left out. Collective.
    private func heldOutImages(_ ranks: SharedWork) throws -> LabelledExamples {
        let network = configuration.network
        let pictures = try openHeldOut()
        let captions = pictures?.captions ?? []
        let chosen = captions.indices.spread(atMost: configuration.evaluate.images)
        let autoencoder = try configuration.loadAutoencoder()
        let width = network.imageShape.count
        // The rows of broken pictures are NaN.
        let rows = try ranks.rows(chosen.count, width: width) { range in
            try chosen[range].flatMap { number -> [Float] in
                do throws(DatasetError) {
                    guard let images = try pictures?.examples([number]).batch.examples else { return [] }
                    return (autoencoder?.encode(images) { Tensor(repeating: 0, $0) } ?? images).elements
                } catch {
                    guard case .badPicture = error else { throw error }
                    ranks.logger.warning("left out: \(error)")
                    return [Float](repeating: .nan, count: width)
                }
            }
        }
        let kept = chosen.indices.filter { !rows[$0 * width].isNaN }
        return LabelledExamples(
            pixels: kept.flatMap { rows[$0 * width..<($0 + 1) * width] }, labels: kept.map { _ in 0 },
            captions: kept.map { captions[chosen[$0]] },
            shape: network.imageShape)
    }
}
