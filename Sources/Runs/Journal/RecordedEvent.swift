package import DMDCoordination
import DMDMigrations
import Foundation

/// An event of a run, from the journal.
package struct RecordedEvent: Sendable, Equatable {
    /// When, ISO 8601 in UTC.
    package let timeUTC: String
    /// The same in seconds since 1970.
    package let time: Double
    /// The number of its launch; 0 before the first.
    package let launchNumber: Int
    /// The event; nil if this version does not know it.
    package let event: RunEvent?

    /// Reads a row; nil if it has no time.
    package init?(_ record: EventRecord) {
        guard let time = record.time else { return nil }
        timeUTC = record.timeUTC
        self.time = time.timeIntervalSince1970
        launchNumber = record.launchNumber
        event = RunEvent(kind: record.kind, detail: record.particulars)
    }
}

extension Journal {
    /// All events, in order.
    package func runEvents() throws(JournalError) -> [RecordedEvent] { try events().compactMap(RecordedEvent.init) }
}

// An event's place in the journal: the name of its case as `kind`, such as `rank_lost`, and its values as texts by
// name, such as `silent_seconds`.

extension RunEvent {
    /// The event in a row of the journal; nil if this version does not know its kind or cannot read its values.
    ///
    /// An older version may have written fewer values. Then a number is 0, a text empty, and an optional value nil.
    init?(kind: String, detail: [String: String]) {
        let detail = StoredRecords.detail(ofEvent: kind, detail)
        guard let event = try? RunEvent(from: ColumnDecoder(kind: kind, detail: detail)) else { return nil }
        self = event
    }

    /// The row for the event. Empty texts are left out.
    var columns: (kind: String, detail: [String: String]) {
        // {"rankLost": {"rank": 1, "reason": "…", "silentSeconds": 10}}
        guard let json = try? WireFormat.encode(self),
            let object = try? JSONSerialization.jsonObject(with: json) as? [String: [String: Any]],
            let (name, values) = object.first
        else { preconditionFailure("an event without a JSON form: \(self)") }
        let texts = values.map { (columnName($0.key), Self.text(of: $0.value)) }
        return (columnName(name), Dictionary(uniqueKeysWithValues: texts.filter { !$0.1.isEmpty }))
    }

    /// A text as it is, anything else as JSON.
    private static func text(of value: Any) -> String {
        if let text = value as? String { return text }
        let json = try? JSONSerialization.data(
            withJSONObject: value, options: [.fragmentsAllowed, .sortedKeys, .withoutEscapingSlashes])
        return json.map { String(decoding: $0, as: UTF8.self) } ?? ""
    }
}

/// `silent_seconds` for `silentSeconds`.
private func columnName(_ name: String) -> String {
    name.reduce(into: "") { $0 += $1.isUppercase ? "_\($1.lowercased())" : String($1) }
}

/// Hands the two columns to the initialiser that the compiler makes for `RunEvent`. It expects an object whose one key
/// is the name of the case, and in it an object of the case's values.
private struct ColumnDecoder: Decoder {
    let kind: String
    let detail: [String: String]
    let codingPath: [any CodingKey] = []
    let userInfo: [CodingUserInfoKey: Any] = [:]

    func container<Key>(keyedBy type: Key.Type) -> KeyedDecodingContainer<Key> {
        KeyedDecodingContainer(Container<Key>(columns: self))
    }

    func unkeyedContainer() throws -> any UnkeyedDecodingContainer { throw Self.noOtherForm }
    func singleValueContainer() throws -> any SingleValueDecodingContainer { throw Self.noOtherForm }

    private static let noOtherForm = DecodingError.dataCorrupted(
        .init(codingPath: [], debugDescription: "an event is an object"))

    /// The container for both objects.
    private struct Container<Key: CodingKey>: KeyedDecodingContainerProtocol {
        let columns: ColumnDecoder
        var codingPath: [any CodingKey] { [] }

        /// `rankLost` for `rank_lost`.
        var allKeys: [Key] {
            let words = columns.kind.split(separator: "_")
            let name = words.dropFirst().reduce(words.first ?? "") { $0 + $1.prefix(1).uppercased() + $1.dropFirst() }
            return Key(stringValue: String(name)).map { [$0] } ?? []
        }

        func nestedContainer<Name>(keyedBy type: Name.Type, forKey key: Key) -> KeyedDecodingContainer<Name> {
            columns.container(keyedBy: type)
        }

        func contains(_ key: Key) -> Bool { columns.detail[columnName(key.stringValue)] != nil }
        func decodeNil(forKey key: Key) -> Bool { !contains(key) }

        /// An invalid value counts as missing.
        func decodeIfPresent<Value: Decodable>(_ type: Value.Type, forKey key: Key) -> Value? {
            contains(key) ? try? decode(type, forKey: key) : nil
        }

        func decode<Value: Decodable>(_ type: Value.Type, forKey key: Key) throws -> Value {
            let text = columns.detail[columnName(key.stringValue)]
            if let text = (text ?? "") as? Value { return text }
            // A number, true, false or an object is JSON. The name of an enumeration's case lacks its quotes.
            if let value = try? WireFormat.decode(type, from: Data((text ?? "0").utf8)) { return value }
            return try WireFormat.decode(type, from: JSONEncoder().encode(text))
        }

        func nestedUnkeyedContainer(forKey key: Key) throws -> any UnkeyedDecodingContainer { throw noOtherForm }
        func superDecoder() throws -> any Decoder { throw noOtherForm }
        func superDecoder(forKey key: Key) throws -> any Decoder { throw noOtherForm }
    }
}
