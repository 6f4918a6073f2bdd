package import DMDFiles
import DMDTensors
import Glibc

/// Where the numbers of a series, a map, a picture or a volume lie in an example.
package struct GridLayout: Sendable {
    /// The axes along which neighbours are alike; the last is the fastest.
    package let sizes: [Int]
    /// The places of each channel's numbers.
    package let channels: [[Int]]

    private static let mostChannels = 8, mostInWindow = 8192

    /// Of many channels, it takes some that are spread over all. Nil for a row, which has no such axis.
    package init?(_ shape: ExampleShape) {
        let (sizes, channels) = (shape.gridSizes, shape.channelPlaces)
        guard !sizes.isEmpty else { return nil }
        let count = min(channels.count, Self.mostChannels)
        (self.sizes, self.channels) = (sizes, (0..<count).map { channels[$0 * channels.count / count] })
    }

    /// The grid as height, width and depth.
    package var block: [Int] { sizes.count == 1 ? [1, sizes[0], 1] : sizes[..<2] + [sizes[2...].reduce(1, *)] }

    /// The part of the block that a network reads in full resolution.
    var window: [Int] {
        var sides = zip(block, [48, sizes.count == 1 ? 512 : 48, max(1, 12 / channels.count)]).map(min)
        while sides.reduce(channels.count, *) > Self.mostInWindow { sides[sides[0] > sides[1] ? 0 : 1] -= 1 }
        return sides
    }

    /// The window as an image, whose channels include the depth.
    package var windowShape: [Int] { [window[0], window[1], window[2] * channels.count] }

    /// The size at which a pretrained network sees a map. Its first layers drop detail, so small maps are enlarged.
    package var pictureSides: [Int] { sizes.map { max(min(64, max(16, 2 * $0)), min(128, $0)) } }
}

/// Reads the evidence of a grid.
struct GridReader {
    let layout: GridLayout
    private let scales: [ValueScale]
    private let spectrum: BandSpectrum
    /// The matrices that bring a map's two axes to the ``GridLayout/pictureSides``; empty for other grids.
    private let resizing: [Tensor]

    init(_ layout: GridLayout, sample: [[Double]]) {
        self.layout = layout
        scales = layout.channels.map { places in ValueScale(sample.flatMap { values in places.map { values[$0] } }) }
        spectrum = BandSpectrum(height: layout.window[0], width: layout.window[1])
        resizing = layout.sizes.count == 2 ? zip(layout.sizes, layout.pictureSides).map(Self.resizing) : []
    }

    /// Those of the observables.
    var names: [String] {
        scales.indices.flatMap { channel in
            FieldStatistics.names.map { scales.count == 1 ? $0 : "\($0) in channel \(channel)" }
        }
    }

    /// The numbers of each channel.
    func standardised(_ values: [Double]) -> [[Float]] {
        zip(layout.channels, scales).map { places, scale in places.map { scale.standardised(values[$0]) } }
    }

    /// `number` decides where the window lies in a large grid. The picture of a map is `[height, width, 3]`.
    func read(_ values: [Double], number: Int) -> (
        observables: [Float], statistics: [Float], window: [Float], picture: [Float]
    ) {
        let fields = standardised(values)
        let ranks = zip(fields, scales).map { $0.map($1.rank) }
        let (places, depth) = (windowPlaces(number), layout.window[2])
        var (observables, statistics): ([Float], [Float]) = ([], [])
        for (channel, field) in fields.enumerated() {
            let own = FieldStatistics(field, ranks: ranks[channel], block: layout.block, scales[channel])
            observables += own.observables
            statistics += own.further
            for layer in Set([0, depth / 2]).sorted() {
                statistics += spectrum(stride(from: layer, to: places.count, by: depth).map { field[places[$0]] })
            }
            statistics += fields[..<channel].flatMap { FieldStatistics.correlations($0, field) }
        }
        // Even ranks get a variance of about 1.
        let centred = ranks.map { $0.map { 3.4 * ($0 - 0.5) } }
        return (
            observables, statistics, Self.interleaved(centred.map { own in places.map { own[$0] } }), picture(centred)
        )
    }

    private func windowPlaces(_ number: Int) -> [Int] {
        let (block, window, random) = (layout.block, layout.window, RandomStream(seed: 1, purpose: .dataOrder))
        // Multiples of 4 keep the phase of a network's grid pattern.
        let corner = (0..<3).map { random.integer(in: 0...block[$0] - window[$0], step: $0, sample: number) & ~3 }
        var places: [Int] = []
        for y in corner[0]..<corner[0] + window[0] {
            for x in corner[1]..<corner[1] + window[1] {
                for z in corner[2]..<corner[2] + window[2] { places.append((y * block[1] + x) * block[2] + z) }
            }
        }
        return places
    }

    /// The first, the middle and the last channel are red, green and blue.
    private func picture(_ channels: [[Float]]) -> [Float] {
        guard !resizing.isEmpty else { return [] }
        return Self.interleaved(
            [0, channels.count / 2, channels.count - 1].map {
                product(product(resizing[0], Tensor(channels[$0], Shape(layout.sizes))), resizing[1], transposed: true)
                    .elements
            })
    }

    private static func interleaved(_ channels: [[Float]]) -> [Float] {
        var result = [Float](repeating: 0, count: channels.count * channels[0].count)
        for (channel, values) in channels.enumerated() {
            for place in values.indices { result[place * channels.count + channel] = values[place] }
        }
        return result
    }

    /// `[side, count]`: linear interpolation, whose kernel widens if the axis shrinks.
    private static func resizing(from count: Int, to side: Int) -> Tensor {
        let step = Float(count) / Float(side)
        let rows = (0..<side).flatMap { place -> [Float] in
            let centre = (Float(place) + 0.5) * step - 0.5
            let weights = (0..<count).map { max(0, 1 - abs(Float($0) - centre) / max(1, step)) }
            return weights.map { [sum = weights.reduce(0, +)] in $0 / sum }
        }
        return Tensor(rows, Shape(side, count))
    }
}

/// The logarithms of an image's power in bands of a third of an octave, relative to all bands.
private struct BandSpectrum {
    /// The cosine transforms (DCT-II) of both axes.
    private let transforms: [Tensor]
    /// The coefficients of each band.
    private let bands: [[Int]]

    init(height: Int, width: Int) {
        transforms = [height, width].map { side in
            let angles = (0..<side * side).map { (place: Int) -> Double in
                let (wave, cell) = (Double(place / side), Double(place % side) + 0.5)
                return wave * cell * Double.pi / Double(side)
            }
            return Tensor(angles.map { Float(cos($0)) }, Shape(side, side))
        }
        let byBand = Dictionary(grouping: 1..<height * width) { place -> Int in
            let frequency = hypot(Double(place / width) / Double(height), Double(place % width) / Double(width))
            return Int((3 * log2(frequency)).rounded(.down))
        }
        bands = byBand.sorted { $0.key < $1.key }.map(\.value)
    }

    func callAsFunction(_ image: [Float]) -> [Float] {
        let rows = Tensor(image.map { $0 - image[0] }, Shape(transforms.map { $0.shape[0] }))
        let waves = product(product(transforms[0], rows), transforms[1], transposed: true).elements
        let powers = bands.map { log($0.reduce(1e-9) { $0 + waves[$1] * waves[$1] }) }
        return powers.map { [mean = powers.mean] in $0 - mean }
    }
}
