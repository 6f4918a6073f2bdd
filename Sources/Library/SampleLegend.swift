import DMDFiles
import Foundation

/// What the numbers of a student's samples and conditions mean. Every export has it as free text, with JSON under each of these names.
package struct SampleLegend: Sendable, Equatable {
    /// The words of each column with classes, in the order of their numbers. The classes of pictures are those of `label`.
    package var classes: [String: [String]] = [:]
    /// The values that black and white have in the files of pictures.
    package var levels: [Double]?
    /// The unit of each array or column that has one.
    package var units: [String: String] = [:]

    package static let label = "label"

    package init() {}

    init(metadata: [String: String]) throws(DMDError) {
        func value<Value: Decodable>(_ key: String) throws(DMDError) -> Value? {
            guard let text = metadata[key] else { return nil }
            do { return try JSONDecoder().decode(Value.self, from: Data(text.utf8)) } catch {
                throw .file("the student's file is damaged at \(key); export it again")
            }
        }
        (classes, levels, units) = (try value("classes") ?? [:], try value("levels"), try value("units") ?? [:])
    }

    package var metadata: [String: String] {
        let encoder = JSONEncoder.sorted([.withoutEscapingSlashes])
        return [
            "classes": classes.isEmpty ? nil : encoder.text(of: classes), "levels": levels.map(encoder.text),
            "units": units.isEmpty ? nil : encoder.text(of: units),
        ].compactMapValues(\.self)
    }

    /// The levels as a line for people.
    var about: [String] {
        guard let levels, let black = levels.first, let white = levels.last else { return [] }
        return [
            "Clip pixels to -1 and 1, which are \(NumberText.round(black)) and \(NumberText.round(white)) in the data."
        ]
    }
}
