package import DMDFiles

/// Shows maps and volumes as pictures. Three channels are colours, others get a row each. A volume is averaged over its second axis.
package struct MapSheets {
    private let grid: GridLayout
    /// From the values of each shown channel to -1...1.
    private var shades: [(Double) -> Float] = []
    /// Says how to read the shades; empty for pictures.
    package private(set) var note = ""

    private var isColoured: Bool { grid.channels.count == 3 }
    private var sides: (height: Int, width: Int) { (grid.block[0], grid.block[grid.sizes.count > 2 ? 2 : 1]) }
    package var columns: Int { min(8, max(1, 320 / sides.width)) }

    /// Black and white are the extremes of the `real` examples. Nil for rows and series.
    package init?(_ shape: ExampleShape, real: [[Double]]) {
        guard let grid = GridLayout(shape), grid.sizes.count > 1 else { return nil }
        self.grid = grid
        let channels = grid.channels.indices.prefix(4).map { channel in real.flatMap { plane(of: $0, channel) } }
        let ranges = channels.map { ($0.min() ?? 0)...($0.max() ?? 0) }
        let whole = ranges.reduce(ranges[0]) { min($0.lowerBound, $1.lowerBound)...max($0.upperBound, $1.upperBound) }
        func span(_ range: ClosedRange<Double>) -> Double {
            max(range.upperBound - range.lowerBound, .leastNormalMagnitude)
        }
        // Red, green and blue keep their hue only with one scale. Three other quantities need their own.
        let haveOneUnit = isColoured && ranges.allSatisfy { 3 * span($0) > span(whole) }
        var legends: [String] = []
        for (values, own) in zip(channels, ranges) {
            let (scale, range) = (ValueScale(values), haveOneUnit ? whole : own)
            if scale.isSkewed {
                shades.append { 2 * scale.rank(of: scale.standardised($0)) - 1 }
            } else {
                shades.append { Float(2 * ($0 - range.lowerBound) / span(range) - 1) }
            }
            let ends = [range.lowerBound, range.upperBound].map(NumberText.figure)
            legends.append("\(ends[0]) to \(ends[1])" + (scale.isSkewed ? ", by quantiles" : ""))
        }
        note = " (dark to bright: \(Set(legends).count == 1 ? legends[0] : legends.joined(separator: "; ")))"
    }

    /// Pictures `[side, side, 1 or 3]` in -1...1, as they are.
    package init?(pictures shape: ExampleShape) {
        guard let grid = GridLayout(shape) else { return nil }
        (self.grid, shades) = (grid, grid.channels.map { _ in { Float($0) } })
    }

    private func plane(of example: [Double], _ channel: Int) -> [Double] {
        let (values, block) = (grid.channels[channel].map { example[$0] }, grid.block)
        guard grid.sizes.count > 2 else { return values }
        return (0..<block[0] * block[2]).map { place in
            let first = place / block[2] * block[1] * block[2] + place % block[2]
            return (0..<block[1]).reduce(0) { $0 + values[first + $1 * block[2]] } / Double(block[1])
        }
    }

    /// The first examples, in three rows.
    package func sheet(_ examples: [[Double]]) -> Raster {
        raster(
            stride(from: 0, to: min(examples.count, 3 * columns), by: columns).map {
                Array(examples[$0...].prefix(columns))
            })
    }

    /// The sheet of samples above their nearest training examples, if there are any.
    package func grids(of neighbours: [(sample: [Double], original: [Double])]) throws -> [ReportContents.Grid] {
        guard !neighbours.isEmpty else { return [] }
        let sheet = raster([neighbours.map(\.sample), neighbours.map(\.original)].map { Array($0.prefix(columns)) })
        return [try .init(ofRealExamples: sheet, "Samples above their nearest training examples")]
    }

    private func raster(_ rows: [[[Double]]]) -> Raster {
        var (pixels, labels): ([Float], [Int]) = ([], [])
        for (row, examples) in rows.enumerated() {
            for example in examples {
                let planes = shades.enumerated().map { plane(of: example, $0).map($1) }
                pixels +=
                    isColoured
                    ? planes[0].indices.flatMap { place in planes.map { $0[place] } } : planes.flatMap(\.self)
                labels += isColoured ? [row] : planes.indices.map { row * planes.count + $0 }
            }
        }
        return ImageGrid(columns: columns).draw(
            pixels, labels: labels, rows: 1 + (labels.last ?? 0), height: sides.height, width: sides.width,
            channels: isColoured ? 3 : 1)
    }
}
