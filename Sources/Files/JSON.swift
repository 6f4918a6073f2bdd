package import Foundation

extension JSONEncoder {
    /// An encoder that sorts the keys, so that equal values give equal bytes.
    package static func sorted(_ formatting: OutputFormatting = []) -> JSONEncoder {
        let encoder = JSONEncoder()
        encoder.outputFormatting = formatting.union(.sortedKeys)
        return encoder
    }

    /// Traps: if the value has a number that is not finite.
    package func text(of value: some Encodable) -> String {
        do { return String(decoding: try encode(value), as: UTF8.self) } catch {
            preconditionFailure("\(type(of: value)) has no JSON form: \(error)")
        }
    }
}
