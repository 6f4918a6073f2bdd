import DMDConfiguration
import DMDDevices
import DMDDiffusion
import DMDForecasts
import DMDModels
import DMDRuns
import DMDTensors
import DMDTraining
import Testing

@Suite(
    "Memory of a device",
    .enabled(if: InstalledPlugin.cpu.isInstalled, "needs the plugin of scripts/install-device cpu"))
struct DeviceForecastTests {
    @Test("Each stage keeps its weights, averages and moments on the device, and needs more during a step")
    func memory() throws {
        var configuration = RunConfiguration(name: "by hand")
        configuration.network = NetworkConfiguration(
            resolution: 4, imageChannels: 1, classes: 2, channels: 16, channelMultipliers: [1],
            channelMultiplierEmbedding: 1, blocks: 1, attentionResolutions: [])
        (configuration.distil.batch, configuration.distil.microbatches) = (8, 4)
        (configuration.teacher.batch, configuration.teacher.microbatches) = (8, 4)
        // Without the discriminator's losses there are fewer programs to compile.
        (configuration.distil.ganWeight, configuration.distil.criticGanWeight) = (0, 0)
        #expect(try DeviceForecast(configuration, dataBytes: DataBytes()) == nil)

        configuration.launch.device = InstalledPlugin.cpu.path
        let forecast = try #require(try DeviceForecast(configuration, dataBytes: DataBytes()))
        #expect(forecast.device == "cpu")
        #expect(forecast.stages.map(\.name) == ["teacher", "distil"])
        let critic = CriticNetwork(Denoiser(configuration.network), configuration.distil)
        let network = Double(4 * critic.denoiser.layout.elementCount) / Double(1 << 20)
        let withHead = Double(4 * critic.layout.elementCount) / Double(1 << 20)
        #expect(forecast.stages[0].lasting_mebibytes == 4 * network)
        // The frozen teacher, the student with an average, and the critic without one.
        #expect(forecast.stages[1].lasting_mebibytes == 5 * network + 3 * withHead)
        for stage in forecast.stages { #expect(stage.peak_mebibytes > stage.lasting_mebibytes + 2 * network) }
        #expect(forecast.gpu_mebibytes == (forecast.stages.map(\.peak_mebibytes).max() ?? 0) / 0.9)
    }
}
