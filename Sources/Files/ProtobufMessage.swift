package import Foundation

/// A message in the binary format of Protocol Buffers: numbered fields, each an integer or bytes.
package struct ProtobufMessage: Sendable {
    package enum Value: Sendable {
        case integer(Int)
        case bytes(Data)
        /// Four or eight bytes.
        case fixed(Data)
    }

    package var fields: [(number: Int, value: Value)] = []

    package init() {}
    package init(filling: (inout Self) -> Void) { filling(&self) }

    /// Seven bits to a byte, the lowest first. The highest bit says that more follow. Nil if the data end before.
    package static func integer(in data: Data, at place: inout Int) -> Int? {
        var value = 0
        for shift in stride(from: 0, to: 70, by: 7) where place < data.endIndex {
            let byte = data[place]
            (value, place) = (value | Int(byte & 127) << shift, place + 1)
            if byte < 128 { return value }
        }
        return nil
    }

    package mutating func add(_ field: Int, _ value: Int) { fields.append((field, .integer(value))) }
    package mutating func add(_ field: Int, _ value: [UInt8]) { add(field, Data(value)) }
    package mutating func add(_ field: Int, _ value: String) { add(field, Data(value.utf8)) }
    package mutating func add(_ field: Int, _ value: Self) { add(field, value.bytes) }
    package mutating func add(_ field: Int, _ value: Data) { fields.append((field, .bytes(value))) }
    package mutating func add(_ field: Int, fixed bits: some FixedWidthInteger) {
        fields.append((field, .fixed(withUnsafeBytes(of: bits) { Data($0) })))
    }

    package mutating func add(_ field: Int, entry key: String, _ value: String) {
        var entry = Self()
        entry.add(1, key)
        entry.add(2, value)
        add(field, entry)
    }

    package var bytes: [UInt8] {
        var bytes: [UInt8] = []
        func append(_ numbers: Int..., data: Data = Data()) {
            for number in numbers {
                var left = UInt(bitPattern: number)
                while left > 127 {
                    bytes.append(UInt8(left & 127) | 128)
                    left >>= 7
                }
                bytes.append(UInt8(left))
            }
            bytes += data
        }
        for (field, value) in fields {
            switch value {
            case .integer(let number): append(field << 3, number)
            case .bytes(let data): append(field << 3 | 2, data.count, data: data)
            case .fixed(let data): append(field << 3 | (data.count == 8 ? 1 : 5), data: data)
            }
        }
        return bytes
    }
}
