import Foundation

enum NormalDistribution {
    /// Φ(z).
    static func share(below z: Double) -> Double { erfc(-z / 2.0.squareRoot()) / 2 }

    /// Φ⁻¹(share), by Newton's method on ln Φ. That is concave, so the steps from below never overshoot.
    static func quantile(_ share: Double) -> Double {
        if share > 0.5 { return -quantile(1 - share) }
        let wanted = log(max(share, 1e-15))
        var z = -(-2 * wanted).squareRoot()
        for _ in 0..<5 {
            let below = Self.share(below: z)
            z += (wanted - log(below)) * below * (2 * .pi).squareRoot() * exp(z * z / 2)
        }
        return z
    }
}
