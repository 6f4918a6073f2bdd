import DMDConfiguration
import DMDCoordination
import DMDDatasets
import DMDDiffusion
package import DMDFiles
package import DMDModels
package import DMDRules
import DMDTensors
import DMDTraining
import DMDTransforms

// What `--minutes` finds out about arrays.
extension ArrayKind {
    package static func survey(_ draft: inout Draft) throws -> Survey { try survey(&draft, for: .grid) }

    /// `type` is a network that reads any shape, so that the files can tell theirs.
    package static func survey(_ draft: inout Draft, for type: NetworkConfiguration.NetworkType) throws -> Survey {
        try chooseValues(&draft)
        if let graph = draft.run.network.graph {
            try readFiles(into: &draft.run)
            draft.run.network.use(graph)
            return Survey(draft.run.network.exampleShape, count: try Self(draft.run).open().count)
        }
        (draft.run.network.backbone, draft.run.network.readsMaps) = (type, true)
        try readFiles(into: &draft.run)
        let (network, hasCurves) = (draft.run.network, !draft.run.data.transform.dividesEnergy)
        draft.run.network.readsMaps = network.hasMapConditions && [nil, .grid].contains(draft.givenType) && hasCurves
        if let rows = try surveyTable(&draft) { return rows }
        let (shape, examples) = (network.exampleShape, try Self(draft.run).open())
        if hasCurves, !draft.run.teacher.isGiven, network.mask == nil {
            let some = (0..<examples.count).spread(atMost: min(100, max(8, (1 << 20) / shape.count)))
            let values = try examples.examples(some).pixels
            let shareOfZeros = Double(values.count { $0 == 0 }) / Double(values.count)
            draft.set("full for tables; less for series and maps, and where many values are 0") {
                $0.data.whitening = whitening(of: shape, shareOfZeros: shareOfZeros)
            }
            draft.useFeatures(for: shape, count: examples.count)
            if draft.run.distil.readsResNet, Set(values).count <= 256, haveContrast(values, width: shape.count) {
                draft.set("as pictures are learnt") { $0.data.transform = .pixels }
                if draft.run.data.transform == .pixels {
                    draft.set("as pictures are learnt") { $0.data.whitening = 0 }
                }
            }
        }
        return Survey(shape, count: examples.count)
    }

    /// Nil if the examples are no rows, or if other keys need a curve for each of their numbers.
    private static func surveyTable(_ draft: inout Draft) throws -> Survey? {
        let (run, columnCount) = (draft.run, draft.run.network.imageChannels)
        guard let arrays = try Self(run).open().arrayData, arrays.sizes.count <= 1 else { return nil }
        let isRow = run.network.exampleShape.gridSizes.isEmpty || arrays.valueFields.count == columnCount
        let isFree =
            [nil, .mlp].contains(draft.givenType) && run.network.prediction == .edm && run.data.mask.isEmpty
            && run.distil.features.isEmpty
        if isRow, isFree, run.data.transform == .auto, !run.teacher.isGiven || Self(run).givenTransform?.table != nil {
            draft.set("the numbers of an example are different quantities") { $0.data.transform = .table }
        }
        guard draft.run.data.transform == .table else { return nil }
        if !run.teacher.isGiven { draft.set("full for tables") { $0.data.whitening = 1 } }
        (draft.run.network.backbone, draft.run.network.readsMaps) = (.mlp, false)
        try readFiles(into: &draft.run)
        // Rows of gaps count only now.
        var survey = Survey(draft.run.network.exampleShape, count: try Self(draft.run).open().count)
        survey.description = "rows of \(counted(columnCount, arrays.form == nil ? "number" : "column"))"
        return survey
    }

    /// True if the standard deviation within an example is an eighth of the data's range or more, on average. Fainter shapes need
    /// the whitening, and rare hits their own scale.
    private static func haveContrast(_ values: [Float], width: Int) -> Bool {
        guard let least = values.min(), let most = values.max(), least < most else { return false }
        let examples = Tensor(values.map { $0 - least }, Shape(values.count / width, width))
        return SampleStatistics(examples).contrast >= (most - least) / 8
    }

    private static func chooseValues(_ draft: inout Draft) throws {
        let (data, hints) = (draft.run.data, draft.run.tableHints)
        guard data.values.names.isEmpty, case .file(let path) = data.source,
            let (names, others) = try ArrayFile.largestArrays(at: path, conditions: data.conditions, hints: hints)
        else { return }
        draft.run.data.values.names = names
        let choice =
            "learns \(names.listed()), the largest \(names.count == 1 ? "array" : "arrays")"
            + (others.isEmpty ? "" : "; to use \(others.listed()) too, name them in data.values or data.conditions")
        draft.notes.append(Note(choice, isRoutine: others.isEmpty))
    }

    /// The strength of the whitening. Columns of a table can be mixed freely, but sharp events in a series or a map would drown in
    /// the noise that full whitening raises. It also turns empty regions into ripples, which a network must then draw exactly.
    package static func whitening(of shape: ExampleShape, shareOfZeros: Double) -> Double {
        shape.gridSizes.isEmpty ? 1 : (60 * (1 - shareOfZeros)).rounded() / 100
    }
}
