package import Foundation

extension JSONDecoder {
    /// Reads `evaluation.json`.
    package static var ofEvaluations: JSONDecoder {
        let decoder = JSONDecoder()
        decoder.keyDecodingStrategy = .convertFromSnakeCase
        return decoder
    }
}
