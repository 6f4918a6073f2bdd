import Foundation

/// What a client gets. Code that reads a request throws the answer to a mistake.
package struct HTTPAnswer: Error, Equatable {
    package var code: Int
    /// Without those that every answer has.
    package var headers: [HTTPField]
    package var body: [UInt8]

    package init(_ code: Int, headers: [(String, String)] = [], body: [UInt8] = []) {
        self.code = code
        self.headers = headers.map(HTTPField.init)
        self.body = body
    }

    /// A line of plain text. Browsers never take it for a page, whatever it quotes.
    package static func text(_ code: Int, _ line: String, headers: [(String, String)] = []) -> HTTPAnswer {
        HTTPAnswer(
            code, headers: [("Content-Type", "text/plain; charset=utf-8")] + headers, body: Array("\(line)\n".utf8))
    }

    /// The value of a header.
    package subscript(name: String) -> String? { headers.first { $0.name == name }?.value }

    /// A date such as `Sun, 06 Nov 1994 08:49:37 GMT`.
    static func text(of date: Int) -> String {
        var (seconds, parts) = (time_t(date), tm())
        gmtime_r(&seconds, &parts)
        let days = ["Sun", "Mon", "Tue", "Wed", "Thu", "Fri", "Sat"]
        let months = ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"]
        func two(_ number: Int32) -> String { number < 10 ? "0\(number)" : "\(number)" }
        let day = "\(days[Int(parts.tm_wday)]), \(two(parts.tm_mday)) \(months[Int(parts.tm_mon)])"
        return "\(day) \(parts.tm_year + 1900) \(two(parts.tm_hour)):\(two(parts.tm_min)):\(two(parts.tm_sec)) GMT"
    }
}

extension HTTPRequest {
    /// The answer to a client that has a page already, or that wants only one with another tag. Nil if it wants this one,
    /// whose tag is `tag`, with quotes (RFC 9110, section 13.2.2).
    package func conditionalAnswer(tag: String, headers answerHeaders: [(String, String)]) -> HTTPAnswer? {
        func names(_ tags: String) -> Bool {
            tags.trimmingCharacters(in: .whitespaces) == "*"
                || tags.split(separator: ",").contains { item in
                    let item = item.trimmingCharacters(in: .whitespaces)
                    // A proxy that compresses an answer marks its tag as weak.
                    return item == tag || item == "W/" + tag
                }
        }
        if let wanted = headers["if-match"], !names(wanted) { return .text(412, "the page has changed since") }
        if let known = headers["if-none-match"], names(known) {
            return HTTPAnswer(304, headers: [("ETag", tag)] + answerHeaders)
        }
        return nil
    }
}
