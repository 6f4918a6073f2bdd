/// Some of the numbers below a limit, in ascending order, in two bits for each. A table can have too many rows for an array of them.
package struct Subset: RandomAccessCollection, Sendable {
    private let words: [UInt64]
    /// The members before each word.
    private var before: [Int] = []
    package let startIndex = 0
    package private(set) var endIndex = 0

    /// A bit for each number below the limit, in whole words.
    package static func bitmap(of members: [Int], below limit: Int) -> [UInt8] {
        members.reduce(into: [UInt8](repeating: 0, count: (limit + 63) / 64 * 8)) { $0[$1 / 8] |= 1 << ($1 % 8) }
    }

    package init(bitmap: [UInt8]) {
        words = bitmap.withUnsafeBytes { Array($0.bindMemory(to: UInt64.self)) }
        before.reserveCapacity(words.count)
        for word in words {
            before.append(endIndex)
            endIndex += word.nonzeroBitCount
        }
    }

    package subscript(position: Int) -> Int {
        precondition(indices.contains(position), "Subset: member \(position) of \(count)")
        var (low, high) = (0, words.count)
        while high - low > 1 {
            let middle = (low + high) / 2
            if before[middle] <= position { low = middle } else { high = middle }
        }
        return 64 * low
            + (before[low]..<position).reduce(words[low]) { word, _ in word & (word - 1) }.trailingZeroBitCount
    }
}
