import DMDFiles

/// Why a file cannot be a teacher.
package enum ONNXError: Error, Sendable, Equatable, CustomStringConvertible {
    case missing(path: String)
    case damaged(String)
    /// Another export of the same network would do.
    case badExport(String)
    case unsupported(String)

    private static let exportCall =
        #"torch.onnx.export(model.float().eval(), args, "model.onnx", dynamo=True, optimize=False, opset_version=23, "#
        + #"dynamic_shapes=[{0: "batch"}] * len(args)), where args is (noisy, time, *conditions) with a batch of 2"#

    package var description: String {
        switch self {
        case .missing(let path): "cannot read \(path.onOneLine); check the path, and keep a model beside its .data file"
        case .damaged(let reason): "not a valid ONNX file: \(reason.onOneLine); copy or export it again"
        case .badExport(let reason): "\(reason.onOneLine); export it with \(Self.exportCall)"
        case .unsupported(let reason): reason.onOneLine
        }
    }
}

/// Throws ``ONNXError/unsupported(_:)`` unless a file meets a condition.
func require(_ condition: Bool, _ reason: @autoclosure () -> String) throws {
    if !condition { throw ONNXError.unsupported(reason()) }
}

/// They bound the time and the memory that any file can take before it is accepted.
enum Limit {
    static let nodes = 100_000, steps = 400_000, rank = 8
    /// A file without external data has at most 2 GiB, and the student is one.
    static let weights = 500_000_000
    /// Of one value, and so of any size or index. The product of two fits an `Int`.
    static let elements = 1 << 30
    static let constantNumbers = 1 << 26
    static let ofConstants =
        "its constants and tables of indices have more than \(NumberText.count(constantNumbers)) numbers"

    /// The elements of an array.
    @discardableResult
    static func count(of sizes: [Int]) throws -> Int {
        try require(
            sizes.count <= 4 * rank && sizes.allSatisfy { $0 >= 0 }
                && sizes.reduce(1) { $0 * Double(max(1, $1)) } <= Double(elements),
            "an array of the sizes \(sizes.prefix(rank)) is beyond the limit of \(NumberText.count(elements)) numbers")
        return sizes.reduce(1, *)
    }
}
