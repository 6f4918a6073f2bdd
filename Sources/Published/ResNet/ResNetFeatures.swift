package import DMDDiffusion
package import DMDFiles
package import DMDTensors

/// What the ``ResNet18`` sees in pictures and maps: each stage at each place, and then the means of all stages over a whole example.
/// The last layer is the example's mean colour.
///
/// It sees each example shifted by a few random pixels. Otherwise the student would draw the grid of the ResNet's strides. Of more
/// than three channels it sees three at a time, and fewer are repeated.
package struct ResNetFeatures: FrozenFeatures {
    package let layers: [FeatureLayer]

    private let network: ResNet18
    private let observables: any ExampleObservables
    /// The place of each channel's first number, and what standardises the channel.
    private let channels: [(first: Int, mean: Float, factor: Float)]
    private let rows: Axis, columns: Axis

    /// Smaller examples are enlarged to about this side, but at most by this factor.
    private static let side: Float = 64, mostZoom: Float = 2

    /// An axis of the examples, enlarged by linear interpolation.
    private struct Axis {
        typealias Tap = (low: Int, high: Int, share: Float)

        static let mostShift = 4, shiftCount = 2 * mostShift + 1

        let count: Int
        /// For each pixel, and for `mostShift` beyond each edge.
        private let taps: [Tap]

        init(_ axis: (size: Int, stride: Int), zoom: Float) {
            let (size, count) = (Float(axis.size), Int((zoom * Float(axis.size)).rounded()))
            self.count = count
            taps = (-Self.mostShift..<count + Self.mostShift).map { pixel in
                let source = min(size - 1, max(0, (Float(pixel) + 0.5) * size / Float(count) - 0.5))
                return (
                    Int(source) * axis.stride, Int(source.rounded(.up)) * axis.stride, source - source.rounded(.down)
                )
            }
        }

        func taps(chance: Int) -> ArraySlice<Tap> { taps.dropFirst(chance % Self.shiftCount).prefix(count) }
    }

    /// `observables` decode the examples, of which `sample` has a few real ones. Traps: unless they are pictures or maps.
    package init(_ shape: ExampleShape, decodedBy observables: any ExampleObservables, sample: [[Float]])
        throws(CheckpointError)
    {
        let (axes, decoded) = (shape.gridAxes, sample.map { observables.decoded($0).values })
        precondition(axes.count == 2, "ResNetFeatures: examples of \(shape.sizes)")
        let zoom = min(Self.mostZoom, max(1, Self.side / Float(axes[0].size * axes[1].size).squareRoot()))
        let (rows, columns) = (Axis(axes[0], zoom: zoom), Axis(axes[1], zoom: zoom))
        (network, self.observables, self.rows, self.columns) = (try ResNet18(), observables, rows, columns)
        channels = shape.channelPlaces.map { places in
            let values = decoded.flatMap { example in places.map { Double(example[$0]) } }
            let mean = values.reduce(0, +) / Double(values.count)
            let variance = values.reduce(0) { $0 + ($1 - mean) * ($1 - mean) } / Double(values.count)
            return (places[0], Float(mean), variance > 0 ? Float(1 / variance.squareRoot()) : 1)
        }
        let widths = ResNet18.widths
        let stages = zip(widths, [4, 8, 16]).map { width, stride in
            let sides = [rows, columns].map { ($0.count + stride - 1) / stride }
            return FeatureLayer(places: sides[0] * sides[1], width: width, hasOneUnit: true)
        }
        layers = stages + [widths.reduce(0, +), 3].map { FeatureLayer(places: 1, width: $0, hasOneUnit: true) }
    }

    package func callAsFunction(_ examples: Variable, chances: [Int]) -> [Variable] {
        let pictures = reshape(
            Observation.ofSamples(examples) { picture(of: $0, chance: chances[$1]) },
            Shape(chances.count, rows.count, columns.count, 3))
        let stages = Array(network.maps(of: pictures).dropFirst())
        let means = stages.map(meanOfPixels)
        return stages + [means.dropFirst().reduce(means[0], concatenate), meanOfPixels(pictures)]
    }

    private func picture(of example: [Float], chance: Int) -> Observation {
        let decoded = observables.decoded(example)
        let group = chance / (Axis.shiftCount * Axis.shiftCount) % ((channels.count + 2) / 3)
        let colours = (0..<3).map { channels[(3 * group + $0) % channels.count] }
        /// The picture's number at `index` is the sum of weight · (the example's at `place` - mean).
        @inline(always)
        func forEachTerm(_ body: (_ index: Int, _ place: Int, _ mean: Float, _ weight: Float) -> Void) {
            var index = 0
            for row in rows.taps(chance: chance) {
                for column in columns.taps(chance: chance / Axis.shiftCount) {
                    for (first, mean, factor) in colours {
                        let (above, below) = (factor * (1 - row.share), factor * row.share)
                        body(index, first + row.low + column.low, mean, above * (1 - column.share))
                        body(index, first + row.low + column.high, mean, above * column.share)
                        body(index, first + row.high + column.low, mean, below * (1 - column.share))
                        body(index, first + row.high + column.high, mean, below * column.share)
                        index += 1
                    }
                }
            }
        }
        var picture = [Float](repeating: 0, count: 3 * rows.count * columns.count)
        forEachTerm { index, place, mean, weight in picture[index] += weight * (decoded.values[place] - mean) }
        return Observation(picture) { slopes in
            var gradient = [Float](repeating: 0, count: example.count)
            forEachTerm { index, place, _, weight in gradient[place] += weight * slopes[index] }
            return decoded.gradient(gradient)
        }
    }
}
