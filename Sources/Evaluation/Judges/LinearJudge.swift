import DMDTensors

/// Ridge regression of the labels, which gives Fisher's discriminant. It adds up many small shifts, which trees cannot.
///
/// Formula, for N standardised rows X of D columns and labels y = ±1: (XᵀX + λ I) w = Xᵀ y with λ = D / 10, by conjugate gradients.
enum LinearJudge {
    static func scores(_ input: JudgeInput) -> [Float] {
        let (rows, ridge) = (input.learnt.matrix, Float(input.width) / 10)
        var residual = product([input.learnt.indices.map { Float(2 * ($0 % 2) - 1) }].matrix, rows).elements
        var (weights, direction) = (residual.map { _ in Float(0) }, residual)
        let enough = 1e-8 * residual.dot(residual)
        for _ in 0..<60 {
            let error = residual.dot(residual)
            guard error > enough else { break }
            let mapped = product(product([direction].matrix, rows, transposed: true), rows).elements
            let change = zip(mapped, direction).map { $0 + ridge * $1 }
            let step = error / direction.dot(change)
            weights = zip(weights, direction).map { $0 + step * $1 }
            residual = zip(residual, change).map { $0 - step * $1 }
            direction = zip(residual, direction).map { [kept = residual.dot(residual) / error] in $0 + kept * $1 }
        }
        return input.tested.map(weights.dot)
    }
}
