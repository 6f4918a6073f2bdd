import DMDFiles
package import DMDRuns
package import DMDTraining

/// The content of `evaluation.json` for a run with captions.
package struct CaptionResult: EvaluationResult, Codable, Equatable {
    /// The figures of one generator for some captions.
    package struct Pictures: Codable, Sendable, Equatable {
        /// The number of pictures, one for each caption.
        package let pictures: Int
        /// The share of pictures for which the caption's own picture is the nearest one in the data, and the share for
        /// which it is among the five nearest.
        package let ownFirst: Double, ownAmongFive: Double
        /// The mean distance to the nearest picture of the training. If it is close to 0, the generator has learnt the
        /// pictures by heart.
        package let nearestDistance: Double
    }

    /// The figures of one generator.
    package struct Generator: Codable, Sendable, Equatable {
        /// Network calls for one picture.
        package let networkCalls: Int
        /// The figures for captions of the training.
        package let known: Pictures
        /// The figures for captions that no network learnt; nil if the data have no such captions.
        package let leftOut: Pictures?
    }

    package let teacher: Generator, student: Generator
    /// The seed of the pictures.
    package let seed: UInt64
    /// Nil if there are too few examples.
    package var verdict: Judgement?
}

extension CaptionResult {
    /// It shows how often the result for a caption is close to the caption's own picture.
    ///
    ///                            network calls   pictures   nearest   among five nearest
    ///     teacher                           35      2,000     0.712                0.874
    ///     student                            1      2,000     0.690                0.861
    ///     teacher, new captions             35        500     0.512                0.774
    ///     student, new captions              1        500     0.490                0.761
    package var summary: EvaluationSummary {
        func row(_ name: String, _ generator: Generator, _ figures: Pictures) -> [String] {
            [
                name, NumberText.count(generator.networkCalls), NumberText.count(figures.pictures),
                NumberText.share(figures.ownFirst), NumberText.share(figures.ownAmongFive),
            ]
        }
        let generators = [("teacher", teacher), ("student", student)]
        return EvaluationSummary(
            table: [["", "network calls", "pictures", "nearest", "among five nearest"]]
                + generators.map { row($0, $1, $1.known) }
                + generators.compactMap { name, generator in
                    generator.leftOut.map { row(name + ", new captions", generator, $0) }
                })
    }
}
