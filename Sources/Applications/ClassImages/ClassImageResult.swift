package import DMDCoordination
package import DMDEvaluation
import DMDFiles
import DMDPublished
package import DMDRuns
package import DMDTraining

/// The result of an evaluation. It has the shape of `evaluation.json`.
package struct ClassImageResult: EvaluationResult, Codable, Equatable {
    /// The figures of one generator.
    package struct Generator: Codable, Sendable, Equatable {
        /// Network calls for one image.
        package var networkCalls: Int
        /// Fréchet distance to the real images, in squared units of the features; lower is better. Nil if there are too few
        /// images.
        @OrNull package var frechetDistance: Double?
        /// Share of images, 0 to 1, that the classifier assigns to the class that was asked for. Nil if the network does not
        /// know the classes.
        package var classAgreement: Double?
        /// The number of images generated.
        package var images: Int
        /// How the images differ from real ones; nil if too few real ones were held out.
        package var certificate: Certificate?
        /// Fréchet distance in the features of `evaluate.features`; nil without it, or with too few images.
        package var dinov2Distance: Double?

    }

    /// The student's figures divided by the teacher's. A ratio is nil if a figure is missing, or if the teacher's is 0.
    package struct Ratios: Codable, Sendable, Equatable {
        /// Ratio of the Fréchet distances; 1 is as good as the teacher, lower is better.
        @OrNull package var frechetDistance: Double?
        /// Ratio of the class agreements; 1 is as good as the teacher, higher is better.
        package let classAgreement: Double?

        fileprivate init(of student: Generator, to teacher: Generator) {
            func ratio(_ figure: (Generator) -> Double?) -> Double? {
                guard let dividend = figure(student), let divisor = figure(teacher), divisor != 0 else { return nil }
                return dividend / divisor
            }
            frechetDistance = ratio(\.frechetDistance)
            classAgreement = ratio(\.classAgreement)
        }
    }

    /// The classifier that both figures come from.
    package struct Classifier: Codable, Sendable, Equatable {
        /// Share of held-out real images, 0 to 1, that it classifies correctly. Nil if none could be held out.
        @OrNull package var heldOutAccuracy: Double?

        /// With 1, it has learnt nothing. Nil in the files of versions up to 4662535.
        package var classes: Int?

    }

    /// The pretrained network of the second distance.
    package struct DINOv2: Codable, Sendable, Equatable {
        /// `evaluate.features`.
        package let model: String
        /// The distance of as many other real images; nil if the data have too few.
        @OrNull package var distanceOfData: Double?
    }

    /// The teacher, sampled with many network calls.
    package let teacher: Generator
    /// The student.
    package let student: Generator
    /// The student's figures divided by the teacher's.
    package let studentToTeacher: Ratios
    /// The classifier.
    package let classifier: Classifier
    /// A description of the features.
    package let features: String
    /// The seed of the generated images.
    package let seed: UInt64
    /// Which figures are missing, and what they need. Nil if all are there.
    package let notes: [String]?
    package let dinov2: DINOv2?
    /// Nil if there are too few examples.
    package var verdict: Judgement?

    /// Creates a result, and computes the ratios.
    package init(
        teacher: Generator, student: Generator, classifier: Classifier, features: String, seed: UInt64,
        notes: [String] = [], dinov2: DINOv2? = nil
    ) {
        self.teacher = teacher
        self.student = student
        studentToTeacher = Ratios(of: student, to: teacher)
        self.classifier = classifier
        self.features = features
        self.seed = seed
        self.notes = notes.isEmpty ? nil : notes
        self.dinov2 = dinov2
    }
}

extension ClassImageResult {
    ///               network calls   Fréchet distance   class agreement   images
    ///     teacher              35               3.52             0.979    5,000
    ///     student               1               4.10             0.985    5,000
    ///     student / teacher                     1.16             1.006
    package var summary: EvaluationSummary {
        func row(_ name: String, _ generator: Generator) -> [String] {
            [
                name, NumberText.count(generator.networkCalls),
                generator.frechetDistance.map(NumberText.figure) ?? "-",
                generator.classAgreement.map(NumberText.share) ?? "-", NumberText.count(generator.images),
            ]
        }
        let distance = studentToTeacher.frechetDistance.map(NumberText.figure)
        let agreement = studentToTeacher.classAgreement.map(NumberText.share)
        let calls = (student: student.networkCalls, teacher: teacher.networkCalls)
        let hasLearnt = classifier.classes != 1
        var table = [
            ["", "network calls", "Fréchet distance", "class agreement", "images"],
            row("teacher", teacher),
            row("student", student),
            ["student / teacher", "", distance ?? "-", agreement ?? "-", ""],
        ]
        if let own = student.dinov2Distance, let teachers = teacher.dinov2Distance {
            let column = ["DINOv2 distance"] + [teachers, own, own / teachers].map(NumberText.figure)
            for row in table.indices { table[row].insert(column[row], at: 3) }
        }
        let pretrained = dinov2.map { dinov2 in
            " DINOv2: \(dinov2.model)"
                + (dinov2.distanceOfData.map {
                    "; as many other real images have a distance of \(NumberText.figure($0))."
                } ?? ".")
        }
        return EvaluationSummary(
            table: table,
            highlights: [
                .init(
                    NumberText.round(Double(calls.teacher) / Double(max(1, calls.student))) + "×",
                    "fewer network calls per image"),
                (hasLearnt ? distance : nil).map {
                    .init($0 + "×", "the teacher's Fréchet distance (1 is as good, lower is better)")
                },
                agreement.map { .init($0 + "×", "the teacher's class agreement (1 is as good, higher is better)") },
            ].compactMap(\.self),
            introduction: "The student draws an image in \(counted(calls.student, "network call")); its teacher takes "
                + "\(calls.teacher).",
            note:
                "Features: \(features)."
                + ((hasLearnt ? classifier.heldOutAccuracy : nil).map {
                    " Classifier right on \(NumberText.share($0)) of held-out images."
                } ?? "") + (pretrained ?? "") + " Seed \(seed).",
            omissions: notes ?? [])
    }
}
