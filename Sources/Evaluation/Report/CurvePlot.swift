import DMDFiles
import Foundation
import Glibc

/// Draws one curve of a report as an inline SVG with its legend.
///
/// A series of many points is cut into groups of neighbours. A line joins the means of the groups, and a pale band
/// shows their extremes. So noise stays visible, but does not hide the trend.
struct CurvePlot: WidePlot {
    /// Mean and extremes of neighbouring points.
    private struct Bucket {
        let x, low, mean, high: Double

        init(_ points: ArraySlice<(x: Double, y: Double)>) {
            let count = Double(points.count)
            x = points.reduce(0) { $0 + $1.x } / count
            mean = points.reduce(0) { $0 + $1.y } / count
            low = points.reduce(.infinity) { min($0, $1.y) }
            high = points.reduce(-.infinity) { max($0, $1.y) }
        }
    }

    private struct Line {
        let name: String
        let colour: Int
        let buckets: [Bucket]
        let isSummary: Bool
        let ends: [Double]
    }

    private static let maximumBuckets = 160
    /// The noise of a series in the data is a part of it.
    private static let maximumPlaces = 1024
    /// Series of at most this many points also get a dot for each. Otherwise nobody would see a single point.
    private static let maximumDots = 24
    private static let size = (width: 560.0, height: 280.0)
    private static let plot = (top: 10.0, height: 230.0)

    private let curve: ReportContents.Curve
    private let lines: [Line]

    init(_ curve: ReportContents.Curve) {
        self.curve = curve
        lines = curve.series.enumerated().compactMap { index, series in
            let points = series.points.filter { point in
                point.x.isFinite && point.y.isFinite && (curve.scale == .linear || point.y > 0)
            }
            guard !points.isEmpty else { return nil }
            let most = curve.subject == .examples ? Self.maximumPlaces : Self.maximumBuckets
            let perBucket = (points.count + most - 1) / most
            let buckets = stride(from: 0, to: points.count, by: perBucket).map { start in
                Bucket(points[start..<min(points.count, start + perBucket)])
            }
            return Line(
                name: series.name, colour: index % 6, buckets: buckets, isSummary: perBucket > 1,
                ends: [points[0].x, points[points.count - 1].x])
        }
    }

    /// The figure: title, plot, legend.
    var markup: Markup {
        let note = curve.scale == .logarithmic ? " (logarithmic)" : ""
        return """
            <figure class="curve">
            <figcaption>\(curve.title)<span class="quiet">\(note)</span></figcaption>
            \(lines.isEmpty ? "<p class=\"quiet\">no points yet</p>" : drawing)
            <ul class="legend">\(lines.map(legendEntry))</ul>
            </figure>
            """
    }

    private func legendEntry(_ line: Line) -> Markup {
        // The last value of a distribution says nothing.
        let last = curve.subject == .training ? line.buckets.last.map { NumberText.figure($0.mean) } : nil
        return "<li class=\"c\(line.colour)\"><i></i>\(line.name) <b>\(last ?? "")</b></li>"
    }

    private var drawing: Markup {
        // Only the means decide the vertical range, so that an outlier does not flatten the curve. The band may be cut
        // off.
        let x = lines.flatMap(\.ends)
        var y = lines.flatMap { $0.buckets.map(\.mean) }
        if curve.subject == .calibration { y.append(0) }
        let horizontal = AxisScale(kind: .linear, from: x.min() ?? 0, to: x.max() ?? 1, roundingOut: false)
        let vertical = AxisScale(kind: curve.scale, from: y.min() ?? 1, to: y.max() ?? 1, roundingOut: true)
        return """
            <svg viewBox="0 0 \(Int(Self.size.width)) \(Int(Self.size.height))" role="img" aria-label="\(curve.title)">
            \(vertical.ticks.map { rule($0, y: Self.plot.top + depth(of: $0, on: vertical)) })
            \(horizontal.ticks.map { tick($0, on: horizontal, bottom: Self.plot.top + Self.plot.height) })
            <text class="label" x="\(number(Self.left + Self.width / 2))" y="\
            \(number(Self.size.height - 4))" text-anchor="middle">\(curve.horizontal)</text>
            \(clip)
            \(lines.map { shapes($0, horizontal, vertical) })
            </svg>
            </svg>
            """
    }

    /// The start of the inner drawing. It cuts off what is outside the plot, but leaves room for dots on the edges.
    private var clip: Markup {
        let edge = 4.0
        let size = (width: number(Self.width + 2 * edge), height: number(Self.plot.height + 2 * edge))
        return """
            <svg x="\(number(Self.left - edge))" y="\(number(Self.plot.top - edge))" width="\(size.width)" \
            height="\(size.height)" viewBox="\(number(-edge)) \(number(-edge)) \(size.width) \(size.height)">
            """
    }

    /// The pixels from the top of the plot down to a value.
    private func depth(of value: Double, on axis: AxisScale) -> Double {
        (1 - axis.position(of: value)) * Self.plot.height
    }

    private func shapes(_ line: Line, _ horizontal: AxisScale, _ vertical: AxisScale) -> Markup {
        func points(_ value: (Bucket) -> Double) -> [(x: Double, y: Double)] {
            line.buckets.map { (horizontal.position(of: $0.x) * Self.width, depth(of: value($0), on: vertical)) }
        }
        let outline = text(points(\.high) + points(\.low).reversed())
        let band: Markup? = line.isSummary ? "<polygon points=\"\(outline)\"/>" : nil
        let means = points(\.mean)
        let dotted = means.count <= Self.maximumDots ? means : []
        let dots: [Markup] = dotted.map { "<circle cx=\"\(number($0.x))\" cy=\"\(number($0.y))\" r=\"3\"/>" }
        return "<g class=\"c\(line.colour)\">\(band)<polyline points=\"\(text(means))\"/>\(dots)</g>"
    }
}

/// One axis of a plot: the range it spans, and round values to mark on it.
struct AxisScale: Equatable {
    /// How values are spaced.
    typealias Kind = ReportContents.Curve.Scale

    let kind: Kind
    /// The values at the two ends.
    let range: ClosedRange<Double>
    /// Round values inside the range, ascending.
    let ticks: [Double]

    /// An axis for values between `low` and `high`, both positive for a logarithmic one.
    ///
    /// With `roundingOut` the range grows to the next round values, and so begins and ends at a tick.
    init(kind: Kind, from low: Double, to high: Double, roundingOut: Bool) {
        self.kind = kind
        let candidates: [Double]
        switch kind {
        case .linear:
            // Equal ends would lead to a division by 0.
            let margin = low == high ? max(abs(low), 1) / 2 : 0
            candidates = Self.linearTicks(from: low - margin, to: high + margin)
        case .logarithmic:
            precondition(low > 0, "a logarithmic axis from \(low)")
            candidates = Self.logarithmicTicks(from: low, to: high)
        }
        range = roundingOut || low == high ? candidates[0]...candidates[candidates.count - 1] : low...high
        let inside = range
        ticks = candidates.filter(inside.contains)
    }

    /// Returns the position of a value on the axis: 0 at the low end, 1 at the high end.
    func position(of value: Double) -> Double {
        switch kind {
        case .linear: (value - range.lowerBound) / (range.upperBound - range.lowerBound)
        case .logarithmic: log(value / range.lowerBound) / log(range.upperBound / range.lowerBound)
        }
    }

    /// About five round values. The first is at most `low`, and the last at least `high`. They are multiples of 1, 2 or
    /// 5 times a power of ten.
    private static func linearTicks(from low: Double, to high: Double) -> [Double] {
        let roughStep = (high - low) / 5
        let power = pow(10, log10(roughStep).rounded(.down))
        let step = power * ([1, 2, 5].first { $0 * power >= roughStep * 0.99 } ?? 10)
        let first = Int((low / step + 1e-9).rounded(.down))
        let last = Int((high / step - 1e-9).rounded(.up))
        // Dividing by a whole number keeps 0.3 from becoming 0.30000000000000004.
        return (first...max(last, first + 1)).map { step < 1 ? Double($0) / (1 / step).rounded() : Double($0) * step }
    }

    /// Round values. The first is at most `low`, and the last at least `high`. They are 1, 2 and 5 times each power of
    /// ten. Long ranges get only powers of ten, and very long ones not all of them.
    private static func logarithmicTicks(from low: Double, to high: Double) -> [Double] {
        let decades = Int(log10(low).rounded(.down))...Int(log10(high).rounded(.up))
        let steps = decades.count <= 4 ? [1.0, 2, 5] : [1.0]
        let stride = max(1, decades.count / 6)
        let all = decades.filter { ($0 - decades.lowerBound).isMultiple(of: stride) || $0 == decades.upperBound }
            .flatMap { decade in steps.map { $0 * pow(10, Double(decade)) } }
        let first = all.lastIndex { $0 <= low } ?? 0
        let last = all.firstIndex { $0 >= high && $0 > all[first] } ?? all.count - 1
        return Array(all[first...last])
    }
}
