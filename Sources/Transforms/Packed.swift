import Foundation

/// Numbers, or structs of them without padding, that JSON has as the Base64 of their bytes. That is a third as long, quick to
/// read, and exact.
struct Packed<Number: BitwiseCopyable & Sendable & Equatable>: Sendable, Equatable, Codable {
    let numbers: [Number]

    init(_ numbers: [Number]) { self.numbers = numbers }

    init(from decoder: any Decoder) throws {
        let size = MemoryLayout<Number>.stride
        numbers = try decoder.singleValueContainer().decode(Data.self).withUnsafeBytes { bytes in
            (0..<bytes.count / size).map { bytes.loadUnaligned(fromByteOffset: size * $0, as: Number.self) }
        }
    }

    func encode(to encoder: any Encoder) throws {
        var container = encoder.singleValueContainer()
        try container.encode(numbers.withUnsafeBytes { Data($0) })
    }
}
