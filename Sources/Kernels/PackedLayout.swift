import CDMDOneDNN
import Synchronization

package struct PackedLayout: Hashable, Sendable {
    /// The pass that weights are for: the forward pass, or the gradient of the image.
    package enum Direction: Hashable, Sendable { case forward, backward }

    private enum Kind: Hashable {
        case transformed(Direction)
        /// A layout of oneDNN with an estimated size, while calls are only traced.
        case estimated(Direction)
        /// A layout of oneDNN. Equal layouts have equal numbers.
        case numbered(Int)
    }
    private let kind: Kind
    private var isTransposed = false
    /// The same layout filled with the transposed weights. For a square matrix, only this tells them apart.
    var transposed: PackedLayout {
        var layout = self
        layout.isTransposed = true
        return layout
    }
    /// The size, padding included.
    package let byteCount: Int

    /// The weights for Winograd's algorithm, which have `floats` floats. Its two methods differ in this number.
    init(transformed floats: Int, _ direction: Direction) {
        (kind, byteCount) = (.transformed(direction), 4 * floats)
    }

    init(estimatedBytes byteCount: Int, _ direction: Direction) {
        (kind, self.byteCount) = (.estimated(direction), byteCount)
    }

    private static let table = Mutex<[dnnl_memory_desc_t]>([])

    init(_ layout: dnnl_memory_desc_t) {
        var layout = layout
        byteCount = dnnl_memory_desc_get_size(&layout)
        kind = Self.table.withLock { table in
            for index in table.indices where dnnl_memory_desc_equal(&table[index], &layout) != 0 {
                return .numbered(index)
            }
            table.append(layout)
            return .numbered(table.count - 1)
        }
    }
}
