package import DMDDatasets
import DMDFiles
import Glibc

/// Showers of photons or electrons, simulated by textbook formulas.
///
/// Energies and lengths are in MeV, millimetres and radiation lengths.
///
/// Formulas: Grindhammer and Peters 1993, for homogeneous calorimeters. Along the depth t, the energy follows a gamma
/// density whose maximum and shape fluctuate together. Around the path it follows a core and a tail, each of the form 2
/// r R² / (r² + R²)². Differs: the constants are rounded. A photon converts at an exponentially distributed depth, and
/// its path may lie beside the centre. An electron's shower begins at the surface, in the centre.
package struct SimulatedShowers: Sendable {
    /// What hits the detector, and what the detector is made of.
    package struct Experiment: Sendable {
        let calorimeter: Calorimeter
        /// Draws the energy of a particle.
        let energy: @Sendable (inout SplitMix64) -> Double
        let isPhoton: Bool
        let criticalEnergy: Double
        let moliereRadius: Double
        /// The energy that a visible spot has on average. It decides how much the sum of all cells fluctuates: by 10% at 1
        /// GeV.
        let spotEnergy: Double
        /// Cells with less energy read 0.
        let threshold: Double
        /// The depths at which each layer begins and ends.
        let depths: [ClosedRange<Double>]

        /// Photons in lead and liquid argon, with energies of 256 MeV times a power of 2 up to 4 TeV, as in the
        /// CaloChallenge's first data set. The material between the layers measures nothing.
        package static let photons = Experiment(
            calorimeter: .photons, energy: { 256 * pow(2, Double(Int.random(in: 0..<15, using: &$0))) }, isPhoton: true,
            criticalEnergy: 10, moliereRadius: 40, spotEnergy: 5, threshold: 1,
            depths: [1.2...1.6, 1.8...5.8, 5.8...22, 22...25, 26...34])

        /// Electrons in tungsten and silicon, with energies from 1 GeV to 1 TeV that are uniform in their logarithm, as in
        /// the CaloChallenge's second data set. A layer has 2.8 mm of tungsten, which is 0.8 radiation lengths.
        package static let electrons = Experiment(
            calorimeter: .electrons, energy: { 1000 * pow(1000, Double.random(in: 0...1, using: &$0)) },
            isPhoton: false, criticalEnergy: 8, moliereRadius: 11, spotEnergy: 5, threshold: 0.01515,
            depths: (0..<45).map { 0.8 * Double($0)...0.8 * Double($0 + 1) })
    }

    package let count: Int
    private let experiment: Experiment
    private let seed: UInt64

    package init(_ experiment: Experiment = .photons, count: Int, seed: UInt64) {
        (self.experiment, self.count, self.seed) = (experiment, count, seed)
    }

    package var calorimeter: Calorimeter { experiment.calorimeter }

    /// The energy of the particle of each shower, `[count, 1]`.
    package var incidentEnergies: NumberArray {
        NumberArray(name: "incident_energies", sizes: [count, 1], kind: .float32) {
            $0.map { Double(Float(incidentEnergy($0))) }
        }
    }

    /// The energy in each cell, `[count, cells]`.
    package var showers: NumberArray {
        NumberArray(name: "showers", sizes: [count, calorimeter.cellCount], kind: .float32) {
            $0.flatMap { cells($0).map(Double.init) }
        }
    }

    private func incidentEnergy(_ shower: Int) -> Double {
        var random = SplitMix64(seed: seed, stream: shower)
        return experiment.energy(&random)
    }

    private func cells(_ shower: Int) -> [Float] {
        var random = SplitMix64(seed: ~seed, stream: shower)
        let energy = incidentEnergy(shower)
        let y = log(energy / experiment.criticalEnergy)
        // Maximum T and shape a, as logarithms with a common part.
        let correlation = 0.705 - 0.023 * y
        let (first, second) = (random.normal(), random.normal())
        let common = ((1 + correlation) / 2).squareRoot() * first
        let other = ((1 - correlation) / 2).squareRoot() * second
        let maximum = exp(log(y - 0.812) + (common + other) / (1.26 * y - 1.4))
        let shape = max(1.1, exp(log(0.81 + 0.5 * y) + (common - other) / (0.86 * y - 0.58)))
        var (start, offset, direction) = (0.0, 0.0, 0.0)
        if experiment.isPhoton {
            start = -9 / 7 * log(1 - Double.random(in: 0..<1, using: &random))
            offset = 3 * random.normal().magnitude
            direction = Double.random(in: -.pi..<Double.pi, using: &random)
        }

        var cells: [Float] = []
        cells.reserveCapacity(calorimeter.cellCount)
        for (layer, depth) in zip(calorimeter.layers, experiment.depths) {
            let share = Self.share(of: depth, start: start, maximum: maximum, shape: shape)
            let profile = RadialProfile(
                relativeDepth: ((depth.lowerBound + depth.upperBound) / 2 - start) / maximum, energy: energy,
                moliereRadius: experiment.moliereRadius)
            let rings = zip(layer.radii, layer.radii.dropFirst()).map { inner, outer in
                let middle = (inner + outer) / 2
                let radius = profile.core
                return (
                    share: profile.share(within: outer) - profile.share(within: inner),
                    // If a density 1 / (r² + R²)² is moved by a small d, its relative change is 4 r d / (r² + R²)
                    // cos(angle).
                    tilt: min(0.9, 4 * middle * offset / (middle * middle + radius * radius))
                )
            }
            for angle in 0..<layer.angles {
                let place = (Double(angle) + 0.5) * 2 * .pi / Double(layer.angles) - .pi
                let slope = layer.angles > 1 ? cos(place - direction) : 0
                for ring in rings {
                    let mean = energy * share * ring.share / Double(layer.angles) * (1 + ring.tilt * slope)
                    let seen = random.spots(mean: mean / experiment.spotEnergy) * experiment.spotEnergy
                    cells.append(seen < experiment.threshold ? 0 : Float(seen))
                }
            }
        }
        return cells
    }

    /// The part of the energy between two depths: the integral of the gamma density, by Simpson's rule.
    private static func share(of depth: ClosedRange<Double>, start: Double, maximum: Double, shape: Double) -> Double {
        let rate = (shape - 1) / maximum
        let normalisation = shape * log(rate) - lgamma(shape)
        func density(_ t: Double) -> Double { t <= 0 ? 0 : exp(normalisation + (shape - 1) * log(t) - rate * t) }
        let steps = 16
        let width = (depth.upperBound - depth.lowerBound) / Double(steps)
        let sum = (0...steps).reduce(0) { sum, step in
            let weight = step == 0 || step == steps ? 1.0 : step.isMultiple(of: 2) ? 2 : 4
            return sum + weight * density(depth.lowerBound + Double(step) * width - start)
        }
        return min(1, sum * width / 3)
    }
}

/// The energy around the path: a core and a tail.
private struct RadialProfile {
    let core: Double, tail: Double
    private let coreShare: Double

    /// `relativeDepth` is the depth divided by that of the maximum.
    init(relativeDepth: Double, energy: Double, moliereRadius: Double) {
        let depth = min(4, max(0, relativeDepth))
        let logEnergy = log(energy / 1000)
        core = moliereRadius * (0.025 + 0.003 * logEnergy + 0.1 * depth)
        tail = moliereRadius * 0.66 * (exp(-2.6 * (depth - 0.65)) + exp((0.36 + 0.04 * logEnergy) * (depth - 0.65)))
        let x = (0.4 - depth) / (1.3 - 0.07 * logEnergy)
        coreShare = min(1, 2.6 * exp(x - exp(x)))
    }

    func share(within radius: Double) -> Double {
        let square = radius * radius
        return coreShare * square / (square + core * core) + (1 - coreShare) * square / (square + tail * tail)
    }
}

/// The generator of Steele, Lea and Flood 2014. Each stream is a function of the seed and its number.
struct SplitMix64: RandomNumberGenerator {
    private var state: UInt64

    init(seed: UInt64, stream: Int) {
        state = seed &+ UInt64(stream) &* 0xD134_2543_DE82_EF95
        state = next()
    }

    mutating func next() -> UInt64 {
        state = state &+ 0x9E37_79B9_7F4A_7C15
        var bits = (state ^ state >> 30) &* 0xBF58_476D_1CE4_E5B9
        bits = (bits ^ bits >> 27) &* 0x94D0_49BB_1331_11EB
        return bits ^ bits >> 31
    }

    /// A number of the standard normal distribution (Box and Muller 1958).
    mutating func normal() -> Double {
        let radius = (-2 * log(1 - Double.random(in: 0..<1, using: &self))).squareRoot()
        return radius * cos(2 * .pi * Double.random(in: 0..<1, using: &self))
    }

    /// The sum of a Poisson number of exponential spots, each 1 on average. For many spots it is a normal number.
    mutating func spots(mean: Double) -> Double {
        if mean > 30 { return max(0, mean + (2 * mean).squareRoot() * normal()) }
        var (sum, left) = (0.0, mean)
        while true {
            // Spots lie along a line of this length, at exponential distances.
            left += log(1 - Double.random(in: 0..<1, using: &self))
            if left < 0 { return sum }
            sum -= log(1 - Double.random(in: 0..<1, using: &self))
        }
    }
}
