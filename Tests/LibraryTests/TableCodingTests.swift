import DMDDiffusion
import DMDFiles
import DMDLibrary
import DMDTensors
import DMDTestSupport
import DMDTransforms
import Foundation
import Testing

/// Rides whose columns depend on each other in all the ways that a table's coding finds.
private struct Rides {
    enum Column: Int, CaseIterable {
        case borough, zone, start, end, payment, tip, width, length, age, seats, drift, booked, fare
    }

    let fields: ArrayTransform.Fields
    let rows: [ArrayTransform.Row]

    /// The condition is a small or a large vehicle.
    init(zoneCount: Int = 300, count: Int = 3000) {
        var random = SplitMix(seed: 1)
        let words: [Column: [String]] = [
            .borough: (0..<5).map { "borough \($0)" }, .zone: (0..<zoneCount).map { "zone \($0)" },
            .payment: ["card", "cash"],
        ]
        fields = .init(
            values: Column.allCases.map {
                Field(
                    name: "\($0)", words: words[$0],
                    time: [.start, .end, .booked].contains($0) ? TimeForm(numpyType: "<M8[s]") : nil)
            }, conditions: [Field(name: "vehicle", words: ["small", "large"])])
        rows = (0..<count).map { row in
            func draw(_ range: ClosedRange<Int>) -> Double { Double(random.integer(in: range)) }
            let (zone, start, isCash, length, vehicle) = (
                row % zoneCount, 1.5e9 + 60 * draw(0...500_000), draw(0...1), draw(1...9000), draw(0...1)
            )
            let end = draw(0...9) == 0 ? .nan : start + 60 * draw(1...50)
            let (tip, width) = (isCash == 1 ? 0 : draw(1...900) / 100, draw(0...Int(length)) / 10)
            let (age, seats) = (draw(0...4) == 0 ? .nan : draw(18...90), draw(1...(vehicle == 0 ? 2 : 6)))
            let drift = (2 * draw(0...1) - 1) * (length + draw(1...500))
            let (booked, fare) = (
                draw(0...2) == 0 ? .nan : start - 60 * draw(1...600), pow(draw(0...Int(sqrt(length / 10))), 2)
            )
            return (
                [
                    Double(zone * 7 % 5), Double(zone), start, end, isCash, tip, width, length / 10, age, seats, drift,
                    booked, fare,
                ],
                [vehicle]
            )
        }
    }

    func transform() throws -> ArrayTransform {
        let learnt = try ArrayTransform(
            .table, sizes: [fields.values.count], fields: fields, sample: rows, whitening: 1)
        return try JSONDecoder().decode(ArrayTransform.self, from: Data(learnt.json.utf8))
    }

    /// The rows of a poor network: its numbers are shifted and too narrow, and its choices soft and biased towards the last pieces.
    func distorted(_ transform: ArrayTransform) throws -> [[Float]] {
        let shares = try #require(transform.table).layout.classShares
        let first = transform.width - shares.joined().count
        var random = SplitMix(seed: 2)
        return try transform.encoded(rows, sigmaData: 0.5).map { row in
            let entries = zip(shares, shares.map(\.count).consecutiveRanges).flatMap { shares, places in
                let weights = zip(places, shares).map { place, share in
                    let logit = 2 * (row[first + place] / 1.25 + share) + Float(random.integer(in: 0...2000)) / 1000
                    return exp(logit + (place == places.last ? 1.5 : 0))
                }
                return zip(weights, shares).map { 1.25 * ($0 / weights.reduce(0, +) - $1) }
            }
            return row[..<first].map { 0.8 * $0 + 0.1 } + entries
        }
    }

    func calibratedTransform() throws -> ArrayTransform {
        let plain = try transform()
        return plain.calibrated(
            to: Array(try distorted(plain).joined()), conditions: rows.map(\.conditions), sigmaData: 0.5)
    }

    /// The calibrated transform, with or without trees that were made by chance.
    func studentTransform(chooses: Bool) throws -> ArrayTransform {
        let calibrated = try calibratedTransform()
        guard chooses else { return calibrated }
        let real = calibrated.quantities(
            of: Array(try transform().encoded(rows, sigmaData: 0.5).joined()), sigmaData: 0.5)
        let (count, conditionWidth) = (real[0].count, calibrated.encoded(conditions: rows[0].conditions).count)
        var random = SplitMix(seed: 4)
        func number() -> Float { Float(random.integer(in: -1000...1000)) / 1000 }
        let chooser = RowChooser(candidates: 3, real: real, conditionWidth: conditionWidth) { _ in
            (0..<count * count).map { _ in number() }
        }
        let nodes = (0..<5 * TreeNode.count).map { place in
            var node = TreeNode()
            (node.feature, node.value) = (Int32(place % (2 * count + conditionWidth)), number())
            return node
        }
        return calibrated.with(chooser.with(nodes))
    }

    func expectRelations(in samples: [[Double]], _ name: String) {
        let wrong = zip(samples, rows).first { sample, row in
            func own(_ column: Column) -> Double { sample[column.rawValue] }
            let ride = own(.end) - own(.start)
            let holds: [Bool] = [
                Int(own(.borough)) == Int(own(.zone)) * 7 % 5, own(.start).remainder(dividingBy: 60) == 0,
                ride.isNaN || (0...3000).contains(ride), (own(.payment) == 1) == (own(.tip) == 0),
                own(.width) <= own(.length), own(.fare) <= own(.length), sqrt(own(.fare)).remainder(dividingBy: 1) == 0,
                !(own(.booked) > own(.start)),
                row.conditions[0] == 1 || own(.seats) <= 2, own(.age).isNaN || (18...90).contains(own(.age)),
            ]
            return holds.contains(false)
        }
        #expect(wrong == nil, "\(name)")
        #expect(
            samples.contains { $0[Column.age.rawValue].isNaN } && samples.contains { $0[Column.end.rawValue].isNaN },
            "\(name)")
    }
}

struct TableCodingTests {
    init() { useOneThread() }

    /// Networks round differently in each program, which can move a number across a step of its curve.
    private func differingShare(_ a: [[Double]], _ b: [[Double]]) -> Double {
        Double(zip(a.joined(), b.joined()).count { $0 != $1 && !($0.isNaN && $1.isNaN) }) / Double(b.joined().count)
    }

    @Test("The discriminator reads the values of a row's numbers, with a slope that leads to larger ones")
    func observed() throws {
        // The second column is the square of the first, which their ranks would hide.
        let rows = (1...2000).map { (number: Int) -> ArrayTransform.Row in
            let side = Double(number) / 7
            return ([side, side * side, Double(number % 2)], [])
        }
        let fields = ArrayTransform.Fields(
            values: [Field(name: "side"), Field(name: "area"), Field(name: "kind", words: ["a", "b"])], conditions: [])
        let transform = try ArrayTransform(.table, sizes: [3], fields: fields, sample: rows, whitening: 0.5)
        let (decoding, encoded) = (
            try #require(transform.decoding(sigmaData: 0.5)), try transform.encoded(rows, sigmaData: 0.5)
        )
        let sides = [400, 800, 1600].map { decoding(encoded[$0]).values[0] }
        #expect(abs((sides[2] - sides[1]) / (sides[1] - sides[0]) - 2) < 0.02, "\(sides)")
        let slope = decoding(encoded[800]).gradient([1, 0])
        let step = 0.1 / slope.reduce(0) { $0 + $1 * $1 }
        let moved = decoding(zip(encoded[800], slope).map { $0 + step * $1 }).values[0]
        #expect(abs(moved - sides[1] - 0.1) < 0.02 && slope[2...] == [0, 0], "\(moved), \(slope)")
    }

    @Test("Rows come back with their gaps, and the notes name what always holds")
    func thereAndBack() throws {
        let (rides, transform) = (Rides(), try Rides().transform())
        let back = zip(try transform.encoded(rides.rows, sigmaData: 0.5), rides.rows).map {
            transform.decoded($0, conditions: $1.conditions, sigmaData: 0.5)
        }
        // The whitening rounds, so a value at the very edge of its step can become its neighbour.
        #expect(transform.isIntact && differingShare(back, rides.rows.map(\.values)) < 1e-3)
        let notes = try #require(transform.table).notes(rides.fields)
        // Chance leaves a few rare pairs empty too, which follow these.
        #expect(
            notes[0].contains(
                "data, zone determines borough; end is never before start; start is never before booked; width never exceeds length; fare never exceeds length; "
                    + "some values never go together: vehicle with seats, payment with tip"))
        #expect(notes[1].contains("gaps in end, age"))
    }

    @Test("Rows that are decoded together are those that are decoded one by one")
    func together() throws {
        let (rides, transform) = (Rides(), try Rides().calibratedTransform())
        let (drawn, conditions) = (try rides.distorted(rides.transform()), rides.rows.map(\.conditions))
        let alone = zip(drawn, conditions).map { transform.decoded($0, conditions: $1, sigmaData: 0.5) }
        let all = transform.decoded(rows: Array(drawn.joined()), conditions: conditions, sigmaData: 0.5)
        #expect(all.count == alone.count && differingShare(all, alone) == 0)
        rides.expectRelations(in: all, "together")
    }

    @Test("A number whose size goes with another column is drawn as a sign and a size")
    func signs() throws {
        let (rides, transform) = (Rides(), try Rides().transform())
        var mirrored = rides.rows[0]
        mirrored.values[Rides.Column.drift.rawValue].negate()
        let both = try transform.encoded([rides.rows[0], mirrored], sigmaData: 0.5)
        let moved = zip(both[0], both[1]).enumerated().filter { abs($1.0 - $1.1) > 0.5 }.map(\.offset)
        #expect(moved.count == 2 && moved[0] + 1 == moved[1] && moved[0] > transform.width / 2)
    }

    @Test(
        "The calibration gives each column of a poor network the data's distribution",
        arguments: [Rides.Column.payment, .length, .age, .drift].map(\.rawValue))
    func calibration(column: Int) throws {
        let (rides, plain) = (Rides(), try Rides().transform())
        func kolmogorovDistance(_ transform: ArrayTransform) throws -> Double {
            let drawn = zip(try rides.distorted(plain), rides.rows).map {
                transform.decoded($0, conditions: $1.conditions, sigmaData: 0.5)[column]
            }
            let real = rides.rows.map(\.values[column])
            let gaps = real.prefix(100).map { limit in abs(drawn.count { $0 <= limit } - real.count { $0 <= limit }) }
            return Double(gaps.max() ?? 0) / Double(real.count)
        }
        #expect(try kolmogorovDistance(plain) > 0.05)
        #expect(try kolmogorovDistance(rides.calibratedTransform()) < 0.01)
    }

    @Test("The calibration restores the share of a class that a network without doubts draws too seldom")
    func sharpNetwork() throws {
        let rows = (0..<4000).map { [$0 < 500 ? 1 : 0, Double($0 * 37 % 1009)] }
        let plain = try transform(of: rows)
        let drawn = rows.indices.flatMap { row -> [Float] in
            let numbers = plain.encoded([row < 400 ? 1 : 0, rows[row][1]], conditions: [], number: row, sigmaData: 0.5)
            let bias = 0.04 + 0.02 * Float(row) / 4000
            return [numbers[0], numbers[1] + bias, numbers[2] - bias]
        }
        let none = rows.map { _ in [Double]() }
        let samples = plain.calibrated(to: drawn, conditions: none, sigmaData: 0.5)
            .decoded(rows: drawn, conditions: none, sigmaData: 0.5)
        // The rows that change are those with the highest probability, and the search ends within a few of them.
        #expect(samples[..<495].allSatisfy { $0[0] == 1 } && samples[505...].allSatisfy { $0[0] == 0 })
    }

    private func transform(of rows: [[Double]]) throws -> ArrayTransform {
        let fields = ArrayTransform.Fields(values: rows[0].indices.map { Field(name: "column \($0)") }, conditions: [])
        return try ArrayTransform(
            .table, sizes: [rows[0].count], fields: fields, sample: rows.map { ($0, []) }, whitening: 0)
    }

    @Test("A value is a class if it is far more frequent than its neighbours, and not if they are as frequent")
    func spikes() throws {
        let prices = (0..<6000).map { [Double($0 % 100 + 1)] }
        #expect(try transform(of: prices).table?.layout.classShares == [])
        let shares = try transform(of: prices + repeatElement([49], count: 190)).table?.layout.classShares
        #expect(shares == [[Float(250) / 6190, Float(5940) / 6190]])
    }

    @Test("A pair is excluded only if no row has it", arguments: [(0, 0.0), (1, 1.0)])
    func rarePairs(count: Int, expected: Double) throws {
        let pairs: [[Double]] = [[0, 0], [0, 0], [1, 0], [1, 1], [2, 0], [2, 1]]
        let rows: [[Double]] = (0..<20_000).map { pairs[$0 % 6] } + repeatElement([0, 1], count: count)
        let transform = try transform(of: rows)
        let numbers = transform.encoded([0, 1], conditions: [], number: 0, sigmaData: 0.5)
        #expect(transform.decoded(numbers, conditions: [], sigmaData: 0.5) == [0, expected])
    }

    @Test("Gaps, codes and exceptions outside the sample count, and shares are those of the training rows")
    func allRows() throws {
        let rows: [ArrayTransform.Row] = (0..<5000).map { row in
            let (level, isOdd) = (Double(row * 37 % 1009), (4000..<4100).contains(row))
            return (
                [isOdd ? .nan : level + 0.5, isOdd ? 7 : Double(row % 3), level, level + (row == 4500 ? -9 : 9)], []
            )
        }
        let fields = ArrayTransform.Fields(values: (0..<4).map { Field(name: "column \($0)") }, conditions: [])
        let layout = TableLayout.of(
            fields, sample: Array(rows[..<1000]), sampled: Set(0..<1000), heldOut: Set(0..<1000), fewestRows: 5
        ) { visit in rows.enumerated().forEach(visit) }
        #expect(layout.classShares[0] == [0.025, 0.975] && layout.classShares[1].count == 4)
        let transform = try ArrayTransform(.table, sizes: [4], fields: fields, sample: rows, layout: layout)
        let back = [4000, 4500].map {
            let numbers = transform.encoded(rows[$0].values, conditions: [], sigmaData: 0.5)
            return transform.decoded(numbers, conditions: [], sigmaData: 0.5)
        }
        #expect(back[0][0].isNaN && back[0][1] == 7 && back[1][3] < back[1][2])
    }

    @Test("No curve has the value of a single row, and an outlier leaves no trace")
    func singleRows() throws {
        var random = SplitMix(seed: 1)
        let values = (0..<3000).map { _ in Double(random.integer(in: 100_000_000...999_999_999)) } + [7e12]
        let fields = ArrayTransform.Fields(values: [Field(name: "x")], conditions: [])
        func drawn(fewestRows: Int) throws -> [Double] {
            let rows: [ArrayTransform.Row] = values.map { ([$0], []) }
            let transform = try ArrayTransform(
                .table, sizes: [1], fields: fields, sample: rows,
                layout: TableLayout(fields, rows: rows, fewestRows: fewestRows))
            // The ends of the curve's segments are among the numbers of its export.
            let folder = try TemporaryFolder()
            try Student(untrainedFor: transform).writeONNX(to: folder.path + "/x.onnx")
            let file = try Data(contentsOf: URL(filePath: folder.path + "/x.onnx"))
            let stored = file.withUnsafeBytes { bytes in
                Set((0..<bytes.count - 8).map { bytes.loadUnaligned(fromByteOffset: $0, as: UInt64.self) })
            }
            return values.filter { stored.contains($0.bitPattern) }
                + [transform.decoded([9], conditions: [], sigmaData: 1)[0]].filter { $0 > 1e9 }
        }
        #expect(try drawn(fewestRows: 1).count > 100 && drawn(fewestRows: 5) == [])
    }

    @Test("Normal numbers come back with a column's distribution, to a third of its chance error")
    func fineCurves() throws {
        let values = (0..<10_000).map { pow(Double($0) + 0.5, 2.5) }
        let transform = try transform(of: values.map { [$0] })
        for z in stride(from: -2.5, through: 2.5, by: 0.05) {
            let value = transform.decoded([Float(z)], conditions: [], sigmaData: 1)[0]
            #expect(abs(Double(values.count { $0 <= value }) / 10_000 - erfc(-z / sqrt(2)) / 2) < 0.0025)
        }
    }

    @Test("Ten times the classes need no wider network")
    func manyClasses() throws {
        let (few, many) = (try Rides().transform(), try Rides(zoneCount: 3000, count: 9000).transform())
        #expect(many.width <= few.width + 2 && few.width < 90)
    }

    // Of 4 candidates, m are above the mean, and one of these wins with the probability 3m / (3m + 4 - m). Its mean is 11.1 / 16.
    @Test("A candidate wins in proportion to the trees' odds, though all have one noise")
    func odds() throws {
        let noise = {
            RandomStream(seed: 5, purpose: .checkNoise).normal(Shape(4000, 1, 1, 4), step: $0, firstSample: 0)
        }
        let rows: [ArrayTransform.Row] = noise(1).reshaped(Shape(4000, 4)).rows.map { ($0.map(Double.init), []) }
        let fields = ArrayTransform.Fields(values: (0..<4).map { Field(name: "x\($0)") }, conditions: [])
        let plain = try ArrayTransform(.table, sizes: [4], fields: fields, sample: rows, whitening: 0)
        var tree = [TreeNode](repeating: TreeNode(), count: TreeNode.count)
        tree[TreeNode.count - 1].value = log(3)
        let chooser = RowChooser(candidates: 4, real: rows.map(\.values), conditionWidth: 0) { _ in
            Array(repeating: 0, count: 16)
        }
        let transform = try JSONDecoder().decode(
            ArrayTransform.self, from: Data(plain.with(chooser.with(tree)).json.utf8))
        let generate = transform.choosing(among: { $1(0) }, sigmaData: 1)
        let chosen = generate(Condition(labels: rows.map { _ in 0 }), noise).reshaped(Shape(4000, 4)).rows
        // Four standard errors.
        #expect(abs(Double(chosen.count { $0[0] > 0 }) / 4000 - 11.1 / 16) < 0.03)
        #expect(transform.isIntact && !plain.with(chooser).isIntact)
    }

    @Test("Trees that favour one end of a column leave its distribution as it is, and still choose by a relation")
    func balance() throws {
        func normal(_ draw: Int) -> Tensor {
            RandomStream(seed: 5, purpose: .checkNoise).normal(Shape(8000, 1, 1, 4), step: draw, firstSample: 0)
        }
        func values(_ rows: Tensor) -> [[Double]] { rows.reshaped(Shape(8000, 4)).rows.map { $0.map(Double.init) } }
        let (real, condition) = (values(normal(1)), Condition(labels: Array(repeating: 0, count: 8000)))
        let fields = ArrayTransform.Fields(values: (0..<4).map { Field(name: "x\($0)") }, conditions: [])
        let plain = try ArrayTransform(.table, sizes: [4], fields: fields, sample: real.map { ($0, []) }, whitening: 0)
        // The trees favour rows whose first two numbers are both above their means.
        var tree = [TreeNode](repeating: TreeNode(), count: TreeNode.count)
        (tree[3].feature, tree[TreeNode.count - 1].value) = (1, 2)
        let tilted = RowChooser(candidates: 2, real: real, conditionWidth: 0) { _ in Array(repeating: 0, count: 16) }
            .with(tree)
        let features = [normal(1), normal(2), tilted.reordered(normal(2), for: 1)].map {
            tilted.features(of: values($0), condition)
        }
        let shares = [tilted, tilted.balanced(real: features[0], drawn: Array(features[1...]))].map { chooser in
            let rows = values(plain.with(chooser).choosing(among: { $1(0) }, sigmaData: 1)(condition, normal))
            return [rows.count { $0[0] > 0 }, rows.count { $0[0] * $0[1] > 0 }].map { Double($0) / 8000 }
        }
        #expect(shares[0][0] > 0.57 && abs(shares[1][0] - 0.5) < 0.025 && shares[1][1] > 0.57, "\(shares)")
    }

    @Test(
        "No bin of the balancing trees singles out a few rows, also beside many equal values",
        arguments: [0, 99, 100, 101, 950])
    func bins(before ties: Int) {
        let values = (0..<3000).map { Float((ties..<ties + 900).contains($0) ? ties : $0) / 1000 }
        let borders = RowChooser.binBorders(of: values)
        let sizes = Dictionary(grouping: values) { x in borders.count { x >= $0 } }.values.map(\.count)
        #expect(borders == borders.sorted() && sizes.count >= 20 && sizes.allSatisfy { $0 >= 100 }, "\(sizes)")
    }

    @Test("Even an untrained student keeps the relations, in the library and as a C file", arguments: [false, true])
    func libraryAndC(chooses: Bool) throws {
        let (rides, folder) = (Rides(), try TemporaryFolder())
        let (student, conditions) = (
            try Student(untrainedFor: rides.studentTransform(chooses: chooses)),
            rides.rows.prefix(300).map(\.conditions)
        )
        let events = try student.events(conditions: conditions, seed: 3).values
        rides.expectRelations(in: events, "library")
        try student.writeC(to: folder.path + "/rides.c")
        let compiled = try CompiledStudent(folder.path + "/rides.c")
        let made = conditions.enumerated().map { compiled.generate($1, seed: 3, number: $0, count: events[0].count) }
        rides.expectRelations(in: made.map(\.values), "C")
        #expect(made.allSatisfy { $0.status == 0 } && differingShare(made.map(\.values), events) < 0.02)
    }

    @Test(
        "An ONNX model keeps them too", .enabled(if: ONNXRuntime.isThere, "needs ONNX Runtime in DMD2_PYTHON"),
        arguments: [false, true])
    func onnx(chooses: Bool) throws {
        let (rides, transform, folder) = (
            Rides(), try Rides().studentTransform(chooses: chooses), try TemporaryFolder()
        )
        let (student, conditions) = (try Student(untrainedFor: transform), rides.rows.prefix(300).map(\.conditions))
        try student.writeONNX(to: folder.path + "/rides.onnx")
        let noise = RandomStream(seed: 3, purpose: .evaluationNoise).normal(
            Shape(300, transform.width), step: 0, firstSample: 0)
        let inputs = [
            "conditions": conditions, "noise": (0..<300).map { noise.samples($0..<$0 + 1).elements.map(Double.init) },
        ]
        let outputs = try ONNXRuntime.outputs(of: [(folder.path + "/rides.onnx", inputs)])[0]
        let examples = try #require(outputs["examples"])
        rides.expectRelations(in: examples, "ONNX")
        #expect(outputs["status"] == examples.map { _ in [0] })
        #expect(differingShare(examples, try student.events(conditions: conditions, seed: 3).values) < 0.02)
    }
}
