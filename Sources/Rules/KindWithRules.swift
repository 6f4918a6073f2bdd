import DMDConfiguration
import DMDCoordination
import DMDDatasets
package import DMDFiles
import DMDModels
import DMDRuns
package import DMDTraining

/// A kind of data for which `--minutes` can choose settings. All its members have defaults.
package protocol KindWithRules: DataKind {
    /// If the data are of this kind, but it only matches with further keys, sets these. Every kind is asked.
    static func recognize(_ draft: inout Draft) throws

    /// Sets the keys that describe the data.
    static func survey(_ draft: inout Draft) throws -> Survey

    /// The kind's own rules; nil for the usual ones.
    var regime: Regime? { get }
}

extension KindWithRules {
    package static func recognize(_ draft: inout Draft) {}
    package var regime: Regime? { nil }

    package static func survey(_ draft: inout Draft) throws -> Survey {
        try readFiles(into: &draft.run)
        return Survey(draft.run.network.exampleShape, count: try Self(draft.run).open().count)
    }
}

/// The examples that a kind has found.
package struct Survey {
    package var shape: ExampleShape
    package let count: Int
    /// What they are, for people; nil if their shape tells.
    package var description: String?

    package init(_ shape: ExampleShape, count: Int) { (self.shape, self.count) = (shape, count) }
}

extension CommandFailure {
    package init(noRulesFor path: String) {
        self.init(
            .badData,
            "\(path) is not a table, a file of arrays or a folder of pictures, which --minutes needs; "
                + "name other data in data.source of a configuration")
    }
}
