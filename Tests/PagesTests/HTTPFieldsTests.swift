import DMDPages
import Testing

struct HTTPFieldsTests {
    private func posted(_ type: String, _ content: String) throws -> [HTTPField] {
        try HTTPRequest("POST", "/", headers: ["content-type": type], content: Array(content.utf8)).fields()
    }

    private func code(_ request: HTTPRequest) -> Int? {
        do throws(HTTPAnswer) {
            _ = try request.fields()
            return nil
        } catch {
            return error.code
        }
    }

    @Test("Addresses, forms and JSON give the same values")
    func encodings() throws {
        let expected = [HTTPField("prompt", "grün & blau+"), HTTPField("seed", "18446744073709551615")]
        let query = "prompt=gr%C3%BCn+%26%20blau%2b&&seed=18446744073709551615"
        #expect(try HTTPRequest("GET", "/", query: query).fields() == expected)
        #expect(try posted("application/x-www-form-urlencoded", query) == expected)
        #expect(
            try posted("Application/JSON; charset=UTF-8", #"{"prompt": "grün & blau+", "seed": 18446744073709551615}"#)
                .sorted { $0.name < $1.name } == expected)
        let parts = """
            --a b
            Content-Disposition: form-data; name="prompt"

            grün & blau+
            --a b
            content-disposition: form-data; filename="x"; name=seed
            Content-Type: text/plain

            18446744073709551615
            --a b--

            """
        let form = parts.replacing("\n", with: "\r\n")
        #expect(try posted(#"multipart/form-data; boundary="a b""#, form) == expected)
        #expect(try HTTPRequest("POST", "/", query: "a=b").fields() == [HTTPField("a", "b")])
        #expect(try posted("application/json", #"{"a": "\":{", "b": -1, "c": 1.5, "d": null}"#).count == 3)
    }

    @Test("What cannot be read is refused, not repaired")
    func mistakes() {
        func post(_ type: String, _ content: [UInt8]) -> HTTPRequest {
            HTTPRequest("POST", "/", headers: ["content-type": type], content: content)
        }
        for query in ["a=%", "a=%4", "a=%zz", "a=%ff", "%=a"] {
            #expect(code(HTTPRequest("GET", "/", query: query)) == 400)
            #expect(code(post("application/x-www-form-urlencoded", Array(query.utf8))) == 400)
        }
        #expect(code(post("application/x-www-form-urlencoded", [0x61, 0x3D, 0xFF])) == 400)
        for json in ["", "[1]", #"{"a": [1]}"#, #"{"a": true}"#, #"{"a": 1"#] {
            #expect(code(post("application/json", Array(json.utf8))) == 400, "\(json)")
        }
        for form in ["", "--a", "--a\r\n\r\nb\r\n--a--", "--a\r\nContent-Disposition: form-data; name=b\r\n\r\nc"] {
            #expect(code(post("multipart/form-data; boundary=a", Array(form.utf8))) == 400, "\(form)")
        }
        for type in ["text/plain", "", "application/json; charset=latin1"] {
            #expect(code(post(type, Array("{}".utf8))) == 415)
        }
    }
}
