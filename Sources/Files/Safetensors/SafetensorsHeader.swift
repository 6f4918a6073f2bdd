import Foundation

/// The element types of the safetensors format, under the format's names.
package enum SafetensorsType: String, Codable, Sendable {
    case float32 = "F32"
    case float64 = "F64"
    case int64 = "I64"
    case float16 = "F16"
    /// The upper half of a binary32.
    case bfloat16 = "BF16"
    /// Numbers of 8 bits, by the bits of their exponent and mantissa: see ``ShortFloat``.
    case e4m3 = "F8_E4M3", e5m2 = "F8_E5M2", e4m3fnuz = "F8_E4M3FNUZ", e5m2fnuz = "F8_E5M2FNUZ"
    /// A sound file may have these too. Nothing reads their values.
    case bool = "BOOL", int8 = "I8", uint8 = "U8", e8m0 = "F8_E8M0", int16 = "I16", uint16 = "U16"
    case int32 = "I32", uint32 = "U32", uint64 = "U64", complex64 = "C64"

    /// Bytes per element.
    package var byteCount: Int {
        switch self {
        case .e4m3, .e5m2, .e4m3fnuz, .e5m2fnuz, .bool, .int8, .uint8, .e8m0: 1
        case .float16, .bfloat16, .int16, .uint16: 2
        case .float32, .int32, .uint32: 4
        case .float64, .int64, .uint64, .complex64: 8
        }
    }

    /// True for floating-point numbers that float32 can hold. Such tensors are read as float32.
    package var isReadAsFloat32: Bool {
        switch self {
        case .float32, .float16, .bfloat16, .e4m3, .e5m2, .e4m3fnuz, .e5m2fnuz: true
        default: false
        }
    }
}

/// The type, the shape and the place of a tensor in a safetensors file.
package struct SafetensorsEntry: Sendable, Equatable {
    package var type: SafetensorsType
    /// Slowest index first.
    package var shape: [Int]
    /// The position of the values, in bytes from the end of the header.
    package var byteRange: Range<Int>

    package var elementCount: Int { byteRange.count / type.byteCount }
}

/// The JSON part of a safetensors file: name -> type, shape, position, and free text under `__metadata__`.
struct SafetensorsHeader {
    var entries: [String: SafetensorsEntry] = [:]
    var metadata: [String: String] = [:]

    private static let metadataKey = "__metadata__"

    private struct EntryRecord: Codable {
        var dtype: String
        var shape: [Int]
        var dataOffsets: [Int]

        enum CodingKeys: String, CodingKey {
            case dtype
            case shape
            case dataOffsets = "data_offsets"
        }
    }

    private enum Record: Codable {
        case entry(EntryRecord)
        case metadata([String: String])

        init(from decoder: any Decoder) throws {
            let isMetadata = decoder.codingPath.last?.stringValue == SafetensorsHeader.metadataKey
            self = isMetadata ? .metadata(try .init(from: decoder)) : .entry(try .init(from: decoder))
        }

        func encode(to encoder: any Encoder) throws {
            switch self {
            case .entry(let entry): try entry.encode(to: encoder)
            case .metadata(let metadata): try metadata.encode(to: encoder)
            }
        }
    }
}

extension SafetensorsHeader {
    /// Why a header was refused; the caller knows the file.
    struct Fault: Error {
        var reason: String
    }

    /// Decodes and checks a header. The tensors must fill the `dataByteCount` bytes that follow it exactly.
    init(json: [UInt8], dataByteCount: Int) throws(Fault) {
        let records: [String: Record]
        do {
            records = try JSONDecoder().decode([String: Record].self, from: Data(json))
        } catch {
            throw Fault(reason: "its header is not the JSON of a safetensors file")
        }
        for (name, record) in records {
            switch record {
            case .metadata(let text): metadata = text
            case .entry(let entry):
                do {
                    entries[name] = try Self.checked(entry, dataByteCount: dataByteCount)
                } catch {
                    throw Fault(reason: "tensor \(name): \(error.reason)")
                }
            }
        }
        try checkCoverage(dataByteCount: dataByteCount)
    }

    private static func checked(_ entry: EntryRecord, dataByteCount: Int) throws(Fault) -> SafetensorsEntry {
        guard let type = SafetensorsType(rawValue: entry.dtype) else {
            throw Fault(reason: "element type \(entry.dtype) is unknown")
        }
        guard entry.dataOffsets.count == 2, entry.dataOffsets[0] >= 0, entry.dataOffsets[0] <= entry.dataOffsets[1],
            entry.dataOffsets[1] <= dataByteCount
        else { throw Fault(reason: "position \(entry.dataOffsets) is outside the \(dataByteCount) bytes of data") }
        var byteCount = type.byteCount
        for extent in entry.shape {
            let (product, overflow) = byteCount.multipliedReportingOverflow(by: extent)
            guard extent >= 0, !overflow else { throw Fault(reason: "shape \(entry.shape) is not valid") }
            byteCount = product
        }
        let range = entry.dataOffsets[0]..<entry.dataOffsets[1]
        guard range.count == byteCount else {
            throw Fault(reason: "its \(range.count) bytes do not fit shape \(entry.shape) of \(type.rawValue)")
        }
        return SafetensorsEntry(type: type, shape: entry.shape, byteRange: range)
    }

    private func checkCoverage(dataByteCount: Int) throws(Fault) {
        var end = 0
        let inOrder = entries.values.map(\.byteRange).sorted {
            ($0.lowerBound, $0.upperBound) < ($1.lowerBound, $1.upperBound)
        }
        for range in inOrder {
            guard range.lowerBound == end else {
                throw Fault(reason: "tensors overlap or leave a gap at byte \(min(range.lowerBound, end)) of the data")
            }
            end = range.upperBound
        }
        guard end == dataByteCount else {
            throw Fault(reason: "its header describes \(end) bytes of data, but there are \(dataByteCount)")
        }
    }

    /// The header's bytes, padded with spaces so that the data begins at a multiple of 8.
    func encoded() throws(Fault) -> [UInt8] {
        var records = entries.mapValues { entry in
            Record.entry(
                EntryRecord(
                    dtype: entry.type.rawValue, shape: entry.shape,
                    dataOffsets: [entry.byteRange.lowerBound, entry.byteRange.upperBound]))
        }
        if !metadata.isEmpty { records[Self.metadataKey] = .metadata(metadata) }
        let json = Array(JSONEncoder.sorted(.withoutEscapingSlashes).text(of: records).utf8)
        guard json.count <= SafetensorsFile.headerByteCountMax else {
            throw Fault(
                reason: "its description takes \(json.count / 1_000_000) MB, but safetensors allows "
                    + "\(SafetensorsFile.headerByteCountMax / 1_000_000) MB; draw from the run folder with dmd2 sample")
        }
        return json + Array(repeating: UInt8(ascii: " "), count: (8 - json.count % 8) % 8)
    }
}
