package import DMDFiles

/// An array of numbers in a file. Its first dimension counts the examples, which are read on demand.
package struct NumberArray: Sendable {
    /// Reads neighbouring examples, one after the other. The last dimension runs fastest.
    ///
    /// Throws: if the file cannot be read any more.
    package typealias Reader = @Sendable (Range<Int>) throws(DatasetError) -> [Double]

    /// The path of the file, and the name of the array if the file has several.
    package let name: String
    /// The sizes of the dimensions, at least one.
    package let sizes: [Int]
    /// The type that holds its numbers.
    package let kind: NumberKind
    /// The classes of a column of words, sorted; its numbers are their places. Nil for an array of numbers.
    package internal(set) var words: [String]?
    /// How a column of dates, times or durations writes them; nil for others.
    package internal(set) var time: TimeForm?
    /// True if the array has no dimension, because it is a single number. Its `sizes` are then `[1]`.
    package let isSingleNumber: Bool
    /// True if the program that wrote the file shows the dimensions in the reverse order, as MATLAB does.
    package internal(set) var isReversed = false
    /// What the file says about the first dimension.
    let firstDimension: FirstDimension
    /// The unit of the numbers, as the file names it; nil if it does not.
    package let unit: String?
    /// The places that are missing in all examples, ascending, and the reader of the numbers as they are there; nil if there are none.
    var mask: (places: [Range<Int>], unmasked: Reader)?
    /// False for words that are not ``WordCoder/areClasses``.
    var isLearnable = true
    /// Nil unless it has the numbers of such an array.
    var hdf5: HDF5Array?
    package internal(set) var examples: Reader
    /// Nil if ``place(of:)`` has only the name and the number to tell.
    var locate: (@Sendable (_ example: Int) -> String)?

    /// Without `sizes`, it is a single number.
    package init(
        name: String, sizes: [Int], kind: NumberKind, firstDimension: FirstDimension = .unknown, unit: String? = nil,
        time: TimeForm? = nil, examples: @escaping Reader
    ) {
        (self.name, self.sizes, isSingleNumber, self.kind) = (name, sizes.isEmpty ? [1] : sizes, sizes.isEmpty, kind)
        (self.firstDimension, self.unit, self.time, self.examples) = (firstDimension, unit, time, examples)
    }

    package var count: Int { sizes[0] }
    /// How many numbers one example has.
    package var width: Int { sizes.dropFirst().reduce(1, *) }

    /// Says in which file and array an example is, and its number there.
    package func place(of example: Int) -> String { locate?(example) ?? "\(name), example \(example) (counted from 0)" }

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
    package static func all(of arrays: [NumberArray]) throws(DatasetError) -> [Self] {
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
