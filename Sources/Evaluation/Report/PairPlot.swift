import DMDFiles
import Foundation

/// Draws two columns of a table against each other, as an inline SVG with a panel for each set.
struct PairPlot {
    private static let (side, gap, left, top) = (156.0, 8.0, 72.0, 18.0)

    /// Shows what the first set has but for a hundredth at each end. Points beyond lie on the border.
    private struct Axis {
        let low: Double, high: Double
        /// Classes and small whole numbers are scattered about their value, or all points would hide each other.
        let isDiscrete: Bool
        let ticks: [(value: Double, text: String)]

        init(_ values: [Double], words: [String]?, mostTicks: Int) {
            let sorted = values.sorted()
            let percentiles: [Double] = [1, 99].map { (share: Int) in sorted[share * sorted.count / 100] }
            let ends: [Double] = words.map { [0, Double($0.count - 1)] } ?? percentiles
            isDiscrete = words != nil || ends[1] - ends[0] < 30 && values.allSatisfy { $0 == $0.rounded() }
            let margin = isDiscrete ? 0.5 : max(0.05 * (ends[1] - ends[0]), 1e-6 * abs(ends[0]), 1e-30)
            (low, high) = (ends[0] - margin, ends[1] + margin)
            let all =
                words?.enumerated().map { (Double($0), String($1.onOneLine.prefix(9))) }
                ?? AxisScale(kind: .linear, from: low, to: high, roundingOut: false).ticks.map {
                    ($0, NumberText.round($0))
                }
            ticks = stride(from: 0, to: all.count, by: max(1, (all.count + mostTicks - 1) / mostTicks)).map { all[$0] }
        }

        /// In pixels. The fraction of `phase` decides where a discrete value lies.
        func position(of value: Double, phase: Double = 0) -> Double {
            let shown = value + (isDiscrete ? 0.7 * phase.remainder(dividingBy: 1) : 0)
            return side * min(1, max(0, (shown - low) / (high - low)))
        }
    }

    private let scatter: ReportContents.Scatter
    private let horizontal: Axis, vertical: Axis

    init(_ scatter: ReportContents.Scatter) {
        self.scatter = scatter
        horizontal = Axis(scatter.sets[0].points.map(\.x), words: scatter.horizontal.words, mostTicks: 3)
        vertical = Axis(scatter.sets[0].points.map(\.y), words: scatter.vertical.words, mostTicks: 10)
    }

    var markup: Markup {
        let title = "\(scatter.vertical.name) against \(scatter.horizontal.name)"
        let ticks = vertical.ticks.map {
            label($1, x: Self.left - 6, y: Self.top + Self.side - vertical.position(of: $0) + 4, "end")
        }
        return """
            <figure class="curve">
            <figcaption>\(title)</figcaption>
            <svg viewBox="0 0 570 194" role="img" aria-label="\(title)">
            \(ticks + scatter.sets.indices.map(panel))
            </svg>
            </figure>
            """
    }

    private func panel(_ index: Int) -> Markup {
        let (set, left, bottom) = (
            scatter.sets[index], Self.left + Double(index) * (Self.side + Self.gap), Self.top + Self.side
        )
        // Multiples of these two numbers fill a square evenly.
        let dots = set.points.enumerated().map { number, point in
            String(
                format: "M%.1f %.1fh0", left + horizontal.position(of: point.x, phase: 0.754_878 * Double(number)),
                bottom - vertical.position(of: point.y, phase: 0.569_840 * Double(number)))
        }
        return """
            \(label(set.name, x: left, y: Self.top - 6, "start"))
            <rect class="rule" fill="none" x="\(Int(left))" y="\(Int(Self.top))" width="\(Int(Self.side))" height="\(Int(Self.side))"/>
            <path class="dots c\(index)" d="\(dots.joined())"/>
            \(horizontal.ticks.map { label($1, x: left + horizontal.position(of: $0), y: bottom + 15, "middle") })
            """
    }

    private func label(_ text: String, x: Double, y: Double, _ anchor: String) -> Markup {
        "<text x=\"\(Int(x))\" y=\"\(Int(y))\" text-anchor=\"\(anchor)\">\(text)</text>"
    }
}
