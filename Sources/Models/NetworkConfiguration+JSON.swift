package import DMDFiles
package import Foundation

extension NetworkConfiguration {
    /// Reads what ``json`` has written. Older files lack newer keys.
    package init(json: Data) throws {
        var values = try JSONSerialization.jsonObject(with: json) as? [String: Any] ?? [:]
        let added: [String: Any] = [
            "numberCount": 0, "textChannels": 0, "textWords": 16, "savesMemory": false, "arraySizes": [Int](),
            "periodicAxis": 0,
        ]
        values.merge(added) { stored, _ in stored }
        self = try JSONDecoder().decode(Self.self, from: JSONSerialization.data(withJSONObject: values))
    }

    /// The whole configuration, as files and run folders store it.
    package var json: String { JSONEncoder.sorted().text(of: self) }
}

extension SafetensorsFile {
    /// The key of the free text that has ``NetworkConfiguration/json``.
    package static let networkKey = "network"
    /// Every file has the configuration of its run, with a line `section.key: value` for each key. The first version of
    /// the program wrote only that.
    package static let configurationKey = "configuration"

    /// True for the files that this project writes.
    package var describesNetwork: Bool { metadata[Self.networkKey] != nil || metadata[Self.configurationKey] != nil }
}
