import DMDFiles
import DMDModels

/// The conditions that a run's data have. Its networks accept others too, and then make plausible but wrong examples.
package struct ConditionRanges {
    private let ranges: [(name: String, range: ClosedRange<Float>)]

    /// The ranges come from a sample, so a number may lie this share beyond an end.
    private static let margin: Float = 0.05

    /// `rows` has the conditions of some examples, in the units of the data. `widths` are the numbers that each array has there.
    package init(_ rows: [[Float]], names: [String], widths: [Int]) {
        let names = zip(names, widths).flatMap { name, width in (0..<width).map { width == 1 ? name : "\(name)[\($0)]" }
        }
        ranges = names.enumerated().map { place, name in
            let numbers = rows.map { $0[place] }
            return (name, (numbers.min() ?? 0)...(numbers.max() ?? 0))
        }
    }

    /// The first few ranges, such as "energy from 1000 to 99980". Nil without conditions.
    package var text: String? {
        guard !ranges.isEmpty else { return nil }
        return ranges.prefix(4).map(Self.text).joined(separator: ", ") + (ranges.count > 4 ? ", …" : "")
    }

    /// Names the first condition that lies outside its range. Nil if there is none.
    package func doubt(about conditions: [Float]) -> String? {
        for (number, known) in zip(conditions, ranges) {
            let (low, high) = (known.range.lowerBound, known.range.upperBound)
            guard number < low - Self.margin * abs(low) || number > high + Self.margin * abs(high) else { continue }
            return "the data have \(Self.text(known)), not \(NumberText.figure(Double(number)))"
        }
        return nil
    }

    private static func text(_ known: (name: String, range: ClosedRange<Float>)) -> String {
        "\(known.name) from about \(NumberText.figure(Double(known.range.lowerBound))) to "
            + NumberText.figure(Double(known.range.upperBound))
    }
}

extension ArrayKind {
    /// From up to 2,000 of the prepared examples; fewer if they are large, since they are read whole.
    package func conditionRanges() throws -> ConditionRanges {
        let transform = try savedTransform()
        return ConditionRanges(
            try someConditions(count: max(100, min(2000, (1 << 24) / transform.width))),
            names: configuration.data.conditionNames, widths: transform.conditionWidths)
    }
}
