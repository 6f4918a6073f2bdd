import Foundation

/// A message in the binary format of Protocol Buffers: numbered fields, each an integer or bytes.
///
/// It parses one level at a time and copies no bytes, so weights stay in their mapped file.
struct Message: Sendable {
    private enum Value {
        case integer(Int)
        case bytes(Data)
        /// Four or eight bytes.
        case fixed(Data)
    }

    private var fields: [(number: Int, value: Value)] = []
    private static let mostFields = 1 << 20

    init() {}

    // MARK: - Reading

    init(_ data: Data) throws {
        var place = data.startIndex
        func take(_ count: Int) throws -> Data {
            guard (0...data.endIndex - place).contains(count) else { throw ONNXError.damaged("it ends within a field") }
            place += count
            return data[place - count..<place]
        }
        while place < data.endIndex {
            let key = try Self.integer(in: data, at: &place)
            guard key >= 8, fields.count < Self.mostFields else { throw ONNXError.damaged("it is no Protobuf message") }
            switch key & 7 {
            case 0: fields.append((key >> 3, .integer(try Self.integer(in: data, at: &place))))
            case 2: fields.append((key >> 3, .bytes(try take(Self.integer(in: data, at: &place)))))
            case 1, 5: fields.append((key >> 3, .fixed(try take(key & 7 == 1 ? 8 : 4))))
            default: throw ONNXError.damaged("it is no Protobuf message")
            }
        }
    }

    /// Seven bits to a byte, the lowest first. The highest bit says that more follow.
    private static func integer(in data: Data, at place: inout Int) throws -> Int {
        var value = 0
        for shift in stride(from: 0, to: 70, by: 7) where place < data.endIndex {
            let byte = data[place]
            (value, place) = (value | Int(byte & 127) << shift, place + 1)
            if byte < 128 { return value }
        }
        throw ONNXError.damaged("it ends within a number")
    }

    func data(_ field: Int) -> [Data] {
        fields.compactMap {
            switch $0 {
            case (field, .bytes(let data)), (field, .fixed(let data)): data
            default: nil
            }
        }
    }

    /// Packed or not.
    func integers(_ field: Int) throws -> [Int] {
        var numbers: [Int] = []
        for case (field, .integer(let number)) in fields { numbers.append(number) }
        for packed in data(field) {
            var place = packed.startIndex
            try require(packed.count <= Limit.constantNumbers, Limit.ofConstants)
            while place < packed.endIndex { numbers.append(try Self.integer(in: packed, at: &place)) }
        }
        return numbers
    }

    func integer(_ field: Int) throws -> Int? { try integers(field).last }
    func texts(_ field: Int) -> [String] { data(field).map { String(decoding: $0, as: UTF8.self) } }
    func text(_ field: Int) -> String { texts(field).last ?? "" }
    func messages(_ field: Int) throws -> [Message] { try data(field).map(Message.init) }
    func message(_ field: Int) throws -> Message { try Message(data(field).last ?? Data()) }

    /// A field of pairs of texts.
    func entries(_ field: Int) throws -> [String: String] {
        Dictionary(try messages(field).map { ($0.text(1), $0.text(2)) }) { $1 }
    }

    // MARK: - Writing

    mutating func add(_ field: Int, _ value: Int) { fields.append((field, .integer(value))) }
    mutating func add(_ field: Int, _ value: [UInt8]) { add(field, Data(value)) }
    mutating func add(_ field: Int, _ value: String) { add(field, Data(value.utf8)) }
    mutating func add(_ field: Int, _ value: Message) { add(field, value.bytes) }
    mutating func add(_ field: Int, _ value: Data) { fields.append((field, .bytes(value))) }

    mutating func add(_ field: Int, entry key: String, _ value: String) {
        var entry = Message()
        entry.add(1, key)
        entry.add(2, value)
        add(field, entry)
    }

    var bytes: [UInt8] {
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
