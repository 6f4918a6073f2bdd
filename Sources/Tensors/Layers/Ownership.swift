package import DMDKernels

/// One of the ranks that share the optimiser of a network.
package struct Owner: Sendable {
    package let rank: Int, rankCount: Int
    /// See ``Ownership/init(_:rankCount:partLength:)``.
    package var partLength = Ownership.usualPartLength
    /// A network that computes in this type gets its matrices rounded to bfloat16, so that half the bytes travel. A single
    /// rank rounds too, or its result would differ.
    package var roundedPrecision: ElementType? = .bfloat16

    package init(rank: Int, of rankCount: Int) { (self.rank, self.rankCount) = (rank, rankCount) }
}

/// Says which rank owns which elements of a network: it sums their gradient, and keeps their moments and averages
/// (ZeRO-1: Rajbhandari et al. 2020).
///
///     flat buffer   |         bucket 0         |         bucket 1         |
///     part of rank  |   0    |   1    |   2    |   0    |   1    |   2    |
///
/// A bucket travels as a whole, and each rank has a part in each, so that all links work at any time. Parts cut tensors, but
/// not the pieces in which a norm is summed. So no result depends on the number of ranks.
package struct Ownership: Sendable {
    /// 2 MiB: a message that takes much longer than a link's latency.
    package static let usualPartLength = 1 << 19
    private static let mostBuckets = 16

    package let rankCount: Int
    /// The part of each rank in each bucket. They follow each other without a gap. Some may be empty.
    package let buckets: [[Range<Int>]]
    /// The pieces of each tensor, and their owners.
    private let tensors: [[(elements: Range<Int>, rank: Int)]]

    /// There are as many buckets as leave a part `partLength` elements. With `keepsMuonBlocks`, those are the pieces of a matrix.
    package init(
        _ layout: ParameterLayout, rankCount: Int, partLength: Int = usualPartLength, keepsMuonBlocks: Bool = false
    ) {
        precondition(rankCount > 0, "Ownership: \(rankCount) ranks")
        let count = layout.elementCount
        let partCount = rankCount * min(max(count / (rankCount * partLength), 1), Self.mostBuckets)
        // A piece belongs to the one of equal parts that holds its middle.
        var starts = [0]
        tensors = layout.entries.map { entry in
            let blocks = keepsMuonBlocks ? Muon.blocks(of: entry).map(\.elements) : []
            return (blocks.isEmpty ? OptimizerStep.pieces(of: entry.elements) : blocks).map { piece in
                let part = (piece.lowerBound + piece.count / 2) * partCount / count
                while starts.count <= part { starts.append(piece.lowerBound) }
                return (piece, part % rankCount)
            }
        }
        while starts.count <= partCount { starts.append(count) }
        buckets = stride(from: 0, to: partCount, by: rankCount).map { first in
            (first..<first + rankCount).map { starts[$0]..<starts[$0 + 1] }
        }
        self.rankCount = rankCount
    }

    /// All that a rank owns, in as few ranges as possible.
    package func parts(of rank: Int) -> [Range<Int>] {
        buckets.map { $0[rank] }.filter { !$0.isEmpty }.reduce(into: []) { parts, part in
            guard let last = parts.last, last.upperBound == part.lowerBound else { return parts.append(part) }
            parts[parts.count - 1] = last.lowerBound..<part.upperBound
        }
    }

    /// The most elements that a rank owns.
    package var largestCount: Int {
        (0..<rankCount).map { rank in buckets.reduce(0) { $0 + $1[rank].count } }.max() ?? 0
    }

    /// The ranks that own some elements, in the order of these.
    package func owners(of elements: Range<Int>) -> [(rank: Int, elements: Range<Int>)] {
        buckets.filter { $0.elements.overlaps(elements) }.flatMap { bucket in
            bucket.indices.filter { bucket[$0].overlaps(elements) }.map { ($0, bucket[$0].clamped(to: elements)) }
        }
    }

    /// The ranges whose squares a rank sums for the norm of a gradient.
    package func pieces(of rank: Int) -> [Range<Int>] { tensors.joined().filter { $0.rank == rank }.map(\.elements) }

    /// Adds up what each rank has found for its ``pieces(of:)``: first each tensor, then all of them.
    package func total(ofPieces sums: [[Double]]) -> Double {
        var rest = sums.map { $0[...] }
        return tensors.reduce(0) { total, pieces in total + pieces.reduce(0) { $0 + rest[$1.rank].removeFirst() } }
    }
}

extension [Range<Int>] {
    /// The whole of parts that follow each other.
    package var elements: Range<Int> { (first?.lowerBound ?? 0)..<(last?.upperBound ?? 0) }
}

/// A vector in the layout of a network, as far as this rank holds it.
package final class OwnedValues {
    /// The vector as weights of the network; nil if the ranks share it.
    package let whole: NetworkWeights?
    /// The parts that are here, one after the other.
    private let values: ParameterValues
    package let parts: [Range<Int>]

    /// The weights themselves.
    init(_ weights: NetworkWeights) {
        (whole, values, parts) = (weights, weights.parameters, [0..<weights.layout.elementCount])
    }

    /// Zeros for some parts of a network. Nil means all of it.
    init(like weights: NetworkWeights, parts: [Range<Int>]?) {
        self.parts = parts ?? [0..<weights.layout.elementCount]
        let zeros = Tensor(repeating: 0, Shape(self.parts.reduce(0) { $0 + $1.count }))
        whole = parts == nil ? weights.replacingValues(by: zeros) : nil
        values = whole?.parameters ?? ParameterValues(zeros)
    }

    /// The numbers that are here.
    package var onHost: Tensor { values.onHost }

    /// A view of some elements of the layout.
    ///
    /// Traps: unless they lie within a part.
    package subscript(elements: Range<Int>) -> ParameterValues {
        var held = 0
        for part in parts {
            if part.lowerBound <= elements.lowerBound, elements.upperBound <= part.upperBound {
                let start = held + elements.lowerBound - part.lowerBound
                return values[start..<start + elements.count]
            }
            held += part.count
        }
        preconditionFailure("OwnedValues: \(elements) is not within \(parts)")
    }

    /// Takes the values that it holds from a whole vector.
    func copy(from vector: ParameterValues) {
        for part in parts {
            Elementwise.convert(vector[part].onHost.activations, into: self[part].onHost.activations, count: part.count)
        }
        hasChangedOnHost()
    }

    /// Takes the values of another vector with the same parts.
    package func copy(from other: OwnedValues) {
        Elementwise.convert(other.onHost.activations, into: onHost.activations, count: onHost.count)
        hasChangedOnHost()
    }

    /// Writes the values that it holds to their places in a whole vector.
    package func copy(into vector: ParameterValues) {
        for part in parts {
            Elementwise.convert(self[part].onHost.activations, into: vector[part].onHost.activations, count: part.count)
        }
    }

    /// Somebody has written to the host's memory.
    package func hasChangedOnHost() {
        values.hasChangedOnHost()
        whole?.removePackedForms()
    }
}

/// The types in which the weights of a network travel if they are rounded: trained matrices in bfloat16, and the rest, which is
/// little, in float32.
package struct WeightRounding: Sendable {
    package typealias TypedRange = (elements: Range<Int>, type: ElementType)

    private let tensors: [TypedRange]

    package init(_ layout: ParameterLayout) {
        tensors = layout.entriesWithGaps.map { ($0.elements, Self.type(of: $0.entry)) }
    }

    static func type(of entry: ParameterLayout.Entry) -> ElementType {
        entry.isTrained && entry.shape.count > 1 ? .bfloat16 : .float32
    }

    /// Some elements, cut at the ends of tensors.
    package func types(of elements: Range<Int>) -> [TypedRange] {
        var (low, high) = (0, tensors.count)
        while low < high {
            let middle = (low + high) / 2
            if tensors[middle].elements.upperBound > elements.lowerBound { high = middle } else { low = middle + 1 }
        }
        return tensors[low...].prefix { $0.elements.lowerBound < elements.upperBound }
            .map { ($0.elements.clamped(to: elements), $0.type) }
    }

    /// The bytes in which they travel.
    package func byteCount(of elements: Range<Int>) -> Int {
        types(of: elements).reduce(0) { $0 + $1.elements.count * $1.type.byteCount }
    }

    /// Writes some elements of `exact` to `rounded`, as they would arrive. Both may be the same.
    func round(_ elements: Range<Int>, of exact: OwnedValues, into rounded: OwnedValues) {
        let step = min(elements.count, 1 << 20)
        let between = Tensor(uninitialized: Shape(step))
        for (tensor, type) in types(of: elements) {
            for start in stride(from: tensor.lowerBound, to: tensor.upperBound, by: step) {
                let range = start..<min(start + step, tensor.upperBound)
                let place = ActivationPointer(between.pointer, type)
                Elementwise.convert(exact[range].onHost.activations, into: place, count: range.count)
                Elementwise.convert(place, into: rounded[range].onHost.activations, count: range.count)
            }
        }
        withExtendedLifetime(between) {}
    }
}
