import DMDFiles
import Synchronization

/// An array whose last dimension counts the examples. It is read into memory as a whole.
///
/// The other dimensions keep their order, unless the program that wrote the file shows all of them in reverse.
final class TurnedArray: NumberArray {
    let sizes: [Int]
    private let array: any NumberArray
    /// The place of each number of the first example in the file, and how far the next example is away.
    private let places: [Int]
    private let numbers = Mutex<[Double]?>(nil)

    var name: String { array.name }
    var kind: NumberKind { array.kind }
    var unit: String? { array.unit }

    init(_ array: any NumberArray) {
        self.array = array
        let count = array.sizes.count
        let others = array.isReversed ? (0..<count - 1).reversed() : Array(0..<count - 1)
        sizes = [array.sizes[count - 1]] + others.map { array.sizes[$0] }
        var places = [0]
        for dimension in others {
            let stride = array.sizes[(dimension + 1)...].reduce(1, *)
            places = places.flatMap { place in (0..<array.sizes[dimension]).map { place + $0 * stride } }
        }
        self.places = places
    }

    func examples(_ range: Range<Int>) throws(DatasetError) -> [Double] {
        try numbers.withLock { (numbers) throws(DatasetError) in
            if numbers == nil { numbers = try array.examples(0..<array.count) }
            let all = numbers ?? []
            return range.flatMap { example in places.map { all[$0 + example] } }
        }
    }
}
