import DMDDiffusion
package import DMDTensors

/// The shades that masked pictures have, and the numbers from -1 to 1 that a network learns for them.
///
/// At the edge of a mask, a picture jumps over shades that it never has. A network draws such a jump with grey pixels in it, and
/// with grain around it. So it learns the ranges of shades side by side, and its numbers are taken to the nearest range.
package struct Shades: Sendable {
    package typealias Piece = (shades: ClosedRange<Double>, numbers: ClosedRange<Double>)

    package let pieces: [Piece]

    /// What is left of a gap, so that a network need not hit a mask's number exactly.
    private static let closedGap = 0.1
    fileprivate static let mostRanges = 8

    /// `ranges` ascend, in any unit.
    package init(_ ranges: [ClosedRange<Double>]) {
        let widths = ranges.map { $0.upperBound - $0.lowerBound }
        let (room, whole) = (2 - Self.closedGap * Double(ranges.count - 1), widths.reduce(0, +))
        var start = -1.0
        pieces = ranges.indices.map { index in
            let width = whole > 0 ? room * (widths[index] / whole) : room
            defer { start += width + Self.closedGap }
            return (ranges[index], index == ranges.count - 1 ? (1 - width)...1 : start...start + width)
        }
    }

    package func number(of shade: Float) -> Float { Self.carried(shade, from: \.shades, to: \.numbers, pieces).value }
    package func shade(of number: Float) -> Float { Self.carried(number, from: \.numbers, to: \.shades, pieces).value }

    package func numbers(of pictures: Tensor) -> Tensor { Tensor(pictures.elements.map(number), pictures.shape) }

    /// The gradient ignores the jumps.
    package func pictures(of numbers: Variable) -> Variable {
        let rows = Observation.ofSamples(numbers) { example, _ in
            let shades = example.map { Self.carried($0, from: \.numbers, to: \.shades, pieces) }
            return Observation(shades.map(\.value)) { zip($0, shades).map { $0 * $1.slope } }
        }
        return reshape(rows, numbers.shape)
    }

    /// Tells people of the ranges. `text` writes a shade in their units.
    package static func note(on ranges: [ClosedRange<Double>], _ text: (Double) -> String) -> String {
        let names = ranges.map {
            text($0.lowerBound) + ($0.lowerBound < $0.upperBound ? " to " + text($0.upperBound) : "")
        }
        return "samples can only have the values " + names.joined(separator: " and ")
    }

    /// What is not finite stays, so that it is noticed.
    @inline(always)
    private static func carried(
        _ value: Float, from: (Piece) -> ClosedRange<Double>, to: (Piece) -> ClosedRange<Double>, _ pieces: [Piece]
    ) -> (value: Float, slope: Float) {
        guard value.isFinite else { return (value, 0) }
        let x = Double(value)
        var place = pieces.count - 1
        while place > 0, 2 * x < from(pieces[place - 1]).upperBound + from(pieces[place]).lowerBound { place -= 1 }
        let (source, target) = (from(pieces[place]), to(pieces[place]))
        if x <= source.lowerBound { return (Float(target.lowerBound), 0) }
        if x >= source.upperBound { return (Float(target.upperBound), 0) }
        let slope = (target.upperBound - target.lowerBound) / (source.upperBound - source.lowerBound)
        return (Float(target.lowerBound + slope * (x - source.lowerBound)), Float(slope))
    }
}

extension Shades {
    /// Finds out whether the darkest or the brightest shade of some pictures is that of a mask.
    package struct Survey {
        private var dark = End(), bright = End(), count = 0

        package init() {}

        package mutating func add(_ shade: Double) {
            dark.add(shade)
            bright.add(-shade)
            count += 1
        }

        /// The shades of the masks, and between them the others. These reach the ends of `whole` where there is no mask.
        package func ranges(within whole: ClosedRange<Double>) -> [ClosedRange<Double>] {
            let span = whole.upperBound - whole.lowerBound
            let (below, above) = (dark.mask(among: count, span: span), bright.mask(among: count, span: span))
            let (low, high) = (below?.next ?? whole.lowerBound, above.map { -$0.next } ?? whole.upperBound)
            guard low < high else { return [whole] }
            return [below.map { $0.shade...$0.shade }, low...high, above.map { (-$0.shade)...(-$0.shade) }]
                .compactMap(\.self)
        }
    }

    private struct End {
        /// The three least different shades.
        private var first = Double.infinity, second = Double.infinity, third = Double.infinity
        private var firstCount = 0

        mutating func add(_ shade: Double) {
            if shade < first {
                (first, second, third, firstCount) = (shade, first, second, 1)
            } else if shade == first {
                firstCount += 1
            } else if shade < second {
                (second, third) = (shade, second)
            } else if second < shade, shade < third {
                third = shade
            }
        }

        /// A mask covers a hundredth of all pixels or more. Its gap is at least twice a closed one, and no usual step between few shades.
        func mask(among count: Int, span: Double) -> (shade: Double, next: Double)? {
            let gap = second - first
            return 100 * firstCount >= count && gap >= closedGap * span && gap > 4 * (third - second)
                ? (first, second) : nil
        }
    }
}

extension NetworkConfiguration {
    /// Nil if the network learns its pictures as they are. Traps: if the network has a fault.
    package var learntShades: Shades? { shades.isEmpty ? nil : Shades(shades.map { $0[0]...$0[1] }) }

    var shadesFault: NetworkFault? {
        guard !shades.isEmpty else { return nil }
        guard backbone == .grid else { return NetworkFault("network.shades", "is for network.type grid; leave it out") }
        let ends = [-1] + shades.joined() + [1]
        let areSound =
            shades.count <= Shades.mostRanges && shades.allSatisfy { $0.count == 2 }
            && zip(ends, ends.dropFirst()).allSatisfy(<=) && shades.contains { $0[0] < $0[1] }
        return areSound
            ? nil
            : NetworkFault(
                "network.shades",
                "must be up to \(Shades.mostRanges) ascending ranges from -1 to 1, such as [[-1, -1], [0.2, 1]], and not only points"
            )
    }
}
