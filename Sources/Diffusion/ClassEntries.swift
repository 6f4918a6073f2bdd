import DMDFiles
import DMDTensors
import Glibc

/// The last numbers of a table's row, in which each choice among classes has an entry for each class: a (1 - share) for the row's own, and
/// -a share for the others.
///
/// Bayes' rule says what their noisy values x tell about the class. So a network's output F only adds what the other columns tell, and an
/// untrained one has the right shares: p = softmax(F + ln share + a (x + a share) / σ²), and the denoised entries are a (p - share).
package struct ClassEntries: Sendable {
    /// a, in units of `sigmaData`.
    package static let heightInSigmaData: Float = 2.5

    package let height: Float
    /// The places of each choice, counted from the `first` entry.
    package let choices: [Range<Int>], first: Int
    package let shares: [Float], logShares: [Float]

    /// `shares` has those of the classes of each choice.
    package init(shares: [[Float]], rowWidth: Int, sigmaData: Float) {
        self.shares = shares.flatMap(\.self)
        (height, first) = (Self.heightInSigmaData * sigmaData, rowWidth - self.shares.count)
        (choices, logShares) = (shares.map(\.count).consecutiveRanges, self.shares.map { log(max(1e-6, $0)) })
    }

    /// Replaces the entries in the `usual` denoised rows.
    ///
    /// Their gradient is passed to `output` as if the softmax were not there, and divided by the loss's weight 1 / c_out². That makes
    /// a squared error the cross-entropy, whose gradient does not vanish where the network is sure and wrong.
    func denoised(_ usual: Variable, noisy: Tensor, output: Variable, sigma: [Float], outputScales: [Float]) -> Variable
    {
        let (rows, width, count) = (usual.value.copied(), usual.shape.countPerSample, shares.count)
        for (row, sigma) in sigma.enumerated() {
            let start = row * width + first
            let (p, x, f) = (rows.pointer + start, noisy.pointer + start, output.value.pointer + start)
            let gain = height / (sigma * sigma)
            for place in 0..<count {
                p[place] = f[place] + logShares[place] + gain * (x[place] + height * shares[place])
            }
            for choice in choices {
                var (most, sum) = (-Float.infinity, Float(0))
                for place in choice where p[place] > most { most = p[place] }
                for place in choice {
                    p[place] = p[place] < most - 20 ? 0 : exp(p[place] - most)
                    sum += p[place]
                }
                for place in choice { p[place] = height * (p[place] / sum - shares[place]) }
            }
        }
        withExtendedLifetime((noisy, output)) {}
        return result(of: [usual, output], rows) { gradient in
            let (byUsual, byOutput) = (gradient.copied(), Tensor(repeating: 0, output.shape))
            for (row, scale) in outputScales.enumerated() {
                for place in row * width + first..<(row + 1) * width {
                    byOutput.pointer[place] = byUsual.pointer[place] * scale * scale / height
                    byUsual.pointer[place] = 0
                }
            }
            usual.slot?.add(byUsual)
            output.slot?.add(byOutput)
        }
    }

    /// A student's rows with their most probable classes, as they will be written. The gradient is that of the softmax (straight-through:
    /// Bengio et al. 2013), in the units in which ``denoised(_:noisy:output:sigma:outputScales:)`` passes it on.
    func decided(_ soft: Variable) -> Variable {
        let (rows, width) = (soft.value.copied(), soft.shape.countPerSample)
        for start in stride(from: first, to: rows.count, by: width) {
            let entries = rows.pointer + start
            for choice in choices {
                let own = choice.max { entries[$0] + height * shares[$0] < entries[$1] + height * shares[$1] }
                // A row that is not finite must stay so.
                for place in choice {
                    entries[place] = height * ((place == own ? 1 : 0) - shares[place]) + 0 * entries[place]
                }
            }
        }
        return result(of: [soft], rows) { [values = soft.value] gradient in
            let (slopes, factor) = (gradient.copied(), Self.heightInSigmaData * Self.heightInSigmaData)
            for start in stride(from: first, to: slopes.count, by: width) {
                let own = slopes.pointer + start
                func probability(_ place: Int) -> Float { values.pointer[start + place] / height + shares[place] }
                for choice in choices {
                    let mean = choice.reduce(0) { $0 + probability($1) * own[$1] }
                    for place in choice { own[place] = factor * probability(place) * (own[place] - mean) }
                }
            }
            soft.slot?.add(slopes)
        }
    }
}
