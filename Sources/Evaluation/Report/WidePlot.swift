import DMDFiles
import Foundation

/// A plot as wide as its figure. All have the same horizontal extent, and mark their axes in the same way.
protocol WidePlot {}

extension WidePlot {
    static var left: Double { 58 }
    static var width: Double { 488 }

    func rule(_ value: Double, y: Double) -> Markup {
        """
        <line class="rule" x1="\(number(Self.left))" x2="\(number(Self.left + Self.width))" y1="\(number(y))" \
        y2="\(number(y))"/><text x="\(number(Self.left - 8))" y="\(number(y + 4))" text-anchor="end">\
        \(NumberText.round(value))</text>
        """
    }

    func tick(_ value: Double, on axis: AxisScale, bottom: Double) -> Markup {
        let x = number(Self.left + axis.position(of: value) * Self.width)
        return """
            <line class="tick" x1="\(x)" x2="\(x)" y1="\(number(bottom))" y2="\(number(bottom + 4))"/>\
            <text x="\(x)" y="\(number(bottom + 17))" text-anchor="middle">\(NumberText.round(value))</text>
            """
    }

    func text(_ points: [(x: Double, y: Double)]) -> String {
        points.map { "\(number($0.x)),\(number($0.y))" }.joined(separator: " ")
    }

    /// A coordinate, rounded to a tenth of a pixel. More digits would be invisible, and make the file larger.
    func number(_ value: Double) -> String { String(format: "%.1f", value) }
}
