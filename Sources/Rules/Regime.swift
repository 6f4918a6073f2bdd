package import DMDConfiguration
import DMDDiffusion
package import DMDModels
package import DMDTraining

/// A column of the table of rules: all that `--minutes` does in its own way for some runs.
package struct Regime: Sendable {
    /// What suits ten minutes on two cores. `Sizes` scales it to other budgets.
    package struct Workload: Sendable {
        /// The floating-point operations of one call for one example.
        package let callOperations: Double
        package let batch: Double
        package let leastMicrobatch: Int

        package init(callOperations: Double, batch: Double, leastMicrobatch: Int) {
            (self.callOperations, self.batch, self.leastMicrobatch) = (callOperations, batch, leastMicrobatch)
        }

        static let rows = Self(callOperations: 6e5, batch: 512, leastMicrobatch: 32)
        static let grids = Self(callOperations: 3.8e7, batch: 32, leastMicrobatch: 4)
    }

    private(set) var rules: [Rule] = []
    /// A type of network in place of those for rows and grids, and its sizes from the smallest, 0, upwards.
    package var network:
        (type: NetworkConfiguration.NetworkType, sized: @Sendable (NetworkConfiguration, Int) -> NetworkConfiguration)?
    package var ownWorkload: Workload?
    /// True if a `grid` has a quarter of the cells, and more channels in each. That suits shapes better than single numbers.
    package var hasCoarseCells = false
    /// A network with cheaper calls gets the batch of rows, because a smaller one would take less time than the optimiser.
    package var cheapCallOperations = 0.0
    /// A network with more weights than the data's numbers divided by this would learn them by heart.
    package var numbersPerWeight = 3.0
    /// The fraction of the training time. The student has the harder task, and a better teacher than it can follow is of no use.
    package var teacherShare = 0.15
    /// The fraction of the training time. Only a student of one call needs long to learn detail.
    package var imitationShare: @Sendable (RunConfiguration) -> Double = {
        $0.imitate.distance == .detail && $0.distil.studentSigmas.count == 1 ? 0.5 : 0.1
    }

    package func workload(isRow: Bool) -> Workload { ownWorkload ?? (isRow ? .rows : .grids) }

    /// This regime with further rules, which replace those for the same keys. Traps: if two of them have one key.
    package func with(_ own: [Rule], _ change: (inout Self) -> Void = { _ in }) -> Self {
        let keys = Set(own.map { $0.key as AnyKeyPath })
        precondition(keys.count == own.count, "Regime: a key has two rules")
        var regime = self
        regime.rules = rules.filter { !keys.contains($0.key) } + own
        change(&regime)
        return regime
    }
}

extension Regime {
    /// The column of a run with this kind of data.
    package init(of kind: any DataKind) {
        let run = kind.configuration
        let usual: Self = run.distil.readsResNet ? .features : .general
        let foreign: Self = run.hasCheapTeacherOfRows ? .foreignTeacherOfRows : .foreignTeacher
        self = run.network.isForeign ? foreign : (kind as? any KindWithRules)?.regime ?? usual
    }
}
