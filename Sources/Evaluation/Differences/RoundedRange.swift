import Foundation

extension ClosedRange<Double> {
    /// A value in words that give no single example away: rounded to between a tenth and a hundredth of this range's width.
    func coarseText(of value: Double) -> String {
        guard lowerBound < upperBound else { return String(format: "%g", value) }
        let step = pow(10, log10(upperBound - lowerBound).rounded(.down) - 1)
        return String(format: "%.12g", (value / step).rounded() * step + 0)
    }
}
