import DMDCommunication
import DMDConfiguration
import DMDCoordination
import DMDDiffusion
import DMDModels
import DMDRuns
import DMDTensors
import DMDTraining
import Testing

@testable import DMDForecasts
@testable import DMDTuning

/// A U-Net of 8 million weights on machines of 0.1 TFLOP/s.
struct ScaleBenchmarkTests {
    private static func configuration(sigmas: [Double] = [80]) -> RunConfiguration {
        var configuration = CycleBenchmark.standard
        (configuration.distil.batch, configuration.distil.microbatches) = (16, 8)
        (configuration.distil.ratio, configuration.distil.studentSigmas) = (3, sigmas)
        (configuration.teacher.microbatches, configuration.classifier.microbatches) = (8, 8)
        return configuration
    }

    private func figures(
        _ configuration: RunConfiguration, machines: Int, ranksPerNode: Int = 1, linkBytesPerSecond: Double
    ) throws -> (simulated: ScaleBenchmark.Row, planned: LaunchForecast.Row) {
        let rates = KernelBenchmark.Measurement(
            configuration, gigaflops: 100, gigabytesPerSecond: 50, sharedBy: ranksPerNode)
        let connection = Interconnect(
            ranksPerNode: ranksPerNode, linkBytesPerSecond: linkBytesPerSecond, latencySeconds: 3e-5,
            memoryBytesPerSecond: 50e9)
        let plan = try LaunchForecast(
            configuration, ranks: [machines * ranksPerNode], measured: rates, connection: connection, nodeCores: 64,
            nodeBytes: nil, data: DataForecast())
        let benchmark = try ScaleBenchmark(configuration, connection, measured: rates, cycles: 2)
        return (try benchmark.run(machines: machines), plan.launches[0])
    }

    @Test(
        "The plan has the time of the simulated steps, with a fast link and a slow one", arguments: [2e9, 5e7], [1, 2])
    func plan(linkBytesPerSecond: Double, ranksPerNode: Int) throws {
        let (simulated, planned) = try figures(
            Self.configuration(sigmas: [80, 5, 1, 0.3]), machines: 4, ranksPerNode: ranksPerNode,
            linkBytesPerSecond: linkBytesPerSecond)
        #expect(abs(planned.cycle_seconds / simulated.cycle_seconds - 1) < 0.1, "\(planned), \(simulated)")
    }

    /// Plan and simulation share their model of the link, so this figure comes from neither. To average a vector, each of m machines
    /// sends (m - 1) / m of its gradient, and then as much of the new weights, however many ranks it has.
    @Test("On a very slow link, a cycle takes the time of the bytes that it must send", arguments: [2, 4], [1, 2])
    func slowLink(machines: Int, ranksPerNode: Int) throws {
        let (configuration, bytesPerSecond) = (Self.configuration(), 1e4)
        let student = Denoiser(configuration.network)
        let weights = 3 * CriticNetwork(student, configuration.distil).layout.elementCount + student.layout.elementCount
        let bytes = Double(2 * 4 * weights * (machines - 1) / machines)
        let (simulated, planned) = try figures(
            configuration, machines: machines, ranksPerNode: ranksPerNode, linkBytesPerSecond: bytesPerSecond)
        // The link takes hours, and computing seconds. But the machines' parts are not quite equal, and the largest counts.
        #expect(abs(simulated.sent_gigabytes * 1e9 / bytes - 1) < 0.04, "\(simulated)")
        #expect(abs(simulated.cycle_seconds * bytesPerSecond / bytes - 1) < 0.05, "\(simulated)")
        #expect(abs(planned.cycle_seconds * bytesPerSecond / bytes - 1) < 0.05, "\(planned)")
    }

    @Test("A cycle takes far less than its passes and its transfers one after the other")
    func overlap() throws {
        let row = try figures(Self.configuration(), machines: 4, linkBytesPerSecond: 3e8).simulated
        let transferSeconds = row.sent_gigabytes / 0.3
        #expect(transferSeconds > 0.05 * row.cycle_seconds && row.lost_seconds < 0.4 * transferSeconds, "\(row)")
    }

    @Test("The buckets of a critic that knows the student's call leave as early as those of one that does not")
    func criticOfSeveralCalls() throws {
        let lost = try [true, false].map { knowsCall in
            var configuration = Self.configuration(sigmas: [80, 5])
            (configuration.distil.recipe, configuration.distil.microbatches) = (knowsCall ? .plain : .paper, 4)
            return try figures(configuration, machines: 2, linkBytesPerSecond: 1e7).simulated.lost_seconds
        }
        #expect(lost[0] < 1.1 * lost[1], "\(lost)")
    }

    @Test("A rank's tensors take the memory that the plan says, and less with more machines")
    func memory() throws {
        let configuration = Self.configuration()
        let work = StepWork(configuration)
        let taken = try [1, 8].map { machines in
            let forecast = MemoryForecast(configuration, work, ranks: machines, ranksPerNode: 1, dataBytes: DataBytes())
            let planned = forecast.networks.reduce(forecast.stepBytes) {
                $0 + forecast.bytes($1, .weights) + forecast.bytes($1, .gradients)
            }
            let taken = try figures(configuration, machines: machines, linkBytesPerSecond: 1e9).simulated.rank_mebibytes
            #expect(abs(Double(planned >> 20) / Double(taken) - 1) < 0.1, "\(planned >> 20), in truth \(taken)")
            return taken
        }
        // Seven eighths of five vectors of 31 MiB, and at least one buffer of the gradients.
        #expect(taken[0] - taken[1] > 135 + 31)
    }
}
