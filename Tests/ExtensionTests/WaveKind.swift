import DMDConfiguration
import DMDDatasets
import DMDDiffusion
import DMDEvaluation
import DMDFiles
import DMDJobs
import DMDModels
import DMDRules
import DMDRuns
import DMDTraining
import Foundation

/// A kind of data that the project does not know: sine waves. The file `NAME.waves` has a frequency on each line, in periods
/// for each wave of 16 values.
struct WaveKind: KindWithRules {
    static let length = 16

    let configuration: RunConfiguration

    init(_ configuration: RunConfiguration) { self.configuration = configuration }

    static func matches(_ configuration: RunConfiguration) -> Bool {
        if case .file(let path) = configuration.data.source { path.hasSuffix(".waves") } else { false }
    }

    static let relations = [
        ConfigurationRelation<RunConfiguration>("network.type", ["data.source"]) {
            $0.kind is Self && $0.network.backbone != .mlp ? "waves need mlp" : nil
        }
    ]

    let regime: Regime? = .general.with([
        Rule(\.distil.studentSigmas, "a wave needs more noise to hide its phase") {
            $0.studentSigmas(from: 3 * $0.fingerprint.spectrum.leadingDeviation)
        }
    ])

    /// A wave is an image of one pixel with a channel for each value.
    static func readFiles(into configuration: inout RunConfiguration) {
        (configuration.network.resolution, configuration.network.imageChannels) = (1, length)
        (configuration.network.classes, configuration.network.conditional) = (1, false)
    }

    func open() throws -> any ExampleSource {
        let frequencies = try frequencies()
        guard !frequencies.isEmpty else {
            throw DatasetError.unusable(source: "\(configuration.data.source)", problem: "it has no frequency")
        }
        let count = 200
        let waves = (0..<count).flatMap { Self.wave(frequencies[$0 % frequencies.count], phase: 0.7 * Float($0)) }
        return LabelledExamples(
            pixels: waves, labels: [Int](repeating: 0, count: count), shape: ExampleShape(arraySizes: [Self.length]))
    }

    private func frequencies() throws -> [Int] {
        guard case .file(let path) = configuration.data.source else { return [] }
        return try String(contentsOfFile: path, encoding: .utf8).split(separator: "\n").compactMap { Int($0) }
    }

    private static func wave(_ frequency: Int, phase: Float) -> [Float] {
        (0..<length).map { sin(2 * .pi * Float(frequency * $0) / Float(length) + phase) }
    }

    /// Judges by the share of the energy that is at the frequencies of the data.
    func evaluate(_ stage: EvaluationStage) throws {
        let count = configuration.evaluate.images
        let drawn = try stage.draw(Condition(labels: [Int](repeating: 0, count: count)), width: Self.length)
        guard stage.isLead else { return }
        let frequencies = try frequencies()
        var result = stage.newResult()
        result.add("share", field: "share", drawn.map { Self.share(of: frequencies, in: $0) }) { "\($0)" }
        try stage.finish(result)
    }

    /// The energy at some frequencies, divided by all energy. For a wave of any phase it is |Σ x(t) exp(2πi f t / T)|² · 2 / T.
    static func share(of frequencies: [Int], in values: [Float]) -> Float {
        var (found, total): (Float, Float) = (0, 0)
        for start in stride(from: 0, to: values.count, by: length) {
            let example = Array(values[start..<start + length])
            func projection(_ frequency: Int, phase: Float) -> Float {
                zip(example, wave(frequency, phase: phase)).reduce(0) { $0 + $1.0 * $1.1 }
            }
            for frequency in frequencies {
                let (sine, cosine) = (projection(frequency, phase: 0), projection(frequency, phase: .pi / 2))
                found += 2 * (sine * sine + cosine * cosine) / Float(length)
            }
            total += example.reduce(0) { $0 + $1 * $1 }
        }
        return found / total
    }

    /// Makes the kind known, once in a process.
    static let registration: Void = DataKinds.register(WaveKind.self)
}
