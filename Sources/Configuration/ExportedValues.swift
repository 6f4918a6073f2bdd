/// One of the sets of weights that a run keeps for a network.
package enum ExportedValues: Sendable, Equatable {
    /// What the optimiser changes.
    case raw
    /// Its moving average.
    case average
    /// The average that was nearest to the data.
    case best
    /// A second moving average.
    case furtherAverage(decay: Double)

    /// `raw`, `average`, `average-0.999`.
    package var name: String {
        switch self {
        case .raw: "raw"
        case .best: "best"
        case .average: "average"
        case .furtherAverage(let decay): "average-\(decay)"
        }
    }
}
