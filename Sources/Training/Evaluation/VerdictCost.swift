package import DMDConfiguration
import DMDDiffusion
import DMDEvaluation
package import DMDFiles
import DMDModels
import DMDPublished
import DMDTensors

/// How much work a verdict is. Rules and forecasts read it before a run.
package struct VerdictCost: Sendable, Equatable {
    /// The most real examples that the judges get, whatever `evaluate.images` says.
    package let mostExamples: Int
    /// What one core takes to make the evidence of an example, and what the judges take for a pair.
    private let evidenceSeconds: Double, testSeconds: Double
    /// The numbers that the networks make for an example, and the memory that the judges need for a real one and its samples.
    private let drawnWidth: Int, placeBytes: Int
    /// Those of the teacher's short samplers.
    private let fewCalls: [Int]
    /// Those of the teacher's own sampler and of the student together; 0 if they draw no ensembles.
    private let ensembleCalls: Int, areRows: Bool

    /// `shape` is nil for rows. `width` counts the numbers of an example, and each class of a column.
    ///
    /// The times are those of a slow core, a Xeon at 2 GHz.
    package init(
        _ configuration: RunConfiguration, shape: ExampleShape?, width: Int, mostExamples: Int,
        hasNumericConditions: Bool = false
    ) {
        areRows = shape == nil
        ensembleCalls =
            hasNumericConditions
            ? configuration.teacherSampler.networkCalls + configuration.distil.studentSigmas.count : 0
        let grid = shape.flatMap { GridLayout($0) }
        let pixels = grid?.sizes.count == 2 ? grid?.pictureSides.reduce(1, *) ?? 0 : 0
        evidenceSeconds = 2e-5 + 4e-7 * Double(width) + 1e-6 * Double(pixels)
        // The network on raw numbers trains longer on series, and its strides shrink them less.
        let numberSeconds = grid?.sizes.count == 1 ? 4.5e-6 : 8e-7
        testSeconds =
            grid.map { 1.2e-3 + numberSeconds * Double($0.windowShape.reduce(1, *)) } ?? 3e-4 + 3e-6 * Double(width)
        // There is evidence of five sets. The judges of rows and of statistics make a dozen changed copies of two.
        let read = (grid?.windowShape.reduce(1, *) ?? 0) + (pixels > 0 ? 2 * ResNet18.featureCount : 0)
        placeBytes = 2500 + 20 * read + 100 * (grid.map { 120 * $0.channels.count } ?? min(width, 2500))
        drawnWidth = Denoiser(configuration.network).shape(1).count
        (self.mostExamples, fewCalls) = (mostExamples, configuration.fewStepSamplers.map { $0[0].networkCalls })
    }

    /// How many of `count` examples get ensembles for a ``ConditionalTest``. That makes two samples for each row, and one for each
    /// larger example.
    static func ensembleCount(of count: Int, areRows: Bool) -> Int {
        let wanted = min(2000, (areRows ? 2 : 1) * count / ConditionalTest.memberCount)
        return wanted < TwoSampleTest.fewestExamples ? 0 : wanted
    }

    private func ensembleCount(images: Int) -> Int {
        ensembleCalls > 0 ? Self.ensembleCount(of: min(images, mostExamples), areRows: areRows) : 0
    }

    /// The calls for the comparison of fewer steps and for the ensembles, if each generator draws `images` examples.
    package func furtherCalls(images: Int) -> Int {
        RunVerdicts.comparedCount(of: min(images, mostExamples)) * fewCalls.reduce(0, +)
            + ensembleCount(images: images) * ConditionalTest.memberCount * fewCalls.reduce(ensembleCalls, +)
    }

    /// How many samples of `width` numbers are compared with training examples, to find copies.
    static func searchedCount(of count: Int, width: Int) -> Int {
        min(count, width > 500 ? 500 : 1000, max(8, (1 << 24) / width))
    }

    /// The memory of a rank. It holds the evidence of all examples, its own samples, and those that may be copies.
    package func bytes(images: Int, ranks: Int) -> Int {
        let count = min(images, mostExamples)
        let drawn = 3 * min(Drawing.mostKeptNumbers, count * drawnWidth / ranks)
        return count * placeBytes + 4 * drawn + 44 * drawnWidth * Self.searchedCount(of: count, width: drawnWidth)
    }

    /// The time without any drawing. All ranks share the evidence, but a single one holds a test.
    package func seconds(images: Int, ranks: Int) -> Double {
        let count = min(images, mostExamples)
        let compared = RunVerdicts.comparedCount(of: count)
        let pairs = max(count, (5 * count / 2 + (fewCalls.count + 2) * compared) / ranks)
        let ensembles = Double((2 + fewCalls.count) * ensembleCount(images: images))
        let ensembleSeconds = 2e-4 + Double(ConditionalTest.memberCount) * (1e-5 + 1e-7 * Double(drawnWidth))
        return (Double(3 * count + fewCalls.count * compared) * evidenceSeconds + ensembles * ensembleSeconds)
            / Double(ranks)
            + Double(pairs) * testSeconds
    }
}

extension RunConfiguration {
    /// For each of 1, 2, 4 and 8 steps that are fewer than the teacher's own: the samplers with which somebody would try them.
    var fewStepSamplers: [[any TeacherSampler]] {
        let makesOneCallEach = [.ddim, .dpmSolver, .dpmSolverSDE, .ancestral].contains(teacher.sampler)
        let longer = [2, 4, 8].map { steps in
            ([.multistep] + (makesOneCallEach ? [teacher.sampler] : [])).map {
                sampler($0, steps: steps, guidance: evaluate.teacherGuidance)
            }
        }
        let single = sampler(.ddim, steps: 1, guidance: evaluate.teacherGuidance)
        return ([[single]] + longer).filter { $0[0].networkCalls < teacherSampler.networkCalls }
    }
}
