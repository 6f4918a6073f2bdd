import DMDArrays
package import DMDDatasets
import Glibc

/// What a shower leaves in a layer. Lengths are in millimetres.
package struct LayerMoments: Sendable {
    /// The mean of the cells' places, weighted by their energies, and the root of the variance. Both are 0 in an empty layer.
    package struct Spread: Sendable {
        package fileprivate(set) var centre = 0.0
        fileprivate var meanSquare = 0.0

        package var width: Double { max(0, meanSquare - centre * centre).squareRoot() }

        fileprivate mutating func add(_ place: Double, share: Double) {
            centre += share * place
            meanSquare += share * place * place
        }
    }

    package fileprivate(set) var energy = 0.0
    package fileprivate(set) var eta = Spread(), phi = Spread(), radius = Spread()
    /// The share of the cells that are empty.
    package fileprivate(set) var sparsity = 1.0
}

/// Shower-shape observables: the CaloChallenge's high-level features, and how neighbouring cells are hit together. Energies enter
/// as log10(E + 1e-8).
package struct ShowerObservables: Sendable {
    /// Those of ``values(cells:incidentEnergy:)``.
    package let names: [String]
    private let layers: [LayerCells]

    /// A layer, and the places of its cells around the particle's path, in millimetres.
    private struct LayerCells {
        let cells: Range<Int>
        let places: [(eta: Double, phi: Double, radius: Double)]
        /// Eta and phi mean nothing in a layer that is not divided by angle.
        var hasAngles: Bool { angles > 1 }
        let angles: Int
        var rings: Int { cells.count / angles }
    }

    package init(_ calorimeter: Calorimeter) {
        var first = 0
        layers = calorimeter.layers.map { layer in
            defer { first += layer.cellCount }
            let radii = zip(layer.radii, layer.radii.dropFirst()).map { ($0 + $1) / 2 }
            let places = (0..<layer.angles).flatMap { angle in
                let direction = (Double(angle) + 0.5) * 2 * .pi / Double(layer.angles) - .pi
                return radii.map { (eta: $0 * cos(direction), phi: $0 * sin(direction), radius: $0) }
            }
            return LayerCells(cells: first..<first + layer.cellCount, places: places, angles: layer.angles)
        }
        let divided = calorimeter.layers.filter { $0.angles > 1 }
        names =
            ["visible share of the energy"]
            + calorimeter.layers.map { "log10 of the energy in layer \($0.number) (MeV)" }
            + ["centre in eta", "centre in phi", "width in eta", "width in phi"].flatMap { name in
                divided.map { "\(name), layer \($0.number) (mm)" }
            }
    }

    package func moments(cells: ArraySlice<Float>) -> [LayerMoments] {
        layers.map { layer in
            let own = cells[cells.startIndex + layer.cells.lowerBound..<cells.startIndex + layer.cells.upperBound]
            var (moments, hits) = (LayerMoments(), 0)
            moments.energy = own.reduce(0) { $0 + Double($1) }
            // Electronic noise makes cells negative, which are no weights.
            let deposited = own.reduce(0) { $0 + Double(max(0, $1)) }
            for (cell, place) in zip(own, layer.places) where cell > 0 {
                let share = Double(cell) / deposited
                moments.eta.add(place.eta, share: share)
                moments.phi.add(place.phi, share: share)
                moments.radius.add(place.radius, share: share)
                hits += 1
            }
            moments.sparsity = 1 - Double(hits) / Double(own.count)
            return moments
        }
    }

    /// The energy that the detector sees, divided by that of the particle; the energy of each layer; centres and widths.
    package func values(cells: ArraySlice<Float>, incidentEnergy: Float) -> [Float] {
        let moments = moments(cells: cells)
        return ([Self.total(moments) / Double(incidentEnergy)] + energiesAndLengths(moments, unitMillimetres: 1)).map {
            Float($0)
        }
    }

    /// What the challenge's classifier of features, its FPD and its KPD read. Lengths are in decimetres.
    package func challengeFeatures(_ moments: [LayerMoments], incidentEnergy: Float) -> [Float] {
        let radial = moments.map { $0.radius.centre / 100 } + moments.map { $0.radius.width / 100 }
        let first =
            [log10(Double(incidentEnergy))] + energiesAndLengths(moments, unitMillimetres: 100) + [
                Self.logarithm(Self.total(moments))
            ]
        return (first + moments.map(\.sparsity) + radial).map { Float($0) }
    }

    /// For each ring, over all layers: the share of its hits whose neighbour is hit too, and the same weighted by the roots of both
    /// energies. The neighbours lie 1, 2 and 4 layers deeper, if that layer has the same cells; 1 and 2 angles further; opposite;
    /// and in the next ring. Then the roots of the shares of the eight brightest cells.
    package func neighbours(cells: [Float]) -> [Float] {
        let (rings, total) = (layers.map(\.rings).max() ?? 0, max(1e-30, cells.reduce(0) { $0 + max(0, $1) }))
        let roots = cells.map { (max(0, $0) / total).squareRoot() }
        // For hits and for roots: each ring with itself, then with its seven neighbours.
        var sums = [Float](repeating: 0, count: 2 * rings * 8)
        for (index, layer) in layers.enumerated() {
            let deeper = [1, 2, 4].map { step in
                layers.dropFirst(index + step).first.flatMap {
                    ($0.angles, $0.rings) == (layer.angles, layer.rings)
                        ? $0.cells.lowerBound - layer.cells.lowerBound : nil
                }
            }
            for (place, cell) in layer.cells.enumerated() where roots[cell] > 0 {
                let ring = place % layer.rings
                func add(_ kind: Int, _ other: Int?) {
                    guard let other, roots[other] > 0 else { return }
                    sums[8 * ring + kind] += 1
                    sums[8 * (rings + ring) + kind] += roots[cell] * roots[other]
                }
                func turned(_ step: Int) -> Int {
                    layer.cells.lowerBound + (place + step * layer.rings) % layer.cells.count
                }
                add(0, cell)
                for kind in 0..<3 { add(1 + kind, deeper[kind].map { cell + $0 }) }
                add(4, turned(1))
                add(5, turned(2))
                add(6, turned(layer.angles / 2))
                add(7, ring + 1 < layer.rings ? cell + 1 : nil)
            }
        }
        var result = sums.indices.filter { $0 % 8 > 0 }.map { sums[$0] / (sums[$0 / 8 * 8] + 1e-6) }
        result += (roots.filter { $0 > 0 }.sorted(by: >) + repeatElement(0, count: 8)).prefix(8)
        return result
    }

    private static func logarithm(_ energy: Double) -> Double { log10(max(0, energy) + 1e-8) }

    private static func total(_ moments: [LayerMoments]) -> Double { moments.reduce(0) { $0 + $1.energy } }

    private func energiesAndLengths(_ moments: [LayerMoments], unitMillimetres: Double) -> [Double] {
        let divided = zip(moments, layers).filter(\.1.hasAngles).map(\.0)
        let lengths: [KeyPath<LayerMoments, Double>] = [\.eta.centre, \.phi.centre, \.eta.width, \.phi.width]
        return moments.map { Self.logarithm($0.energy) }
            + lengths.flatMap { length in divided.map { $0[keyPath: length] / unitMillimetres } }
    }
}

extension ShowerObservables: ArrayObservables {
    package var summedPlaces: [Int] { [] }

    package func values(_ example: ArrayData.Row) -> [Double] {
        values(cells: example.values.map { Float($0) }[...], incidentEnergy: Float(example.conditions[0])).map(
            Double.init)
    }

    /// How the cells are hit together, and the hits and radii of each layer.
    package func statistics(_ example: ArrayData.Row) -> [Float] {
        let cells = example.values.map { Float($0) }
        let layers = moments(cells: cells[...]).flatMap { [$0.sparsity, $0.radius.centre, $0.radius.width] }
        return neighbours(cells: cells) + layers.map { Float($0) }
    }
}
