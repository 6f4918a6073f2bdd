import DMDCommunication
package import DMDConfiguration
import DMDCoordination
import DMDDevices
import DMDDiffusion
import DMDJobs
import DMDRuns
import DMDTensors
package import DMDTraining

/// The memory that a rank of a run needs on its device. Real training steps on a dry device count it, so it is right for any
/// network, loss and option.
package struct DeviceForecast: Encodable, Sendable {
    /// The needs of a stage.
    package struct Stage: Encodable, Sendable {
        package let name: String
        /// What stays there between two steps: weights, moving averages and the optimisers' moments.
        package let lasting_mebibytes: Double
        /// The most that is in use at one time.
        package let peak_mebibytes: Double
    }

    /// What the programs were compiled for.
    package let device: String
    package let stages: [Stage]
    /// The memory that a GPU must have, because the rank reserves only a part of it.
    package let gpu_mebibytes: Double
    /// The memory of a rank on its machine.
    package let rank_mebibytes: Int

    /// Compiles all programs of the training, which takes minutes for large networks. Nil if the run uses our own kernels.
    ///
    /// `dataBytes` is the size of the data set in memory. Throws a `DeviceError` if the plugin is missing.
    package init?(_ configuration: RunConfiguration, dataBytes: DataBytes) throws {
        guard let device = try configuration.launch.deviceChoice.openDry() else { return nil }
        rank_mebibytes = configuration.rankBytes(dataBytes: dataBytes) >> 20
        self.device = device.name
        let configuration = configuration.ofOneRank
        let training = CycleBenchmark(configuration, cycles: 1)
        var stages: [Stage] = []
        if !configuration.teacher.isGiven {
            stages.append(
                try Self.measure([.criticOnly], configuration) {
                    StageFactory(configuration, precision: configuration.precision).teacher(training.data.source)
                })
        }
        stages.append(try Self.measure([.criticAndStudent, .criticOnly], configuration) { try training.makeStage() })
        self.stages = stages
        gpu_mebibytes = (stages.map(\.peak_mebibytes).max() ?? 0) / configuration.launch.deviceMemoryShare
    }

    /// Takes steps of these kinds.
    private static func measure(
        _ steps: [StepKind], _ configuration: RunConfiguration, _ makeStage: () throws -> some TrainingStage
    ) throws -> Stage {
        let device = try configuration.launch.deviceChoice.openDry()
        var (name, lasting) = ("", 0)
        _ = try DryRun.calls {
            NetworkDevice.ofDryRun = device.map { NetworkDevice($0) }
            defer { NetworkDevice.ofDryRun = nil }
            let stage = try makeStage()
            let training = StageSteps(stage, configuration, SelfCommunicator())
            for (index, kind) in steps.enumerated() { _ = try training.take(index, kind) }
            (name, lasting) = (stage.name, device?.memory?.usedByteCount ?? 0)
        }
        let peak = device?.memory?.peakByteCount ?? 0
        return Stage(
            name: name, lasting_mebibytes: Double(lasting) / Double(1 << 20),
            peak_mebibytes: Double(peak) / Double(1 << 20))
    }
}

extension RunConfiguration {
    /// The training of rank 0 alone, with its microbatches.
    fileprivate var ofOneRank: RunConfiguration {
        var configuration = self
        func keepShare(_ batch: inout Int, _ microbatches: inout Int) {
            let (size, own) = (batch / microbatches, (microbatches + launch.ranks - 1) / launch.ranks)
            (batch, microbatches) = (size * own, own)
        }
        keepShare(&configuration.distil.batch, &configuration.distil.microbatches)
        keepShare(&configuration.teacher.batch, &configuration.teacher.microbatches)
        configuration.launch.ranks = 1
        return configuration
    }
}
