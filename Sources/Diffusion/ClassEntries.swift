import DMDFiles
package import DMDKernels
package import DMDTensors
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
    package let choices: RowChoices, first: Int
    package let shares: Tensor, logShares: Tensor
    /// The factors of p - share in the network's input. They give each entry about unit variance, and a rare class less.
    package let inputScales: Tensor

    /// `shares` has those of the classes of each choice.
    package init(shares: [[Float]], rowWidth: Int, sigmaData: Float) {
        let all = shares.flatMap(\.self)
        func row(_ value: (_ share: Float) -> Float) -> Tensor { Tensor(all.map(value), Shape(all.count)) }
        (height, first) = (Self.heightInSigmaData * sigmaData, rowWidth - all.count)
        (choices, self.shares) = (RowChoices(shares.map(\.count).consecutiveRanges), row { $0 })
        logShares = row { log(max(1e-6, $0)) }
        inputScales = row { 1 / ($0 * (1 - $0) + 0.02).squareRoot() }
    }

    /// Sets each `result[row, place]` to `value(row, place)`, in a loop that the compiler can vectorise.
    @inline(always)
    private func set(
        _ result: UnsafeMutablePointer<Float>, stride: Int, rows: Int, _ value: (_ row: Int, _ place: Int) -> Float
    ) {
        let count = shares.count
        for row in 0..<rows {
            for place in 0..<count { result[row &* stride &+ place] = value(row, place) }
        }
    }

    /// p, `[N, entries]`. Without an `output`, F is 0.
    private func probabilities(_ noisy: Tensor, sigma: [Float], output: Tensor? = nil) -> Tensor {
        let (width, count, rows, height) = (noisy.shape.countPerSample, shares.count, sigma.count, height)
        let (all, gains) = (
            Tensor(uninitialized: Shape(rows, count)), Tensor(sigma.map { height / ($0 * $0) }, Shape(rows))
        )
        let (p, x, gain, share, logShare) = (
            all.pointer, noisy.pointer + first, gains.pointer, shares.pointer, logShares.pointer
        )
        set(p, stride: count, rows: rows) { logShare[$1] + gain[$0] * (x[$0 &* width &+ $1] + height * share[$1]) }
        if let f = output.map({ $0.pointer + first }) {
            set(p, stride: count, rows: rows) { p[$0 &* count &+ $1] + f[$0 &* width &+ $1] }
        }
        choices.softmax(p, stride: count, rows: rows)
        return withExtendedLifetime((noisy, output, gains)) { all }
    }

    /// What the network reads of noisy rows. Their other numbers are multiplied by `scales`.
    func input(_ noisy: Variable, sigma: [Float], scales: [Float]) -> Variable {
        let (width, count) = (noisy.shape.countPerSample, shares.count)
        let (rows, all) = (scale(noisy.detached, bySample: scales).value, probabilities(noisy.value, sigma: sigma))
        let (p, share, inputScale) = (all.pointer, shares.pointer, inputScales.pointer)
        set(rows.pointer + first, stride: width, rows: sigma.count) {
            inputScale[$1] * (p[$0 &* count &+ $1] - share[$1])
        }
        return result(of: [noisy], rows) { gradient in
            let slopes = scale(Variable(gradient), bySample: scales).value
            let (given, gains) = (gradient.pointer + first, sigma.map { height / ($0 * $0) })
            set(slopes.pointer + first, stride: width, rows: sigma.count) {
                gains[$0] * inputScale[$1] * given[$0 &* width &+ $1]
            }
            choices.softmaxBackward(
                slopes.pointer + first, stride: width, rows: sigma.count, probabilities: all.pointer)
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
        let (p, share, height) = (all.pointer, shares.pointer, height)
        set(rows.pointer + first, stride: width, rows: sigma.count) { height * (p[$0 &* count &+ $1] - share[$1]) }
        withExtendedLifetime(all) {}
        return result(of: [usual, output], rows) { gradient in
            let byOutput = scale(Variable(gradient), bySample: outputScales.map { $0 * $0 / height }).value
            let byUsual = gradient.copied()
            for row in sigma.indices {
                (byOutput.pointer + row * width).update(repeating: 0, count: first)
                (byUsual.pointer + row * width + first).update(repeating: 0, count: count)
            }
            usual.slot?.add(byUsual)
            output.slot?.add(byOutput)
        }
    }

    /// A student's rows with their most probable classes, as they will be written. The gradient is that of the softmax (straight-through:
    /// Bengio et al. 2013), in the units in which ``denoised(_:noisy:output:sigma:outputScales:)`` passes it on.
    func decided(_ soft: Variable) -> Variable {
        let (rows, width, count) = (soft.value.copied(), soft.shape.countPerSample, shares.count)
        let all = Tensor(uninitialized: Shape(soft.shape[0], count))
        let (p, entries, share, height) = (all.pointer, rows.pointer + first, shares.pointer, height)
        set(p, stride: count, rows: all.shape[0]) { entries[$0 &* width &+ $1] / height + share[$1] }
        set(entries, stride: width, rows: all.shape[0]) { p[$0 &* count &+ $1] }
        choices.markLargest(entries, stride: width, rows: all.shape[0])
        set(entries, stride: width, rows: all.shape[0]) { height * (entries[$0 &* width &+ $1] - share[$1]) }
        return result(of: [soft], rows) { gradient in
            let slopes = gradient.copied()
            let (own, factor) = (slopes.pointer + first, Self.heightInSigmaData * Self.heightInSigmaData)
            set(own, stride: width, rows: all.shape[0]) { factor * own[$0 &* width &+ $1] }
            choices.softmaxBackward(own, stride: width, rows: all.shape[0], probabilities: all.pointer)
            soft.slot?.add(slopes)
        }
    }
}
