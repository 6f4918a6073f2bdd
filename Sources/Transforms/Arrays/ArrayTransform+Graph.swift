// The transform as operations that other programs do. Conditions are float64.
extension ArrayTransform {
    /// Returns the conditions with 1 in the place of those that cannot be used, and two numbers for the example: 1 if one cannot be
    /// used, and 1 if one lies outside the data. Otherwise these are 0. Nil if nothing is known about the examples.
    func checked(_ conditions: GraphValue) -> (conditions: GraphValue, isRefused: GraphValue, isOutside: GraphValue)? {
        let limits = conditionLimits
        if limits.isEmpty { return nil }
        func within(_ range: (ConditionLimits) -> ClosedRange<Double>) -> GraphValue {
            let low = conditions - limits.map { range($0).lowerBound }
            let high = conditions.graph.constant(float64: limits.map { range($0).upperBound }) - conditions
            return low.step * high.step
        }
        var areUsable = within(\.usable) * conditions.isFinite
        if limits.contains(where: { $0.words != nil }) {
            let areWhole = (conditions.floor - conditions).step
            let areClasses = conditions.graph.constant(float64: limits.map { $0.words == nil ? 0 : 1 })
            areUsable = areClasses.choosing(areUsable * areWhole, else: areUsable)
        }
        let areKnown = within(\.known)
        return (areUsable.choosing(conditions, else: 1), areUsable.anyIsZero, areKnown.anyIsZero)
    }

    /// ``encoded(conditions:)``; nil if nothing is known about the examples.
    func encodedConditions(_ row: GraphValue) -> GraphValue? {
        if conditionCount == 0 { return nil }
        var place = 0
        let columns = (0..<conditionCount).map { index in
            let column = (conditionColumns?[index].narrowed(row[index]).joined() ?? row[index]).converted(
                toFloat64: false)
            defer { place += column.count }
            return areLogarithms[place] ? column.logarithm : column
        }
        return (columns.joined() - conditions.means) / conditions.deviations
    }

    /// ``decoded(_:conditions:sigmaData:)``, but in the order of the detector.
    func decoded(_ row: GraphValue, _ conditions: GraphValue, sigmaData: Float) -> GraphValue {
        func energy() -> GraphValue { conditions[0].converted(toFloat64: false) }
        func numbers() -> GraphValue {
            let standard = row * values.deviations.map { $0 / sigmaData } + values.means
            return energyDependence?.original(standard, energy: energy()) ?? standard
        }
        func cut(_ value: GraphValue) -> GraphValue {
            threshold.map { (value - $0).step.choosing(value, else: 0) } ?? value
        }
        return switch scaling {
        case .unchanged(let levels): row.atLeast(levels.least).atMost(levels.most)
        case .table(let table): table.decoded(row, conditions, sigmaData: sigmaData)
        case .columns(let curves): curves.decoded(whitening?.restored(row) ?? row, sigmaData: sigmaData)
        case .linear: cut(numbers())
        case .logarithm(let floor): cut(numbers().exponentialMinus1 * floor)
        case .quantiles(let quantiles): quantiles.decoded(numbers(), energy: energy())
        case .shares(let parts): shares(parts).decoded(numbers(), energy: energy(), cut: cut)
        }
    }
}

extension GraphValue {
    var exponentialMinus1: Self { atMost(ArrayTransform.mostLogarithm).exponential - 1 }
}
