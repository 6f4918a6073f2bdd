import Foundation

/// A named value of a request, or a header of an answer.
package struct HTTPField: Sendable, Equatable {
    package var name: String
    package var value: String

    package init(_ name: String, _ value: String) { (self.name, self.value) = (name, value) }
}

extension HTTPRequest {
    /// The values in the address, and those that a POST sends as a form or as JSON, in their order.
    ///
    /// Throws: the answer to a request that cannot be read.
    package func fields() throws(HTTPAnswer) -> [HTTPField] {
        let fields = try Self.fields(ofForm: rawQuery ?? "", "address")
        return method == "POST" ? fields + (try contentFields()) : fields
    }

    private func contentFields() throws(HTTPAnswer) -> [HTTPField] {
        let type = headers["content-type"] ?? ""
        if content.isEmpty && type.isEmpty { return [] }
        let parameters = Self.parameters(type)
        guard headers["content-encoding"] ?? "identity" == "identity",
            ["utf-8", "us-ascii"].contains((parameters["charset"] ?? "utf-8").lowercased())
        else { throw .text(415, "send the content as UTF-8, and not compressed") }
        switch type.prefix(while: { $0 != ";" }).trimmingCharacters(in: .whitespaces).lowercased() {
        case "application/x-www-form-urlencoded":
            return try Self.fields(ofForm: String(validating: content, as: UTF8.self) ?? "%", "form")
        case "multipart/form-data": return try partFields(boundary: parameters["boundary"] ?? "")
        case "application/json": return try jsonFields()
        default:
            let types = ["application/x-www-form-urlencoded", "multipart/form-data", "application/json"]
            throw .text(
                415, "the Content-Type must be \(types[0]), \(types[1]) or \(types[2])",
                headers: [("Accept", types.joined(separator: ", "))])
        }
    }

    /// Reads `NAME=VALUE&NAME=VALUE`. `place` says where it stands.
    private static func fields(ofForm form: String, _ place: String) throws(HTTPAnswer) -> [HTTPField] {
        var fields: [HTTPField] = []
        for item in form.split(separator: "&") {
            let parts = item.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false).map {
                $0.replacing("+", with: " ").removingPercentEncoding
            }
            guard let name = parts[0], let value = parts.count > 1 ? parts[1] : "" else {
                throw .text(
                    400, "the \(place) is not valid: a percent sign needs two hexadecimal digits, and text is UTF-8")
            }
            fields.append(HTTPField(name, value))
        }
        return fields
    }

    /// Reads a form as RFC 7578 describes it.
    private func partFields(boundary: String) throws(HTTPAnswer) -> [HTTPField] {
        let lineEnd = Array("\r\n".utf8)
        // Each delimiter begins a line, and the first one may begin the content. The last has two hyphens at its end.
        let parts = (lineEnd + content).split(
            separator: lineEnd + Array("--\(boundary)".utf8), omittingEmptySubsequences: false)
        guard !boundary.isEmpty, parts.count > 1, parts[parts.count - 1].starts(with: Array("--".utf8)) else {
            throw .text(400, "the form is not valid: its last line must be its boundary with two hyphens on both sides")
        }
        var fields: [HTTPField] = []
        for part in parts.dropFirst().dropLast() {
            let halves = part.split(separator: lineEnd + lineEnd, maxSplits: 1, omittingEmptySubsequences: false)
            let lines = String(decoding: halves[0], as: UTF8.self).split(whereSeparator: \.isNewline)
            let disposition = lines.first { $0.lowercased().hasPrefix("content-disposition:") }
            guard halves.count == 2, let name = disposition.flatMap({ Self.parameters(String($0))["name"] }),
                let value = String(validating: halves[1], as: UTF8.self)
            else { throw .text(400, "the form is not valid: each part needs a name, and text is UTF-8") }
            fields.append(HTTPField(name, value))
        }
        return fields
    }

    /// Reads an object of texts and numbers. A value of null is left out.
    private func jsonFields() throws(HTTPAnswer) -> [HTTPField] {
        guard let values = try? JSONDecoder().decode([String: JSONText].self, from: Data(content)) else {
            throw .text(400, #"the content is not a JSON object of texts and numbers, such as {"prompt": "fox"}"#)
        }
        return values.compactMap { name, value in value.text.map { HTTPField(name, $0) } }
    }

    /// The parameters of a header such as `text/plain; charset=utf-8`. Their names are in small letters.
    private static func parameters(_ header: String) -> [String: String] {
        let matches = header.matches(of: #/;\s*([^=;\s]+)=(?:"([^"]*)"|([^;\s]*))/#)
        let values = matches.map { ($0.output.1.lowercased(), String($0.output.2 ?? $0.output.3 ?? "")) }
        return Dictionary(values, uniquingKeysWith: { $1 })
    }
}

/// A text or a number in JSON, as text.
private struct JSONText: Decodable {
    /// Nil for null.
    let text: String?

    init(from decoder: any Decoder) throws {
        let value = try decoder.singleValueContainer()
        if value.decodeNil() {
            text = nil
        } else if let text = try? value.decode(String.self) {
            self.text = text
        } else if let number = try? value.decode(UInt64.self) {
            text = "\(number)"
        } else if let number = try? value.decode(Int64.self) {
            text = "\(number)"
        } else {
            text = "\(try value.decode(Double.self))"
        }
    }
}
