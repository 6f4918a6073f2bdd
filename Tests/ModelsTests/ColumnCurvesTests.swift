import DMDFiles
import DMDTensors
import Testing

@testable import DMDModels
@testable import DMDTransforms

struct ColumnCurvesTests {
    /// Series of 2 x 32 normal numbers in steps of 0.25, whose means rise by 0.5 from place to place.
    private let series = (0..<2000).map { example in
        RandomStream(seed: 1, purpose: .checkNoise).normal(Shape(1, 64), step: 0, firstSample: example).elements
            .enumerated().map { (8 * Double($1)).rounded() / 4 + Double($0) / 2 }
    }

    private var curves: ColumnCurves {
        ColumnCurves(.auto, isRow: false, sample: series, count: series.count) { series.forEach($0) }
    }

    @Test("The means of places are relative to their channel, in its deviations")
    func relativeMeans() {
        for (place, mean) in curves.relativeMeans(ExampleShape(arraySizes: [2, 32])).enumerated() {
            #expect(abs(mean - (Float(place % 32) - 15.5) / 4) < 0.1)
        }
    }

    @Test("Networks learn rounded numbers spread over their step, and observables see them rounded, with a slope")
    func steps() {
        let (curves, units) = (curves, [Double](repeating: 1, count: 64))
        for (number, example) in series.prefix(20).enumerated() {
            let row = curves.encoded(example, number: number, sigmaData: 0.5)
            let (spread, seen) = (
                curves.warpedValues(row, sigmaData: 0.5, units: units),
                curves.warpedValues(row, sigmaData: 0.5, units: units, rounds: true)
            )
            #expect(0.04...0.126 ~= zip(spread.values, example).map { abs(Double($0) - $1) }.max() ?? 0)
            #expect(seen.values.map(Double.init) == example && seen.slopes == spread.slopes)
        }
    }
}
