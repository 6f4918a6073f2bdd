package import DMDDiffusion
import DMDKernels
import DMDModels
import Glibc

/// What physicists look at in each round layer of a shower, as functions of the numbers that a ``RingNetwork`` makes.
///
/// * The centre and the width of the energy along x, y and the radius; the shares of the two brightest cells.
/// * For each ring its hits and its share of the energy.
/// * For each ring, how often and how brightly neighbours are hit together: 1, 2 and 4 layers deeper, 1 and 2 angles further,
///   opposite, and in the next ring.
/// * Given: the layer's energy, those of its neighbours and of the particle, and its depth.
///
/// Whether a cell is hit has no gradient. So it gets that of a soft step around the cell's limit.
package struct LayerObservables: PartObservables {
    package let partCount: Int
    package let givenCount = 7
    private let quantiles: ShowerQuantiles
    private let angles: Int, rings: Int
    private let sigmaData: Float
    /// Their rows have a number for each layer.
    private let sums: ProductSums
    /// What is added to each sum after the moments, before its root is taken.
    private let floors: [Float]

    /// The buffer of the sums has a row for each of these and each cell, and then one of ones. A root is √(share + floor) - √floor.
    private enum Field: Int, CaseIterable { case hit, share, root }

    private static let momentCount = 6, depthSteps = [1, 2, 4]
    /// In the units of the standard normal numbers.
    private static let softness: Float = 0.15
    /// Of the gradient through hits, beside that through energies. With 1, too few neighbours are hit together.
    private static let hitWeight: Float = 1.5
    private static let rootFloor: Float = 1e-4
    /// In ring widths squared.
    private static let varianceFloor: Float = 0.05

    /// `grid` has the layers, angles and rings. Without `quantiles` it computes as much, but the results mean nothing.
    package init(grid: [Int], _ quantiles: ShowerQuantiles?, sigmaData: Float) {
        let (layers, angles, rings) = (grid[0], grid[1], grid[2])
        (partCount, self.angles, self.rings, self.sigmaData) = (layers, angles, rings, sigmaData)
        self.quantiles = quantiles ?? ShowerQuantiles(standInFor: grid)
        let (cells, stride) = (angles * rings, Self.stride(layers: layers))
        func row(_ field: Field, _ angle: Int, _ ring: Int) -> Int {
            (field.rawValue * cells + angle % angles * rings + ring) * stride
        }
        typealias Term = ProductSums.Term
        let ones = Field.allCases.count * cells * stride
        var terms = (0..<Self.momentCount).map { moment in
            (0..<cells).map { cell in
                let (radius, turn) = (Float(cell % rings) + 0.5, 2 * Float.pi * Float(cell / rings) / Float(angles))
                let place = radius * [cos(turn), sin(turn), 1][moment % 3]
                return Term(row(.share, 0, cell), ones, weight: moment < 3 ? place : place * place)
            }
        }
        terms.append((0..<cells).map { Term(row(.hit, 0, $0), ones) })
        var floors: [Float] = [1]
        func add(rings: Int, floor: Float, _ term: (_ angle: Int, _ ring: Int) -> Term) {
            terms += (0..<rings).map { ring in (0..<angles).map { term($0, ring) } }
            floors += repeatElement(floor, count: rings)
        }
        add(rings: rings, floor: 1) { Term(row(.hit, $0, $1), ones) }
        add(rings: rings, floor: 1e-3) { Term(row(.share, $0, $1), ones) }
        for (field, floor): (Field, Float) in [(.hit, 1), (.root, 1e-2)] {
            for step in Self.depthSteps {
                add(rings: rings, floor: floor) { Term(row(field, $0, $1), row(field, $0, $1) + step) }
            }
            for step in [1, 2, angles / 2] {
                add(rings: rings, floor: floor) { Term(row(field, $0, $1), row(field, $0 + step, $1)) }
            }
            add(rings: rings - 1, floor: floor) { Term(row(field, $0, $1), row(field, $0, $1 + 1)) }
        }
        (sums, self.floors) = (ProductSums(terms, length: layers + (-layers & 15)), floors)
    }

    /// From one row of the buffer to the next. The zeros between them are the layers beyond the last.
    private static func stride(layers: Int) -> Int { (layers + 4 + 15) / 16 * 16 }

    /// The place in the buffer of a cell's number.
    private func place(_ field: Field, _ cell: Int, _ layer: Int) -> Int {
        (field.rawValue * angles * rings + cell) * Self.stride(layers: partCount) + layer
    }

    private struct Layer {
        let energy: Float
        let curves: [PartQuantiles.Curve]
        /// The two cells with the most energy.
        var brightest = (0, 0)
    }

    package func observeParts(_ example: [Float], numbers: [Float]) -> Observation {
        let (cells, own) = (angles * rings, LayerNumbers.count(rings: rings))
        let (z, known) = (example.map { $0 / sigmaData }, numbers.suffix(partCount * own))
        let ones = Field.allCases.count * cells * Self.stride(layers: partCount)
        var (buffer, layers) = ([Float](repeating: 0, count: ones + sums.length), [Layer]())
        for place in ones..<buffer.count { buffer[place] = 1 }
        for index in 0..<partCount {
            let energy = LayerNumbers.energy(of: known.dropFirst(index * own).prefix(own), least: quantiles.least)
            var layer = Layer(energy: energy, curves: quantiles.curves(ofLayer: index, energy: energy))
            let parts = quantiles.divided(energy, z[index * cells..<(index + 1) * cells], layer.curves)
            var most: (Float, Float) = (-1, -1)
            for (cell, part) in parts.enumerated() {
                if part > most.0 {
                    (most, layer.brightest) = ((part, most.0), (cell, layer.brightest.0))
                } else if part > most.1 {
                    (most.1, layer.brightest.1) = (part, cell)
                }
                guard part > 0 else { continue }
                buffer[place(.hit, cell, index)] = 1
                buffer[place(.share, cell, index)] = part / energy
                buffer[place(.root, cell, index)] =
                    (part / energy + Self.rootFloor).squareRoot() - Self.rootFloor.squareRoot()
            }
            layers.append(layer)
        }
        let (found, length) = (sums(buffer), sums.length)
        var values: [Float] = []
        values.reserveCapacity(partCount * (Self.momentCount + floors.count + 10))
        for (index, layer) in layers.enumerated() {
            for axis in 0..<3 { values.append(found[axis * length + index]) }
            for axis in 0..<3 {
                let centre = found[axis * length + index]
                values.append(
                    (max(0, found[(3 + axis) * length + index] - centre * centre) + Self.varianceFloor).squareRoot())
            }
            for (sum, floor) in floors.enumerated() {
                values.append((found[(Self.momentCount + sum) * length + index] + floor).squareRoot())
            }
            values += [layer.brightest.0, layer.brightest.1].map { buffer[place(.root, $0, index)] }
            values.append(log(found[Self.momentCount * length + index] + 1))
            values += known.dropFirst((index + 1) * own - 4).prefix(4)
            values += [numbers[0], Float(index), exp(-Float(index) / 2)]
        }
        return Observation(values) { [buffer, layers, values] slopes in
            gradient(z, layers, buffer, byBuffer: gradient(buffer, layers, values: values, byValues: slopes))
        }
    }

    /// The gradient by the buffer.
    private func gradient(_ buffer: [Float], _ layers: [Layer], values: [Float], byValues: [Float]) -> [Float] {
        let (length, width, sumCount) = (sums.length, values.count / partCount, Self.momentCount + floors.count)
        var bySums = [Float](repeating: 0, count: sumCount * length)
        for layer in 0..<partCount {
            let first = layer * width
            for sum in 3..<sumCount { bySums[sum * length + layer] = byValues[first + sum] / (2 * values[first + sum]) }
            for axis in 0..<3 {
                bySums[axis * length + layer] =
                    byValues[first + axis] - 2 * values[first + axis] * bySums[(3 + axis) * length + layer]
            }
            let root = values[first + Self.momentCount]
            bySums[Self.momentCount * length + layer] += byValues[first + sumCount + 2] / (root * root)
        }
        var byBuffer = sums.gradient(buffer, bySums: bySums)
        for (index, layer) in layers.enumerated() {
            byBuffer[place(.root, layer.brightest.0, index)] += byValues[index * width + sumCount]
            byBuffer[place(.root, layer.brightest.1, index)] += byValues[index * width + sumCount + 1]
        }
        return byBuffer
    }

    /// The gradient by the example.
    ///
    /// Formula: the shares are u = p / Σ p, so a gradient g by them is u (g - Σ u g) by ln p. And ln p = level(z) span + ln(hit).
    private func gradient(_ z: [Float], _ layers: [Layer], _ buffer: [Float], byBuffer: [Float]) -> [Float] {
        let cells = angles * rings
        var (result, byShares) = (z.map { _ in Float(0) }, [Float](repeating: 0, count: cells))
        for (index, layer) in layers.enumerated() where layer.energy > 0 {
            var mean: Float = 0
            for cell in 0..<cells {
                let root = buffer[place(.root, cell, index)] + Self.rootFloor.squareRoot()
                byShares[cell] = byBuffer[place(.share, cell, index)] + byBuffer[place(.root, cell, index)] / (2 * root)
                mean += buffer[place(.share, cell, index)] * byShares[cell]
            }
            let span = PartQuantiles.span(of: layer.energy, least: quantiles.least)
            for (ring, curve) in layer.curves.enumerated() {
                for cell in Swift.stride(from: ring, to: cells, by: rings) {
                    let (number, share) = (z[index * cells + cell], buffer[place(.share, cell, index)])
                    let distance = (number - curve.limit) / Self.softness
                    let width = 1 + distance * distance / 8
                    let step = 1 / (4 * Self.softness * width * width)
                    // A cell above its limit can be empty because its layer has too little energy.
                    var slope =
                        share > 0 || distance < 0 ? Self.hitWeight * step * byBuffer[place(.hit, cell, index)] : 0
                    if share > 0 { slope += share * (byShares[cell] - mean) * (span * curve.slope(at: number) + step) }
                    result[index * cells + cell] = slope / sigmaData
                }
            }
        }
        return result
    }
}
