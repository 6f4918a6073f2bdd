package import DMDEvaluation
import DMDFiles
package import DMDRuns
import DMDTraining

/// The result of evaluating a run on a known mixture. It has the shape of the run's `evaluation.json`.
///
/// The figures at the top are the student's: they are the run's result.
package struct PointResult: EvaluationResult, Codable, Equatable {
    /// The figures of one generator.
    package struct Generator: Codable, Sendable, Equatable {
        /// Network calls for one point.
        package var networkCalls: Int
        /// The number of modes that the points have found; see ``ModeCoverage/found``.
        package var modesFound: Int
        /// The largest error of a mode's share, divided by its weight.
        package var worstWeightError: Double
        /// The energy distance to the data.
        package var energyDistance: Double

        /// The figures of one generator.
        package init(networkCalls: Int, coverage: ModeCoverage, energyDistance: Double) {
            self.networkCalls = networkCalls
            modesFound = coverage.found
            worstWeightError = coverage.worstWeightError
            self.energyDistance = energyDistance
        }
    }

    /// The number of modes of the mixture.
    package let modes: Int
    /// The number of modes that the student has found.
    package let modesFound: Int
    /// The largest error of a mode's share among the student's points, divided by its weight.
    package let worstWeightError: Double
    /// The energy distance of the student's points to the data.
    package let energyDistance: Double
    /// The energy distance between the data and new points of the mixture itself. This is the value that chance alone
    /// gives. It is a mean over several sets, each as large as those of the generators.
    package let energyDistanceOfFreshData: Double
    /// The student's and the teacher's figures.
    package let student: Generator, teacher: Generator
    /// The kind of teacher: a trained network or the closed form.
    package let teacherKind: String
    /// The number of points from each generator, and of the data.
    package let points: Int, dataPoints: Int
    /// The seed of the generated points.
    package let seed: UInt64

    /// The result, with the student's figures at the top.
    package init(
        student: Generator, teacher: Generator, teacherKind: String, energyDistanceOfFreshData: Double, modes: Int,
        points: Int, dataPoints: Int, seed: UInt64
    ) {
        (self.student, self.teacher, self.teacherKind) = (student, teacher, teacherKind)
        modesFound = student.modesFound
        worstWeightError = student.worstWeightError
        energyDistance = student.energyDistance
        self.energyDistanceOfFreshData = energyDistanceOfFreshData
        (self.modes, self.points, self.dataPoints, self.seed) = (modes, points, dataPoints, seed)
    }
}

extension PointResult {
    /// The row `fresh data` shows the energy distance that chance alone gives.
    ///
    ///                  network calls   modes found   worst weight error   energy distance
    ///     fresh data                                                              3.12e-04
    ///     teacher                 35        8 of 8                0.041           3.30e-04
    ///     student                  1        8 of 8                0.093           4.80e-04
    package var summary: EvaluationSummary {
        func row(_ name: String, _ generator: Generator) -> [String] {
            [
                name, NumberText.count(generator.networkCalls), "\(generator.modesFound) of \(modes)",
                NumberText.share(generator.worstWeightError), NumberText.figure(generator.energyDistance),
            ]
        }
        return EvaluationSummary(table: [
            ["", "network calls", "modes found", "worst weight error", "energy distance"],
            ["fresh data", "", "", "", NumberText.figure(energyDistanceOfFreshData)],
            row("teacher", teacher),
            row("student", student),
        ])
    }
}
