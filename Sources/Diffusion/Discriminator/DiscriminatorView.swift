package import DMDTensors

/// Examples as the ``Discriminator`` reads them: some numbers of about unit size in each cell of a lattice.
package protocol DiscriminatorView {
    var lattice: Lattice { get }
    var channelCount: Int { get }

    /// Result: `[N, cells · channelCount]`. `choose` draws the same numbers for real examples and samples, and `noise` others.
    func callAsFunction(
        _ examples: Variable, _ condition: Condition, choose: (ClosedRange<Int>, _ draw: Int) -> Int,
        noise: (Shape) -> Variable
    ) -> Variable
}

/// Convolutions on the lattice of a view, each but the first on half as many cells along each axis. For a row they are linear layers.
struct ViewNetwork {
    private var layers: [(taps: Selection?, cellCount: Int, linear: LinearLayer, logit: LinearLayer?)] = []

    /// Of each layer, for a row, a series, and more axes.
    private static let channels = [[128, 128, 128], [48, 64, 64, 64], [24, 48, 64, 64]]
    /// Means over many cells vary little.
    private static let logitScale: Float = 4

    init(_ layout: inout ParameterLayout, _ name: String, _ view: any DiscriminatorView) {
        var (lattice, width) = (view.lattice, view.channelCount)
        for (depth, outputs) in Self.channels[min(2, lattice.sizes.count)].enumerated() {
            let (taps, next) =
                depth == 0 ? (lattice.neighbours, lattice) : (lattice.children(margin: 1), lattice.coarser)
            layers.append(
                (
                    taps.count > 1 ? Selection(taps, of: lattice.cellCount, width: width) : nil, next.cellCount,
                    LinearLayer(
                        &layout, "\(name).\(depth)", inputs: taps.count / next.cellCount * width, outputs: outputs),
                    depth > 0 ? LinearLayer(&layout, "\(name).logit.\(depth)", inputs: outputs, outputs: 1) : nil
                ))
            (lattice, width) = (next, outputs)
        }
    }

    /// Each logit is `[N, 1, 1, 1]`.
    func callAsFunction(_ view: Variable, _ weights: BoundWeights) -> [Variable] {
        let count = view.shape[0]
        var stream = view
        return layers.compactMap { layer in
            let (read, cells) = (layer.taps?(stream) ?? stream, count * layer.cellCount)
            let rows = relu(layer.linear(reshape(read, Shape(cells, read.value.count / cells)), weights))
            stream = reshape(rows, Shape(count, layer.cellCount, 1, rows.shape[1]))
            return layer.logit.map { logit in
                let means = layer.cellCount > 1 ? reshape(meanOfPixels(stream), Shape(count, rows.shape[1])) : rows
                return scale(reshape(logit(means, weights), Shape(count, 1, 1, 1)), by: Self.logitScale)
            }
        }
    }
}
