import DMDKernels

extension [Int] {
    /// The whole of each part, if the wholes have so many parts.
    var owners: [Int] { enumerated().flatMap { repeatElement($0, count: $1) } }

    /// The places in an array with these sizes of its elements with the axes in another order.
    func transposition(_ order: [Int]) -> [Int] { Strides(self).transposed(order).places }
}
