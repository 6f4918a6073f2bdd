/// A place in a whole binary tree. The root has the place 1, and the children of n have 2n and 2n + 1.
package struct TreeNode: Sendable, Equatable, BitwiseCopyable {
    package static let depth = 6, count = 2 << depth

    /// A row goes to the second child if this feature is at least the value. In a leaf, the value is the result.
    package var feature: Int32 = 0, value: Float = 0

    package init() {}
}
