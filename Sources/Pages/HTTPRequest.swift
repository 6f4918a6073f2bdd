import Foundation

/// What a client asks for.
package struct HTTPRequest: Sendable, Equatable {
    /// In capitals, such as GET.
    package var method: String
    /// The path of the address, still with percent signs.
    package var rawPath: String
    /// What follows the question mark, still with percent signs. Nil without one.
    package var rawQuery: String?
    /// By names in small letters. Lines with the same name are joined with commas.
    package var headers: [String: String]
    package var content: [UInt8]

    package init(
        _ method: String, _ rawPath: String, query: String? = nil, headers: [String: String] = [:],
        content: [UInt8] = []
    ) {
        (self.method, self.rawPath, rawQuery) = (method, rawPath, query)
        (self.headers, self.content) = (headers, content)
    }

    /// The names in the path. Slashes at its end or beside each other make no difference, because proxies add them. Nil if
    /// the path cannot be read.
    package var path: [String]? {
        let parts = rawPath.split(separator: "/").map(\.removingPercentEncoding)
        return parts.contains(nil) ? nil : parts.compactMap(\.self)
    }

    /// The answer to a method that a page does not have; nil if it has it. `allowed` is in capitals. A page with GET also
    /// has HEAD.
    package func refusal(allowing allowed: [String]) -> HTTPAnswer? {
        let methods = allowed + (allowed.contains("GET") ? ["HEAD"] : []) + ["OPTIONS"]
        let allow = [("Allow", methods.joined(separator: ", "))]
        if method == "OPTIONS" { return HTTPAnswer(204, headers: allow) }
        if methods.contains(method) { return nil }
        let known = ["GET", "HEAD", "POST", "PUT", "DELETE", "CONNECT", "OPTIONS", "TRACE", "PATCH"]
        let line = "\(method) does not work here; use \(allowed.joined(separator: " or "))"
        return .text(known.contains(method) ? 405 : 501, line, headers: allow)
    }
}
