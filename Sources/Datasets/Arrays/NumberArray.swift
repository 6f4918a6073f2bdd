package import DMDFiles

/// An array of numbers in a file. Its first dimension counts the examples, which are read on demand.
package protocol NumberArray: Sendable {
    /// The path of the file, and the name of the array if the file has several.
    var name: String { get }
    /// The sizes of the dimensions, at least one.
    var sizes: [Int] { get }
    /// The type that holds its numbers.
    var kind: NumberKind { get }
    /// The classes of a column of words, sorted; its numbers are their places. Nil for an array of numbers.
    var words: [String]? { get }
    /// How a column of dates, times or durations writes them; nil for others.
    var time: TimeForm? { get }
    /// True if the array has no dimension, because it is a single number. Its `sizes` are then `[1]`.
    var isSingleNumber: Bool { get }
    /// True if the program that wrote the file shows the dimensions in the reverse order, as MATLAB does.
    var isReversed: Bool { get }
    /// What the file says about the first dimension.
    var firstDimension: FirstDimension { get }
    /// The unit of the numbers, as the file names it; nil if it does not.
    var unit: String? { get }
    /// The places that are missing in all examples, ascending; nil if there are none.
    var mask: [Range<Int>]? { get }

    /// Reads neighbouring examples, one after the other. The last dimension runs fastest.
    ///
    /// Throws: if the file cannot be read any more.
    func examples(_ range: Range<Int>) throws(DatasetError) -> [Double]

    /// Says in which file and array an example is, and its number there.
    func place(of example: Int) -> String
}

extension NumberArray {
    package var words: [String]? { nil }
    package var time: TimeForm? { nil }
    package var isSingleNumber: Bool { false }
    package var isReversed: Bool { false }
    package var firstDimension: FirstDimension { .unknown }
    package var unit: String? { nil }
    package var mask: [Range<Int>]? { nil }

    package var count: Int { sizes[0] }
    /// How many numbers one example has.
    package var width: Int { sizes.dropFirst().reduce(1, *) }

    package func place(of example: Int) -> String { "\(name), example \(example) (counted from 0)" }

    /// The indices of an example's number along each axis: `[3, 17]`.
    func position(_ number: Int) -> String {
        "\(sizes.indices.dropFirst().map { number / sizes[($0 + 1)...].reduce(1, *) % sizes[$0] })"
    }
}

extension Range<Int> {
    /// Cuts a range of rows, each of `width` numbers, into parts of about so many `numbers`.
    package func batches(ofRowsOf width: Int, numbers: Int = 1 << 20) -> [Range<Int>] {
        let rows = Swift.max(1, numbers / Swift.max(1, width))
        return stride(from: lowerBound, to: upperBound, by: rows).map { $0..<Swift.min(upperBound, $0 + rows) }
    }
}

/// The numbers of a whole array.
package struct NumberRange: Sendable {
    /// The least and the greatest finite number; 0 if there is none.
    package var bounds: ClosedRange<Double> { least <= greatest ? least...greatest : 0...0 }
    private var least = Double.infinity, greatest = -Double.infinity
    /// The examples with missing or infinite numbers.
    package private(set) var broken = Examples()
    /// The examples with numbers that are not above 0.
    package private(set) var notPositive = Examples()

    /// Some examples: how many they are, and the first of them, counted from 0.
    package struct Examples: Sendable, Equatable {
        package private(set) var count = 0
        package private(set) var first: Int?
        private var last = -1

        fileprivate mutating func note(_ example: Int) {
            guard example != last else { return }
            last = example
            count += 1
            first = first ?? example
        }
    }

    /// Reads arrays from the beginning to the end. Those of one length are read side by side, since the columns of a table
    /// share the rows of their file.
    package static func all(of arrays: [any NumberArray]) throws(DatasetError) -> [Self] {
        var ranges = arrays.map { _ in Self() }
        for (count, members) in Dictionary(grouping: arrays.indices, by: { arrays[$0].count }).sorted(by: {
            $0.value[0] < $1.value[0]
        }) {
            for batch in (0..<count).batches(ofRowsOf: members.reduce(0) { $0 + arrays[$1].width }) {
                for index in members {
                    ranges[index].add(
                        try arrays[index].examples(batch), first: batch.lowerBound, width: arrays[index].width)
                }
            }
        }
        return ranges
    }

    private mutating func add(_ numbers: [Double], first: Int, width: Int) {
        for (place, number) in numbers.enumerated() {
            if !number.isFinite {
                broken.note(first + place / width)
                continue
            }
            if number <= 0 { notPositive.note(first + place / width) }
            (least, greatest) = (min(least, number), max(greatest, number))
        }
    }
}
