import DMDFiles
import DMDLibrary
import DMDTensors
import DMDTestSupport
import DMDTransforms
import Foundation
import Testing

/// A chain of times and a chain of numbers in ascending order, with random calendars, zones, gaps, open ends and conditions.
private struct RandomTable {
    enum Calendar: CaseIterable {
        case seconds, milliseconds, days, tradingDays, mondays, officeHours, nightShifts, monthStarts, season

        func has(_ seconds: Double) -> Bool {
            var (moment, parts) = (Int(seconds.rounded(.down)), tm())
            gmtime_r(&moment, &parts)
            let (isDay, isWorkday) = (fmod(seconds, 86_400) == 0, (1...5).contains(parts.tm_wday))
            return switch self {
            case .seconds: seconds == seconds.rounded()
            case .milliseconds: abs((seconds * 1000).remainder(dividingBy: 1)) < 0.01
            case .days: isDay
            case .tradingDays: isDay && isWorkday
            case .mondays: isDay && parts.tm_wday == 1
            case .officeHours: fmod(seconds, 60) == 0 && isWorkday && (8..<17).contains(parts.tm_hour)
            case .nightShifts: fmod(seconds, 1800) == 0 && !(6..<22).contains(parts.tm_hour)
            case .monthStarts: isDay && parts.tm_mday == 1
            case .season: isDay && (5...7).contains(parts.tm_mon)
            }
        }

        func first(from seconds: Double) -> Double {
            if self == .milliseconds { return (seconds * 1000).rounded(.up) / 1000 }
            let step: Double = [.seconds: 1, .officeHours: 60, .nightShifts: 1800][self] ?? 86_400
            return sequence(first: (seconds / step).rounded(.up) * step) { $0 + step }.first(where: has) ?? .nan
        }
    }

    struct Column {
        let calendar: Calendar?
        let isCondition: Bool, hasGaps: Bool, hasOpenEnd: Bool
        /// From UTC, in hours. With several, a further column has each row's.
        let offsets: [Double]
    }

    static let openEnd = 253_402_214_400.0

    let columns: [Column]
    let fields: ArrayTransform.Fields
    private(set) var rows: [ArrayTransform.Row] = []

    init(seed: UInt64) throws {
        var random = SplitMix(seed: seed)
        func chance(_ share: Double) -> Bool { Double.random(in: 0..<1, using: &random) < share }
        let given = [random.integer(in: 0...5), random.integer(in: 3...8)]
        let columns = (0..<6).map { place in
            let calendar = place < 3 ? Calendar.allCases[random.integer(in: 0...Calendar.allCases.count - 1)] : nil
            let (isCondition, isEnd) = (given.contains(place), place == 2)
            let zones: [Double] = calendar == nil || chance(0.5) ? [0] : isCondition || chance(0.5) ? [-5] : [2, 9]
            return Column(
                calendar: calendar, isCondition: isCondition, hasGaps: !isCondition && chance(0.5),
                hasOpenEnd: isEnd && chance(0.5), offsets: zones)
        }
        func zone(_ hours: Double) -> String { String(format: "%+03d:00", Int(hours)) }
        func fields(areConditions: Bool) throws -> [Field] {
            try columns.enumerated().filter { $1.isCondition == areConditions }.flatMap { place, column -> [Field] in
                guard column.calendar != nil else { return [Field(name: "\(place)")] }
                let text = "2020-01-01T10:00" + zone(column.offsets[0])
                let form = try #require(TimeForm.all.lazy.compactMap { $0.including(text) }.first)
                guard column.offsets.count > 1 else { return [Field(name: "\(place)", time: form)] }
                return [
                    Field(name: "\(place)", time: form.inOwnZones),
                    Field(name: Field.zoneName(of: "\(place)"), words: column.offsets.map(zone)),
                ]
            }
        }
        self.columns = columns
        self.fields = .init(values: try fields(areConditions: false), conditions: try fields(areConditions: true))
        for _ in 0..<800 {
            var (row, instant, number) = (ArrayTransform.Row([], []), 1.2e9, 0.0)
            for (place, column) in columns.enumerated() {
                let zone = random.integer(in: 0...column.offsets.count - 1)
                let offset = 3600 * column.offsets[zone]
                instant += Double.random(in: 1..<(place == 0 ? 5e8 : 1e6), using: &random)
                if column.calendar == nil { number += Double(random.integer(in: 0...(place == 3 ? 9000 : 300))) }
                var value = column.calendar?.first(from: instant + offset) ?? number / 100
                if column.calendar != nil { instant = value - offset }
                if column.hasOpenEnd, chance(0.3) { value = Self.openEnd }
                if column.hasGaps, chance(0.15) { value = .nan }
                let cells = column.offsets.count > 1 ? [value, Double(zone)] : [value]
                if column.isCondition { row.conditions += cells } else { row.values += cells }
            }
            rows.append(row)
        }
    }

    func transform() throws -> ArrayTransform {
        let learnt = try ArrayTransform(
            .table, sizes: [fields.values.count], fields: fields, sample: rows, whitening: 1,
            layout: TableLayout(fields, rows: rows, fewestRows: 5))
        return try JSONDecoder().decode(ArrayTransform.self, from: learnt.jsonData)
    }

    /// What a row has that none of the table has.
    func faults(of row: ArrayTransform.Row) -> [String] {
        var (values, conditions, faults) = (row.values[...], row.conditions[...], [String]())
        var highest = -Double.infinity
        for (place, column) in columns.enumerated() {
            let value = column.isCondition ? conditions.removeFirst() : values.removeFirst()
            let offset = column.offsets[column.offsets.count > 1 ? Int(values.removeFirst()) : 0]
            if place == 3 { highest = -.infinity }
            if value.isNaN {
                if !column.hasGaps { faults.append("a gap in \(place)") }
                continue
            }
            let isOpen = column.hasOpenEnd && value == Self.openEnd
            let isPossible =
                column.calendar.map { $0.has(value) && value < 3e9 }
                ?? (abs((value * 100).remainder(dividingBy: 1)) < 1e-6)
            if !isOpen, !isPossible { faults.append("\(value) in \(place)") }
            if value - 3600 * offset < highest { faults.append("\(place) is out of order") }
            highest = value - 3600 * offset
        }
        return faults
    }
}

struct RandomTableTests {
    init() { useOneThread() }

    @Test("What always holds in a table holds in the decoded rows, whatever the network returns", arguments: 1...40)
    func anyOutput(seed: Int) throws {
        let table = try RandomTable(seed: UInt64(seed))
        let (transform, conditions) = (try table.transform(), table.rows.map(\.conditions))
        #expect(transform.isIntact && table.rows.flatMap(table.faults).isEmpty)
        let noise = RandomStream(seed: UInt64(seed), purpose: .evaluationNoise)
            .normal(Shape(conditions.count, transform.width), step: 0, firstSample: 0).elements
        for gain in [0.5, 20] as [Float] {
            let rows = transform.decoded(rows: noise.map { gain * $0 }, conditions: conditions, sigmaData: 0.5)
            let wrong = zip(rows, conditions).first { !table.faults(of: ($0, $1)).isEmpty }
            #expect(wrong == nil, "\(wrong.map { table.faults(of: ($0, $1)) } ?? []) \(table.columns)")
        }
    }

    @Test("Its rows come back, but for the rare values at the ends", arguments: 1...12)
    func thereAndBack(seed: Int) throws {
        let table = try RandomTable(seed: UInt64(seed))
        let transform = try table.transform()
        let back = transform.decoded(
            rows: try transform.encoded(table.rows, sigmaData: 0.5).flatMap(\.self),
            conditions: table.rows.map(\.conditions), sigmaData: 0.5)
        let pairs = zip(back.joined(), table.rows.flatMap(\.values))
        #expect(pairs.allSatisfy { $0.isNaN == $1.isNaN && ($0 == RandomTable.openEnd) == ($1 == RandomTable.openEnd) })
        // A curve ends at the seventh of 800 values, and float32 resolves a span of 1e9 milliseconds to about a second.
        #expect(pairs.count { abs($0 - $1) > max(1e-3, 1e-8 * $1) } < back.joined().count / 10)
    }

    @Test("A C file decodes as the library does", arguments: [3, 4, 5])
    func compiled(seed: Int) throws {
        let (table, folder) = (try RandomTable(seed: UInt64(seed)), try TemporaryFolder())
        let (student, conditions) = (
            try Student(untrainedFor: table.transform()), table.rows.prefix(100).map(\.conditions)
        )
        try student.writeC(to: folder.path + "/table.c")
        let (compiled, events) = (
            try CompiledStudent(folder.path + "/table.c"), try student.events(conditions: conditions, seed: 3).values
        )
        let made = conditions.enumerated().map {
            compiled.generate($1, seed: 3, number: $0, count: events[0].count).values
        }
        #expect(zip(made, conditions).flatMap { table.faults(of: ($0, $1)) } == [])
        // The networks round differently, which can move a number across a step of its curve.
        let differing = zip(made.joined(), events.joined()).count { $0.isNaN != $1.isNaN || abs($0 - $1) > 1e-8 * $1 }
        #expect(differing < events.joined().count / 50)
    }
}
