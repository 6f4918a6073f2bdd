import CDMDXGBoost

/// Gradient-boosted trees from XGBoost (Chen and Guestrin 2016). They find spikes, edges and combinations of categories.
enum BoostedTrees {
    /// The same input and seed give the same scores.
    static func scores(_ input: JudgeInput, seed: UInt64) -> [Float] {
        var (learnt, booster): (DMatrixHandle?, BoosterHandle?) = (matrix(input.learnt), nil)
        let tested = matrix(input.tested)
        defer { [XGBoosterFree(booster), XGDMatrixFree(learnt), XGDMatrixFree(tested)].forEach(check) }
        let labels = input.learnt.indices.map { Float($0 % 2) }
        check(XGDMatrixSetFloatInfo(learnt, "label", labels, bst_ulong(labels.count)))
        check(XGBoosterCreate(&learnt, 1, &booster))

        // Few rows of many columns need small trees, and coarse ones save time there.
        let isLong = labels.count > 30 * input.width
        let settings: KeyValuePairs = [
            "objective": "binary:logistic", "tree_method": "hist", "nthread": "1", "verbosity": "0",
            "seed": "\(seed % 1_000_000)", "eta": isLong ? "0.2" : "0.12", "max_depth": isLong ? "6" : "4",
            "max_bin": isLong ? "256" : "32", "colsample_bytree": isLong || input.width < 30 ? "1" : "0.4",
        ]
        for (name, value) in settings { check(XGBoosterSetParam(booster, name, value)) }
        for round in 0..<min(isLong ? 200 : 120, 10 + labels.count / 8) {
            check(XGBoosterUpdateOneIter(booster, Int32(round), learnt))
        }

        var (count, scores): (bst_ulong, UnsafePointer<Float>?) = (0, nil)
        let asLogits: Int32 = 1
        check(XGBoosterPredict(booster, tested, asLogits, 0, 0, &count, &scores))
        return Array(UnsafeBufferPointer(start: scores, count: Int(count)))
    }

    /// Zeros count as missing, for which each split learns a side. So the many zeros of categories cost no time.
    private static func matrix(_ rows: [[Float]]) -> DMatrixHandle? {
        var handle: DMatrixHandle?
        check(XGDMatrixCreateFromMat(rows.flatMap(\.self), bst_ulong(rows.count), bst_ulong(rows[0].count), 0, &handle))
        return handle
    }

    private static func check(_ status: Int32) {
        precondition(status == 0, "XGBoost: \(String(cString: XGBGetLastError()))")
    }
}
