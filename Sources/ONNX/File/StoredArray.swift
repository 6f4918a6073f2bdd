import DMDFiles
import Foundation

/// The types of `onnx.proto` that we read.
package enum NumberType: Int, Sendable {
    case float32 = 1, uint8, int8, uint16, int16, int32, int64
    case bool = 9, float64 = 11

    init(code: Int?) throws {
        guard let type = code.flatMap(Self.init) else {
            throw ONNXError.badExport("it has numbers of \(code == 10 || code == 16 ? "16 bits" : "type \(code ?? 0)")")
        }
        self = type
    }

    package var isWhole: Bool { self != .float32 && self != .float64 }

    var byteCount: Int {
        switch self {
        case .uint8, .int8, .bool: 1
        case .uint16, .int16: 2
        case .float32, .int32: 4
        case .int64, .float64: 8
        }
    }
}

/// A `TensorProto`.
package struct StoredArray: Sendable {
    package var name = ""
    let sizes: [Int]
    let type: NumberType
    /// Little-endian, in row-major order.
    var data: Data

    var count: Int { data.count / type.byteCount }

    var numbers: [Double] {
        func read<Number: BitwiseCopyable>(_ convert: (Number) -> Double) -> [Double] {
            data.withUnsafeBytes { bytes in
                (0..<count).map { convert(bytes.loadUnaligned(fromByteOffset: $0 * type.byteCount, as: Number.self)) }
            }
        }
        return switch type {
        case .float32: read { Double($0 as Float) }
        case .float64: read { $0 as Double }
        case .uint8, .bool: read { Double($0 as UInt8) }
        case .int8: read { Double($0 as Int8) }
        case .uint16: read { Double($0 as UInt16) }
        case .int16: read { Double($0 as Int16) }
        case .int32: read { Double($0 as Int32) }
        case .int64: read { Double($0 as Int64) }
        }
    }

    var message: Message {
        var message = Message()
        for size in sizes { message.add(1, size) }
        message.add(2, type.rawValue)
        message.add(8, name)
        message.add(9, data)
        return message
    }
}

extension StoredArray {
    /// Without `sizes`, a vector. `type` is that of the numbers.
    package init(_ numbers: [some BitwiseCopyable], _ type: NumberType, sizes: [Int]? = nil) {
        self.init(sizes: sizes ?? [numbers.count], type: type, data: numbers.withUnsafeBytes { Data($0) })
    }
    init(_ number: Float) { self.init([number], .float32, sizes: []) }
    init(_ numbers: [Int]) { self.init(numbers, .int64) }

    /// `external` gives the content of the file at a location.
    init(_ message: Message, external: (String) throws -> Data) throws {
        let (sizes, type) = (try message.integers(1), try NumberType(code: message.integer(2)))
        let (name, byteCount) = (message.text(8), try Limit.count(of: sizes) * type.byteCount)
        try require(sizes.count <= Limit.rank, "\(name) has more than \(Limit.rank) axes")
        var data = Data()
        if try message.integer(14) == 1 {
            let entries = try message.entries(13)
            let file = try external(entries["location"] ?? "")
            if let offset = Int(entries["offset"] ?? "0"), let length = Int(entries["length"] ?? "\(byteCount)"),
                (0...file.count).contains(offset), (0...file.count - offset).contains(length)
            {
                data = file[offset..<offset + length]
            }
        } else if let raw = message.data(9).last {
            data = raw
        } else if type.isWhole {
            for number in try message.integers(type == .int64 ? 7 : 5) {
                withUnsafeBytes(of: number) { data.append(contentsOf: $0.prefix(type.byteCount)) }
            }
        } else {
            for part in message.data(type == .float32 ? 4 : 10) { data += part }
        }
        guard data.count == byteCount else {
            throw ONNXError.damaged("the data of \(name) do not have its sizes, \(sizes)")
        }
        self.init(name: name, sizes: sizes, type: type, data: data)
    }
}
