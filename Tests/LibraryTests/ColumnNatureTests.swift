import DMDDiffusion
import DMDFiles
import DMDLibrary
import DMDModels
import DMDTensors
import DMDTestSupport
import DMDTransforms
import Foundation
import Testing

/// A seeded table with a few columns of each kind that people have.
private struct RandomTable {
    enum Kind: CaseIterable {
        case constant, counts, codes, largeWhole, signed, positive, negative, bounded, tiny, huge, magnitudes, heavy
        case time, mostlyEmpty, signedAndEmpty, saturated, marked, classes, cents, narrowSteps
    }

    let kinds: [Kind]
    let fields: ArrayTransform.Fields
    let rows: [ArrayTransform.Row]
    let sizes: [Int]

    /// With `isMap`, the values are the places of a map, and no classes.
    init(seed: UInt64, isMap: Bool = false) {
        var random = SplitMix(seed: seed)
        let count = [7, 60, 500, 3000][random.integer(in: 0...3)]
        let usable = Kind.allCases.filter { !isMap || $0 != .classes }
        let width = isMap ? 6 : random.integer(in: 1...8)
        kinds = (0..<width).map { usable[(Int(seed) + 5 * $0) % usable.count] }
        let known = (0..<random.integer(in: 0...3)).map { _ in
            Kind.allCases[random.integer(in: 0...Kind.allCases.count - 1)]
        }
        let columns = (kinds + known).map { kind in (0..<count).map { _ in Self.draw(kind, &random) } }
        let all = (kinds + known).enumerated().map {
            Field(name: "\($1)\($0)", words: $1 == .classes ? ["a", "b", "c"] : nil)
        }
        sizes = isMap ? [2, 3] : [width]
        fields = .init(
            values: isMap ? [Field(name: "map", sizes: sizes)] : Array(all[..<width]), conditions: Array(all[width...]))
        rows = (0..<count).map { row in (columns[..<width].map { $0[row] }, columns[width...].map { $0[row] }) }
    }

    private static func draw(_ kind: Kind, _ random: inout SplitMix) -> Double {
        let (u, v) = (Double.random(in: 1e-9..<1, using: &random), Double.random(in: 0..<1, using: &random))
        let normal = (-2 * log(u)).squareRoot() * cos(2 * .pi * v)
        return switch kind {
        case .constant: -7.3
        case .counts: (-40 * log(u)).rounded()
        case .codes: [-11, 11, 22, 2212, 1_000_020_040][Int(5 * u * v)]
        case .largeWhole: (4e9 + 1e4 * normal).rounded()
        case .signed: 3 * normal
        case .positive: -20 * log(u)
        case .negative: log(u)
        case .bounded: 2 + u
        case .tiny: pow(10, -50 + 4 * u)
        case .huge: pow(10, 40 + 5 * u)
        case .magnitudes: pow(10, -100 + 200 * u)
        case .heavy: tan(.pi * (u - 0.5))
        case .time: 1.7e9 + 60 * u
        case .mostlyEmpty: v < 0.95 ? 0 : 5 - log(u)
        case .signedAndEmpty: Double.random(in: 0..<1, using: &random) < 0.7 ? 0 : normal
        case .saturated: min(1.5, normal)
        case .marked: v < 0.1 ? 1e30 : u
        case .cents: (-3000 * log(u)).rounded() / 100
        case .narrowSteps: Double(Float((60 * normal).rounded() / 200))
        case .classes: (3 * u * v).rounded(.down)
        }
    }

    /// Learns from four rows in five, as a run does.
    func transform(_ kind: ArrayTransform.Kind = .auto) throws -> ArrayTransform {
        try ArrayTransform(
            kind, sizes: sizes, fields: fields, sample: rows.indices.filter { $0 % 5 != 2 }.map { rows[$0] },
            count: rows.count, layout: kind == .table ? TableLayout(fields, rows: rows) : nil
        ) { _, visit in rows.forEach(visit) }
    }

    /// Expects that samples have only what each column can have. `narrow` rounds a number of the data as the samples are rounded.
    func expectNature(of samples: [[Double]], _ name: String, isRow: Bool = true, narrow: (Double) -> Double = { $0 }) {
        for (column, kind) in kinds.enumerated() {
            let data = rows.map { narrow($0.values[column]) }
            let (least, most, seen) = (data.min() ?? 0, data.max() ?? 0, Set(data))
            let nearest = data.map(abs).filter { $0 > 0 }.min() ?? .infinity
            let (areWhole, areMany) = (data.allSatisfy { $0 == $0.rounded() }, rows.count >= 500)
            let steps: Double = [.cents: 100, .narrowSteps: 200][kind] ?? 0
            let wrong = samples.map { $0[column] }.first { value in
                !(least...most).contains(value) || areWhole && value != value.rounded()
                    || abs(value * steps - (value * steps).rounded()) > 0.01
                    || isRow && areMany && [.codes, .classes].contains(kind) && !seen.contains(value)
                    || kind == .mostlyEmpty && value != 0 && value < nearest
            }
            #expect(wrong == nil, "\(name), column \(column), \(kind): \(least)...\(most)")
        }
    }

}

extension Student {
    /// Its weights are random, so that its numbers go far beyond those of a trained one.
    init(untrainedFor transform: ArrayTransform) throws {
        var network = NetworkConfiguration()
        (network.backbone, network.resolution, network.imageChannels) = (.mlp, 1, transform.width)
        (network.classes, network.conditional, network.numberCount) = (1, false, transform.numberCount)
        (network.channels, network.channelMultipliers, network.blocks, network.attentionResolutions) = (16, [1], 1, [])
        network.classShares = transform.table?.layout.classShares
        let weights = NetworkWeights(Denoiser(network).layout, seed: 1)
        for (index, weight) in weights.named.enumerated() {
            RandomStream(seed: 1, purpose: .initialWeights).normal(into: weight.value.buffer, step: 0, sample: index)
            for place in weight.value.buffer.indices { weight.value.buffer[place] *= 0.25 }
        }
        try self.init(NetworkDescription(network, studentSigmas: [2.5], transform: transform), weights)
    }
}

/// Each column keeps its nature, on the way to the networks and in all that a student is exported as.
struct ColumnNatureTests {
    init() { useOneThread() }

    @Test(
        "There and back gives the data", arguments: [(ArrayTransform.Kind.auto, false), (.auto, true), (.table, false)])
    func thereAndBack(kind: ArrayTransform.Kind, isMap: Bool) throws {
        for seed in 0..<UInt64(72) {
            let table = RandomTable(seed: seed, isMap: isMap)
            let transform = try JSONDecoder().decode(ArrayTransform.self, from: Data(table.transform(kind).json.utf8))
            #expect(
                transform.fits(
                    width: transform.table?.layout.width ?? table.kinds.count,
                    numberCount: ArrayTransform.numberCount(of: table.fields.conditions)))
            let encoded = try transform.encoded(table.rows, sigmaData: 0.5)
            let back = zip(encoded, table.rows).map { transform.decoded($0, conditions: $1.conditions, sigmaData: 0.5) }
            for (column, kind) in table.kinds.enumerated() {
                // float32 has 7 digits, of which a steep part of a curve takes up to 3.
                let (absolute, relative): (Double, Double) =
                    switch kind {
                    case .constant, .counts, .largeWhole, .classes, .cents: (0, 0)
                    case .narrowSteps: (0, 1e-7)
                    case .codes: (0, isMap ? 1e-5 : 0)
                    case .tiny, .huge: (0, 1e-3)
                    // In a map, the lowest hundredth is below the floor of the logarithm.
                    case .magnitudes: (0, isMap ? 5e-2 : 1e-3)
                    case .time: (1e-3, 0)
                    default: (1e-4, 1e-4)
                    }
                let pairs: [(Double, Double)] = zip(back, table.rows).map { ($0[column], $1.values[column]) }
                let wrong = pairs.first { back, value in
                    let tolerance: Double = value == 0 ? 0 : absolute + relative * abs(value)
                    return !(abs(back - value) <= tolerance)
                }
                #expect(wrong == nil, "seed \(seed), \(kind), \(table.rows.count) rows")
            }
            #expect(
                table.rows.allSatisfy { transform.encoded(conditions: $0.conditions).allSatisfy { abs($0) < 100 } },
                "seed \(seed)")
        }
    }

    @Test(
        "Without a word, linear and log change no number either: they refuse what they would lose",
        arguments: [ArrayTransform.Kind.linear, .log])
    func otherTransforms(kind: ArrayTransform.Kind) throws {
        var refused = 0
        for seed in 0..<UInt64(36) {
            let table = RandomTable(seed: seed)
            let transform = try table.transform(kind)
            let noise = RandomStream(seed: seed, purpose: .checkNoise).normal(
                Shape(200, transform.width), step: 0, firstSample: 0)
            table.expectNature(
                of: (0..<200).map {
                    transform.decoded(noise.samples($0..<$0 + 1).elements, conditions: [], sigmaData: 0.3)
                }, "seed \(seed)")
            do throws(ArrayFault) { _ = try transform.encoded(table.rows, sigmaData: 0.5) } catch {
                guard case .lost = error.problem, case .value(let column) = error.place else { throw error }
                #expect([.marked, .magnitudes, .codes].contains(table.kinds[column]), "seed \(seed)")
                refused += 1
            }
        }
        #expect(kind == .log || refused > 0)
    }

    @Test("Ranks make each column standard normal, so that plain noise has its zeros, its classes and its tails")
    func ranks() throws {
        let tables = (0..<UInt64(120)).map { RandomTable(seed: $0) }.filter { $0.rows.count == 3000 }
        #expect(Set(tables.flatMap(\.kinds)).count == RandomTable.Kind.allCases.count)
        for table in tables {
            let transform = try table.transform()
            let noise = RandomStream(seed: 1, purpose: .checkNoise).normal(
                Shape(3000, transform.width), step: 0, firstSample: 0)
            let made = (0..<3000).map {
                transform.decoded(noise.samples($0..<$0 + 1).elements, conditions: [], sigmaData: 1)
            }
            let encoded = try transform.encoded(table.rows, sigmaData: 1)
            for (column, kind) in table.kinds.enumerated() {
                let (data, own) = (table.rows.map { $0.values[column] }.sorted(), made.map { $0[column] })
                // Chance moves a share of 3,000 by up to 0.03, and the curves are within 0.016.
                for limit in [30, 600, 1500, 2400, 2970].map({ data[$0] }) {
                    #expect(abs(own.count { $0 <= limit } - data.count { $0 <= limit }) < 130, "\(kind) at \(limit)")
                }
                #expect(abs(encoded.reduce(0) { $0 + $1[column] * $1[column] } / 3000 - 1) < 0.12, "\(kind)")
            }
        }
    }

    private static let exportedSeeds = 0..<UInt64(RandomTable.Kind.allCases.count), sampleCount = 200

    private func conditions(of table: RandomTable) -> [[Double]] {
        (0..<Self.sampleCount).map { table.rows[$0 % table.rows.count].conditions }
    }

    /// Networks round differently in each program, which can move a number across a step of its curve.
    private func expectSame(_ found: [[Double]], _ expected: [[Double]], _ name: String) {
        let differing = zip(found.joined(), expected.joined()).count { !(abs($0 - $1) <= 1e-2 * abs($1) + 1e-4) }
        #expect(
            found.count == expected.count && 100 * differing <= expected.joined().count, "\(name): \(differing) differ")
    }

    @Test("No sample of the library or of a C file leaves a column's nature", arguments: [false, true])
    func libraryAndC(isTable: Bool) throws {
        let folder = try TemporaryFolder()
        var narrowCount = 0
        for seed in Self.exportedSeeds {
            let table = RandomTable(seed: seed, isMap: seed % 6 == 5)
            try Student(untrainedFor: table.transform(isTable && table.sizes.count == 1 ? .table : .auto)).write(
                to: folder.path + "/student.safetensors")
            let student = try Student(contentsOf: folder.path + "/student.safetensors")
            let (conditions, width, isRow) = (conditions(of: table), table.kinds.count, table.sizes.count == 1)
            let events = try student.events(conditions: conditions, seed: 3)
            table.expectNature(of: events.values, "library, seed \(seed)", isRow: isRow)
            #expect(events.extrapolated.isEmpty)
            try student.writeC(to: folder.path + "/table\(seed).c")
            let compiled = try CompiledStudent(folder.path + "/table\(seed).c")
            let made = conditions.enumerated().map { compiled.generate($1, seed: 3, number: $0, count: width) }
            #expect(made.allSatisfy { $0.status == 0 }, "seed \(seed)")
            table.expectNature(of: made.map(\.values), "C, seed \(seed)", isRow: isRow)
            expectSame(made.map(\.values), events.values, "C, seed \(seed)")

            let floats = conditions.map { $0.map { Float($0) } }
            let narrow = floats.enumerated().map { compiled.generate($1, seed: 3, number: $0, count: width) }
            #expect(narrow.allSatisfy { $0.status == (student.needsDouble ? 3 : 0) }, "seed \(seed)")
            #expect(student.needsDouble || Set(table.kinds).isDisjoint(with: [.tiny, .huge, .time, .largeWhole]))
            #expect((try? student.examples(conditions: floats)) == nil ? student.needsDouble : !student.needsDouble)
            guard !student.needsDouble else { continue }
            narrowCount += 1
            table.expectNature(of: narrow.map { $0.values.map(Double.init) }, "float, seed \(seed)", isRow: isRow) {
                Double(Float($0))
            }
        }
        #expect(narrowCount > 0)
    }

    @Test(
        "No sample of an ONNX model leaves a column's nature",
        .enabled(if: ONNXRuntime.isThere, "needs ONNX Runtime in DMD2_PYTHON"))
    func onnx() throws {
        let folder = try TemporaryFolder()
        let tables = Self.exportedSeeds.map { RandomTable(seed: $0, isMap: $0 % 6 == 5) }
        let transforms = try tables.map { try $0.transform() }
        let students = try transforms.map(Student.init(untrainedFor:))
        let outputs = try ONNXRuntime.outputs(
            of: tables.enumerated().map { index, table in
                try students[index].writeONNX(to: folder.path + "/\(index).onnx")
                let noise = RandomStream(seed: 3, purpose: .evaluationNoise).normal(
                    Shape(Self.sampleCount, table.kinds.count), step: 0, firstSample: 0)
                let rows = (0..<Self.sampleCount).map { noise.samples($0..<$0 + 1).elements.map(Double.init) }
                return (folder.path + "/\(index).onnx", ["conditions": conditions(of: table), "noise": rows])
            })
        for (index, table) in tables.enumerated() {
            let (examples, isWide) = (try #require(outputs[index]["examples"]), transforms[index].needsFloat64.values)
            #expect(outputs[index]["status"] == examples.map { _ in [0] }, "seed \(index)")
            table.expectNature(of: examples, "ONNX, seed \(index)", isRow: table.sizes.count == 1) {
                isWide ? $0 : Double(Float($0))
            }
            expectSame(
                examples, try students[index].events(conditions: conditions(of: table), seed: 3).values,
                "ONNX, seed \(index)")
        }
    }
}

/// Every form of a student tells its caller about conditions that the data do not have.
struct ConditionLimitTests {
    init() { useOneThread() }

    /// An energy from 1003 to 99000, an angle from -1 to 1, a depth from -5 to 0, and a class; each with its status.
    private static let cases: [(conditions: [Double], status: Int32)] = [
        ([1000, -1, 0, 0], 0), ([100_000, 1.04, -5, 2], 0), ([20, 0, -1, 1], 2), ([0, 0, -1, 1], 2),
        ([2e5, 0, -1, 1], 2),
        ([5000, -1.2, -1, 1], 2), ([-5000, 0, -1, 1], 1), ([5000, 0, 1, 1], 1), ([5000, 0, -1, 3], 1),
        ([5000, 0, -1, 0.5], 1), ([5000, .nan, -1, 1], 1), ([.infinity, 0, -1, 1], 1),
    ]

    private static func student() throws -> Student {
        let names = ["energy */", "angle /*", "depth \\", "particle ??/"]
        let fields = names.enumerated().map { Field(name: $1, words: $0 == 3 ? ["e\n-", "gamma", "mu"] : nil) }
        let rows = (0...100).map { row -> ArrayTransform.Row in
            let share = Double(row) / 100
            return ([share], [1003 + 97_997 * share, 2 * share - 1, -5 * share, Double(row % 3)])
        }
        return try Student(
            untrainedFor:
                ArrayTransform(
                    .auto, sizes: [], fields: .init(values: [Field(name: "x")], conditions: fields), sample: rows))
    }

    @Test("The library refuses other signs and unknown classes, and names the rows outside the range")
    func library() throws {
        let student = try Self.student()
        #expect(student.conditionColumns.map(\.range) == [1003...99_000, -1...1, -5...0, 0...2])
        #expect(student.columns.map(\.name) == ["x"] && student.conditionColumns[3].words?.count == 3)
        for (conditions, status) in Self.cases {
            let events = try? student.events(conditions: [[5000, 0, -1, 0], conditions])
            #expect(events?.extrapolated == [[], nil, [1]][Int(status)], "\(conditions)")
        }
    }

    @Test("A C file returns the status, and names of the data stay in its comment")
    func cFile() throws {
        let folder = try TemporaryFolder()
        try Self.student().writeC(to: folder.path + "/limits.c")
        let compiled = try CompiledStudent(folder.path + "/limits.c")
        for (conditions, status) in Self.cases {
            let made = compiled.generate(conditions.map { Float($0) }, seed: 1, number: 0, count: 1)
            #expect(made.status == status && made.values[0].isNaN == (status == 1), "\(conditions)")
        }
    }

    @Test("An ONNX model returns the status", .enabled(if: ONNXRuntime.isThere, "needs ONNX Runtime in DMD2_PYTHON"))
    func onnx() throws {
        let folder = try TemporaryFolder()
        try Self.student().writeONNX(to: folder.path + "/limits.onnx")
        let inputs = ["conditions": Self.cases.map(\.conditions), "noise": Self.cases.map { _ in [0.5] }]
        let outputs = try ONNXRuntime.outputs(of: [(folder.path + "/limits.onnx", inputs)])[0]
        #expect(outputs["status"] == Self.cases.map { [Double($0.status)] })
        #expect(outputs["examples"]?.map(\.[0].isNaN) == Self.cases.map { $0.status == 1 })
    }
}
