import Foundation

/// The tensors of a safetensors file, for tests that need files which this project does not write.
package struct StoredTensors {
    package var tensors: [String: (type: String, shape: [Int], bytes: [UInt8])] = [:]

    private struct Entry: Codable {
        let dtype: String?, shape: [Int]?, offsets: [Int]?

        enum CodingKeys: String, CodingKey { case dtype, shape, offsets = "data_offsets" }
    }

    package init() {}

    package init(path: String) throws {
        let bytes = [UInt8](try Data(contentsOf: URL(filePath: path)))
        let start = 8 + bytes.withUnsafeBytes { $0.loadUnaligned(as: Int.self) }
        for (name, entry) in try JSONDecoder().decode([String: Entry].self, from: Data(bytes[8..<start])) {
            guard let type = entry.dtype, let shape = entry.shape, let offsets = entry.offsets else { continue }
            tensors[name] = (type, shape, Array(bytes[start + offsets[0]..<start + offsets[1]]))
        }
    }

    package mutating func rename(_ name: (String) -> String) {
        tensors = Dictionary(uniqueKeysWithValues: tensors.map { (name($0), $1) })
    }

    package func write(to path: String) throws {
        var (header, content): ([String: Entry], [UInt8]) = ([:], [])
        for (name, tensor) in tensors.sorted(by: { $0.key < $1.key }) {
            let offsets = [content.count, content.count + tensor.bytes.count]
            header[name] = Entry(dtype: tensor.type, shape: tensor.shape, offsets: offsets)
            content += tensor.bytes
        }
        let json = try JSONEncoder().encode(header)
        try (withUnsafeBytes(of: json.count) { Data($0) } + json + Data(content)).write(to: URL(filePath: path))
    }

    /// Changes the file at a path.
    package static func change(_ path: String, _ body: (inout StoredTensors) -> Void) throws {
        var stored = try StoredTensors(path: path)
        body(&stored)
        try stored.write(to: path)
    }
}
