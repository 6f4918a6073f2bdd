package import DMDConfiguration
package import DMDCoordination
package import DMDDatasets
import DMDDiffusion
import DMDEvaluation
import DMDFiles
import DMDModels
import DMDPublished
import DMDRules
package import DMDRuns
package import DMDTraining

/// Images of some classes. A classifier that the run trains on the data measures the results.
package struct ClassImageKind: PictureKind {
    package let configuration: RunConfiguration

    package init(_ configuration: RunConfiguration) { self.configuration = configuration }

    package static func matches(_ configuration: RunConfiguration) -> Bool { true }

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

    package func notes(on source: any ExampleSource) throws -> [Note] {
        let doubts =
            try [PictureSurvey.noteOnCopies(of: source.count)].compactMap(\.self)
            + PictureMeasures.omissions(real: source.count, configuration, inLoop: true)
        return try pictureNotes(on: source) + doubts.map(Note.warning)
    }

    private static let noteOnOneClass =
        "the pictures have no classes, so the Fréchet distance of the run's own classifier means little; go by the "
        + "pictures, and by the verdict and its distance"

    package func findings(on source: any ExampleSource) -> [Finding] {
        let missing = (try? PictureMeasures.omissions(real: source.count, configuration)) ?? []
        return findings(on: source, missing: missing.isEmpty ? nil : missing.joined(separator: "; "))
    }

    package func verdictCost(of examples: any ExampleSource) throws -> VerdictCost? {
        JudgedPictures.cost(configuration, examples)
    }

    /// Measures the images of teacher and student against the data.
    package func evaluate(_ stage: EvaluationStage) throws {
        guard let measures = stage.pictureMeasures else {
            preconditionFailure("ClassImageKind: a run without a classifier")
        }
        let source = stage.examples.source
        let labels = requestedClasses(
            configuration.evaluate.images, like: source.labels, classes: configuration.network.classes)
        let data = try JudgedPictures(
            stage.examples, indices: JudgedPictures.indices(with: labels, among: source.labels), configuration)
        let judged = try JudgedSamples(stage, data, condition: Condition(labels: labels))
        let figures = try stage.rows(
            of: judged.drawings, count: labels.count, width: measures.width, describe: measures.describe
        )
        .map { try measures.figures(of: $0, labels: labels) }
        let (real, dinov2OfData) = (try measures.real(), try measures.dinov2DistanceOfData())
        let sheets = try sampleSheet(of: source).map(stage.draw) ?? []
        guard stage.isLead else { return }

        judged.verdicts?.add(differences: figures.map { $0.classified.differences(from: real) })
        var result = stage.newResult()
        result.addWithRatio("Fréchet distance", field: "frechet_distance", figures.map(\.frechetDistance))
        let features = "\(ImageClassifier.featureCount) features of the run's classifier"
        let hasLearnt = measures.classifier.classes > 1
        result.note = "Features: \(features)."
        if hasLearnt, let accuracy = real.agreement {
            result.note += " Classifier right on \(NumberText.share(accuracy)) of held-out images."
        }
        if figures.student.dinov2Distance != nil {
            result.addWithRatio(
                "DINOv2 distance", field: "dinov2_distance", figures.map(\.dinov2Distance), ofData: dinov2OfData)
            result.fields["dinov2.model"] = configuration.evaluate.features
            result.fields["dinov2.distance_of_data"] = OrNull(wrappedValue: dinov2OfData)
            result.note += " DINOv2: \(configuration.evaluate.features)."
        }
        if figures.student.classified.agreement != nil {
            result.addWithRatio(
                "class agreement", field: "class_agreement", figures.map(\.classified.agreement), text: NumberText.share
            )
        }
        result.add("images", field: "images", figures.map { _ in labels.count }, text: NumberText.count)
        result.fields["features"] = features
        result.fields["classifier.classes"] = measures.classifier.classes
        result.fields["classifier.held_out_accuracy"] = OrNull(wrappedValue: real.agreement)
        result.omissions = try PictureMeasures.omissions(real: source.count, configuration)
        if !hasLearnt && figures.student.frechetDistance != nil { result.omissions.append(Self.noteOnOneClass) }
        if !result.omissions.isEmpty { result.fields["notes"] = result.omissions }
        try stage.finish(result, judged: judged) {
            $0.grids = try [dataSheet(stage)] + sheets + data.nearestSheet(judged)
        }
    }

    /// The first images of each class, for the report.
    private func dataSheet(_ stage: EvaluationStage) throws -> ReportContents.Grid {
        let labels = stage.examples.source.labels
        let examples = (0..<configuration.network.classes).flatMap { label in
            labels.indices.lazy.filter { labels[$0] == label }.prefix(shownPerClass)
        }
        // A class may have fewer images than the sheet has columns.
        let sheet = sheet(labels: examples.map { labels[$0] })
        let images = try stage.examples.gather(Array(examples)).examples
        return try .init(ofRealExamples: raster(of: pictures(of: images), sheet), "Data")
    }
}
