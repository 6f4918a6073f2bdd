import DMDCoordination
import DMDEvaluation
import DMDRuns

/// The curves of the report, made from the metrics in the journal.
enum ReportCurves {
    struct Plan {
        let title: String
        let stage: String
        let scale: ReportContents.Curve.Scale
        /// The metrics of one plot, and their names in the legend.
        let series: [(metric: String, name: String)]
    }

    static let plans = [
        Plan(title: "Teacher: denoising loss", stage: "teacher", scale: .logarithmic, series: [("loss", "loss")]),
        Plan(
            title: "Classifier: cross-entropy", stage: "classifier", scale: .logarithmic, series: [("loss", "loss")]),
        Plan(
            title: "Distillation: student's losses", stage: "distil", scale: .linear,
            series: [
                ("loss.matching", "distribution matching"), ("loss.gan", "GAN"), ("loss.regression", "regression"),
            ]),
        Plan(
            title: "Distillation: how far the student's features are from those of the data", stage: "distil",
            scale: .logarithmic, series: [("loss.features", "divergence")]),
        Plan(
            title: "Distillation: critic's losses", stage: "distil", scale: .logarithmic,
            series: [("loss.denoising", "denoising"), ("loss.head", "head"), ("loss.discriminator", "discriminator")]),
        Plan(
            title: "Distillation: the head's mean logits", stage: "distil", scale: .linear,
            series: [("logit.real", "real images"), ("logit.generated", "generated images")]),
        Plan(
            title: "Distillation: gradient norms before clipping", stage: "distil", scale: .logarithmic,
            series: [("gradient_norm.student", "student"), ("gradient_norm.critic", "critic")]),
        Plan(
            title: "Health: brightness", stage: "distil", scale: .linear,
            series: [("image.brightness", "student's images"), ("data.brightness", "real images")]),
        Plan(
            title: "Health: contrast", stage: "distil", scale: .linear,
            series: [("image.contrast", "student's images"), ("data.contrast", "real images")]),
        Plan(
            title: "Health: denoising error on the student's images; if the critic's is higher, it lags",
            stage: "distil",
            scale: .logarithmic, series: [("denoising.critic", "critic"), ("denoising.teacher", "teacher")]),
        Plan(
            title: "Health: gradient norms at the image", stage: "distil", scale: .logarithmic,
            series: [("image_gradient.matching", "distribution matching"), ("image_gradient.gan", "GAN")]),
        Plan(
            title: "Distillation: Fréchet distance of the student", stage: "distil", scale: .logarithmic,
            series: [("frechet_distance", "distance")]),
        Plan(
            title: "Distillation: the student's distance in DINOv2's features", stage: "distil", scale: .logarithmic,
            series: [(PictureMeasures.dinov2Metric, "distance")]),
        Plan(
            title: "Distillation: class agreement of the student", stage: "distil", scale: .linear,
            series: [("class_agreement", "agreement")]),
    ]

    /// The plots of everything that was measured.
    static func curves(_ journal: Journal) throws -> [ReportContents.Curve] {
        let curves = try plans.map { plan in
            try ReportContents.Curve(
                title: plan.title, scale: plan.scale,
                series: plan.series.map { metric, name in
                    (name, try journal.metric(metric, stage: plan.stage).map { (x: Double($0.step), y: $0.value) })
                })
        }
        return try (curves + [ratio(journal)]).filter { !$0.series.allSatisfy(\.points.isEmpty) }
    }

    /// The ratio over the steps, as a staircase. It has no points if the ratio never changed.
    private static func ratio(_ journal: Journal) throws -> ReportContents.Curve {
        let segments = try journal.ratioSchedules()["distil"]?.segments ?? []
        let end = try journal.completedSteps(stage: "distil")
        let ends = segments.dropFirst().map(\.firstStep) + [max(end, segments.last?.firstStep ?? 0)]
        let corners = zip(segments, ends).flatMap { segment, end in
            [(x: Double(segment.firstStep), y: Double(segment.ratio)), (x: Double(end), y: Double(segment.ratio))]
        }
        return ReportContents.Curve(
            title: "Distillation: critic updates per student update", scale: .linear,
            series: [(name: "ratio", points: segments.count > 1 ? corners : [])])
    }
}
