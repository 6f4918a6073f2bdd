import DMDKernels
import DMDTensors
import Foundation

/// The mean and the covariance of each *ensemble*: of the samples that a generator has drawn for one example's conditions. They are the
/// units in which lengths count there.
struct EnsembleSpreads {
    /// `[ensembles][observables]`.
    let means: [[Float]], deviations: [[Float]]
    /// Of the correlations.
    private var inverses: [[Double]] = []

    /// An observable that some ensemble has always the same still has this share of its usual deviation there.
    private static let leastDeviation: Float = 0.01, largest: Float = 50

    /// Shape: `[ensembles][members][observables]`.
    init(_ ensembles: [[[Float]]]) {
        let moments = ensembles.map { $0.transposed.map(\.moments) }
        let spreads = moments.map { $0.map { Float($0.deviation) } }
        let floors = spreads.transposed.map { max(1e-20, Self.leastDeviation * $0.filter { $0 > 0 }.median) }
        (means, deviations) = (moments.map { $0.map { Float($0.mean) } }, spreads.map { zip($0, floors).map(max) })

        // Few members cannot tell many correlations, so each ensemble's are drawn towards those of all.
        let correlations = ensembles.enumerated().map { number, members in
            let columns = members.map { standardised($0, in: number) }.transposed
            return columns.flatMap { first in columns.map { Double(first.dot($0)) / Double(members.count) } }
        }
        let weight = pow(Double(floors.count) / Double(ensembles[0].count), 2)
        let prior = correlations[0].indices.map { place in
            weight * correlations.reduce(0) { $0 + $1[place] } / Double(correlations.count)
                + (place.isMultiple(of: floors.count + 1) ? 1e-4 : 0)
        }
        inverses = correlations.map { symmetricInverse(zip($0, prior).map(+), order: floors.count) ?? [] }
    }

    /// A row in the deviations of an ensemble, from its mean.
    func standardised(_ row: [Float], in ensemble: Int) -> [Float] {
        row.indices.map {
            min(Self.largest, max(-Self.largest, (row[$0] - means[ensemble][$0]) / deviations[ensemble][$0]))
        }
    }

    /// Mahalanobis's length of a standardised row. It also sees the narrow directions of this one ensemble.
    func length(of row: [Float], in ensemble: Int) -> Float {
        let inverse = inverses[ensemble]
        let square = inverse.indices.reduce(0) { $0 + inverse[$1] * Double(row[$1 / row.count] * row[$1 % row.count]) }
        return Float(max(0, square).squareRoot())
    }
}
