package import DMDFiles
package import DMDTensors

/// What the judges read of one example.
package struct Evidence: Sendable {
    /// The quantities by whose ``EvidenceReader/names`` a verdict says what differs.
    package let observables: [Float]
    /// Further statistics, and the conditions.
    let statistics: [Float]
    /// A part of a series, map or volume, in the layout of ``EvidenceReader/windowShape``; empty for a row.
    let window: [Float]
    /// Those of a pretrained network; empty unless the example is a picture or a map.
    let features: [Float]
    /// Its value of the ``Grouping``, which no judge reads.
    let group: Float
}

/// Turns examples into ``Evidence``. Real examples and samples go the same way.
package struct EvidenceReader {
    /// An example as its owner gets it.
    package struct Example {
        package let values: [Double], observables: [Float], statistics: [Float], group: Float

        /// `observables` and `statistics` are what its kind of data knows about it. The conditions belong to the latter.
        package init(values: [Double], observables: [Float] = [], statistics: [Float] = [], group: Float = 0) {
            (self.values, self.observables, self.statistics, self.group) = (values, observables, statistics, group)
        }
    }

    /// A pretrained network: from pictures `[N, H, W, 3]` of about unit variance to `count` numbers for each.
    package typealias Features = (count: Int, of: (Tensor) -> [Float])

    /// Those of the observables that the examples bring. In the evidence, those of their grid follow.
    package let ownNames: [String]
    let grouping: Grouping?
    /// Nil for rows.
    let grid: GridReader?
    /// Empty for grids.
    private let columns: [ValueScale]
    private let features: Features?
    /// Of the parts of the evidence.
    private let widths: [Int]

    /// `sample` has some real examples, which give the scales. Only a grid of two axes uses `features`.
    ///
    /// Traps: if the sample is empty.
    package init(
        names: [String], shape: ExampleShape?, grouping: Grouping? = nil, sample: [Example], features: Features? = nil
    ) {
        let layout = shape.flatMap(GridLayout.init)
        grid = layout.map { GridReader($0, sample: sample.map(\.values)) }
        columns =
            layout != nil ? [] : sample[0].values.indices.map { place in ValueScale(sample.map { $0.values[place] }) }
        (ownNames, self.grouping) = (names, grouping)
        self.features = layout?.sizes.count == 2 ? features : nil
        let reading = grid?.read(sample[0].values, number: 0)
        widths = [
            names.count + (grid?.names.count ?? 0), sample[0].statistics.count + (reading?.statistics.count ?? 0),
            reading?.window.count ?? 0, self.features?.count ?? 0, 1,
        ]
    }

    package var readsRows: Bool { grid == nil }

    /// Height, width and channels.
    var windowShape: [Int]? { grid?.layout.windowShape }

    /// The numbers in the evidence of one example.
    package var width: Int { widths.reduce(0, +) }

    /// The evidence of some examples as finite numbers, `[N, width]`, which ranks can share. `numbers` choose their windows.
    package func rows(of examples: [Example], numbers: some Sequence<Int>) -> [Float] {
        let readings = zip(examples, numbers).map { grid?.read($0.values, number: $1) }
        var seen: [Float] = []
        if let features, let sides = grid?.layout.pictureSides {
            for start in stride(from: 0, to: readings.count, by: 16) {
                let batch = readings[start...].prefix(16)
                seen += features.of(Tensor(batch.flatMap { $0?.picture ?? [] }, Shape([batch.count] + sides + [3])))
            }
        }
        var rows: [Float] = []
        for (index, (example, reading)) in zip(examples, readings).enumerated() {
            rows += example.observables + (reading?.observables ?? [])
            rows += example.statistics + (reading?.statistics ?? [])
            rows += reading?.window ?? []
            rows += seen[index * widths[3]..<(index + 1) * widths[3]]
            rows.append(example.group)
        }
        return rows.map { $0.isNaN ? 0 : min(1e15, max(-1e15, $0)) }
    }

    /// Examples as points between which a distance makes sense, `[N, numbers]`: the standardised channels of a grid, or the ranks in
    /// each column of a row.
    package func points(_ examples: [[Double]]) -> Tensor {
        if let grid { return examples.map { grid.standardised($0).flatMap(\.self) }.matrix }
        return examples.map { row in zip(columns, row).map { $0.rank(of: $0.standardised($1)) } }.matrix
    }

    /// Takes the result of ``rows(of:numbers:)`` apart.
    package func evidence(in rows: [Float]) -> [Evidence] {
        let places = widths.consecutiveRanges
        return stride(from: 0, to: rows.count, by: width).map { start in
            let parts = places.map { Array(rows[start + $0.lowerBound..<start + $0.upperBound]) }
            return Evidence(
                observables: parts[0], statistics: parts[1], window: parts[2], features: parts[3], group: parts[4][0])
        }
    }
}
