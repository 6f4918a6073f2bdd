/// One value measured at one step.
package struct MetricRow: Equatable, Sendable {
    package var stage: String
    /// The step it was measured at, counted from 0.
    package var step: Int
    /// The metric's name, such as `loss.denoising`.
    package var name: String
    /// Its value; may be infinite or not a number.
    package var value: Double

    package init(stage: String, step: Int, name: String, value: Double) {
        (self.stage, self.step, self.name, self.value) = (stage, step, name, value)
    }

    /// The name of the metric for the seconds that a save stalled training.
    package static let stallSeconds = "checkpoint.stall_seconds"
}

/// Metrics as columns: a list of steps, and for each metric a list of values. So each name is sent once and not with
/// every value, and each list is one string. This saves time on the cores that train, because a JSON decoder needs
/// microseconds for each number.
///
/// Decoding sorts the rows: by stage in the order of first occurrence, then by step, then by column. Rows that had this
/// order keep it.
@propertyWrapper package struct MetricColumns: Equatable, Sendable {
    package var wrappedValue: [MetricRow]

    package init(wrappedValue: [MetricRow]) { self.wrappedValue = wrappedValue }
}

private struct Column: Codable {
    var stage: String
    var name: String
    var steps: NumberList<Int>
    var values: NumberList<Double>
}

/// Numbers as one string, with a space between them. Decoding gives exactly the same numbers.
private struct NumberList<Number: LosslessStringConvertible>: Codable {
    var numbers: [Number]

    init(_ numbers: [Number]) { self.numbers = numbers }

    init(from decoder: any Decoder) throws {
        let container = try decoder.singleValueContainer()
        // This splits bytes, because splitting characters takes longer than reading the numbers.
        let texts = try container.decode(String.self).utf8.split(separator: UInt8(ascii: " ")).map(Substring.init)
        numbers = try texts.map { text in
            guard let number = Number(String(text)) else {
                throw DecodingError.dataCorruptedError(
                    in: container, debugDescription: "no \(Number.self): \(text.prefix(40))")
            }
            return number
        }
    }

    func encode(to encoder: any Encoder) throws {
        var container = encoder.singleValueContainer()
        try container.encode(numbers.map(\.description).joined(separator: " "))
    }
}

extension MetricColumns: Codable {
    /// Reads columns. Throws a `DecodingError` if a column has different numbers of steps and values.
    package init(from decoder: any Decoder) throws {
        let container = try decoder.singleValueContainer()
        let columns = try container.decode([Column].self)
        if let column = columns.first(where: { $0.steps.numbers.count != $0.values.numbers.count }) {
            throw DecodingError.dataCorruptedError(
                in: container,
                debugDescription: "metric \(column.name): \(column.steps.numbers.count) steps, "
                    + "\(column.values.numbers.count) values")
        }
        wrappedValue = Self.rows(of: columns)
    }

    package func encode(to encoder: any Encoder) throws { try Self.columns(of: wrappedValue).encode(to: encoder) }

    /// The columns of rows, in the order in which their metrics first occur.
    private static func columns(of rows: [MetricRow]) -> [Column] {
        var places: [String: [String: Int]] = [:]
        var columns: [Column] = []
        for row in rows {
            if let place = places[row.stage]?[row.name] {
                columns[place].steps.numbers.append(row.step)
                columns[place].values.numbers.append(row.value)
            } else {
                places[row.stage, default: [:]][row.name] = columns.count
                columns.append(
                    Column(
                        stage: row.stage, name: row.name, steps: NumberList([row.step]),
                        values: NumberList([row.value])))
            }
        }
        return columns
    }

    private static func rows(of columns: [Column]) -> [MetricRow] {
        var stages: [String] = []
        for column in columns where !stages.contains(column.stage) { stages.append(column.stage) }
        return stages.flatMap { stage in
            let rows = columns.enumerated().filter { $1.stage == stage }.flatMap { place, column in
                zip(column.steps.numbers, column.values.numbers).map { step, value in
                    (place, MetricRow(stage: stage, step: step, name: column.name, value: value))
                }
            }
            return rows.sorted { ($0.1.step, $0.0) < ($1.1.step, $1.0) }.map(\.1)
        }
    }
}
