package import DMDCommunication
package import DMDConfiguration
import DMDCoordination
import DMDDiffusion
import DMDJobs
package import DMDRuns
import DMDTraining

/// The memory and the speed of a configuration's launches, for several numbers of ranks.
package struct LaunchForecast: Encodable, Sendable {
    /// One launch.
    package struct Row: Encodable, Sendable {
        package let ranks: Int
        package let nodes: Int
        /// The microbatches of the rank that has the most.
        package let microbatches: Int
        package let rank_mebibytes: Int
        /// The memory of the machine that has the most ranks.
        package let node_mebibytes: Int
        package let fits: Bool
        /// False if the ranks of a machine have more threads than it has cores. Then threads wait for each other.
        package let fits_cores: Bool
        /// A cycle of the distillation: RATIO critic updates and one student update.
        package let cycle_seconds: Double
        /// Its parts: forward and backward passes with the packing of weights, optimisers, and the sums between
        /// ranks that no pass hides.
        package let passes_seconds: Double
        package let update_seconds: Double
        package let reduction_seconds: Double
        /// The time of one rank, divided by the number of these ranks and by their time.
        package let efficiency: Double
        /// The images that the critic trains on in a second.
        package let images_per_second: Double
        /// An update of the teacher, in its own training.
        package let teacher_step_seconds: Double
        /// All of the distillation and of the teacher's training.
        package let distil_hours: Double
        package let teacher_hours: Double
        /// All stages of the run, in order, and their sum.
        package let stages: [Stage]
        package let run_seconds: Double
    }

    package struct Stage: Encodable, Sendable { package let stage: String, seconds: Double }

    /// The memory of one rank for one network and use, in the launch with the fewest ranks.
    package struct Part: Encodable, Sendable {
        package let network: String
        package let use: String
        package let mebibytes: Double
    }

    package let batch: Int
    package let microbatches: Int
    package let threads: Int
    package let reduction: String
    package let ranks_per_node: Int
    package let node_cores: Int
    /// The memory of a machine for its ranks; 0 if it is unknown.
    package let node_memory_mebibytes: Int
    package let launches: [Row]
    package let memory: [Part]

    /// Forecasts a launch for each number in `ranks`. None may be larger than the configured number of microbatches.
    ///
    /// `measured` has the speeds of the kernels at this configuration's shapes, with the images of a microbatch and the
    /// threads of a rank. The speed of the memory in `connection` bounds the sum of those of a machine's ranks.
    /// `nodeCores` are the cores of a machine. `nodeBytes` is its memory, or nil if that is unknown.
    /// Throws: `CommandFailure` if a kernel is missing among the measured ones.
    package init(
        _ configuration: RunConfiguration, ranks: [Int], measured: KernelBenchmark.Measurement,
        connection: Interconnect, nodeCores: Int, nodeBytes: Int?, data: DataForecast
    ) throws(CommandFailure) {
        let (settings, work) = (configuration.distil, StepWork(configuration))
        let times = try RunTimes(configuration, work, measured, connection, nodeCores: nodeCores, ranks: ranks)
        func cycle(_ ranks: Int) -> RunTimes.Step {
            times.distillation(studentUpdates: 1, criticUpdates: settings.ratio.typical, ranks: ranks)
        }
        let aloneSeconds = cycle(1).seconds
        launches = ranks.map { count in
            let cycle = cycle(count)
            let pace = times.pace(ranks: count, data)
            let stages = RunStage.allCases.filter(StagePlan(configuration).contains).map {
                Stage(stage: $0.rawValue, seconds: pace.seconds(of: $0, configuration))
            }
            func hours(_ stage: RunStage) -> Double { pace.seconds(of: stage, configuration) / 3600 }
            let rankBytes = MemoryForecast(
                configuration, work, ranks: count, ranksPerNode: connection.ranksPerNode, dataBytes: data.bytes
            ).total
            let together = min(count, connection.ranksPerNode)
            let microbatches = (settings.microbatches + count - 1) / count
            return Row(
                ranks: count, nodes: (count + connection.ranksPerNode - 1) / connection.ranksPerNode,
                microbatches: microbatches, rank_mebibytes: rankBytes >> 20,
                node_mebibytes: together * rankBytes >> 20,
                fits: nodeBytes.map { together * rankBytes <= $0 } ?? true,
                fits_cores: together * measured.threads <= nodeCores, cycle_seconds: cycle.seconds,
                passes_seconds: cycle.passes, update_seconds: cycle.updates, reduction_seconds: cycle.reductions,
                efficiency: aloneSeconds / cycle.seconds / Double(count),
                images_per_second: Double(settings.ratio.typical * settings.batch) / cycle.seconds,
                teacher_step_seconds: max(0, pace.teacher - Pace.updateSeconds),
                distil_hours: hours(.distil), teacher_hours: hours(.teacher), stages: stages,
                run_seconds: stages.reduce(0) { $0 + $1.seconds })
        }
        let memory = MemoryForecast(
            configuration, work, ranks: ranks.min() ?? 1, ranksPerNode: connection.ranksPerNode, dataBytes: data.bytes)
        func part(_ network: String, _ use: String, _ bytes: Int) -> Part {
            Part(network: network, use: use, mebibytes: Double(bytes) / Double(1 << 20))
        }
        self.memory =
            memory.networks.flatMap { network in
                MemoryForecast.Use.allCases.map { part(network, $0.rawValue, memory.bytes(network, $0)) }
            } + [
                part("", "activations, packed weights", memory.stepBytes),
                part("", "other stages", memory.otherStageBytes + memory.verdictBytes),
                part("", "data", memory.dataBytes),
                part("", "program", MemoryForecast.programBytes),
            ] + (memory.preparationBytes > 0 ? [part("", "more to prepare the data", memory.preparationBytes)] : [])
        (batch, microbatches) = (settings.batch, settings.microbatches)
        threads = measured.threads
        reduction = configuration.launch.reduction.rawValue
        ranks_per_node = connection.ranksPerNode
        node_cores = nodeCores
        node_memory_mebibytes = (nodeBytes ?? 0) >> 20
    }
}
