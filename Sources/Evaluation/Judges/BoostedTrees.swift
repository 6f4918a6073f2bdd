import CDMDXGBoost
package import DMDFiles
import Foundation

/// Gradient-boosted trees from XGBoost (Chen and Guestrin 2016). They find spikes, edges and combinations of categories.
package enum BoostedTrees {
    /// The same input and seed give the same scores.
    static func scores(_ input: JudgeInput, seed: UInt64) -> [Float] {
        // Few rows of many columns need small trees, and coarse ones save time there.
        let isLong = input.learnt.count > 30 * input.width
        let settings = [
            "seed": "\(seed % 1_000_000)", "eta": isLong ? "0.2" : "0.12", "max_depth": isLong ? "6" : "4",
            "max_bin": isLong ? "256" : "32", "colsample_bytree": isLong || input.width < 30 ? "1" : "0.4",
        ]
        // Zeros count as missing, for which each split learns a side. So the many zeros of categories cost no time.
        let rounds = min(isLong ? 200 : 120, 10 + input.learnt.count / 8)
        return trained(matrix(input.learnt, missing: 0), rounds: rounds, settings) { booster in
            let tested = matrix(input.tested, missing: 0)
            defer { check(XGDMatrixFree(tested)) }
            var (count, scores): (bst_ulong, UnsafePointer<Float>?) = (0, nil)
            let asLogits: Int32 = 1
            check(XGBoosterPredict(booster, tested, asLogits, 0, 0, &count, &scores))
            return Array(UnsafeBufferPointer(start: scores, count: Int(count)))
        }
    }

    /// Whole trees, whose leaves add up to the logit of a positive row, but for a constant. Each leaf has at least 20 rows.
    package static func trees(positives: [[Float]], negatives: [[Float]]) -> [TreeNode] {
        struct Dumped: Decodable { let split: String?, split_condition: Float?, children: [Self]?, leaf: Float? }
        let settings = ["eta": "0.25", "max_depth": "\(TreeNode.depth)", "min_child_weight": "5"]
        let rows = zip(negatives, positives).flatMap { [$0, $1] }
        return trained(matrix(rows, missing: .nan), rounds: 120, settings) { booster in
            var (count, texts): (bst_ulong, UnsafeMutablePointer<UnsafePointer<CChar>?>?) = (0, nil)
            check(XGBoosterDumpModelEx(booster, "", 0, "json", &count, &texts))
            return UnsafeBufferPointer(start: texts, count: Int(count)).flatMap { text in
                guard let text,
                    let root = try? JSONDecoder().decode(Dumped.self, from: Data(String(cString: text).utf8))
                else { preconditionFailure("XGBoost: a tree that cannot be read") }
                var nodes = [TreeNode](repeating: TreeNode(), count: TreeNode.count)
                // An early leaf fills all places below it.
                func enter(_ node: Dumped, at place: Int) {
                    guard place < nodes.count else { return }
                    nodes[place].feature = node.split.flatMap { Int32($0.dropFirst()) } ?? 0
                    nodes[place].value = node.split_condition ?? node.leaf ?? 0
                    for side in 0..<2 { enter(node.children?[side] ?? node, at: 2 * place + side) }
                }
                enter(root, at: 1)
                return nodes
            }
        }
    }

    /// Odd rows are the positive ones. It frees the matrix.
    private static func trained<Result>(
        _ rows: DMatrixHandle?, rounds: Int, _ settings: [String: String], use: (BoosterHandle?) -> Result
    ) -> Result {
        var (learnt, booster, count): (DMatrixHandle?, BoosterHandle?, bst_ulong) = (rows, nil, 0)
        defer { [XGBoosterFree(booster), XGDMatrixFree(learnt)].forEach(check) }
        check(XGDMatrixNumRow(learnt, &count))
        check(XGDMatrixSetFloatInfo(learnt, "label", (0..<count).map { Float($0 % 2) }, count))
        check(XGBoosterCreate(&learnt, 1, &booster))
        let usual = ["objective": "binary:logistic", "tree_method": "hist", "nthread": "1", "verbosity": "0"]
        for (name, value) in usual.merging(settings, uniquingKeysWith: { $1 }) {
            check(XGBoosterSetParam(booster, name, value))
        }
        for round in 0..<rounds { check(XGBoosterUpdateOneIter(booster, Int32(round), learnt)) }
        return use(booster)
    }

    private static func matrix(_ rows: [[Float]], missing: Float) -> DMatrixHandle? {
        var handle: DMatrixHandle?
        check(
            XGDMatrixCreateFromMat(
                rows.flatMap(\.self), bst_ulong(rows.count), bst_ulong(rows[0].count), missing, &handle))
        return handle
    }

    private static func check(_ status: Int32) {
        precondition(status == 0, "XGBoost: \(String(cString: XGBGetLastError()))")
    }
}
