package import DMDDatasets
import DMDDiffusion
import DMDEvaluation
import DMDFiles
import DMDModels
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

    package func notes(on source: any ExampleSource) throws -> [String] {
        try pictureNotes(on: source)
            + [source.hasImages ? PictureSurvey.noteOnCopies(of: source.count) : nil].compactMap(\.self)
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

    package func judgingPlan(of examples: any ExampleSource) throws -> JudgingPlan? {
        JudgedPictures.plan(configuration, examples)
    }

    /// Lets teacher and student draw captions of the data, and compares each result with all pictures of the data.
    ///
    /// They draw up to `evaluate.images` captions of the training, and as many that were left out of it.
    package func evaluate(_ stage: EvaluationStage) throws {
        let learnt = stage.images.source
        guard learnt.hasImages else { return try stage.compareDrawings() }
        let leftOut = try heldOutImages(stage.ranks)
        let known = learnt.captions.indices.spread(atMost: configuration.evaluate.images)
        let captions = known.map { learnt.captions[$0] } + leftOut.captions
        let pictures = Dictionary(grouping: (learnt.captions + leftOut.captions).enumerated(), by: \.element)
        let own = captions.map { pictures[$0, default: []].map(\.offset) }
        let width = learnt.elementCount
        let judged = try JudgedPictures(stage.images, indices: known, configuration)
        let judging = try Judging(stage, judged, condition: Condition(captions: captions))
        let drawn = try stage.rows(of: judging.drawings, count: captions.count, width: width)
        let sheets = try sampleSheet(of: learnt).map(stage.draw) ?? []

        func measure(_ drawn: [Float], networkCalls: Int) throws -> CaptionResult.Generator {
            let made = Tensor(drawn, Shape(captions.count, width))
            var distances: [[Float]] = own.map { _ in [] }
            func compare(_ pictures: LabelledImages) {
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
            func figures(_ range: Range<Int>) -> CaptionResult.Pictures {
                let found = OwnPictures(distances: distances[range], own: own[range], learntCount: learnt.count)
                return .init(
                    pictures: range.count, ownFirst: found.firstShare, ownAmongFive: found.amongFiveShare,
                    nearestDistance: found.nearestDistance)
            }
            return .init(
                networkCalls: networkCalls, known: figures(0..<known.count),
                leftOut: leftOut.count == 0 ? nil : figures(known.count..<own.count))
        }
        let teacher = try stage.ranks.test(0) {
            try measure(drawn.teacher, networkCalls: stage.generators.teacherSampler.networkCalls)
        }
        let student = try stage.ranks.test(1) {
            try measure(drawn.student, networkCalls: stage.generators.studentSampler.networkCalls)
        }
        var result = CaptionResult(teacher: try teacher.get(), student: try student.get(), seed: configuration.run.seed)
        result.verdict = try judging.judgement(copies: judging.copies())
        guard stage.isLead else { return }
        try stage.finish(result, verdict: result.verdict) {
            $0.grids = try sheets + judged.nearestSheet(judging)
        }
    }

    /// Returns at most `evaluate.images` images of the folder `held-out` inside the data's folder. No network learns
    /// them. Broken pictures are reported and left out. Collective.
    private func heldOutImages(_ ranks: SharedWork) throws -> LabelledImages {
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
                    guard let images = try pictures?.examples([number]).batch.images else { return [] }
                    return (autoencoder?.encode(images) { Tensor(repeating: 0, $0) } ?? images).elements
                } catch {
                    guard case .badPicture = error else { throw error }
                    ranks.logger.warning("left out: \(error)")
                    return [Float](repeating: .nan, count: width)
                }
            }
        }
        let kept = chosen.indices.filter { !rows[$0 * width].isNaN }
        return LabelledImages(
            pixels: kept.flatMap { rows[$0 * width..<($0 + 1) * width] }, labels: kept.map { _ in 0 },
            captions: kept.map { captions[chosen[$0]] },
            shape: network.imageShape)
    }
}
