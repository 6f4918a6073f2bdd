package import DMDDiffusion
import DMDFiles

/// The observables that any example has, by its shape alone. Those of a row are its numbers, as the networks and as people get them. Those of a series, a map or a
/// volume are the ``StructureFunctions`` of each channel, and the correlations between channels.
package struct ShapeObservables: ExampleObservables {
    /// From the networks' numbers to what people get, in units of its deviation. The gradient takes the opposite way.
    package typealias Decoding = @Sendable ([Float]) -> Observation

    /// One for each channel; none for a row.
    private let functions: [StructureFunctions]
    private let sizes: [Int]
    /// The places of each channel's numbers.
    private let channels: [[Int]]
    private let decoding: Decoding?
    private let summary: ConditionSummary?
    private let classEntryCount: Int

    package var describeCondition: Bool { summary != nil }

    private static let mostChannels = 8

    /// Numbers that a transform puts before the array are left out. `decoding` is nil if people get the
    /// networks' numbers. `sample` has a few real examples.
    package init(_ network: NetworkConfiguration, decoding: Decoding? = nil, sample: [[Float]] = []) {
        let shape = network.exampleShape
        let first = network.imageShape.count - shape.count
        classEntryCount = network.classShares?.joined().count ?? 0
        (sizes, self.decoding, summary) = (
            shape.gridSizes, decoding, network.conditionArrays.map(ConditionSummary.init)
        )
        channels = shape.channelPlaces.prefix(Self.mostChannels).map { $0.map { first + $0 } }
        let decoded = sample.map { decoding?($0).values ?? $0 }
        functions = (sizes.isEmpty ? [] : channels).map { places in
            StructureFunctions(sizes: shape.gridSizes, sample: decoded.map { values in places.map { values[$0] } })
        }
    }

    package func observe(_ example: [Float], numbers: [Float] = []) -> Observation {
        let own = observe(alone: example)
        guard let summary else { return own }
        return Observation(own.values + summary(numbers)) { own.gradient(Array($0[..<own.values.count])) }
    }

    package func decoded(_ example: [Float]) -> Observation { decoding?(example) ?? Observation(example) { $0 } }

    /// The gradient leaves classes alone. Between two of them it means nothing, and would spoil the student's numbers.
    private func observe(row: [Float]) -> Observation {
        let decoded = decoding?(row)
        return Observation(row + (decoded?.values ?? [])) { slopes in
            let further = decoded?.gradient(Array(slopes[row.count...]))
            return row.indices.map { $0 < row.count - classEntryCount ? slopes[$0] + (further?[$0] ?? 0) : 0 }
        }
    }

    private func observe(alone example: [Float]) -> Observation {
        guard !functions.isEmpty else { return observe(row: example) }
        let decoded = decoded(example)
        var record = StructureFunctions.Record()
        let fields = channels.map { record.field($0.map { decoded.values[$0] }, sizes: sizes) }
        let units = zip(functions, fields).map { $0.measure($1, &record) }
        for (index, a) in units.enumerated() {
            for b in units[..<index] {
                let count = Float(a.values.count)
                record.add([zip(a.values, b.values).reduce(0) { $0 + $1.0 * $1.1 } / count]) { slopes in
                    for (own, other) in [(a, b.values), (b, a.values)] {
                        own.gradient.add(other, other) { [slope = slopes[0]] value, _ in slope * value / count }
                    }
                }
            }
        }
        return Observation(record.values) { [record] slopes in
            var gradient = [Float](repeating: 0, count: example.count)
            record.backward(slopes)
            for (places, field) in zip(channels, fields) {
                for (place, slope) in zip(places, field.gradient) { gradient[place] = slope }
            }
            return decoded.gradient(gradient)
        }
    }

    /// The decoding of pictures: values beyond black and white are cut.
    package static let clipping: Decoding = { pixels in
        Observation(pixels.map { 2 * min(1, max(-1, $0)) }) { zip($0, pixels).map { abs($1) < 1 ? 2 * $0 : 0 } }
    }
}
