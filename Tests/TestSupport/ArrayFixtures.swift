import DMDDatasets
import DMDFiles
import DMDModels
package import DMDTransforms

/// Writes arrays of float32 in the format of the path's extension. `rows` returns the numbers of some neighbouring examples.
package func writeArrays(to path: String, _ arrays: [(name: String, sizes: [Int], rows: (Range<Int>) -> [Float])])
    throws
{
    let columns = arrays.map { name, sizes, rows in
        TableFile.Column(Field(name: name, sizes: Array(sizes.dropFirst()), kind: .float32)) {
            rows($0).map(Double.init)
        }
    }
    try TableFile(columns, count: arrays[0].sizes[0]).write(to: path)
}

extension ArrayTransform {
    /// Learns from all examples of one array of float32, with one array of conditions.
    package init(
        _ kind: Kind, sizes: [Int], detector: Detector? = nil, examples: [[Float]], conditions: [[Float]]? = nil,
        drawsLayers: Bool = false
    ) throws {
        var detector = detector
        detector?.drawsLayers = drawsLayers
        let known = conditions?[0].count ?? 0
        try self.init(
            kind, sizes: sizes,
            fields: Fields(
                values: [Field(name: "values", sizes: sizes, kind: .float32)],
                conditions: known == 0 ? [] : [Field(name: "energy", sizes: [known], kind: .float32)]),
            detector: detector,
            sample: examples.indices.map { (examples[$0].map(Double.init), conditions?[$0].map(Double.init) ?? []) })
    }

    /// ``encoded(_:conditions:number:sigmaData:)`` for data in float32.
    package func encoded(floats example: [Float], conditions: [Float], sigmaData: Float) -> [Float] {
        encoded(example.map(Double.init), conditions: conditions.map(Double.init), sigmaData: sigmaData)
    }

    /// ``decoded(_:conditions:sigmaData:)`` for data in float32.
    package func decoded(floats row: [Float], conditions: [Float], sigmaData: Float) -> [Float] {
        decoded(row, conditions: conditions.map(Double.init), sigmaData: sigmaData).map { Float($0) }
    }
}
