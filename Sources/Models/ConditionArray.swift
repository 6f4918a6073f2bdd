package import DMDFiles

/// One of the arrays among the numbers of a `Condition`: a number, a vector, a class, a map, tokens or a mask.
package struct ConditionArray: Sendable, Equatable, Codable {
    package let sizes: [Int]
    /// The rows of the table that its numbers choose from; nil if they are no indices.
    package var classCount: Int?

    package var width: Int { sizes.reduce(1, *) }
}

extension ConditionArray {
    /// A field as our own transforms encode it.
    package init(_ field: Field) { self.init(sizes: field.words.map { [$0.count] } ?? field.sizes) }
}

/// A few numbers that stand for conditions of any size when examples are compared: a class as a one-hot vector, and a large array
/// as the means of at most 16 blocks.
package struct ConditionSummary: Sendable {
    private let parts: [(places: [Int], class: Float?)]

    private static let mostNumbers = 32, mostClasses = 100

    package init(_ arrays: [ConditionArray]) {
        parts = zip(arrays, arrays.map(\.width).consecutiveRanges).flatMap { array, places -> [([Int], Float?)] in
            if array.width == 1, let count = array.classCount, count <= Self.mostClasses {
                return (0..<count).map { ([places.lowerBound], Float($0)) }
            }
            guard array.width > Self.mostNumbers else { return places.map { ([$0], nil) } }
            let blocks = StructureFunctions.blocks(of: array.sizes.filter { $0 > 1 })
            return Dictionary(grouping: places) { blocks[$0 - places.lowerBound] }.sorted { $0.key < $1.key }.map {
                ($1, nil)
            }
        }
    }

    package var count: Int { parts.count }

    package func callAsFunction(_ numbers: [Float]) -> [Float] {
        parts.map { part in
            let mean = part.places.reduce(0) { $0 + numbers[$1] } / Float(part.places.count)
            return part.class.map { $0 == mean ? 1 : 0 } ?? mean
        }
    }
}
