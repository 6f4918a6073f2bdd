/// Rows that are made in fixed batches when somebody asks for them. Only the batches of the last request stay in memory.
///
/// A network rounds differently in batches of other sizes, so the batches do not follow the requests.
final class BatchedRows<Row> {
    private let count: Int, batch: Int
    private let make: (Range<Int>) throws -> [Row]
    private var batches: [Int: [Row]] = [:]

    init(count: Int, batch: Int, make: @escaping (Range<Int>) throws -> [Row]) {
        (self.count, self.batch, self.make) = (count, batch, make)
    }

    /// Passes on these rows, in their order.
    func forEach(in range: Range<Int>, _ visit: (Row) -> Void) throws {
        let needed = range.lowerBound / batch...(range.upperBound - 1) / batch
        if batches.keys.contains(where: { !needed.contains($0) }) {
            batches = batches.filter { needed.contains($0.key) }
        }
        for number in needed {
            let own = number * batch..<min(count, (number + 1) * batch)
            let rows = try batches[number] ?? make(own)
            batches[number] = rows
            for index in own.clamped(to: range) { visit(rows[index - own.lowerBound]) }
        }
    }

    func rows(_ range: Range<Int>) throws -> [Row] {
        var rows: [Row] = []
        try forEach(in: range) { rows.append($0) }
        return rows
    }
}

/// How many samples there are, and which of some rows of conditions, labels or captions each gets.
package struct SampleCount: Sendable {
    package let total: Int
    /// So many neighbouring samples get the same row. After the last row, the first follows again.
    private let each: Int

    package init(_ total: Int, each: Int = 1) { (self.total, self.each) = (total, each) }

    package func row(ofSample sample: Int, among rowCount: Int) -> Int { sample / each % rowCount }
}
