/// A value that has an empty state, such as 0 or no elements.
package protocol HasEmptyValue: Codable, Equatable {
    init()
}

extension Int: HasEmptyValue {}
extension Double: HasEmptyValue {}
extension Bool: HasEmptyValue {}
extension Array: HasEmptyValue where Element: Codable & Equatable {}

/// A property that JSON has only if it is not empty. So adding one changes no stored description, and no hash of one.
@propertyWrapper package struct LeftOutIfEmpty<Value: HasEmptyValue & Sendable>: Codable, Equatable, Sendable {
    package var wrappedValue: Value

    package init(wrappedValue: Value) { self.wrappedValue = wrappedValue }
}

extension KeyedEncodingContainer {
    package mutating func encode<Value>(_ property: LeftOutIfEmpty<Value>, forKey key: Key) throws {
        if property.wrappedValue != Value() { try encode(property.wrappedValue, forKey: key) }
    }
}

extension KeyedDecodingContainer {
    package func decode<Value>(_ type: LeftOutIfEmpty<Value>.Type, forKey key: Key) throws -> LeftOutIfEmpty<Value> {
        LeftOutIfEmpty(wrappedValue: try decodeIfPresent(Value.self, forKey: key) ?? Value())
    }
}
