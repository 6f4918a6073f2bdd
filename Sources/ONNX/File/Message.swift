import DMDFiles
import Foundation

typealias Message = ProtobufMessage

// It is parsed one level at a time and copies no bytes, so weights stay in their mapped file.
extension Message {
    private static let mostFields = 1 << 20

    init(_ data: Data) throws {
        self.init()
        var place = data.startIndex
        func take(_ count: Int) throws -> Data {
            guard (0...data.endIndex - place).contains(count) else { throw ONNXError.damaged("it ends within a field") }
            place += count
            return data[place - count..<place]
        }
        while place < data.endIndex {
            let key = try Self.number(in: data, at: &place)
            guard key >= 8, fields.count < Self.mostFields else { throw ONNXError.damaged("it is no Protobuf message") }
            switch key & 7 {
            case 0: fields.append((key >> 3, .integer(try Self.number(in: data, at: &place))))
            case 2: fields.append((key >> 3, .bytes(try take(Self.number(in: data, at: &place)))))
            case 1, 5: fields.append((key >> 3, .fixed(try take(key & 7 == 1 ? 8 : 4))))
            default: throw ONNXError.damaged("it is no Protobuf message")
            }
        }
    }

    private static func number(in data: Data, at place: inout Int) throws -> Int {
        guard let number = integer(in: data, at: &place) else { throw ONNXError.damaged("it ends within a number") }
        return number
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
            while place < packed.endIndex { numbers.append(try Self.number(in: packed, at: &place)) }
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
}
