import DMDDiffusion
import DMDFiles
import DMDKernels
package import DMDModels
package import DMDTensors

extension StudentGraph {
    /// For a program that passes a single input: the noise, and then `conditionCount` numbers, of which the first is the only condition,
    /// in multiples of `unit`. It gets the values at `places`, as shares of this condition.
    package typealias SingleInput = (conditionCount: Int, unit: Float, places: [Int])

    /// Describes a student. Returns nil if its network is one of the published U-Nets or transformers.
    ///
    /// The inputs are `conditions`, in the units of the data, and `noise` with numbers of the standard normal
    /// distribution. Each further call of the student has one more, `noise1` and so on.
    ///
    /// Conditions and examples are float32, unless the data need float64 or `isFloat64` asks for it.
    package convenience init?(
        _ network: NetworkConfiguration, _ weights: NetworkWeights, sigmas: [Float], _ transform: ArrayTransform,
        isFloat64: Bool = false, for host: SingleInput? = nil
    ) {
        guard network.backbone == .mlp || network.backbone.family.readsArrays, !network.isForeign else { return nil }
        self.init()
        let noiseCount = sigmas.count * transform.noiseCount
        let input = host.map { self.input("input", count: noiseCount + $0.conditionCount) }
        let needsFloat64 = transform.needsFloat64
        let given =
            host.flatMap { host in input.map { $0[noiseCount] * host.unit } }
            ?? self.input(
                "conditions", count: transform.conditionCount, isFloat64: isFloat64 || needsFloat64.conditions)
        let wide = given.count > 0 ? given.converted(toFloat64: true) : given
        let check = transform.checked(transform.clearingHoles(wide))
        let conditions = check?.conditions ?? wide
        let noises = sigmas.indices.map { call in
            input.map { $0[call * transform.noiseCount..<(call + 1) * transform.noiseCount] }
                ?? self.input(call == 0 ? "noise" : "noise\(call)", count: transform.noiseCount)
        }
        func draw(_ noises: [GraphValue]) -> GraphValue? {
            numbers(network, weights, sigmas: sigmas, transform, conditions, noises)
        }
        let chosen = transform.table.flatMap { table in
            table.chooser?.chosen(from: noises, transform.encodedConditions(conditions), draw: draw) {
                table.quantities(
                    $0, conditions.count > 0 ? conditions * 0 - 1 : conditions, sigmaData: Float(network.sigmaData))
            }
        }
        guard let all = chosen ?? draw(noises) else { return nil }
        // The transform looks numbers up in tables, which a NaN must not reach.
        let areFinite = all.isFinite
        let finite = areFinite.choosing(all, else: 0)
        var values = transform.decoded(
            network.learntShades?.pictures(of: finite) ?? finite, conditions, sigmaData: Float(network.sigmaData))
        values = transform.mask?.completed(values, conditions) ?? values
        if let host {
            let whole = conditions.converted(toFloat64: values.isFloat64)
            values = (values / whole)[host.places].converted(toFloat64: false)
        } else {
            if let places = transform.cellPlaces {
                values = values[places.indices.sorted { places[$0] < places[$1] }]
            }
            values = values.converted(toFloat64: isFloat64 || needsFloat64.values)
        }
        var isRefused = areFinite.anyIsZero
        if transform.table?.hasGaps != true { isRefused = isRefused.atLeast(values.isFinite.anyIsZero) }
        if let mask = transform.mask {
            let flags = wide[mask.flags.places]
            let product = flags * (flags - 1)
            isRefused = isRefused.atLeast((product.isZero * product.isFinite).anyIsZero)
        }
        if case let missing = Set(transform.missingPlaces), !missing.isEmpty, host == nil {
            let gaps = constant((0..<values.count).map { missing.contains($0) ? Float.nan : 0 })
            values = values + gaps.converted(toFloat64: values.isFloat64)
        }
        status = isRefused
        if let check {
            isRefused = isRefused.atLeast(check.isRefused)
            status = isRefused.choosing(isRefused, else: check.isOutside * Float(Status.extrapolated.rawValue))
        }
        output = values
    }

    /// The numbers that the transform turns into an example. Our own networks start from white noise.
    private func numbers(
        _ network: NetworkConfiguration, _ weights: NetworkWeights, sigmas: [Float], _ transform: ArrayTransform,
        _ conditions: GraphValue, _ noises: [GraphValue]
    ) -> GraphValue? {
        let (denoiser, areClasses) = (Denoiser(network), network.labelCount > 0)
        let (form, encoded) = (StudentForm(denoiser, sigmas: sigmas), transform.encodedConditions(conditions))
        let first = noises[0]
        let drawn = transform.drawn(first, conditions, encoded: encoded)
        func noise(_ call: Int) -> GraphValue {
            drawn == nil ? noises[call] : noises[call][0..<transform.networkPlaces.count]
        }
        let known = denoiser.clusters?.oneHot(ofNoise: first) ?? drawn?.known ?? encoded
        func output(_ call: Int, _ input: GraphValue) -> GraphValue? {
            let level = form.calls[call].time
            // The C file of an `mlp` is faster than its trace.
            let mlp = areClasses ? nil : denoiser.backbone as? TimeConditionedMLP
            func own(_ input: GraphValue) -> GraphValue? {
                mlp?.output(input, noiseLevel: level, conditions: known, weights)
                    ?? traced(denoiser, input, noiseLevel: level, conditions: known, areClasses: areClasses, weights)
            }
            guard let entries = denoiser.classEntries else { return own(input) }
            return entries.output(for: input, form.calls[call], sigma: form.sigmas[call], network: own)
        }
        let made = form.written(times: { $1 * $0 }, plus: { $0 + $1 }, noise: noise, network: output) { _, examples in
            // Clipping alone would turn a NaN into a bound, and hide it from the status.
            let clipped =
                denoiser.studentRange.map { examples.atLeast($0.lowerBound).atMost($0.upperBound) + examples * 0 }
                ?? examples
            return encoded.flatMap { form.mask?.completed(clipped, $0) } ?? clipped
        }
        guard let made, let drawn else { return made }
        return [drawn.numbers * Float(network.sigmaData), made].joined()
    }
}

extension ClassEntries {
    /// p - share for the noisy entries `x`.
    private func excess(_ x: GraphValue, sigma: Float, output: GraphValue? = nil) -> GraphValue {
        let (lengths, gain) = (choices.places.map(\.count), height / (sigma * sigma))
        let offsets: [Float] = zip(logShares.elements, shares.elements).map { $0 + gain * height * $1 }
        let known = x * gain + offsets
        let logits = output.map { known + $0 } ?? known
        let weights = (logits - logits.reduced(.maximum, lengths: lengths)[lengths.owners]).exponential
        return weights / weights.reduced(.sum, lengths: lengths)[lengths.owners] - shares.elements
    }

    /// The output with which the formula of a `call` gives the denoised entries.
    fileprivate func output(
        for input: GraphValue, _ call: StudentForm.Call, sigma: Float, network: (GraphValue) -> GraphValue?
    ) -> GraphValue? {
        func replacing(in row: GraphValue, by entries: GraphValue) -> GraphValue {
            first == 0 ? entries : [row[0..<first], entries].joined()
        }
        let entries = first..<input.count
        let x = input[entries] / call.input
        return network(replacing(in: input, by: excess(x, sigma: sigma) * inputScales.elements)).map { own in
            let denoised = excess(x, sigma: sigma, output: own[entries]) * height
            return replacing(in: own, by: (denoised - x * call.skip) / call.output)
        }
    }
}

extension ArrayTransform {
    fileprivate func clearingHoles(_ conditions: GraphValue) -> GraphValue {
        guard let holeFlags, let known = mask?.known?.places else { return conditions }
        let cleared = (conditions[holeFlags] * -1).step.choosing(conditions[known], else: 0)
        let parts = [0..<known.lowerBound, known, known.upperBound..<conditions.count].filter { !$0.isEmpty }
        return parts.map { $0 == known ? cleared : conditions[$0] }.joined()
    }
}

extension EntryMask {
    fileprivate func completed(_ example: GraphValue, _ conditions: GraphValue) -> GraphValue {
        func entries(_ source: Source) -> GraphValue {
            conditions[(0..<example.count).map(source.place)].converted(toFloat64: example.isFloat64)
        }
        return entries(flags).isZero.choosing(entries(known ?? flags), else: example)
    }
}

extension Shades {
    fileprivate func pictures(of numbers: GraphValue) -> GraphValue {
        func shades(in piece: Piece) -> GraphValue {
            let (low, high) = (Float(piece.shades.lowerBound), Float(piece.shades.upperBound))
            let (start, width) = (Float(piece.numbers.lowerBound), piece.numbers.upperBound - piece.numbers.lowerBound)
            return ((numbers - start) * (width > 0 ? (high - low) / Float(width) : 0) + low).atLeast(low).atMost(high)
        }
        return zip(pieces, pieces.dropFirst()).reduce(shades(in: pieces[0])) { below, pair in
            let middle = Float((pair.0.numbers.upperBound + pair.1.numbers.lowerBound) / 2)
            return (numbers - middle).step.choosing(shades(in: pair.1), else: below)
        }
    }
}

extension ExampleClusters {
    /// Only the cluster that the signs spell has a 1 wherever they have one, and nowhere else.
    fileprivate func oneHot(ofNoise noise: GraphValue) -> GraphValue {
        let votes: [Float] = (0..<count).flatMap { cluster in (0..<bits).map { cluster >> $0 & 1 == 1 ? 1 : -1 } }
        let bias = (0..<count).map { 0.5 - Float($0.nonzeroBitCount) }
        return noise[0..<bits].step
            .linear(weight: Tensor(votes, Shape(count, bits)), bias: Tensor(bias, Shape(count))).step
    }
}

extension TimeConditionedMLP {
    /// The network's output for an array as operations that other programs do. All examples have the same noise level.
    /// `conditions` are their numbers; nil if the network knows none.
    fileprivate func output(
        _ x: GraphValue, noiseLevel: Float, conditions: GraphValue?, _ weights: NetworkWeights
    ) -> GraphValue {
        let named = Dictionary(uniqueKeysWithValues: weights.named.map { ($0.name, $0.value) })
        func layer(_ name: String, _ input: GraphValue) -> GraphValue {
            guard let weight = named["model.\(name).weight"] else { preconditionFailure("no layer \(name)") }
            return input.linear(weight: weight, bias: named["model.\(name).bias"])
        }
        var embedding = x.graph.constant(noiseEmbedding(noiseLevel, weights))
        if let conditions {
            // 1 for every example: the input that marks the numbers as known.
            let isKnown = conditions[0] * 0 + 1
            embedding = embedding + layer("map_numbers", [conditions, isKnown].joined())
        }
        embedding = embedding.silu
        var waves = [x]
        for frequency in frequencies {
            let angle = x * frequency
            waves += [angle.applying(.cosine), angle.applying(.sine)]
        }
        var stream = layer("input", waves.joined())
        for block in blockNames {
            let hidden = layer(block + ".linear0", stream.silu)
            let shifted = hidden + layer(block + ".affine", embedding)
            stream = stream + layer(block + ".linear1", shifted.silu)
        }
        let values = layer("output", stream.silu)
        guard hasSingleValues else { return values }
        let slope = x * layer("single.slope", embedding)
        let step = (slope + layer("single.shift", embedding)).applying(.logistic)
        let straight = x * layer("single.factor", embedding)
        return values + (straight + step * layer("single.height", embedding))
    }
}
