package import DMDFiles

/// All that a student does around its network: its start, its calls and its range. The sampler and every export read it.
///
/// Formula (Yin et al. 2024, section 4.4): each call adds noise to the result of the one before, and denoises it. Before the first, that
/// result is any baseline b, plus (mean + gain u·z) u for each pattern u, where z is the first noise.
package struct StudentForm: Sendable {
    /// Exports have these names in their JSON.
    ///
    ///     x = y + noise · (standard normal numbers);  y = baseline · b + skip · x + output · network(input · x, time)
    ///
    /// Then y is clipped to `least...most`, and completed as any mask says.
    package struct Call: Sendable, Codable {
        package let noise: Float, input: Float, skip: Float, output: Float, baseline: Float
        package var time: Float, least: Float, most: Float
    }

    /// The noise level of each call.
    package let sigmas: [Float]
    package var calls: [Call]
    package let mask: EntryMask?
    package let patterns: [(direction: [Float], mean: Float, gain: Float)]

    /// `sigmas` are the levels that the student was trained at. Traps: unless there are some, and they descend strictly.
    package init(_ denoiser: Denoiser, sigmas: [Float]) {
        precondition(
            !sigmas.isEmpty && zip(sigmas, sigmas.dropFirst()).allSatisfy { $0 > $1 },
            "StudentForm: the noise levels \(sigmas) do not descend")
        let (known, c) = (sigmas.map(denoiser.known), denoiser.ofStudent.preconditioning)
        let (startsWhite, range) = (
            denoiser.baseline == nil && denoiser.startPatterns.isEmpty, denoiser.studentRange ?? -3e38...3e38
        )
        (self.sigmas, mask) = (known, denoiser.mask)
        calls = known.enumerated().map { number, sigma in
            Call(
                noise: number == 0 && startsWhite ? c.start(sigma) : sigma, input: c.input(sigma), skip: c.skip(sigma),
                output: c.output(sigma), baseline: denoiser.hasDirectStudent ? 1 : 0, time: c.conditioning(sigma),
                least: range.lowerBound, most: range.upperBound)
        }
        patterns = denoiser.startPatterns.map { ($0.direction, $0.mean, $0.gain(at: known[0])) }
    }

    /// Writes the calls in the operations of some file, and returns the examples; nil if `network` does. `start` is what comes before the
    /// first call. The closures get the number of a call.
    package func written<Value>(
        start: Value? = nil, baseline: Value? = nil, times: (Float, Value) -> Value, plus: (Value, Value) -> Value,
        noise: (Int) -> Value, network: (Int, Value) -> Value?, clipped: (Int, Value) -> Value
    ) -> Value? {
        var examples = start
        for (number, call) in calls.enumerated() {
            let added = times(call.noise, noise(number))
            let x = examples.map { plus($0, added) } ?? added
            guard let output = network(number, times(call.input, x)) else { return nil }
            let y = plus(times(call.skip, x), times(call.output, output))
            examples = clipped(number, baseline.map { plus(y, times(call.baseline, $0)) } ?? y)
        }
        return examples
    }
}
