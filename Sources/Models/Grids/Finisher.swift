import DMDDiffusion
import DMDFiles
import DMDKernels
import DMDTensors
import Foundation

/// The last three layers of a `grid` for pictures or maps: `network.finisherUnit`.
///
/// The layers before it work at the scale of the whole picture, and leave a faint grain and the pattern of their cells. These read the
/// differences between neighbours in the denoised picture, magnified, and correct it by about their size. At first they change nothing.
struct Finisher {
    private let unit: Float, preconditioning: Preconditioning
    /// The neighbourhoods of the pixels of each cell of 2 x 2, and the way from the cells' pixels back to a picture.
    private let neighbourhoods: Selection, pixels: Selection
    private let cellCounts: [Int]
    /// From a neighbourhood to the values and differences that are read.
    private let matrix: Tensor
    private let first: ConvolutionLayer, second: ConvolutionLayer, output: ConvolutionLayer

    private static let channels = 32
    /// Each difference is read twice, for plains and for slopes. These are its factors, per unit.
    private static let gains: [Float] = [2, 0.4]
    /// An output of 1 moves a pixel by so many units.
    private static let reach: Float = 4

    /// Nil without a unit. Traps: if the network has a fault.
    init?(_ layout: inout ParameterLayout, _ network: NetworkConfiguration) {
        guard network.finisherUnit > 0 else { return nil }
        let (unit, sigmaData) = (Float(network.finisherUnit), Float(network.sigmaData))
        (self.unit, preconditioning) = (unit, Preconditioning(sigmaData: sigmaData))
        let (shape, neighbourhood) = (network.exampleShape, Neighbourhood(network.exampleShape))
        let size = neighbourhood.count
        let counts = neighbourhood.lattice.sizes.map { ($0 + 1) / 2 }
        var read: [Int] = []
        for row in 0..<counts[0] {
            for column in 0..<counts[1] {
                for (down, right) in [(0, 0), (0, 1), (1, 0), (1, 1)] {
                    read += neighbourhood.places(at: [2 * row + down, 2 * column + right])
                }
            }
        }
        // A cell beyond an odd side repeats a pixel, and the first writes it.
        var written = [Int?](repeating: nil, count: shape.count)
        for pixel in (0..<read.count / size).reversed() { written[read[pixel * size]] = pixel }
        (neighbourhoods, pixels) = (Selection(read, of: shape.count), Selection(written, of: read.count / size))
        cellCounts = counts

        var stencils: [[Float]] = [[1 / sigmaData, 0, 0, 0, 0]]
        for gain in Self.gains { stencils += neighbourhood.differences.map { $0.map { $0 * gain / unit } } }
        let outputs = 4 * neighbourhood.channelCount
        matrix = stencils.matrix
        let (name, channels) = ("model.finisher", Self.channels)
        first = ConvolutionLayer(
            &layout, name + ".0", inputs: outputs * stencils.count, outputs: channels, kernel: 1, isMatrix: true)
        second = ConvolutionLayer(&layout, name + ".1", inputs: channels, outputs: channels, kernel: 3)
        output = ConvolutionLayer(
            &layout, name + ".2", inputs: channels, outputs: outputs, kernel: 3, startsAtZero: true)
    }

    /// Corrects the output F of a backbone for its input x. `noiseLevels` are c_noise. F and the result are float32.
    func callAsFunction(_ rough: Variable, input x: Variable, noiseLevels: [Float], _ weights: BoundWeights) -> Variable
    {
        let (sigmas, c, count) = (noiseLevels.map { exp(4 * $0) }, preconditioning, x.shape[0])
        let denoised = blend(
            convert(x, to: .float32), sigmas.map { c.skip($0) / c.input($0) }, rough, sigmas.map(c.output))
        let around = neighbourhoods(denoised)
        let rows = reshape(around, Shape(around.value.count / matrix.shape[1], matrix.shape[1]))
        let bounded = logistic(linear(rows, weight: Variable(matrix), bias: nil))
        let centred = scale(add(bounded, Variable(Tensor(repeating: -0.5, bounded.shape))), by: 6)
        let width = centred.value.count / cellCounts.reduce(count, *)
        let cells = reshape(centred, Shape(count, cellCounts[0], cellCounts[1], width))
        let hidden = first(convert(cells, to: weights.precision), weights)
        let change = output(add(hidden, silu(second(silu(hidden), weights))), weights, as: .float32)
        return blend(
            rough, sigmas.map { _ in 1 }, reshape(pixels(change), rough.shape),
            sigmas.map { min(1, Self.reach * unit / c.output($0)) })
    }
}

extension NetworkConfiguration {
    /// Height and width, if an example is a picture or a map and nothing else.
    package var planeSizes: [Int]? {
        exampleShape.gridSizes.count == 2 && exampleShape.count == imageShape.count ? exampleShape.gridSizes : nil
    }

    package var canHaveFinisher: Bool { backbone == .grid && prediction == .edm && planeSizes != nil }

    var finisherFault: NetworkFault? {
        guard finisherUnit > 0 else { return nil }
        guard canHaveFinisher else {
            return NetworkFault(
                "network.finisherUnit",
                "is for network.type grid, network.prediction edm, and pictures or maps; leave it out")
        }
        return (1e-6...1e6).contains(finisherUnit)
            ? nil : NetworkFault("network.finisherUnit", "must be 0, or from 1e-6 to 1e6")
    }
}
