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
        guard network.backbone == .mlp || network.backbone.family.readsArrays, !network.isForeign else { return nil }
        self.init()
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
        let noise = { (call: Int, graph: inout Self) in
            input.map { graph.part($0, call * transform.noiseCount..<(call + 1) * transform.noiseCount) }
                ?? graph.input(call == 0 ? "noise" : "noise\(call)", count: transform.noiseCount)
        }
        guard let all = numbers(network, weights, sigmas: sigmas, transform, conditions, noise) else { return nil }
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

    /// The numbers that the transform turns into an example. Our own networks start from white noise, and are not clipped.
    private mutating func numbers(
        _ network: NetworkConfiguration, _ weights: NetworkWeights, sigmas: [Float], _ transform: ArrayTransform,
        _ conditions: Value, _ allNoise: (_ call: Int, inout Self) -> Value
    ) -> Value? {
        let (denoiser, areClasses) = (Denoiser(network), network.labelCount > 0)
        let (form, encoded) = (StudentForm(denoiser, sigmas: sigmas), transform.encodedConditions(conditions, &self))
        let first = allNoise(0, &self)
        let drawn = transform.drawn(first, conditions, encoded: encoded, &self)
        func noise(_ call: Int) -> Value {
            let all = call == 0 ? first : allNoise(call, &self)
            return drawn == nil ? all : part(all, 0..<transform.networkPlaces.count)
        }
        func output(_ call: Int, _ input: Value) -> Value? {
            let (level, known) = (form.calls[call].time, drawn?.known ?? encoded)
            // The files of an `mlp` keep the bytes that released versions wrote.
            let mlp = areClasses ? nil : denoiser.backbone as? TimeConditionedMLP
            return mlp?.output(input, noiseLevel: level, conditions: known, weights, &self)
                ?? traced(denoiser, input, noiseLevel: level, conditions: known, areClasses: areClasses, weights)
        }
        let made = form.written(
            times: { self(.multiply, $1, $0) }, plus: { self(.add, $0, $1) }, noise: noise, network: output,
            clipped: { $1 })
        guard let made, let drawn else { return made }
        return joined([self(.multiply, drawn.numbers, Float(network.sigmaData)), made])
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
