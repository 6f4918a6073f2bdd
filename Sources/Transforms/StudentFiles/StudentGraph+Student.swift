import DMDDiffusion
package import DMDModels
package import DMDTensors

extension StudentGraph {
    /// Describes a student. Returns nil if its network is one of the published U-Nets or transformers.
    ///
    /// The inputs are `conditions`, in the units of the data, and `noise` with numbers of the standard normal
    /// distribution. Each further call of the student has one more, `noise1` and so on. For Geant4's example Par04, all
    /// are one input, as ``Par04Mesh`` says.
    ///
    /// Conditions and examples are float32, unless the data need float64 or `isFloat64` asks for it.
    package init?(
        _ network: NetworkConfiguration, _ weights: NetworkWeights, sigmas: [Float], _ transform: ArrayTransform,
        isFloat64: Bool = false, for mesh: Par04Mesh? = nil
    ) {
        guard network.backbone == .mlp || network.backbone.family.readsArrays else { return nil }
        self.init()
        let denoiser = Denoiser(network)
        let noiseCount = sigmas.count * transform.noiseCount
        let input = mesh.map { _ in self.input("input", count: noiseCount + Par04Mesh.conditionCount) }
        let needsFloat64 = transform.needsFloat64
        let given =
            input.map {
                self(.multiply, part($0, noiseCount..<noiseCount + 1), constant(Par04Mesh.largestEnergy))
            }
            ?? self.input(
                "conditions", count: transform.conditionCount, isFloat64: isFloat64 || needsFloat64.conditions)
        let wide = given.count > 0 ? converted(given, toFloat64: true) : given
        let check = transform.checked(wide, &self)
        let conditions = check?.conditions ?? wide
        var known = transform.encodedConditions(conditions, &self)
        var examples: Value?, drawn: Value?
        for (call, sigma) in sigmas.enumerated() {
            var noise =
                input.map { part($0, call * transform.noiseCount..<(call + 1) * transform.noiseCount) }
                ?? self.input(call == 0 ? "noise" : "noise\(call)", count: transform.noiseCount)
            if let quantiles = transform.layerQuantiles, let given = known {
                let made = transform.networkPlaces.count
                if call == 0 {
                    let first = part(noise, made..<transform.noiseCount)
                    let energy = converted(part(conditions, 0..<1), toFloat64: false)
                    let others = given.count > 1 ? part(given, 1..<given.count) : nil
                    drawn = quantiles.drawn(
                        chosen(self(.isFinite, first), first, constant(0)), energy: energy, others: others, &self)
                    known = drawn.map { joined([given, quantiles.layerNumbers($0, energy: energy, &self)]) }
                }
                noise = part(noise, 0..<made)
            }
            let scaled = self(.multiply, noise, call == 0 ? denoiser.preconditioning.start(sigma) : sigma)
            let x = examples.map { self(.add, $0, scaled) } ?? scaled
            guard let denoised = denoised(x, sigma, known, network, weights) else { return nil }
            examples = denoised
        }
        guard let made = examples else { return nil }
        let all = drawn.map { joined([self(.multiply, $0, Float(network.sigmaData)), made]) } ?? made
        // The transform looks numbers up in tables, which a NaN must not reach.
        let areFinite = self(.isFinite, all)
        var values = transform.decoded(
            chosen(areFinite, all, constant(0)), conditions, sigmaData: Float(network.sigmaData), &self)
        if let mesh {
            let energy = converted(conditions, toFloat64: values.isFloat64)
            values = converted(picked(self(.divide, values, energy), mesh.places), toFloat64: false)
        } else {
            if let places = transform.cellPlaces {
                values = picked(values, places.indices.sorted { places[$0] < places[$1] })
            }
            values = converted(values, toFloat64: isFloat64 || needsFloat64.values)
        }
        var isRefused = self(.maximum, anyIsZero(areFinite), anyIsZero(self(.isFinite, values)))
        status = isRefused
        if let check {
            isRefused = self(.maximum, isRefused, check.isRefused)
            status = chosen(isRefused, isRefused, self(.multiply, check.isOutside, Float(Status.extrapolated.rawValue)))
        }
        output = values
    }

    /// D(x; s) = c_skip x + c_out F(c_in x; c_noise), see ``Preconditioning``.
    private mutating func denoised(
        _ x: Value, _ sigma: Float, _ conditions: Value?, _ network: NetworkConfiguration, _ weights: NetworkWeights
    ) -> Value? {
        let (denoiser, areClasses) = (Denoiser(network), network.labelCount > 0)
        let preconditioning = denoiser.preconditioning
        let input = self(.multiply, x, constant(preconditioning.input(sigma)))
        let noiseLevel = preconditioning.conditioning(sigma)
        // The files of an `mlp` keep the bytes that released versions wrote.
        let mlp = areClasses ? nil : denoiser.backbone as? TimeConditionedMLP
        guard
            let output = mlp?.output(input, noiseLevel: noiseLevel, conditions: conditions, weights, &self)
                ?? traced(
                    denoiser, input, noiseLevel: noiseLevel, conditions: conditions, areClasses: areClasses, weights)
        else { return nil }
        return self(
            .add, self(.multiply, x, constant(preconditioning.skip(sigma))),
            self(.multiply, output, constant(preconditioning.output(sigma))))
    }
}

extension TimeConditionedMLP {
    /// The network's output for an array as operations that other programs do. All examples have the same noise level.
    /// `conditions` are their numbers; nil if the network knows none.
    fileprivate func output(
        _ x: StudentGraph.Value, noiseLevel: Float, conditions: StudentGraph.Value?, _ weights: NetworkWeights,
        _ graph: inout StudentGraph
    ) -> StudentGraph.Value {
        let named = Dictionary(uniqueKeysWithValues: weights.named.map { ($0.name, $0.value) })
        func layer(_ name: String, _ input: StudentGraph.Value, _ graph: inout StudentGraph) -> StudentGraph.Value {
            guard let weight = named["model.\(name).weight"] else { preconditionFailure("no layer \(name)") }
            return graph.linear(input, weight: weight, bias: named["model.\(name).bias"])
        }
        var embedding = graph.constant(noiseEmbedding(noiseLevel, weights))
        if let conditions {
            // 1 for every example: the input that marks the numbers as known.
            let first = graph.part(conditions, 0..<1)
            let isKnown = graph(.add, graph(.multiply, first, graph.constant(0)), graph.constant(1))
            embedding = graph(.add, embedding, layer("map_numbers", graph.joined([conditions, isKnown]), &graph))
        }
        embedding = graph.silu(embedding)
        var waves = [x]
        for frequency in frequencies {
            let angle = graph(.multiply, x, graph.constant(frequency))
            waves += [graph(.cosine, angle), graph(.sine, angle)]
        }
        var stream = layer("input", graph.joined(waves), &graph)
        for block in blockNames {
            let hidden = layer(block + ".linear0", graph.silu(stream), &graph)
            let shifted = graph(.add, hidden, layer(block + ".affine", embedding, &graph))
            stream = graph(.add, stream, layer(block + ".linear1", graph.silu(shifted), &graph))
        }
        let values = layer("output", graph.silu(stream), &graph)
        guard frequencies.isEmpty else { return values }
        let slope = graph(.multiply, x, layer("single.slope", embedding, &graph))
        let step = graph(.logistic, graph(.add, slope, layer("single.shift", embedding, &graph)))
        let straight = graph(.multiply, x, layer("single.factor", embedding, &graph))
        return graph(
            .add, values, graph(.add, straight, graph(.multiply, step, layer("single.height", embedding, &graph))))
    }
}
