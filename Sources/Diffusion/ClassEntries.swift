import DMDFiles
import DMDKernels
import DMDTensors
import Glibc

/// The last numbers of a table's row, in which each choice among classes has an entry for each class: a (1 - share) for the row's own, and
/// -a share for the others.
///
/// Bayes' rule says what their noisy values x tell about the class. So a network's output F only adds what the other columns tell, and an
/// untrained one has the right shares: p = softmax(F + ln share + a (x + a share) / σ²), and the denoised entries are a (p - share).
///
/// The network reads this p for F = 0, and not x. It is all that x says about the class, and has the same size at every noise level.
package struct ClassEntries: Sendable {
    /// a, in units of `sigmaData`.
    package static let heightInSigmaData: Float = 2.5

    package let height: Float
    /// The places of each choice, counted from the `first` entry.
    package let choices: [Range<Int>], first: Int
    package let shares: [Float], logShares: [Float]
    /// The factors of p - share in the network's input. They give each entry about unit variance, and a rare class less.
    package let inputScales: [Float]

    /// `shares` has those of the classes of each choice.
    package init(shares: [[Float]], rowWidth: Int, sigmaData: Float) {
        self.shares = shares.flatMap(\.self)
        (height, first) = (Self.heightInSigmaData * sigmaData, rowWidth - self.shares.count)
        (choices, logShares) = (shares.map(\.count).consecutiveRanges, self.shares.map { log(max(1e-6, $0)) })
        inputScales = self.shares.map { 1 / ($0 * (1 - $0) + 0.02).squareRoot() }
    }

    /// p, `[N, entries]`. Without an `output`, F is 0.
    private func probabilities(_ noisy: Tensor, sigma: [Float], output: Tensor? = nil) -> Tensor {
        let (width, count) = (noisy.shape.countPerSample, shares.count)
        let all = Tensor(uninitialized: Shape(sigma.count, count))
        for (row, sigma) in sigma.enumerated() {
            let (p, x) = (all.pointer + row * count, noisy.pointer + row * width + first)
            let gain = height / (sigma * sigma)
            for place in 0..<count { p[place] = logShares[place] + gain * (x[place] + height * shares[place]) }
            if let f = output.map({ $0.pointer + row * width + first }) {
                for place in 0..<count { p[place] += f[place] }
            }
            for choice in choices {
                let most = choice.reduce(-Float.infinity) { $0 > p[$1] ? $0 : p[$1] }
                for place in choice { p[place] -= most }
            }
            VectorMath.exponentiate(p, count: count, least: -20)
            for choice in choices {
                let factor = 1 / choice.reduce(0) { $0 + p[$1] }
                for place in choice { p[place] *= factor }
            }
        }
        return withExtendedLifetime((noisy, output)) { all }
    }

    /// Turns the `slopes` of a row's probabilities `p` into `factor` times those of their logits.
    @inline(always)
    private func throughSoftmax(_ slopes: UnsafeMutablePointer<Float>, times factor: Float, _ p: (Int) -> Float) {
        for choice in choices {
            let mean = choice.reduce(0) { $0 + p($1) * slopes[$1] }
            for place in choice { slopes[place] = factor * p(place) * (slopes[place] - mean) }
        }
    }

    /// What the network reads of noisy rows. Their other numbers are multiplied by `scales`.
    func input(_ noisy: Variable, sigma: [Float], scales: [Float]) -> Variable {
        let (width, count) = (noisy.shape.countPerSample, shares.count)
        let (rows, all) = (Tensor(uninitialized: noisy.shape), probabilities(noisy.value, sigma: sigma))
        for (row, scale) in scales.enumerated() {
            let (own, p) = (rows.pointer + row * width, all.pointer + row * count)
            for place in 0..<first { own[place] = scale * noisy.value.pointer[row * width + place] }
            for place in 0..<count { own[first + place] = inputScales[place] * (p[place] - shares[place]) }
        }
        return result(of: [noisy], rows) { gradient in
            let slopes = gradient.copied()
            for (row, scale) in scales.enumerated() {
                let (own, p) = (slopes.pointer + row * width, all.pointer + row * count)
                for place in 0..<first { own[place] *= scale }
                for place in 0..<count { own[first + place] *= inputScales[place] }
                throughSoftmax(own + first, times: height / (sigma[row] * sigma[row])) { p[$0] }
            }
            noisy.slot?.add(slopes)
        }
    }

    /// Replaces the entries in the `usual` denoised rows.
    ///
    /// Their gradient is passed to `output` as if the softmax were not there, and divided by the loss's weight 1 / c_out². That makes
    /// a squared error the cross-entropy, whose gradient does not vanish where the network is sure and wrong.
    func denoised(_ usual: Variable, noisy: Tensor, output: Variable, sigma: [Float], outputScales: [Float]) -> Variable
    {
        let (rows, width, count) = (usual.value.copied(), usual.shape.countPerSample, shares.count)
        let all = probabilities(noisy, sigma: sigma, output: output.value)
        for row in sigma.indices {
            let (own, p) = (rows.pointer + row * width + first, all.pointer + row * count)
            for place in 0..<count { own[place] = height * (p[place] - shares[place]) }
        }
        withExtendedLifetime(all) {}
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
                throughSoftmax(slopes.pointer + start, times: factor) {
                    values.pointer[start + $0] / height + shares[$0]
                }
            }
            soft.slot?.add(slopes)
        }
    }
}
