import DMDDiffusion
import DMDFiles
import DMDLibrary
import DMDModels
import DMDShowers
import DMDTensors
import DMDTestSupport
import DMDTransforms
import Foundation
import Glibc
import Testing

/// Students of arrays as files for other programs.
@Suite struct StudentFileTests {
    init() { useOneThread() }

    /// Two layers of cells.
    private static let mesh = Par04Mesh(layers: 2, angles: 3, radii: 4, widthMillimetres: 2.5)

    private struct Parts {
        let description: NetworkDescription
        let weights: NetworkWeights
        let transform: ArrayTransform
    }

    /// A student of showers. Its weights are random, so every layer has an effect.
    private static func student(
        _ kind: ArrayTransform.Kind, sigmas: [Double], conditionCount: Int = 1, isTransformer: Bool = false
    ) throws -> Parts {
        let energies = (0..<40).map { pow(10, Float($0 % 4 + 1)) }
        let showers = energies.enumerated().map { index, energy in
            (0..<24).map { Float((index * $0) % 7) / 100 * energy }
        }
        let transform = try ArrayTransform(
            kind, sizes: [24],
            detector: isTransformer && !kind.dividesEnergy
                ? nil : .init(parts: kind == .quantiles ? [16, 8] : [12, 12], rings: [4, 2]), examples: showers,
            conditions: energies.map { [Float](repeating: $0, count: conditionCount) })
        var network = NetworkConfiguration()
        (network.backbone, network.resolution, network.imageChannels) = (.mlp, 1, transform.width)
        (network.classes, network.conditional, network.numberCount) = (1, false, conditionCount)
        (network.channels, network.channelMultipliers, network.blocks) = (24, [1], 1)
        network.attentionResolutions = []
        if kind == .pixels { network.studentRange = [-0.6, 0.8] }
        if isTransformer {
            (network.backbone, network.channels, network.arraySizes, network.patch) = (.dit, 64, [4, 6], [1, 2])
            (network.periodicAxis, network.prediction, network.noiseSchedule) = (2, .flow, .flow)
        }
        return student(network, sigmas: sigmas, transform, deviation: isTransformer ? 0.07 : 0.2)
    }

    private static func student(
        _ network: NetworkConfiguration, sigmas: [Double], _ transform: ArrayTransform?, deviation: Float
    ) -> Parts {
        let weights = NetworkWeights(Denoiser(network).layout, seed: 1)
        for (index, weight) in weights.named.enumerated() {
            RandomStream(seed: 1, purpose: .initialWeights).normal(into: weight.value.buffer, step: 0, sample: index)
            for place in weight.value.buffer.indices { weight.value.buffer[place] *= deviation }
        }
        return Parts(
            description: NetworkDescription(network, studentSigmas: sigmas, transform: transform), weights: weights,
            transform: transform ?? ArrayTransform(picturesOf: network))
    }

    /// Students with convolutions, of the kinds that the rules choose. The showers have enough cells for Winograd's algorithm.
    private static func convolutionalStudents() throws -> [(name: String, parts: Parts, condition: [Float])] {
        func examples(_ count: Int) -> [[Float]] {
            (0..<60).map {
                RandomStream(seed: 2, purpose: .checkNoise).normal(Shape(1, count), step: 0, firstSample: $0).elements
            }
        }
        let conditions = (0..<60).map { [Float(300 + $0)] }
        var network = NetworkConfiguration(
            backbone: .grid, resolution: 6, imageChannels: 3, classes: 3, channelMultipliers: [1, 2],
            attentionResolutions: [])
        var students = [("pictures", student(network, sigmas: [2.5, 0.5], nil, deviation: 0.1), [Float(2)])]
        var clustered = network
        (clustered.classes, clustered.conditional, clustered.clusters) = (1, false, 16)
        clustered.spectrum = [[1, 0.3], [0.5, 0.1], [0.2]]
        students.append(("clusters", student(clustered, sigmas: [2.5, 0.5], nil, deviation: 0.1), []))
        clustered.shades = [[-1, -1], [-0.2, 0.5], [1, 1]]
        clustered.finisherUnit = 0.1
        students.append(("masks", student(clustered, sigmas: [2.5, 0.5], nil, deviation: 0.1), []))
        (network.resolution, network.classes, network.conditional, network.numberCount) = (1, 1, false, 1)
        for (name, sizes, patch) in [("series", [2, 37], [2, 4]), ("maps", [9, 13], [2, 2])] {
            let count = sizes.reduce(1, *)
            (network.arraySizes, network.patch, network.imageChannels) = (sizes, patch, count)
            let transform = try ArrayTransform(
                .linear, sizes: sizes, detector: nil, examples: examples(count), conditions: conditions)
            students.append((name, student(network, sigmas: [2.5], transform, deviation: 0.1), [330]))
        }
        let transform = try ArrayTransform(
            .quantiles, sizes: [448],
            detector: .init(parts: Array(repeating: 16, count: 28), rings: Array(repeating: 2, count: 28)),
            examples: examples(448).map { $0.map { $0 > 0 ? exp($0) : 0 } },
            conditions: conditions.map { $0 + [$0[0].truncatingRemainder(dividingBy: 3)] }, drawsLayers: true)
        (network.backbone, network.arraySizes, network.patch, network.channelMultipliers) = (
            .rings, [28, 8, 2], [], [1]
        )
        (network.imageChannels, network.numberCount, network.blocks, network.knowsAngles) = (
            448, transform.numberCount, 2, true
        )
        return students + [("rings", student(network, sigmas: [2.5, 0.5], transform, deviation: 0.1), [330, 1])]
    }

    @Test("Students with convolutions make the same examples as C files, and in ONNX Runtime if it is there")
    func convolutions() throws {
        let (folder, students) = (try TemporaryFolder(), try Self.convolutionalStudents())
        for (name, parts, _) in students {
            try Student(parts.description, parts.weights).writeC(to: "\(folder.path)/\(name).c")
            try Student(parts.description, parts.weights).writeONNX(to: "\(folder.path)/\(name).onnx")
        }
        let library = try Self.library(of: students.map(\.name), in: folder)
        defer { dlclose(library) }
        for (name, parts, condition) in students {
            let student = try Student(parts.description, parts.weights)
            let expected =
                parts.description.transform == nil
                ? try student.images(labels: [Int(condition.first ?? 0)], seed: 7).values
                : try student.examples(conditions: [condition], seed: 7)[0]
            let generate = unsafeBitCast(try #require(dlsym(library, name + "_generate")), to: Generator.self)
            var values = expected.map { _ in Float.nan }
            #expect(generate(condition, 7, 0, &values) == 0)
            #expect(condition.isEmpty || generate([-1, 1], 7, 0, &values) == 1)
            Self.expectEqual(values, expected, name + " in C")
            guard ONNXRuntime.isThere else { continue }
            var inputs = ["conditions": [condition.map(Double.init)]]
            for call in student.sigmas.indices {
                let noise = RandomStream(seed: 7, purpose: .evaluationNoise, draw: call).normal(
                    Shape(1, student.noiseCount), step: 0, firstSample: 0)
                inputs[call == 0 ? "noise" : "noise\(call)"] = [noise.elements.map(Double.init)]
            }
            let outputs = try ONNXRuntime.outputs(of: [("\(folder.path)/\(name).onnx", inputs)])[0]
            Self.expectEqual(try #require(outputs["examples"])[0].map { Float($0) }, expected, name + " in ONNX")
        }
    }

    private typealias Generator =
        @convention(c) (UnsafePointer<Float>, UInt64, UInt64, UnsafeMutablePointer<Float>) -> Int32

    /// Compiles C files into a library and opens it. Warnings are errors.
    private static func library(of names: [String], in folder: TemporaryFolder) throws -> UnsafeMutableRawPointer {
        let compiler = Process()
        compiler.executableURL = URL(filePath: "/usr/bin/env")
        compiler.arguments =
            ["cc", "-std=c99", "-O1", "-Wall", "-Wextra", "-pedantic", "-Werror", "-shared", "-fPIC"]
            + names.map { "\(folder.path)/\($0).c" } + ["-lm", "-o", folder.path + "/students.so"]
        try compiler.run()
        compiler.waitUntilExit()
        try #require(compiler.terminationStatus == 0)
        return try #require(dlopen(folder.path + "/students.so", RTLD_NOW))
    }

    /// The sums of layers are rounded in another order.
    private static func expectEqual(_ found: [Float], _ expected: [Float], _ name: String) {
        let size = expected.reduce(0) { max($0, abs($1)) }
        #expect(
            size > 0 && zip(found, expected).allSatisfy { abs($0 - $1) <= 1e-5 * size },
            "\(name): \(found) is not \(expected)")
    }

    private static let conditions: [[Float]] = [[10], [300], [10_000]]

    @Test("The C files compile without warnings into one library, which makes the student's examples")
    func cFile() throws {
        let folder = try TemporaryFolder()
        let others: [(String, ArrayTransform.Kind, Int)] = [
            ("free", .linear, 0), ("dit", .linear, 2), ("dit_free", .linear, 0), ("dit_quantiles", .quantiles, 1),
        ]
        let students = try
            (ArrayTransform.Kind.allCases.filter { $0 != .unchanged }.map { ($0.rawValue, $0, 1) } + others).map {
                name, kind, conditionCount in
                let parts = try Self.student(
                    kind, sigmas: kind == .log ? [2.5] : [2.5, 0.5], conditionCount: conditionCount,
                    isTransformer: name.hasPrefix("dit"))
                return (name: name, conditionCount, student: try Student(parts.description, parts.weights))
            }
        for (name, _, student) in students { try student.writeC(to: "\(folder.path)/\(name).c") }
        let library = try Self.library(of: students.map(\.name), in: folder)
        defer { dlclose(library) }
        for (name, conditionCount, student) in students {
            let generate = unsafeBitCast(try #require(dlsym(library, name + "_generate")), to: Generator.self)
            let conditions = Self.conditions.map { Array(($0 + $0).prefix(conditionCount)) }
            var values = [Float](repeating: .nan, count: 24)
            for (number, expected) in try student.examples(conditions: conditions, seed: 7).enumerated() {
                #expect(generate(conditions[number], 7, UInt64(number), &values) == 0)
                Self.expectEqual(values, expected, "\(name) \(number)")
            }
            let refused: Int32 = conditionCount == 0 ? 0 : 1
            #expect(generate([.nan, 1], 7, 0, &values) == refused && generate([0, 1], 7, 0, &values) == refused)
        }
    }

    @Test("The C file of a clipped student refuses an example that is not finite")
    func clippedOverflow() throws {
        let (folder, parts) = (try TemporaryFolder(), try Self.student(.pixels, sigmas: [2.5]))
        for weight in parts.weights.named {
            for place in weight.value.buffer.indices { weight.value.buffer[place] *= 1e15 }
        }
        try Student(parts.description, parts.weights).writeC(to: folder.path + "/clipped.c")
        let library = try Self.library(of: ["clipped"], in: folder)
        defer { dlclose(library) }
        let generate = unsafeBitCast(try #require(dlsym(library, "clipped_generate")), to: Generator.self)
        var values = [Float](repeating: 0, count: 24)
        #expect(generate([300], 7, 0, &values) == 1)
    }

    @Test("The macro for Par04 gives both meshes the student's cells, and the model's name before it is opened")
    func par04Macro() throws {
        let own = Par04Mesh(layers: 30, angles: 12, radii: 5, widthMillimetres: 9.3 - 4.65)
        let macro = own.macro(model: "student.onnx", noiseCount: 7, megaelectronvolts: 2500).split(separator: "\n").map(
            String.init)
        for mesh in ["mesh", "inference"] {
            for line in [
                "setNbOfZCells 30", "setNbOfPhiCells 12", "setNbOfRhoCells 5", "setSizeOfRhoCells 4.65 mm",
                "setSizeOfZCells 5.1 mm",
            ] { #expect(macro.filter { $0 == "/Par04/\(mesh)/\(line)" }.count == 1) }
        }
        #expect(macro.contains("/gun/energy 2.5 GeV"))
        let start = try #require(macro.firstIndex(of: "/run/initialize"))
        #expect(macro[..<start].allSatisfy { !$0.hasPrefix("/Par04/inference") })
        let name = try #require(macro.firstIndex(of: "/Par04/inference/setModelPathName student.onnx"))
        let opened = try #require(macro.firstIndex(of: "/Par04/inference/setInferenceLibrary ONNX"))
        #expect(start < name && name < opened)
        let deep = Par04Mesh(layers: 30, angles: 12, radii: 5, widthMillimetres: 1, depthMillimetres: 3.4)
        #expect(
            deep.macro(model: "a", noiseCount: 7, megaelectronvolts: 2500).contains(
                "/Par04/mesh/setSizeOfZCells 3.4 mm"))
    }

    @Test(
        "For Geant4's example Par04, a student reads one input and returns shares, the layer running fastest",
        .enabled(if: ONNXRuntime.isThere, "needs ONNX Runtime in DMD2_PYTHON"),
        arguments: [ArrayTransform.Kind.shares, .quantiles, .auto])
    func par04(kind: ArrayTransform.Kind) throws {
        let folder = try TemporaryFolder()
        let parts = try Self.student(kind, sigmas: [2.5, 0.5])
        try AtomicFile.write(
            Student(parts.description, parts.weights).onnxFile(about: [], for: Self.mesh.form),
            to: folder.path + "/par04.onnx")
        let examples = try Student(parts.description, parts.weights).examples(conditions: Self.conditions, seed: 7)
        let inputs = (Self.conditions + [[1e6]]).enumerated().map { number, conditions in
            let noise = (0..<2).flatMap { call in
                RandomStream(seed: 7, purpose: .evaluationNoise, draw: call)
                    .normal(Shape(1, parts.transform.width), step: 0, firstSample: number).elements
            }
            return (noise + [conditions[0] / 1_024_000, 0.5, 0, 1]).map(Double.init)
        }
        let outputs = try ONNXRuntime.outputs(of: [(folder.path + "/par04.onnx", ["input": inputs])])[0]
        #expect(outputs["status"] == [[0], [0], [0], [2]])
        for (number, example) in examples.enumerated() {
            let (energy, shares) = (
                Self.conditions[number][0], try #require(outputs["examples"])[number].map { Float($0) }
            )
            var expected: [Float] = []
            for radius in 0..<4 {
                for angle in 0..<3 {
                    for layer in 0..<2 { expected.append(example[layer * 12 + angle * 4 + radius] / energy) }
                }
            }
            Self.expectEqual(shares, expected, "shower \(number)")
        }
    }
}
