import DMDDevices
import DMDFiles
import DMDKernels
import DMDTensors
import DMDTestSupport
import Foundation
import Testing

@testable import DMDONNX

let ownFixtures = Bundle.module.bundleURL.appending(path: "Fixtures").path

/// The largest difference, as a share of the largest expected number or of `floor`. Infinite if there is a NaN.
func difference(_ found: [Float], _ expected: [Float], floor: Float = 1e-30) -> Float {
    guard found.count == expected.count, !found.contains(where: \.isNaN) else { return .infinity }
    return zip(found, expected).reduce(0) { max($0, abs($1.0 - $1.1)) } / expected.reduce(floor) { max($0, abs($1)) }
}

private struct Flag: SafetensorsElement {
    static let elementType = SafetensorsType.bool
    let byte: UInt8
}

/// A network that PyTorch has exported, with its output and gradients.
struct ONNXFixture {
    struct Description: Decodable {
        let tolerance: Float, gradientFloor: Float
        let frozen: [String], constants: [String]
    }

    let description: Description, tensors: SafetensorsFile
    let network: ONNXNetwork, weights: NetworkWeights

    /// Those in `DMD2_FIXTURES`, at any depth, or the project's own.
    static let folders =
        [ProcessInfo.processInfo.environment["DMD2_FIXTURES"], ownFixtures].compactMap(\.self).map { root in
            ((try? FileManager.default.subpathsOfDirectory(atPath: root)) ?? []).sorted().map { "\(root)/\($0)" }
                .filter { $0.hasSuffix("/model.onnx") }.map(\.parentFolder)
        }.first { !$0.isEmpty } ?? []

    init(_ folder: String) throws {
        description = try JSONDecoder().decode(
            Description.self, from: Data(contentsOf: URL(filePath: folder + "/expected.json")))
        tensors = try SafetensorsFile(path: folder + "/expected.safetensors")
        network = try ONNXNetwork(path: folder + "/model.onnx")
        weights = NetworkWeights(network.layout)
        network.read(into: weights)
    }

    var batch: Int { tensors.entries["output"]?.shape[0] ?? 0 }

    func numbers(_ name: String) throws -> [Float] {
        let entry = try #require(tensors.entries[name], "\(name)")
        if entry.type == .int64 { return try (tensors.values(name) as [Int64]).map { Float($0) } }
        if entry.type == .bool { return try (tensors.values(name) as [Flag]).map { Float($0.byte) } }
        return try tensors.values(name)
    }

    /// Some examples of several arrays, side by side.
    func rows(_ names: [String], _ members: [Int]) throws -> Tensor {
        let arrays = try names.map(numbers)
        let rows = members.flatMap { member in
            arrays.flatMap { $0.dropFirst(member * $0.count / batch).prefix($0.count / batch) }
        }
        return Tensor(rows, Shape(members.count, rows.count / members.count))
    }

    func inputs(_ members: [Int]) throws -> (x: Tensor, known: Variable) {
        let names = network.graph.inputs.map { "input." + $0.name }
        return (try rows([names[0]], members), Variable(try rows(Array(names[1...]), members)))
    }
}

@Suite struct ONNXFixtureTests {
    @Test(
        "An ONNX file gives PyTorch's output and gradients, fused or not", arguments: ONNXFixture.folders,
        [true, false])
    func gradients(folder: String, fuses: Bool) throws { try compare(folder, fuses: fuses, on: nil) }

    @Test(
        "So does an ONNX file on XLA's plugin for CPUs",
        .enabled(if: InstalledPlugin.cpu.isInstalled, "needs the plugin of scripts/install-device cpu"),
        arguments: comparesAllFixturesOnDevice ? ONNXFixture.folders : ["\(ownFixtures)/onnx/cross-attention"])
    func gradientsOnDevice(folder: String) throws {
        try compare(folder, fuses: true, on: NetworkDevice(Device(plugin: InstalledPlugin.cpu.path)))
    }

    private func compare(_ folder: String, fuses: Bool, on device: NetworkDevice?) throws {
        let fixture = try ONNXFixture(folder)
        fixture.weights.device = device
        let (network, limits, all) = (fixture.network, fixture.description, Array(0..<fixture.batch))
        let (tape, sums, inputs) = (Tape(), NetworkWeights(network.layout), try fixture.inputs(all))
        let x = tape.input(inputs.x)
        let weights = BoundWeights.tracked(fixture.weights, on: tape, gradient: sums.values)
        let y = weights.compute("all", [x, inputs.known]) { network($0[0], known: $0[1], [.output], $1, fuses: fuses) }[
            0]
        tape.backward([(y, try fixture.rows(["cotangent"], all))])
        var found = ["output": y.value, "gradient.input." + network.noisy.name: try #require(x.slot?.gradient)]
        for (index, entry) in network.layout.entries.enumerated()
        where network.marksParameters || !limits.constants.contains(entry.nameInGraph) {
            found["gradient.parameter." + entry.nameInGraph] = sums[index]
        }
        let missing = fixture.tensors.entries.keys.filter { $0.hasPrefix("gradient.") && found[$0] == nil }
        #expect(Set(missing).subtracting(limits.frozen.map { "gradient.parameter." + $0 }) == [])
        let errors = try found.map { name, tensor in
            (
                difference(
                    tensor.elements, try fixture.numbers(name),
                    floor: name.contains(".parameter.") ? limits.gradientFloor : 0), name
            )
        }
        let worst = try #require(errors.max(by: <))
        #expect(worst.0 <= limits.tolerance, "\(worst.1)")
        if fuses, device == nil {
            print(
                "ONNX fixture \(URL(filePath: folder).lastPathComponent): \(found.count) tensors differ by at most \(worst.0)"
            )
        }
    }

    @Test("Outputs and features of an ONNX network do not depend on the batch", arguments: ONNXFixture.folders)
    func batches(folder: String) throws {
        let fixture = try ONNXFixture(folder)
        let features = try [[1], [0, 1, 0, 0, 1]].map { members in
            let (x, known) = try fixture.inputs(members)
            let results = fixture.network(Variable(x), known: known, [.feature, .output], .frozen(fixture.weights))
            #expect(
                try difference(results[1].value.elements, fixture.rows(["output"], members).elements)
                    < fixture.description.tolerance)
            return Array(results[0].value.elements.suffix(fixture.network.featureWidth))
        }
        #expect(difference(features[0], features[1]) < 1e-4 && Set(features[0]).count > 2)
    }

    @Test("The copy of an ONNX file has its hash, its parameters and its classes", arguments: ONNXFixture.folders)
    func copy(folder: String) throws {
        let network = try ONNXFixture(folder).network
        let copy = try ONNXNetwork(Graph(Data(network.file)) { _ in Data() })
        #expect(
            copy.sha256 == network.sha256 && copy.layout == network.layout && copy.classCounts == network.classCounts)
    }

    @Test("A volume that is padded differently along its axes still uses our convolution of planes")
    func unequalPadding() throws {
        let fixture = try ONNXFixture("\(ownFixtures)/onnx/cylinder-3d")
        let (x, known) = try fixture.inputs([0, 1])
        let calls = DryRun.calls {
            _ = fixture.network(Variable(x), known: known, [.output], .frozen(NetworkWeights(fixture.network.layout)))
        }
        #expect(calls.keys.contains { if case .convolution(_, let shape, _) = $0 { shape.kernel == 3 } else { false } })
    }

    @Test("Layers that an ONNX file has in pieces run as our fused kernels", arguments: ["unet2d", "monai-3d", "dit"])
    func fusion(name: String) throws {
        let fixture = try ONNXFixture("\(ownFixtures)/onnx/\(name)")
        let (x, known) = try fixture.inputs([0, 1])
        let calls = [true, false].map { fuses in
            DryRun.calls {
                _ = fixture.network(
                    Variable(x), known: known, [.output], .frozen(NetworkWeights(fixture.network.layout)), fuses: fuses)
            }
        }
        let bytes = calls.map { $0.reduce(0) { $0 + ($1.key.kernel == .strided ? $1.key.byteCount * $1.value : 0) } }
        #expect(calls[0].keys.contains { $0.kernel == .attentionForward })
        #expect(Double(bytes[0]) < (name == "unet2d" ? 0.25 : 0.75) * Double(bytes[1]))
    }
}
