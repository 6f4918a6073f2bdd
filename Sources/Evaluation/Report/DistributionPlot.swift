import DMDFiles

/// Draws histograms as physicists do, as an inline SVG: the data filled, the generators as steps over them on a logarithmic
/// axis, and below their ratios to the data, in a band of the data's statistical error.
struct DistributionPlot: WidePlot {
    private static let counts = (top: 10.0, height: 200.0), ratios = (top: 222.0, height: 76.0)
    private static let ratioRange = 0.5...1.5

    private let distribution: ReportContents.Distribution
    /// From the first bin with an entry to the last.
    private let bins: Range<Int>
    private let horizontal: AxisScale, vertical: AxisScale

    init(_ distribution: ReportContents.Distribution) {
        self.distribution = distribution
        let all = [distribution.reference] + distribution.others.map(\.counts)
        let filled = distribution.reference.indices.filter { bin in all.contains { $0[bin] > 0 } }
        bins = (filled.first ?? 0)..<(filled.last ?? 0) + 1
        horizontal = AxisScale(
            kind: distribution.isLogarithmic ? .logarithmic : .linear, from: distribution.edges[bins.lowerBound],
            to: distribution.edges[bins.upperBound], roundingOut: false)
        vertical = AxisScale(
            kind: .logarithmic, from: 1, to: Double(max(10, all.joined().max() ?? 0)), roundingOut: true)
    }

    var markup: Markup {
        let reference = distribution.reference.map(Double.init)
        let errors = reference.map { 1 / max($0, 1).squareRoot() }
        let band = steps(errors.map { ratioY(1 + $0) }) + steps(errors.map { ratioY(1 - $0) }).reversed()
        let floor = steps(reference.map { _ in countY(0) }).reversed()
        let lines: [Markup] = distribution.others.enumerated().map { index, other in
            let counts = other.counts.map(Double.init)
            let ratios = zip(counts, reference).map { ratioY($0 == $1 ? 1 : $0 / $1) }
            return """
                <g class="c\(index)"><polyline points="\(text(steps(counts.map(countY))))"/>\
                <polyline points="\(text(steps(ratios)))"/></g>
                """
        }
        let legend: [Markup] = distribution.others.enumerated().map { index, other in
            "<li class=\"c\(index)\"><i></i>\(other.name) <b>separation \(NumberText.figure(other.separation))</b></li>"
        }
        return """
            <figure class="curve">
            <figcaption>\(distribution.title)<span class="quiet"> (entries, and their ratio to the data)</span></figcaption>
            <svg viewBox="0 0 560 322" role="img" aria-label="\(distribution.title)">
            \(vertical.ticks.map { rule($0, y: countY($0)) } + [0.5, 1, 1.5].map { rule($0, y: ratioY($0)) })
            \(horizontal.ticks.map { tick($0, on: horizontal, bottom: Self.ratios.top + Self.ratios.height) })
            <g class="c5"><polygon points="\(text(steps(reference.map(countY)) + floor))"/>\
            <polygon points="\(text(band))"/></g>
            \(lines)
            </svg>
            <ul class="legend"><li class="c5"><i></i>data</li>\(legend)</ul>
            </figure>
            """
    }

    private func x(_ value: Double) -> Double { Self.left + horizontal.position(of: value) * Self.width }

    private func countY(_ count: Double) -> Double {
        Self.counts.top + (1 - vertical.position(of: max(count, vertical.range.lowerBound))) * Self.counts.height
    }

    private func ratioY(_ ratio: Double) -> Double {
        let range = Self.ratioRange
        let shown = min(range.upperBound, max(range.lowerBound, ratio))
        return Self.ratios.top + (range.upperBound - shown) / (range.upperBound - range.lowerBound) * Self.ratios.height
    }

    /// Both corners of each bin at its height.
    private func steps(_ heights: [Double]) -> [(x: Double, y: Double)] {
        bins.flatMap { bin in distribution.edges[bin...bin + 1].map { (x($0), heights[bin]) } }
    }
}
