// The transform as operations that other programs do. Conditions are float64.
extension ArrayTransform {
    /// Returns the conditions with 1 in the place of those that cannot be used, and two numbers for the example: 1 if one cannot be
    /// used, and 1 if one lies outside the data. Otherwise these are 0. Nil if nothing is known about the examples.
    func checked(
        _ conditions: StudentGraph.Value, _ graph: inout StudentGraph
    ) -> (conditions: StudentGraph.Value, isRefused: StudentGraph.Value, isOutside: StudentGraph.Value)? {
        let limits = conditionLimits
        if limits.isEmpty { return nil }
        func within(_ range: (ConditionLimits) -> ClosedRange<Double>) -> StudentGraph.Value {
            let low = graph(.subtract, conditions, graph.constant(float64: limits.map { range($0).lowerBound }))
            let high = graph(.subtract, graph.constant(float64: limits.map { range($0).upperBound }), conditions)
            return graph(.multiply, graph(.step, low), graph(.step, high))
        }
        var areUsable = graph(.multiply, within(\.usable), graph(.isFinite, conditions))
        if limits.contains(where: { $0.words != nil }) {
            let areWhole = graph(.step, graph(.subtract, graph(.floor, conditions), conditions))
            let areClasses = graph.constant(float64: limits.map { $0.words == nil ? 0 : 1 })
            areUsable = graph.chosen(areClasses, graph(.multiply, areUsable, areWhole), areUsable)
        }
        let areKnown = within(\.known)
        return (
            graph.chosen(areUsable, conditions, graph.constant(float64: [1])), graph.anyIsZero(areUsable),
            graph.anyIsZero(areKnown)
        )
    }

    /// ``encoded(conditions:)``; nil if nothing is known about the examples.
    func encodedConditions(_ row: StudentGraph.Value, _ graph: inout StudentGraph) -> StudentGraph.Value? {
        if conditionCount == 0 { return nil }
        var place = 0
        let columns = (0..<conditionCount).map { index in
            let own = graph.part(row, index..<index + 1)
            let column = conditionColumns?[index].narrowed(own, &graph) ?? graph.converted(own, toFloat64: false)
            defer { place += column.count }
            return areLogarithms[place] ? graph(.logarithm, column) : column
        }
        let centred = graph(.subtract, graph.joined(columns), graph.constant(conditions.means))
        return graph(.divide, centred, graph.constant(conditions.deviations))
    }

    /// ``decoded(_:conditions:sigmaData:)``, but in the order of the detector.
    func decoded(
        _ row: StudentGraph.Value, _ conditions: StudentGraph.Value, sigmaData: Float, _ graph: inout StudentGraph
    ) -> StudentGraph.Value {
        if let bounds { return graph(.minimum, graph(.maximum, row, bounds.least), bounds.most) }
        if case .columns(let curves) = scaling {
            return curves.decoded(whitening?.restored(row, &graph) ?? row, sigmaData: sigmaData, &graph)
        }
        func energy(_ graph: inout StudentGraph) -> StudentGraph.Value {
            graph.converted(graph.part(conditions, 0..<1), toFloat64: false)
        }
        let scaled = graph(.multiply, row, graph.constant(values.deviations.map { $0 / sigmaData }))
        let standard = graph(.add, scaled, graph.constant(values.means))
        let numbers = energyDependence?.original(standard, energy: energy(&graph), &graph) ?? standard
        func cut(_ value: StudentGraph.Value, _ graph: inout StudentGraph) -> StudentGraph.Value {
            threshold.map { graph.zeroBelow($0, value) } ?? value
        }
        switch scaling {
        case .columns: preconditionFailure("ArrayTransform: curves work in float64")
        case .linear, .unchanged: return cut(numbers, &graph)
        case .logarithm(let floor):
            return cut(graph(.multiply, graph.exponentialMinus1(numbers), graph.constant(floor)), &graph)
        case .quantiles(let quantiles): return quantiles.decoded(numbers, energy: energy(&graph), &graph)
        case .shares(let parts):
            return EnergyShares(parts: parts, hasRoots: energyDependence != nil).decoded(
                numbers, energy: energy, cut: cut, &graph)
        }
    }
}

extension StudentGraph {
    mutating func exponentialMinus1(_ value: Value) -> Value {
        self(.subtract, self(.exponential, self(.minimum, value, ArrayTransform.mostLogarithm)), 1)
    }
}
