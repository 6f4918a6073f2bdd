import DMDCoordination
import DMDKernels
package import DMDTensors
package import DMDTraining

/// What a stage keeps from step to step, and what its updates cost besides the passes. The stage tells it itself, so a new
/// network, average or moment is in all forecasts.
package struct StageNeeds: Sendable {
    /// A network that the stage trains.
    package struct Network: Sendable {
        /// The role, such as `student`.
        package let name: String
        package let layout: ParameterLayout
        /// Weights, moments and averages: each is a flat vector of this layout.
        package let vectorCount: Int
        /// Nil if its weights travel in float32.
        let rounding: WeightRounding?
        /// What an update of all weights reads and writes, after the gradient is summed.
        let updateByteCount: Int
    }

    package let name: String
    package let networks: [Network]
    /// The steps of the stage, and those between two checkpoints; 0 if it saves only at its end.
    let plannedSteps: Int, checkpointInterval: Int
    /// The networks, by index, that each kind of step updates.
    private let updated: [StepKind: [Int]]

    /// Takes a step of each optimiser, and so belongs into a ``DryRun``.
    package init(_ stage: any TrainingStage) {
        (name, plannedSteps, checkpointInterval) = (stage.name, stage.plannedSteps, stage.checkpointInterval)
        networks = stage.networks.map { network in
            let layout = network.optimizer.weights.layout
            let gradient = ParameterValues(Tensor(uninitialized: Shape(layout.elementCount)))
            let update = DryRun.calls {
                _ = network.optimizer.update(gradient: gradient, scale: 1, learningRate: 0, averageKeep: 0)
            }
            return Network(
                name: network.name, layout: layout, vectorCount: network.vectorCount,
                rounding: network.optimizer.rounding,
                updateByteCount: Int(update.sum { Double($0.byteCount) }))
        }
        updated = Dictionary(uniqueKeysWithValues: StepKind.allCases.map { ($0, stage.updates(of: $0)) })
    }

    /// The bytes of the tensors in one of its checkpoints.
    var checkpointByteCount: Int { 4 * networks.reduce(0) { $0 + $1.vectorCount * $1.layout.parameterCount } }

    /// How often so many steps of each kind update each network.
    func updates(_ steps: [StepKind: Double]) -> [(network: Network, count: Double)] {
        networks.enumerated().map { index, network in
            (network, steps.reduce(0.0) { $0 + (updated[$1.key, default: []].contains(index) ? $1.value : 0) })
        }
    }
}
