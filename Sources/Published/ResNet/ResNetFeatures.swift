package import DMDDiffusion
package import DMDFiles
package import DMDTensors
import Glibc

/// What the ``ResNet18`` sees in pictures and maps: each stage at each place, and then the means of all stages over a whole example.
/// The last layers are the example's mean colour, its finest ripples and its thumbnail.
///
/// It sees each example shifted by a few random pixels, and mirrored beyond its edges. Otherwise the student would draw the grid
/// of the ResNet's strides. Of more than three channels it sees three at a time, and fewer are repeated.
package struct ResNetFeatures: FrozenFeatures {
    package let layers: [FeatureLayer]

    private let network: ResNet18, stem: ResNetStem, sums: [PixelSums]
    /// The place of each channel's first number, and what standardises the channel.
    private let channels: [(first: Int, mean: Float, factor: Float)]
    /// For each shift, the places of the rows and of the columns that the stem reads.
    private let rows: [[Int]], columns: [[Int]]

    private static let mostShift = 2
    /// Examples with fewer pixels are seen at twice their size.
    private static let fewestPixels = 48 * 48

    /// `sample` has a few real examples. Traps: unless they are pictures or maps.
    package init(_ shape: ExampleShape, sample: Tensor) throws(CheckpointError) {
        let (axes, network, sample) = (shape.gridAxes, try ResNet18(isInLoss: true), sample.elements)
        precondition(axes.count == 2, "ResNetFeatures: examples of \(shape.sizes)")
        let stem = ResNetStem(network, enlarges: axes[0].size * axes[1].size < Self.fewestPixels)
        func places(_ axis: (size: Int, stride: Int)) -> [[Int]] {
            (-Self.mostShift...Self.mostShift).map { shift in
                (shift - stem.margin..<shift + axis.size + stem.margin).map { pixel in
                    axis.stride * min(axis.size - 1, max(0, min(abs(pixel), 2 * (axis.size - 1) - pixel)))
                }
            }
        }
        (self.network, self.stem, rows, columns) = (network, stem, places(axes[0]), places(axes[1]))
        channels = shape.channelPlaces.map { places in
            let values = stride(from: 0, to: sample.count, by: shape.count).flatMap { first in
                places.map { Double(sample[first + $0]) }
            }
            let mean = values.reduce(0, +) / Double(values.count)
            let variance = values.reduce(0) { $0 + ($1 - mean) * ($1 - mean) } / Double(values.count)
            return (places[0], Float(mean), variance > 0 ? Float(1 / variance.squareRoot()) : 1)
        }
        let stages = zip(ResNet18.widths, [1, 2, 4]).map { width, stride in
            let sides = axes.map { (stem.resultSide($0.size) + stride - 1) / stride }
            return FeatureLayer(places: sides[0] * sides[1], width: width, hasOneUnit: true)
        }
        sums = [.ripples(shape, factors: channels.map(\.factor)), .thumbnail(shape, factors: channels.map(\.factor))]
        let wholes = [ResNet18.widths.reduce(0, +), 3].map { FeatureLayer(places: 1, width: $0, hasOneUnit: true) }
        layers = stages + wholes + sums.map(\.layer)
    }

    package func callAsFunction(_ examples: Variable, chances: [Int]) -> [Variable] {
        let pictures = reshape(
            Observation.ofSamples(examples) { picture(of: $0, chance: chances[$1]) },
            Shape(chances.count, rows[0].count, columns[0].count, 3))
        let stages = network.stages(after: stem(pictures))
        let means = stages.map(meanOfPixels)
        return stages + [means.dropFirst().reduce(means[0], concatenate), meanOfPixels(pictures)]
            + sums.map { $0(examples) }
    }

    private func picture(of example: [Float], chance: Int) -> Observation {
        let shifts = rows.count
        let (rows, columns) = (rows[chance % shifts], columns[chance / shifts % shifts])
        let group = chance / (shifts * shifts) % ((channels.count + 2) / 3)
        let colours = (0..<3).map { channels[(3 * group + $0) % channels.count] }
        /// The picture's number at `index` is factor · (the example's at `place` - mean).
        @inline(always)
        func forEachNumber(_ body: (_ index: Int, _ place: Int, _ mean: Float, _ factor: Float) -> Void) {
            var index = 0
            for row in rows {
                for column in columns {
                    for (first, mean, factor) in colours {
                        body(index, first + row + column, mean, factor)
                        index += 1
                    }
                }
            }
        }
        var picture = [Float](repeating: 0, count: 3 * rows.count * columns.count)
        forEachNumber { index, place, mean, factor in picture[index] = factor * (example[place] - mean) }
        return Observation(picture) { slopes in
            var gradient = [Float](repeating: 0, count: example.count)
            forEachNumber { index, place, _, factor in gradient[place] += factor * slopes[index] }
            return gradient
        }
    }
}

/// Weighted sums of an example's standardised numbers, which tell what the ResNet cannot.
private struct PixelSums {
    let layer: FeatureLayer

    private typealias Term = (place: Int, weight: Float, sum: Int)
    private let terms: Selection, weights: Tensor, sums: Selection

    private init(_ all: [Term], _ shape: ExampleShape, places: Int, width: Int) {
        layer = FeatureLayer(places: places, width: width, hasOneUnit: true)
        (terms, weights) = (Selection(all.map(\.place), of: shape.count), Tensor(all.map(\.weight), Shape(all.count)))
        sums = Selection(all.map(\.sum), of: places * width).transposed
    }

    func callAsFunction(_ examples: Variable) -> Variable {
        sums(multiply(terms(examples), eachSample(Variable(weights), count: examples.shape[0])))
    }

    /// The sums in coarse squares. They tell where things lie, while all places of the ResNet's layers count alike. It has at most
    /// 256 numbers, so it can lose the last channels. `factors` has one for each channel.
    static func thumbnail(_ shape: ExampleShape, factors: [Float]) -> Self {
        let mostNumbers = 256
        let (width, channels) = (shape.gridSizes[1], shape.channelPlaces.prefix(mostNumbers))
        var side = 1
        var sides: [Int] { shape.gridSizes.map { ($0 + side - 1) / side } }
        while sides.reduce(channels.count, *) > mostNumbers { side += 1 }
        let (rows, columns) = (sides[0], sides[1])
        let terms = channels.enumerated().flatMap { channel, places in
            places.enumerated().map { pixel, place -> Term in
                (place, factors[channel], (channel * rows + pixel / width / side) * columns + pixel % width / side)
            }
        }
        return Self(terms, shape, places: 1, width: channels.count * rows * columns)
    }

    /// For each channel in squares of about 8 pixels: the mean, the strength of the finest stripes in both directions, and that
    /// of a chessboard. A network with patches of 2 x 2 drifts towards these patterns, and the ResNet's strides hide them.
    static func ripples(_ shape: ExampleShape, factors: [Float]) -> Self {
        // The means set the layer's ridge, and so limit how hard a faint ripple is pulled.
        let (side, mostChannels, rippleGain) = (8, 16, Float(4))
        let (sizes, channels) = (shape.gridSizes, shape.channelPlaces.prefix(mostChannels))
        let counts = sizes.map { max(1, $0 / side) }
        // Hann's window keeps edges and slopes out of the ripples.
        let axes = zip(sizes, counts).map { size, count in
            (0..<size).map { pixel in
                let turns = (Float(pixel) + 0.5) * Float(count) / Float(size)
                return (square: Int(turns), weight: (1 - cos(2 * .pi * turns)) * Float(count) / Float(size))
            }
        }
        var terms: [Term] = []
        for (channel, places) in channels.enumerated() {
            for (pixel, place) in places.enumerated() {
                let (row, column) = pixel.quotientAndRemainder(dividingBy: sizes[1])
                let square = axes[0][row].square * counts[1] + axes[1][column].square
                let weight = factors[channel] * axes[0][row].weight * axes[1][column].weight
                let ripples = [row, column, row + column].map { $0.isMultiple(of: 2) ? rippleGain : -rippleGain }
                for (pattern, gain) in ([1] + ripples).enumerated() {
                    terms.append((place, gain * weight, (square * channels.count + channel) * 4 + pattern))
                }
            }
        }
        return Self(terms, shape, places: counts[0] * counts[1], width: 4 * channels.count)
    }
}
