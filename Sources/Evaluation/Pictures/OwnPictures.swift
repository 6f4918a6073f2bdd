package import DMDTensors

/// Caption fidelity as retrieval accuracy: is the data set's picture with the same caption the nearest to a generated
/// one?
package struct OwnPictures: Codable, Sendable {
    /// The number of made pictures.
    package let count: Int
    /// Top-1 and top-5 accuracy.
    package let firstShare: Double, amongFiveShare: Double
    /// The mean distance to the nearest training picture: the root of the mean squared difference. Close to
    /// 0, the network has memorised the pictures.
    package let nearestDistance: Double

    /// Judges made pictures by their distances to all pictures of a data set, which ``distances(made:pictures:)``
    /// finds. The pictures `own[n]` have the caption of made picture n; the nearest of them counts. The first
    /// `learntCount` pictures are the training pictures.
    ///
    /// Traps: if `own` names a picture that does not exist.
    package init(distances: ArraySlice<[Float]>, own: ArraySlice<[Int]>, learntCount: Int) {
        precondition(own.count == distances.count, "OwnPictures: \(own.count) own pictures for \(distances.count)")
        var (first, amongFive, nearest) = (0, 0, 0.0)
        for (distances, own) in zip(distances, own) {
            let ownDistance = own.map { distances[$0] }.min() ?? .infinity
            let nearer = distances.count { $0 < ownDistance }
            if nearer == 0 { first += 1 }
            if nearer < 5 { amongFive += 1 }
            nearest += Double(distances[..<learntCount].min() ?? 0).squareRoot()
        }
        count = own.count
        firstShare = Double(first) / Double(own.count)
        amongFiveShare = Double(amongFive) / Double(own.count)
        nearestDistance = nearest / Double(own.count)
    }

    /// The mean squared difference of each picture in `made` `[N, K]` to each in `pictures` `[M, K]`: N rows of M
    /// numbers.
    package static func distances(made: Tensor, pictures: Tensor) -> [[Float]] {
        let (candidates, values) = (pictures.shape[0], made.shape[1])
        func squares(_ rows: Tensor) -> [Float] {
            (0..<rows.shape[0]).map { row in
                rows.buffer[row * values..<(row + 1) * values].reduce(0) { $0 + $1 * $1 }
            }
        }
        let (madeSquares, pictureSquares) = (squares(made), squares(pictures))
        // |a - b|² = |a|² + |b|² - 2 ab
        let products = linear(Variable(made), weight: Variable(pictures), bias: nil).value
        return madeSquares.indices.map { n in
            (0..<candidates).map {
                max(0, madeSquares[n] + pictureSquares[$0] - 2 * products.buffer[n * candidates + $0]) / Float(values)
            }
        }
    }
}
