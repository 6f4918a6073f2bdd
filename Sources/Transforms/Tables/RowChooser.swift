package import DMDDiffusion
package import DMDFiles
package import DMDTensors
import Foundation

/// Trees that choose each sample of a table among several candidates of the student. They have learnt to tell its rows from the data's.
///
/// Formula (sampling importance resampling, Rubin 1988): the candidate with the largest l + g wins, where l is the trees' logit for a real
/// row, and g is Gumbel's noise. So it wins in proportion to the ratio of the two densities.
///
/// A sample still needs only one noise. Each candidate gets it in another order, and g comes from its last digits.
package struct RowChooser: Sendable, Equatable, Codable {
    package let candidates: Int
    /// Of the quantities.
    private let centres: Packed<Double>, units: Packed<Double>
    /// `[quantities, quantities]`. It magnifies what breaks a close relation, which trees cannot see by themselves.
    private let whitening: Packed<Float>
    /// So many numbers of a condition are read.
    private let conditionWidth: Int
    /// `[trees, TreeNode.count]`.
    private var nodes = Packed<TreeNode>([])

    private static let largest = 10.0, mostConditionWidth = 256
    /// A value at a threshold must take one side in every program, however that rounds.
    private static let slack: Float = 1e-4
    /// A power of two, by which every program multiplies exactly.
    private static let digitScale: Float = 1024, leastUniform: Float = 1e-4
    private static let fewestRowsInBin = 100, balancingRounds = 8, damping = 5.0

    /// One without trees, for the `[quantities]` of real rows. `whitening` makes that matrix from their standardised columns.
    package init(candidates: Int, real: [[Double]], conditionWidth: Int, whitening: ([[Float]]) -> [Float]) {
        let columns = real[0].indices.map { column in real.map { $0[column] }.filter { abs($0) < ColumnRules.mostValue }
        }
        let means = columns.map { own in own.reduce(0) { $0 + $1 / Double(own.count) } }
        let deviations = zip(columns, means).map { own, mean in
            own.reduce(0) { hypot($0, $1 - mean) } / Double(max(1, own.count)).squareRoot()
        }
        let units = deviations.map { $0 > 0 ? $0 : 1 }
        (self.candidates, self.conditionWidth) = (candidates, min(conditionWidth, Self.mostConditionWidth))
        (centres, self.units) = (Packed(means), Packed(units))
        self.whitening = Packed(whitening(Self.standardised(real, means, units).rows))
    }

    package func with(_ trees: [TreeNode]) -> Self {
        var chooser = self
        chooser.nodes = Packed(trees)
        return chooser
    }

    private var quantityCount: Int { centres.numbers.count }
    private var matrix: Tensor { Tensor(whitening.numbers, Shape(quantityCount, quantityCount)) }

    /// False in a damaged file.
    func fits(quantityCount count: Int) -> Bool {
        (2...64).contains(candidates) && quantityCount == count && units.numbers.count == count
            && whitening.numbers.count == count * count && (0...Self.mostConditionWidth).contains(conditionWidth)
            && !nodes.numbers.isEmpty && nodes.numbers.count.isMultiple(of: TreeNode.count)
            && nodes.numbers.allSatisfy { (0..<2 * count + conditionWidth).contains(Int($0.feature)) }
    }

    private static func standardised(_ rows: [[Double]], _ centres: [Double], _ units: [Double]) -> Tensor {
        let result = Tensor(uninitialized: Shape(rows.count, units.count))
        for (number, row) in rows.enumerated() {
            for column in row.indices {
                let value = (row[column] - centres[column]) / units[column]
                result.pointer[number * units.count + column] = Float(min(largest, max(-largest, value)))
            }
        }
        return result
    }

    /// What the trees read of some rows, `[rows, features]`: their quantities, these whitened, and their condition.
    package func features(of quantities: [[Double]], _ condition: Condition) -> Tensor {
        let (count, width) = (quantityCount, 2 * quantityCount + conditionWidth)
        let plain = Self.standardised(quantities, centres.numbers, units.numbers)
        let (whitened, all) = (
            product(plain, matrix, transposed: true), Tensor(repeating: 0, Shape(quantities.count, width))
        )
        for (row, known) in condition.numbers.enumerated() {
            let own = all.pointer + row * width
            own.update(from: plain.pointer + row * count, count: count)
            (own + count).update(from: whitened.pointer + row * count, count: count)
            (own + 2 * count).update(from: known, count: min(known.count, conditionWidth))
        }
        return withExtendedLifetime((plain, whitened)) { all }
    }

    /// The trees' logit that each row with these features is real.
    package func logits(_ features: Tensor) -> [Float] {
        let (width, slack) = (features.shape[1], Self.slack)
        var logits = [Float](repeating: 0, count: features.shape[0])
        var places = logits.map { _ in 1 }
        var reached = places.mutableSpan
        let nodes = nodes.numbers.span
        let x = features.pointer
        // A row's steps wait for each other, so all rows take theirs side by side.
        for root in stride(from: 0, to: nodes.count, by: TreeNode.count) {
            for _ in 0..<TreeNode.depth {
                for row in reached.indices {
                    let node = nodes[unchecked: root &+ reached[unchecked: row]]
                    let isAbove = x[row &* width &+ Int(node.feature)] + slack >= node.value
                    reached[unchecked: row] = 2 &* reached[unchecked: row] &+ (isAbove ? 1 : 0)
                }
            }
            for row in reached.indices {
                logits[row] += nodes[root &+ reached[row]].value
                reached[row] = 1
            }
        }
        return withExtendedLifetime(features) { logits }
    }

    /// The chooser with a further tree for each quantity, by which the chosen rows have the `real` ones' distribution in it.
    /// Without them, a few candidates favour the regions in which the student errs least.
    ///
    /// `drawn` has the features of each candidate for the conditions of the real rows. The leaves are bins, and move by Newton's
    /// steps: the rows that a bin lacks, over the sum of w (1 - w), where w is the chance of a candidate in it.
    package func balanced(real: Tensor, drawn: [Tensor]) -> Self {
        let (rowCount, leafCount) = (real.shape[0], TreeNode.count / 2)
        func column(_ quantity: Int, of rows: Tensor) -> [Float] {
            stride(from: quantity, to: rows.count, by: rows.shape[1]).map { rows.buffer[$0] }
        }
        let borders = (0..<quantityCount).map { Self.binBorders(of: column($0, of: real)) }
        var trees = borders.enumerated().map { quantity, own in
            var tree = [TreeNode](repeating: TreeNode(), count: TreeNode.count)
            // Read from left to right, the inner nodes are the borders between the leaves.
            for (number, border) in zip(1..., own) {
                let place = (leafCount + number) >> (number.trailingZeroBitCount + 1)
                (tree[place].feature, tree[place].value) = (Int32(quantity), border)
            }
            return tree
        }
        let leaves = borders.enumerated().map { quantity, own in
            ([real] + drawn).map { rows in
                column(quantity, of: rows).map { x in leafCount + own.count { x + Self.slack >= $0 } }
            }
        }
        var odds = drawn.map { logits($0).map { exp(Double($0)) } }
        for (quantity, own) in repeatElement(leaves.enumerated(), count: Self.balancingRounds).joined() {
            var lacking = [Double](repeating: 0, count: TreeNode.count)
            var slopes = lacking.map { _ in Self.damping }
            for row in 0..<rowCount {
                let sum = odds.reduce(0) { $0 + $1[row] }
                lacking[own[0][row]] += 1
                for candidate in odds.indices {
                    let (leaf, chance) = (own[1 + candidate][row], odds[candidate][row] / sum)
                    lacking[leaf] -= chance
                    slopes[leaf] += chance * (1 - chance)
                }
            }
            let steps = zip(lacking, slopes).map { min(1, max(-1, $0 / $1)) }
            let factors = steps.map(exp)
            for leaf in leafCount..<TreeNode.count { trees[quantity][leaf].value += Float(steps[leaf]) }
            odds = zip(odds, own.dropFirst()).map { zip($0, $1).map { $0 * factors[$1] } }
        }
        return with(nodes.numbers + trees.joined())
    }

    /// The rising borders between a tree's leaves. Each bin has `fewestRowsInBin` of the values at least, and ties stay together.
    /// Borders that are left over lie beyond all values.
    package static func binBorders(of values: [Float]) -> [Float] {
        let (sorted, borderCount) = (values.sorted(), TreeNode.count / 2 - 1)
        let step = max(fewestRowsInBin, sorted.count / (borderCount + 1))
        var (borders, start) = ([Float](), 0)
        for place in sorted.indices.dropLast(step - 1)
        where place - start >= step && sorted[start + step - 1] + slack < sorted[place] {
            borders.append(sorted[place])
            start = place
        }
        return Array((borders + repeatElement(Float(largest) + 1, count: borderCount)).prefix(borderCount))
    }

    /// The places from which a candidate takes the numbers of a noise.
    private func order(of candidate: Int, width: Int) -> [Int] {
        (0..<width).map { ($0 + candidate * max(1, width / candidates)) % width }
    }

    /// The noise of a candidate, if its sample has this one.
    package func reordered(_ noise: Tensor, for candidate: Int) -> Tensor {
        let width = noise.shape.countPerSample
        return Selection(order(of: candidate, width: width), of: width)(Variable(noise)).value.reshaped(noise.shape)
    }

    /// A generator whose rows are the chosen ones of `generate`. `quantities` decodes a batch of rows.
    func choosing(
        among generate: @escaping BatchedDrawing.Generator, quantities: @escaping ([Float]) -> [[Double]]
    ) -> BatchedDrawing.Generator {
        { condition, noise in
            let start = noise(0)
            var noises = [0: start]
            let (chosen, width) = (Tensor(uninitialized: start.shape), start.shape.countPerSample)
            var highest = [Float](repeating: -.infinity, count: condition.count)
            for candidate in 0..<candidates {
                let rows = generate(condition) { call in
                    let given = noises[call] ?? noise(call)
                    noises[call] = given
                    return reordered(given, for: candidate)
                }
                let first = order(of: candidate, width: width)[0]
                // The caller refuses them.
                guard rows.buffer.allSatisfy(\.isFinite) else { return rows }
                for (row, logit) in logits(features(of: quantities(rows.elements), condition)).enumerated() {
                    let digits = abs(start.buffer[row * width + first]) * Self.digitScale
                    let score = logit - log(-log(max(Self.leastUniform, digits - digits.rounded(.down))))
                    guard score > highest[row] else { continue }
                    highest[row] = score
                    (chosen.pointer + row * width).update(from: rows.pointer + row * width, count: width)
                }
            }
            return chosen
        }
    }

    /// The same as operations that other programs do. `draw` makes a row from the noise of each call, and `condition` is encoded.
    func chosen(
        from noises: [GraphValue], _ condition: GraphValue?, draw: ([GraphValue]) -> GraphValue?,
        quantities: (GraphValue) -> GraphValue
    ) -> GraphValue? {
        let roots = stride(from: 0, to: nodes.numbers.count, by: TreeNode.count).map(Float.init)
        let (graph, matrix) = (noises[0].graph, matrix)
        let (read, values) = (
            graph.constant(nodes.numbers.map { Float($0.feature) }), graph.constant(nodes.numbers.map(\.value))
        )
        var best: (row: GraphValue, score: GraphValue)?
        for candidate in 0..<candidates {
            let own = noises.map { $0[order(of: candidate, width: $0.count)] }
            guard let row = draw(own) else { return nil }
            let plain = ((quantities(row.isFinite.choosing(row, else: 0)) - centres.numbers) / units.numbers)
                .atLeast(-Self.largest).atMost(Self.largest).converted(toFloat64: false)
            let known = condition.map { [$0[0..<conditionWidth]] } ?? []
            let features = ([plain, plain.linear(weight: matrix)] + known).joined() + Self.slack
            var place = plain[0] * 0 + roots.map { _ in Float(1) }
            for _ in 0..<TreeNode.depth {
                let node = place + roots
                place = place * 2 + (features[read[node]] - values[node]).step
            }
            let digits = own[0][0].absolute * Self.digitScale
            let gumbel = ((digits - digits.floor).atLeast(Self.leastUniform).logarithm * -1).logarithm
            let score = values[place + roots].reduced(.sum, length: roots.count) - gumbel
            best =
                best.map { (($0.score - score).step.choosing($0.row, else: row), $0.score.atLeast(score)) } ?? (
                    row, score
                )
        }
        return best?.row
    }
}

extension ArrayTransform {
    /// The calls of the student that a sample takes, for each of its noise levels.
    package var candidates: Int { table?.chooser?.candidates ?? 1 }

    /// The quantities of a network's rows of a table. Conditions exclude no class here.
    package func quantities(of rows: [Float], sigmaData: Float) -> [[Double]] {
        guard let table else { return [] }
        let none = [[Double]](repeating: Array(repeating: -1, count: conditionCount), count: rows.count / width)
        let (values, count) = (
            table.quantities(rows, conditions: none, sigmaData: sigmaData), table.layout.rules.quantityCount
        )
        return none.indices.map { row in table.layout.quantities.map { values[row * count + $0.place] } }
    }

    /// The generator of the student's samples, if `generate` makes its candidates.
    package func choosing(among generate: @escaping BatchedDrawing.Generator, sigmaData: Float)
        -> BatchedDrawing.Generator
    {
        table?.chooser?.choosing(among: generate) { quantities(of: $0, sigmaData: sigmaData) } ?? generate
    }

    package func with(_ chooser: RowChooser) -> Self {
        guard var table else { return self }
        var transform = self
        table.chooser = chooser
        transform.scaling = .table(table)
        return transform
    }
}
