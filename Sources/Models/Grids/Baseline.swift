import DMDDiffusion
import DMDFiles
package import DMDKernels
import DMDTensors
import Foundation

/// A first guess of an example from the maps among its conditions, such as a coarse version or the state before. Each channel is a
/// multiple of one interpolated map, plus a number.
///
/// What is left can be a thousandth of the values. A network that must carry the map itself through its layers is not that exact.
package struct Baseline: Sendable, HasEmptyValue {
    package struct Channel: Sendable, Equatable, Codable {
        /// It counts the channels of all maps, from 0.
        package let map: Int
        package let factor: Double, offset: Double

        package init(map: Int, factor: Double, offset: Double) {
            (self.map, self.factor, self.offset) = (map, factor, offset)
        }
    }

    /// Empty if there is no baseline.
    package var channels: [Channel] = []
    /// Of the examples about it.
    package var deviation = 1.0

    package init() {}

    /// Least squares, with the best map for each channel. Traps: without maps.
    package static func fitted(to examples: [[Float]], conditions: [[Float]], _ network: NetworkConfiguration)
        -> [Channel]
    {
        func centred(_ numbers: [Float]) -> (mean: Double, rest: [Double]) {
            let mean = numbers.reduce(0) { $0 + Double($1) } / Double(numbers.count)
            return (mean, numbers.map { Double($0) - mean })
        }
        func dot(_ a: [Double], _ b: [Double]) -> Double { zip(a, b).reduce(0) { $0 + $1.0 * $1.1 } }
        let shape = network.exampleShape
        let targets = shape.channelPlaces.map { places in centred(examples.flatMap { row in places.map { row[$0] } }) }
        var best = targets.map { (explained: 0.0, channel: Channel(map: 0, factor: 0, offset: $0.mean)) }
        for (map, strides) in network.mapChannels.enumerated() {
            let x = centred(conditions.flatMap(SparseMap(interpolating: [strides], to: shape.gridSizes).callAsFunction))
            let square = dot(x.rest, x.rest)
            for (index, y) in targets.enumerated() where square > 0 {
                let factor = dot(x.rest, y.rest) / square
                guard case let explained = factor * factor * square, explained > best[index].explained else { continue }
                best[index] = (explained, Channel(map: map, factor: factor, offset: y.mean - factor * x.mean))
            }
        }
        return best.map(\.channel)
    }

    /// The examples minus their guesses.
    package static func residuals(
        of examples: [[Float]], conditions: [[Float]], _ channels: [Channel], _ network: NetworkConfiguration
    ) -> [[Float]] {
        let guess = network.sparseMap(of: channels)
        return zip(examples, conditions).map { zip($0, guess($1)).map(-) }
    }
}

extension NetworkConfiguration {
    /// Of what samplers draw: the data, or their difference from the baseline.
    package var drawnDeviation: Double { baseline.channels.isEmpty ? sigmaData : baseline.deviation }

    /// From the numbers of a condition to the ``baseline``, if there is one.
    package var baselineMap: SparseMap? { baseline.channels.isEmpty ? nil : sparseMap(of: baseline.channels) }

    /// The same as JSON, for programs that interpolate themselves. Each map is a strided view of the numbers.
    package var baselineJSON: String? {
        struct Term: Encodable { let sizes: [Int], strides: [Int], first: Int, factor: Double, offset: Double }
        struct Whole: Encodable { let grid: [Int], channelsLast: Bool, channels: [Term] }
        guard !baseline.channels.isEmpty else { return nil }
        let (shape, maps) = (exampleShape, mapChannels)
        let terms = baseline.channels.map { channel in
            let map = maps[channel.map]
            return Term(
                sizes: map.sizes, strides: map.steps, first: map.offset, factor: channel.factor, offset: channel.offset)
        }
        return JSONEncoder.sorted().text(
            of: Whole(grid: shape.gridSizes, channelsLast: shape.channelPlaces[0][1] > 1, channels: terms))
    }

    var denoiserBaseline: Denoiser.Baseline? {
        baselineMap.map { map in
            Denoiser.Baseline(deviation: Float(baseline.deviation)) {
                Tensor($0.numbers.flatMap(map.callAsFunction), Shape($0.count, 1, 1, map.offsets.count))
            }
        }
    }

    var baselineFault: NetworkFault? {
        guard !baseline.channels.isEmpty else {
            return baseline == Baseline() ? nil : NetworkFault("network.baselineDeviation", "needs network.baseline")
        }
        guard canHaveBaseline else {
            return NetworkFault(
                "network.baseline", "is for an ONNX teacher with a map among its conditions, and no mask; leave it out")
        }
        let (count, maps) = (exampleShape.channelCount, mapChannels.indices)
        return baseline.channels.count == count && baseline.channels.allSatisfy { maps.contains($0.map) }
            ? nil
            : NetworkFault(
                "network.baseline", "needs an entry for each channel (\(count)), with a map from 0 to \(maps.count - 1)"
            )
    }

    package var canHaveBaseline: Bool {
        isForeign && mask == nil && hasMapConditions && exampleShape.gridSizes.count <= 3
    }

    fileprivate func sparseMap(of channels: [Baseline.Channel]) -> SparseMap {
        let (shape, maps) = (exampleShape, mapChannels)
        let byPoint = SparseMap(interpolating: channels.map { maps[$0.map] }, to: shape.gridSizes)
        var result = byPoint
        for (index, places) in shape.channelPlaces.enumerated() {
            for (point, place) in places.enumerated() {
                let source = point * channels.count + index
                result.offsets[place] = Float(channels[index].offset)
                for (corner, term) in byPoint.terms.enumerated() {
                    result.terms[corner].places[place] = term.places[source]
                    result.terms[corner].weights[place] = term.weights[source] * Float(channels[index].factor)
                }
            }
        }
        return result
    }
}
