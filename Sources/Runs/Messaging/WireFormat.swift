package import DMDCoordination
import DMDFiles
package import Foundation

/// The format of a message. Frame 0 is `SWDM/1` (name and major version), and frame 1 is JSON. Unknown JSON fields are
/// ignored, so fields may be added without a new version.
package enum WireFormat {
    /// The largest frame any peer accepts, bytes.
    package static let maximumBytes = 1 << 20

    static let version = [UInt8]("SWDM/1".utf8)

    /// The JSON of a value, with sorted keys. Infinities and NaN, which JSON lacks, become strings.
    package static func encode(_ value: some Encodable) throws(MessagingError) -> Data {
        let encoder = JSONEncoder.sorted(.withoutEscapingSlashes)
        encoder.nonConformingFloatEncodingStrategy = .convertToString(
            positiveInfinity: "inf", negativeInfinity: "-inf", nan: "nan")
        do { return try encoder.encode(value) } catch { throw .unwritable(reason: oneLine(error)) }
    }

    /// Reads what `encode` wrote.
    package static func decode<Value: Decodable>(_ type: Value.Type, from data: Data) throws(MessagingError) -> Value {
        let decoder = JSONDecoder()
        decoder.nonConformingFloatDecodingStrategy = .convertFromString(
            positiveInfinity: "inf", negativeInfinity: "-inf", nan: "nan")
        do { return try decoder.decode(type, from: data) } catch { throw .unreadable(reason: oneLine(error)) }
    }

    /// The frames of a message. Throws `tooLarge` beyond the size any peer accepts.
    package static func frames(of value: some Encodable) throws(MessagingError) -> [[UInt8]] {
        let body = try encode(value)
        guard body.count <= maximumBytes else { throw .tooLarge(bytes: body.count) }
        return [version, [UInt8](body)]
    }

    /// Reads what `frames` wrote.
    package static func value<Value: Decodable>(
        _ type: Value.Type, of frames: ArraySlice<[UInt8]>
    ) throws(MessagingError) -> Value {
        guard frames.count == 2, let head = frames.first, let body = frames.last else {
            throw .unreadable(reason: "\(frames.count) frames instead of 2")
        }
        guard head == version else { throw .unreadable(reason: "not \(String(decoding: version, as: UTF8.self))") }
        guard body.count <= maximumBytes else { throw .unreadable(reason: "\(body.count) bytes") }
        return try decode(type, from: Data(body))
    }

    private static func oneLine(_ error: any Error) -> String {
        let text =
            switch error {
            case DecodingError.dataCorrupted(let context), DecodingError.keyNotFound(_, let context),
                DecodingError.typeMismatch(_, let context), DecodingError.valueNotFound(_, let context):
                context.debugDescription
            default: "\(error)"
            }
        return String(text.prefix(200).map { $0.isNewline ? " " : $0 })
    }
}

/// A failure in the messages between programs.
package enum MessagingError: ErrorWithExitStatus, Equatable {
    case malformedEndpoint(String)
    case notLoopback(String)
    case portInUse(String)
    case noAnswer(endpoint: String, timeoutMilliseconds: Int)
    case tooLarge(bytes: Int)
    case unreadable(reason: String)
    case unwritable(reason: String)
    case libraryFailure(operation: String, code: Int32, text: String)

    package var description: String {
        switch self {
        case .malformedEndpoint(let endpoint):
            "endpoint '\(endpoint)' is not of the form tcp://127.0.0.1:PORT (PORT * takes any free port)"
        case .notLoopback(let endpoint):
            "endpoint '\(endpoint)' lets other machines connect, but the run has no keys: "
                + "use tcp://127.0.0.1:PORT, or set coordinator.keys (dmd2 keys new FOLDER makes them)"
        case .portInUse(let endpoint):
            "\(endpoint) is in use by another process: end it, or set coordinator.endpoint to another port "
                + "(tcp://127.0.0.1:* takes any free one)"
        case .noAnswer(let endpoint, let timeoutMilliseconds):
            "no answer from the coordinator at \(endpoint) in \(timeoutMilliseconds) ms: check that the run is live and "
                + "that you use its keys"
        case .tooLarge(let bytes):
            "a message of \(bytes) bytes exceeds the limit of \(WireFormat.maximumBytes)"
        case .unreadable(let reason):
            "a control message cannot be read (\(reason)): check that both programs are from the same build"
        case .unwritable(let reason):
            "a control message cannot be written: \(reason)"
        case .libraryFailure(let operation, let code, let text):
            "ZeroMQ: \(operation) failed with code \(code): \(text)"
        }
    }

    package var exitStatus: ExitStatus { .unavailable }
}
