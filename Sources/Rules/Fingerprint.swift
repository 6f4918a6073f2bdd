import DMDConfiguration
package import DMDDatasets
import DMDDiffusion
import DMDFiles
package import DMDModels
import DMDTensors
package import DMDTraining
import DMDTransforms

/// What the rules know about the data and the teacher. A run stores it beside its choices.
package struct Fingerprint: Sendable, Encodable {
    /// The best guess of an example from its conditions, and what this leaves to be drawn.
    package struct Guess: Sendable, Encodable {
        let channels: [Baseline.Channel]
        package let rest: Spectrum

        package init(_ channels: [Baseline.Channel], leaving rest: Spectrum) {
            (self.channels, self.rest) = (channels, rest)
        }
    }

    package var spectrum: Spectrum
    package var weightCount: Int
    /// Of one call. It is only counted for an ONNX teacher of pictures or maps.
    package var planeCallOperations: Double?
    package var teacherIsGiven = false
    /// True if the values are pixels between -1 and 1, which no transform has standardised.
    package var arePixels = false
    /// The least and the greatest value, if many examples reach them.
    package var bounds: [Double]?
    package var guess: Guess?
    /// Only a given teacher can measure them.
    package var widths: Widths?
    /// The strongest waves of the examples. They are only looked for if the student can start from them.
    package var waves: [Wave] = []
    /// The root mean square of waves, laid out as `network.spectrum`. It is only measured if the network can have one.
    package var waveSizes: [[Double]]?
    /// The usual size of second differences between neighbours. It is only measured if the network gains from a finisher.
    package var roughness: Double?

    /// Those of `network.shades`, if grey picture files have a mask. All else is measured in the numbers that follow from them.
    package var shades: [[Double]]?

    private static let spectrumBands = 12

    package init(_ spectrum: Spectrum, weightCount: Int) { (self.spectrum, self.weightCount) = (spectrum, weightCount) }

    /// Measures some examples, which are in the networks' numbers, except for any `network.shades`. It looks for these if it `findsShades`.
    package init(of sample: [[Float]], _ kind: any DataKind, weightCount: Int, findsShades: Bool = true) {
        let run = kind.configuration
        var network = run.network
        if findsShades, kind.gainsFromShades { network.shades = Self.maskedShades(in: sample) }
        let sample = network.learntShades.map { shades in sample.map { $0.map(shades.number) } } ?? sample
        self.init(Spectrum(of: sample), weightCount: weightCount)
        shades = network.shades.isEmpty ? nil : network.shades
        (teacherIsGiven, arePixels) = (run.teacher.isGiven, kind.valuesAreBounded)
        if run.gainsFromSpectrum {
            waveSizes = Wave.spectrum(of: sample, run.network.exampleShape, bands: Self.spectrumBands)
        }
        if run.gainsFromFinisher {
            let neighbourhood = Neighbourhood(run.network.exampleShape)
            let sizes = neighbourhood.differences.suffix(2).compactMap { neighbourhood.usualSize(of: $0, in: sample) }
            roughness = sizes.min().map(Double.init)
        }
        // Latents do not exist before the run, and their pictures say nothing about them.
        guard run.network.isForeign, run.data.autoencoder.isEmpty else { return }
        bounds = ValueLevels(sample).bounds.map { $0.map(Double.init) }
        let (shape, waveCount) = (run.network.exampleShape, Regime.waveCount(weightCount: weightCount))
        if waveCount > 0, shape.gridSizes.count == 2, !run.network.hasMapConditions {
            waves = Wave.strongest(waveCount, in: sample, sizes: shape.sizes)
        }
    }

    /// Empty without a mask. Six decimals tell the levels of 16 bits apart.
    private static func maskedShades(in pictures: [[Float]]) -> [[Double]] {
        var survey = Shades.Survey()
        for shade in pictures.joined() { survey.add((1e6 * Double(min(1, max(-1, shade)))).rounded() / 1e6) }
        let ranges = survey.ranges(within: -1...1)
        return ranges.count > 1 ? ranges.map { [$0.lowerBound, $0.upperBound] } : []
    }
}

extension Fingerprint.Guess {
    /// Fits a baseline to `count` examples, unless the network has one. Nil if it cannot have any.
    package init?(of examples: any ExampleSource, count: Int, _ network: NetworkConfiguration) throws {
        guard network.canHaveBaseline else { return nil }
        let (x, condition) = try examples.examples((0..<examples.count).spread(atMost: count)).batch
        let (rows, own) = ((0..<condition.count).map { x.samples($0..<$0 + 1).elements }, network.baseline.channels)
        channels = own.isEmpty ? Baseline.fitted(to: rows, conditions: condition.numbers, network) : own
        rest = Spectrum(of: Baseline.residuals(of: rows, conditions: condition.numbers, channels, network))
    }
}
