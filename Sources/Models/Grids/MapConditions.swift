import DMDDiffusion
import DMDFiles
import DMDKernels
import DMDTensors

/// Lets a ``GridNetwork`` read conditions that have the axes of its examples, at any resolution. They are interpolated linearly to
/// the example's grid, and each cell reads them where it reads the example.
struct MapConditions: Sendable {
    /// The numbers of a condition that belong to no map.
    let otherPlaces: [Int]
    private let numberCount: Int, tokenCount: Int
    /// For each corner around a point, its numbers and their weights, `[points, channels]`.
    private let corners: [(numbers: Selection, weights: [Float])]
    private let windows: Selection
    private let input: LinearLayer

    /// Nil if the network reads no maps.
    init?(_ layout: inout ParameterLayout, _ configuration: NetworkConfiguration, _ grid: PatchGrid, outputs: Int) {
        guard configuration.readsMaps else { return nil }
        let (shape, channels, count) = (
            configuration.exampleShape, configuration.mapChannels, configuration.numberCount
        )
        let (sides, taken) = (shape.gridSizes, Set(channels.flatMap(\.places)))
        (numberCount, tokenCount, otherPlaces) = (count, grid.tokenCount, (0..<count).filter { !taken.contains($0) })
        corners = SparseMap(interpolating: channels, to: sides).terms.map { (Selection($0, of: count), $1) }
        let pointOfPlace = Dictionary(uniqueKeysWithValues: shape.channelPlaces.flatMap { zip($0, 0...) })
        windows = Selection(
            grid.readPlaces.map { $0.flatMap { pointOfPlace[$0] } }, of: sides.reduce(1, *), width: channels.count)
        input = LinearLayer(
            &layout, "model.maps", inputs: grid.readCount * channels.count, outputs: outputs, hasBias: false)
    }

    func others(of condition: Condition) -> Condition {
        Condition(
            labels: condition.labels,
            numbers: condition.numbers.map { row in row.isEmpty ? [] : otherPlaces.map { row[$0] } })
    }

    /// `[N, tokens, outputs]`; zeros where nothing is known.
    func callAsFunction(_ condition: Condition, _ weights: BoundWeights) -> Variable {
        let rows = condition.numbers.flatMap { $0.isEmpty ? [Float](repeating: 0, count: numberCount) : $0 }
        let numbers = Variable(Tensor(rows, Shape(condition.count, numberCount)))
        let terms = corners.map {
            multiply(
                $0.numbers(numbers),
                eachSample(Variable(Tensor($0.weights, Shape($0.weights.count))), count: condition.count))
        }
        let read = windows(terms.dropFirst().reduce(terms[0]) { add($0, $1) })
        return input(reshape(read, Shape(condition.count, tokenCount, read.shape[1] / tokenCount)), weights)
    }
}

extension NetworkConfiguration {
    /// True if one of ``conditionArrays`` has the axes of an example.
    package var hasMapConditions: Bool { !mapChannels.isEmpty }

    /// The places of each channel of these among a condition's numbers. A vector is no map, unless it is as long as the series.
    var mapChannels: [Strides] {
        let (shape, arrays) = (exampleShape, conditionArrays ?? [])
        return zip(arrays, arrays.map(\.width).consecutiveRanges).flatMap { array, places -> [Strides] in
            let (all, added) = (Array(array.sizes.indices), array.sizes.count - shape.sizes.count)
            let axes =
                all.count == shape.gridSizes.count
                ? all : shape.sizes.indices.filter { !shape.areChannels[$0] }.map { $0 + added }
            guard !axes.isEmpty, axes.allSatisfy({ $0 >= 0 && array.sizes[$0] > 1 }),
                all.count > 1 || array.sizes == shape.gridSizes,
                let whole = Strides([numberCount]).sliced(axis: 0, from: places.lowerBound, count: places.count)
                    .reshaped(array.sizes)
            else { return [] }
            return all.filter { !axes.contains($0) }.reduce([whole]) { parts, axis in
                parts.flatMap { part in (0..<array.sizes[axis]).map { part.sliced(axis: axis, from: $0, count: 1) } }
            }.map { $0.transposed(axes) }
        }
    }
}
