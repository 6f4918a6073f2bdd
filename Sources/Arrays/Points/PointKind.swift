package import DMDConfiguration
package import DMDCoordination
package import DMDDatasets
import DMDDiffusion
import DMDEvaluation
package import DMDFiles
import DMDModels
package import DMDRuns
package import DMDTensors
package import DMDTraining

/// The points of `mixture2d`. Their density is known, and so is the exact denoiser.
package struct PointKind: DataKind {
    package let configuration: RunConfiguration

    package init(_ configuration: RunConfiguration) { self.configuration = configuration }

    package let noun = ExampleNoun.point
    private static let mixture = GaussianMixture.eightModes

    package static func matches(_ configuration: RunConfiguration) -> Bool {
        configuration.data.source == .mixture2d && !configuration.network.readsCaptions
    }

    package static let relations: [ConfigurationRelation<RunConfiguration>] = [
        ConfigurationRelation("distil.teacher", ["data.source"]) {
            $0.distil.teacher == .closedForm && $0.data.source != .mixture2d
                ? "only mixture2d has a density in closed form; use network, or data.source: mixture2d" : nil
        },
        ConfigurationRelation("data.source", ["data.resolution", "data.imageChannels", "data.classes"]) {
            let network = $0.network
            return $0.data.source == .mixture2d
                && (network.resolution, network.imageChannels, network.classes) != (1, 2, 1)
                ? "points of mixture2d are 1x1, 2 channels, 1 class, \(network.foundSizes); "
                    + "set data.resolution, imageChannels and classes to these values" : nil
        },
    ]

    /// All runs get the same points, as from a file.
    package func open() -> any ExampleSource {
        let count = 10_000
        return LabelledExamples(
            pixels: Self.mixture.points(count, seed: 1, set: 0), labels: [Int](repeating: 0, count: count),
            shape: ExampleShape(arraySizes: [Self.mixture.dimensions]))
    }

    package func sampleSheet(of examples: any ExampleSource) -> SampleSheet? {
        SampleSheet(count: 2000, columns: 2000)
    }

    package func raster(of pictures: Tensor, _ sheet: SampleSheet) -> Raster {
        ScatterPlot().draw([pictures.elements])
    }

    /// The energy distance is the mean over this many sets of `evaluate.images` points. That of a single set varies by
    /// a third.
    private static let sets = 8

    package func evaluatedCount(of examples: any ExampleSource) -> Int { Self.sets * configuration.evaluate.images }

    /// Compares the points of teacher and student with the mixture from which the data were drawn.
    package func evaluate(_ stage: EvaluationStage) throws {
        let (mixture, setSize) = (Self.mixture, configuration.evaluate.images)
        let data = try stage.examples.source.examples(Array(0..<stage.examples.source.count)).pixels
        let drawn = try stage.draw(
            Condition(labels: [Int](repeating: 0, count: Self.sets * setSize)), width: mixture.dimensions)

        let modes = mixture.components.map {
            ModeCoverage.Mode(weight: $0.weight, centre: $0.mean, deviation: $0.variance.squareRoot())
        }
        let distance = EnergyDistance(to: data, dimensions: mixture.dimensions)
        let setWidth = setSize * mixture.dimensions
        let fresh = (1...Self.sets).flatMap { mixture.points(setSize, seed: configuration.run.seed, set: $0) }
        let distances = try stage.ranks.map(drawn.both + [fresh]) { points in
            (0..<Self.sets).map { distance.of(Array(points[$0 * setWidth..<($0 + 1) * setWidth])) }.reduce(0, +)
                / Double(Self.sets)
        }
        guard stage.isLead else { return }

        let coverage = drawn.map { ModeCoverage(of: $0, modes: modes) }
        var result = stage.newResult()
        result.add("modes found", field: "modes_found", coverage.map(\.found)) { "\($0) of \(modes.count)" }
        result.add(
            "worst weight error", field: "worst_weight_error", coverage.map(\.worstWeightError), text: NumberText.share)
        result.add(
            "energy distance", field: "energy_distance", TeacherAndStudent(distances),
            further: [.otherData: distances[2]],
            text: NumberText.figure)
        // The student's figures are the run's result, so they also stand at the top.
        for field in ["modes_found", "worst_weight_error", "energy_distance"] {
            result.fields[field] = result.fields["student." + field]
        }
        result.fields["energy_distance_of_fresh_data"] = distances[2]
        result.fields["teacher_kind"] = configuration.distil.teacher.rawValue
        result.fields["modes"] = modes.count
        result.fields["points"] = Self.sets * setSize
        result.fields["data_points"] = data.count / mixture.dimensions
        try stage.finish(result) {
            // Each panel shows the same number of points, so that people can compare them.
            let panels = [data, drawn.teacher, drawn.student].map { Array($0.prefix(setWidth)) }
            $0.grids = [
                try stage.samples.write(ScatterPlot().draw(panels), name: "points", "Data, teacher and student")
            ]
        }
    }
}
