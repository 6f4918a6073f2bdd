import DMDFiles
import DMDModels
import DMDTransforms
import Foundation
import Testing

@Suite struct NetworkDescriptionTests {
    @Test("A file from before networks could read captions still describes its network")
    func olderFile() throws {
        let path = FileManager.default.temporaryDirectory.appending(path: "network-\(UUID())").path
        defer { try? FileManager.default.removeItem(atPath: path) }
        let network = """
            {"attentionResolutions":[4],"backbone":"adm","blocks":1,"channelMultiplierEmbedding":4,\
            "channelMultipliers":[1,4],"channels":16,"classes":10,"conditional":true,"imageChannels":1,\
            "noiseSchedule":"karras","numberCount":0,"prediction":"edm","resolution":8,"sigmaData":0.5}
            """
        _ = try SafetensorsFile.replace(path, by: [TensorView](), metadata: ["network": network])
        #expect(try NetworkDescription(SafetensorsFile(path: path)).network == NetworkConfiguration())
    }

    @Test("Files of the first version only have the run's configuration, which describes the network too")
    func configurationOnly() throws {
        let lines = """
            run.name: digits
            data.source: digits
            data.resolution: 8
            data.imageChannels: 1
            data.classes: 10
            network.type: ddpmpp
            network.conditional: true
            network.channels: 8
            network.channelMultipliers: [1, 2]
            network.channelMultiplierEmbedding: 4
            network.blocks: 1
            network.attentionResolutions: [4]
            network.sigmaData: 0.5
            network.prediction: edm
            network.noiseSchedule: karras
            distil.studentSigmas: [2.5, 0.8]

            """
        let path = FileManager.default.temporaryDirectory.appending(path: "network-\(UUID())").path
        defer { try? FileManager.default.removeItem(atPath: path) }
        for (role, sigmas) in [("teacher", nil), ("student", [2.5, 0.8])] {
            _ = try SafetensorsFile.replace(
                path, by: [TensorView](), metadata: ["configuration": lines, "role": role])
            let description = try NetworkDescription(SafetensorsFile(path: path))
            let network = NetworkConfiguration(backbone: .ddpmpp, channels: 8, channelMultipliers: [1, 2])
            #expect(description == NetworkDescription(network, studentSigmas: sigmas))
        }
    }
}
