import DMDCoordination
package import DMDDatasets
import DMDDiffusion
import DMDEvaluation
import DMDModels
import DMDPublished
import DMDRules
package import DMDRuns
package import DMDTraining

/// Images of some classes. A classifier that the run trains on the data judges the results.
package struct ClassImageKind: PictureKind {
    package let configuration: RunConfiguration

    package init(_ configuration: RunConfiguration) { self.configuration = configuration }

    package static func matches(_ configuration: RunConfiguration) -> Bool { true }

    package static let relations = pictureRelations

    /// Finds a missing or foreign DINOv2 before the run begins or goes on.
    package static func readFiles(into configuration: inout RunConfiguration) throws(ConfigurationError) {
        guard !configuration.evaluate.features.isEmpty else { return }
        do throws(ModelFolderError) { _ = try DINOv2(configuration.evaluate.features) } catch {
            throw .unusableFile(key: "evaluate.features", reason: "\(error)", status: .badConfiguration)
        }
    }

    package let hasClassifier = true
    private static let sheetColumns = 10
    private var shownPerClass: Int { (configuration.network.classes == 1 ? 4 : 1) * Self.sheetColumns }

    package func sampleSheet(of examples: any ExampleSource) -> SampleSheet? {
        sheet(labels: (0..<configuration.network.classes * shownPerClass).map { $0 / shownPerClass })
    }

    private func sheet(labels: [Int]) -> SampleSheet {
        let (classes, columns) = (configuration.network.classes, Self.sheetColumns)
        return classes == 1
            ? SampleSheet(count: labels.count, columns: columns)
            : SampleSheet(labels: labels, rowCount: classes, columns: columns)
    }

    package func notes(on source: any ExampleSource) throws -> [String] {
        let (evaluate, pretrained) = (configuration.evaluate, try PretrainedJudge(configuration))
        return try pictureNotes(on: source)
            + [
                PictureSurvey.noteOnCopies(of: source.count),
                MissingFigures.distance(real: source.count, drawn: evaluate.images),
                evaluate.everyStudentUpdates == 0 || evaluate.inLoopImages >= evaluate.images
                    ? nil
                    : MissingFigures.distance(
                        real: source.count, drawn: evaluate.inLoopImages, "evaluate.inLoopImages"),
                pretrained?.omission(real: source.count, drawn: evaluate.images)
                    ?? (evaluate.everyStudentUpdates == 0
                        ? nil
                        : pretrained?.omission(
                            real: source.count, drawn: evaluate.inLoopImages, "evaluate.inLoopImages")),
            ].compactMap(\.self)
    }

    private static let noteOnOneClass =
        "the pictures have no classes, so the Fréchet distance of the run's own classifier means little; go by the "
        + "pictures, and by the verdict and its distance"

    package func findings(on source: any ExampleSource) -> [Finding] {
        let (real, drawn) = (source.count, configuration.evaluate.images)
        let missing = [
            MissingFigures.distance(real: real, drawn: drawn),
            (try? PretrainedJudge(configuration))?.omission(real: real, drawn: drawn),
        ].compactMap(\.self)
        return findings(on: source, missing: missing.isEmpty ? nil : missing.joined(separator: "; "))
    }

    package func judgingPlan(of examples: any ExampleSource) throws -> JudgingPlan? {
        JudgedPictures.plan(configuration, examples)
    }

    /// Measures the images of teacher and student against the data.
    package func evaluate(_ stage: EvaluationStage) throws {
        guard let judge = stage.judge else { preconditionFailure("ClassImageKind: a run without a classifier") }
        let source = stage.images.source
        let labels = requestedClasses(
            configuration.evaluate.images, like: source.labels, classes: configuration.network.classes)
        let judged = try JudgedPictures(
            stage.images, indices: JudgedPictures.indices(with: labels, among: source.labels), configuration)
        let judging = try Judging(stage, judged, condition: Condition(labels: labels))
        let drawn = try stage.rows(
            of: judging.drawings, count: labels.count, width: judge.generatedWidth, describe: judge.describeGenerated)
        var verdict = try judging.judgement(copies: judging.copies())
        let real = try judge.describeData(stage.images, stage.ranks)
        let pretrained = (
            teacher: try judge.pretrainedDistance(of: drawn.teacher, to: stage.images, stage.ranks),
            student: try judge.pretrainedDistance(of: drawn.student, to: stage.images, stage.ranks),
            data: try judge.pretrained?.distanceOfData(stage.images, stage.ranks)
        )
        let sheets = try sampleSheet(of: source).map(stage.draw) ?? []

        lazy var realStatistics = real.statistics
        lazy var heldOut = HeldOutImages(of: real, judge: judge, seed: configuration.run.seed)
        let missingDistance = MissingFigures.distance(real: source.count, drawn: labels.count)
        func measure(_ rows: [Float], networkCalls: Int, _ dinov2Distance: Double?) throws -> ClassImageResult.Generator
        {
            let images = DescribedImages(labels: labels, rows: rows, judge: judge)
            return .init(
                networkCalls: networkCalls,
                frechetDistance: missingDistance == nil
                    ? try FrechetDistance.between(realStatistics, images.statistics) : nil,
                classAgreement: images.generatedAgreement, images: labels.count,
                certificate: heldOut?.certificate(of: images), dinov2Distance: dinov2Distance)
        }
        let tests = (
            try stage.ranks.test(0) {
                try measure(
                    drawn.teacher, networkCalls: stage.generators.teacherSampler.networkCalls, pretrained.teacher)
            },
            try stage.ranks.test(1) {
                try measure(
                    drawn.student, networkCalls: stage.generators.studentSampler.networkCalls, pretrained.student)
            }
        )
        var (teacher, student) = (try tests.0.get(), try tests.1.get())
        guard stage.isLead else { return }

        verdict?.join(
            teacher: &teacher.certificate, student: &student.certificate,
            count: min(labels.count, judge.heldOut.count / 2))
        let missingCertificate =
            student.certificate == nil ? MissingFigures.certificate(real: source.count, drawn: labels.count) : nil
        var result = ClassImageResult(
            teacher: teacher, student: student,
            classifier: .init(
                heldOutAccuracy: judge.heldOut.isEmpty ? nil : real.agreement(of: judge.heldOut),
                classes: judge.classifier.classes),
            features: "\(ImageClassifier.featureCount) features of the run's classifier", seed: configuration.run.seed,
            notes: [
                missingDistance ?? (judge.classifier.classes == 1 ? Self.noteOnOneClass : nil), missingCertificate,
                judge.pretrained?.omission(real: source.count, drawn: labels.count),
            ]
            .compactMap(\.self),
            dinov2: pretrained.student == nil
                ? nil : .init(model: configuration.evaluate.features, distanceOfData: pretrained.data))
        result.verdict = verdict
        try stage.finish(result, verdict: verdict) {
            $0.grids = try [dataSheet(stage)] + sheets + judged.nearestSheet(judging)
        }
    }

    /// The first images of each class, for the report.
    private func dataSheet(_ stage: EvaluationStage) throws -> ReportContents.Grid {
        let labels = stage.images.source.labels
        let examples = (0..<configuration.network.classes).flatMap { label in
            labels.indices.lazy.filter { labels[$0] == label }.prefix(shownPerClass)
        }
        // A class may have fewer images than the sheet has columns.
        let sheet = sheet(labels: examples.map { labels[$0] })
        let images = try stage.images.gather(Array(examples)).images
        return try .init(ofRealExamples: raster(of: pictures(of: images), sheet), "Data")
    }
}
