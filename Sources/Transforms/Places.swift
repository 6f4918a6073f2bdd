extension [Int] {
    /// The whole of each part, if the wholes have so many parts.
    var owners: [Int] { enumerated().flatMap { repeatElement($0, count: $1) } }

    /// The distance between neighbours along each axis of an array with these sizes.
    var steps: [Int] { indices.map { self[($0 + 1)...].reduce(1, *) } }

    /// The places of such an array's elements in another one, where they are `steps` apart.
    func places(steps: [Int], from first: Int = 0) -> [Int] {
        zip(self, steps).reduce([first]) { places, axis in
            places.flatMap { place in (0..<axis.0).map { place + $0 * axis.1 } }
        }
    }

    /// The places in such an array of its elements with the axes in another order.
    func transposition(_ order: [Int]) -> [Int] { order.map { self[$0] }.places(steps: order.map { steps[$0] }) }
}
