package import DMDCoordination
package import DMDEvaluation
import DMDFiles
package import DMDRuns
package import DMDTraining

/// The content of `evaluation.json` for a run on arrays.
package struct ArrayResult: EvaluationResult, Codable, Equatable {
    /// The figures of one generator. Those that need more examples are nil.
    package struct Generator: Codable, Sendable, Equatable {
        /// Network calls for one example; 0 for `teacher.samples`.
        package let networkCalls: Int
        /// The Fréchet distance of the observables to those of held-out data; lower is better.
        @OrNull package var frechetDistance: Double?
        @OrNull package var certificate: Certificate?
        package var copies: Copies?

    }

    package var teacher: Generator, student: Generator
    /// The Fréchet distance between two sets of real examples: the value that chance alone gives.
    @OrNull package var frechetDistanceOfData: Double?
    /// How well a classifier tells the student's examples from the teacher's.
    @OrNull package var studentAgainstTeacher: Certificate.Separability?
    /// The number of examples from each generator, and of held-out data, in all figures but the verdict.
    package let examples: Int
    /// The seed of the generated examples.
    package let seed: UInt64
    /// Nil if there are too few examples.
    package var verdict: Judgement?
    /// Says which figures need more examples; empty if none do.
    var note = ""

    private enum CodingKeys: String, CodingKey {
        case teacher, student, examples, seed, verdict, frechetDistanceOfData, studentAgainstTeacher
    }
}

extension ArrayResult {
    /// The row `other data` compares real examples with other real ones. So it shows what chance alone gives.
    ///
    ///                  network calls   Fréchet distance
    ///     other data                             0.0120
    ///     teacher                 35             0.0510
    ///     student                  1             0.0630
    package var summary: EvaluationSummary {
        func figure(_ value: Double?) -> String { value.map(NumberText.figure) ?? "–" }
        func row(_ name: String, _ generator: Generator) -> [String] {
            [
                name, generator.networkCalls > 0 ? NumberText.count(generator.networkCalls) : "–",
                figure(generator.frechetDistance),
            ]
        }
        var summary = EvaluationSummary(
            table: [
                ["", "network calls", "Fréchet distance"], ["other data", "", figure(frechetDistanceOfData)],
                row("teacher", teacher), row("student", student),
            ], note: note)
        if let copies = teacher.copies, copies.areFound { summary.remarks.append(copies.finding(on: "teacher")) }
        return summary
    }
}
