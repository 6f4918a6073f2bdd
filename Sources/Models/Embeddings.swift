package import DMDDiffusion
import DMDKernels
package import DMDTensors
import Glibc

/// The linear layers that add labels and numbers to an embedding: `model.map_label` and `model.map_numbers`.
package struct ConditionMap: Sendable {
    private let label: LinearLayer?
    private let classes: Int
    private let labelScale: Float
    private let numbers: LinearLayer?
    private let numberCount: Int

    /// Adds the layers that the network needs. `hasBias`, `labelScale` and `initializer` are those of the label's
    /// layer; `labelScale` multiplies its one-hot vector.
    package init(
        _ layout: inout ParameterLayout, _ configuration: NetworkConfiguration, outputs: Int, hasBias: Bool,
        labelScale: Float, initializer: Initializer? = nil
    ) {
        (classes, numberCount) = (configuration.labelCount, configuration.numberCount)
        self.labelScale = labelScale
        label =
            classes == 0
            ? nil
            : LinearLayer(
                &layout, "model.map_label", inputs: classes, outputs: outputs, hasBias: hasBias,
                initializer: initializer)
        // One more input is 1 if the numbers are known, because known numbers can be zeros too.
        numbers =
            numberCount == 0
            ? nil
            : LinearLayer(&layout, "model.map_numbers", inputs: numberCount + 1, outputs: outputs, hasBias: false)
    }

    /// Adds what the network reads of the condition to an embedding `[N, outputs]`. An unknown label or unknown numbers
    /// add nothing but the layer's bias.
    ///
    /// Traps: if a label is not one of the classes, or an image has another count of numbers than the network.
    package func add(_ condition: Condition, to embedding: Variable, _ weights: BoundWeights) -> Variable {
        var sum = embedding
        if let label {
            let given = condition.labelVectors.map {
                scale(Variable(Tensor($0, Shape(condition.count, classes))), by: labelScale)
            }
            sum = DMDTensors.add(sum, label(given ?? Variable(oneHot(condition.labels)), weights))
        }
        if let numbers { sum = DMDTensors.add(sum, numbers(Variable(rows(condition.numbers)), weights)) }
        return sum
    }

    /// `[N, classes]`; a row of zeros for an unknown label.
    private func oneHot(_ labels: [Int?]) -> Tensor {
        var rows = [Float](repeating: 0, count: labels.count * classes)
        for (n, label) in labels.enumerated() {
            guard let label else { continue }
            precondition((0..<classes).contains(label), "ConditionMap: label \(label) of \(classes) classes")
            rows[n * classes + label] = labelScale
        }
        return Tensor(rows, Shape(labels.count, classes))
    }

    /// `[N, numberCount + 1]`: the numbers and a 1, or a row of zeros where they are unknown.
    private func rows(_ numbers: [[Float]]) -> Tensor {
        let width = numberCount + 1
        let rows = numbers.flatMap { values in
            precondition(
                values.isEmpty || values.count == numberCount,
                "ConditionMap: \(values.count) numbers, not \(numberCount)")
            return values.isEmpty ? [Float](repeating: 0, count: width) : values + [1]
        }
        return Tensor(rows, Shape(numbers.count, width))
    }
}

/// Which half of an embedding comes first.
package enum WaveOrder {
    case cosineFirst, sineFirst
}

/// Cosines and sines of each number times the frequencies 10000^(-i / (C/2 - shift)), `[N, C]` (Vaswani et al. 2017).
package func positionalWaves(
    _ numbers: [Float], channels: Int, shift: Int = 0, order: WaveOrder = .cosineFirst
) -> Tensor {
    let half = channels / 2
    let frequencies = (0..<half).map { pow(10_000, -Double($0) / Double(half - shift)) }
    return noiseWaves(of: numbers, waves: half, order: order) { Double($0) * frequencies[$1] }
}

extension NetworkConfiguration {
    /// Brings c_noise to the range that it has with EDM's preconditioning, which ``slowWaves(_:channels:)`` are made for.
    var slowWaveScale: Float { prediction == .edm ? 1 : 2.6 / Float(NoiseSchedule.levels) }
}

/// Cosines and sines of EDM's c_noise times frequencies from 1 to 16, evenly spaced in their logarithm, `[N, C]`.
///
/// c_noise spans 2.6 over all noise levels. So the slowest wave makes less than half a turn, and the fastest six turns.
func slowWaves(_ conditioning: [Float], channels: Int) -> Tensor {
    let half = channels / 2
    let frequencies = (0..<half).map { pow(16, Double($0) / Double(half - 1)) }
    if conditioning.allSatisfy({ $0 == conditioning[0] }) {
        return noiseWaves(of: conditioning, waves: half, order: .cosineFirst) { Double($0) * frequencies[$1] }
    }
    // Training has a level for each sample, and needs no more than float32.
    let result = Tensor(uninitialized: Shape(conditioning.count, 2 * half))
    VectorMath.waves(of: conditioning, turnsPerUnit: frequencies.map { Float($0 / (2 * .pi)) }, into: result.pointer)
    return result
}

/// Cosines and sines of an angle for each sample and wave, `[samples, 2 waves]`. If a sample has the noise level of the
/// one before, as in a student's calls, its row is copied.
package func noiseWaves(
    of conditioning: [Float], waves: Int, order: WaveOrder, angle: (_ conditioning: Float, _ wave: Int) -> Double
) -> Tensor {
    let samples = conditioning.count
    let result = Tensor(uninitialized: Shape(samples, 2 * waves))
    let (cosines, sines) = order == .cosineFirst ? (0, waves) : (waves, 0)
    for sample in 0..<samples {
        let row = result.pointer + sample * 2 * waves
        if sample > 0, conditioning[sample] == conditioning[sample - 1] {
            row.update(from: row - 2 * waves, count: 2 * waves)
            continue
        }
        for wave in 0..<waves {
            let radians = angle(conditioning[sample], wave)
            row[cosines + wave] = Float(cos(radians))
            row[sines + wave] = Float(sin(radians))
        }
    }
    return result
}

/// The embedding of a noise level and a condition in ADM: two linear layers for the waves of the noise level, and one for each
/// part of the condition.
struct EmbeddingMap: Sendable {
    /// The channels of the result.
    let channels: Int
    private let map0: LinearLayer
    private let map1: LinearLayer
    private let condition: ConditionMap

    /// There are as many `waves` as the configuration has channels, unless their number is given.
    init(_ layout: inout ParameterLayout, _ configuration: NetworkConfiguration, waves: Int? = nil) {
        let waves = waves ?? configuration.channels
        channels = waves * configuration.channelMultiplierEmbedding
        map0 = LinearLayer(&layout, "model.map_layer0", inputs: waves, outputs: channels)
        map1 = LinearLayer(&layout, "model.map_layer1", inputs: channels, outputs: channels)
        condition = ConditionMap(
            &layout, configuration, outputs: channels, hasBias: false, labelScale: 1,
            initializer: .normal(deviation: 1))
    }

    /// Shapes: waves `[N, C]`, or `[1, C]` for all; result `[N, channels]`.
    func callAsFunction(_ waves: Tensor, _ condition: Condition, _ weights: BoundWeights) -> Variable {
        var rows = noise(waves, weights)
        if waves.shape[0] < condition.count {
            rows = eachSample(reshape(rows, Shape(channels)), count: condition.count)
        }
        return self.condition.add(condition, to: rows, weights)
    }

    /// The part of the noise level.
    func noise(_ waves: Tensor, _ weights: BoundWeights) -> Variable {
        map1(silu(map0(Variable(waves), weights)), weights)
    }
}
