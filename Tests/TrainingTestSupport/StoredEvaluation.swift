package import DMDEvaluation
package import Foundation

extension JSONDecoder {
    /// Reads `evaluation.json`.
    package static var ofEvaluations: JSONDecoder {
        let decoder = JSONDecoder()
        decoder.keyDecodingStrategy = .convertFromSnakeCase
        return decoder
    }
}

/// The fields of `evaluation.json` that tests read, for all kinds of data.
package struct StoredEvaluation: Decodable {
    package struct Captions: Decodable { package let pictures: Int }

    package struct Generator: Decodable {
        package let networkCalls: Int, images: Int?
        package let frechetDistance: Double?, dinov2Distance: Double?
        package let certificate: Certificate?, copies: Copies?
        package let known: Captions?, leftOut: Captions?
    }

    package struct Verdicts: Decodable {
        package struct Compared: Decodable { package let networkCalls: Int }

        package let student: Verdict, otherData: Verdict
        package let comparison: [Compared]
    }

    package struct DINOv2: Decodable { package let distanceOfData: Double? }

    package let teacher: Generator, student: Generator
    package let examples: Int?, frechetDistanceOfData: Double?
    package let dinov2: DINOv2?
    package let verdict: Verdicts?
}
