package import DMDFiles
import DMDMigrations
package import Foundation

extension NetworkConfiguration {
    /// Reads what ``json`` has written.
    package init(json: Data) throws {
        self = try JSONDecoder().decode(Self.self, from: StoredRecords.network(json))
    }

    /// The whole configuration, as files and run folders store it.
    package var json: String { JSONEncoder.sorted().text(of: self) }
}

extension SafetensorsFile {
    /// The key of the free text that has ``NetworkConfiguration/json``.
    package static let networkKey = "network"

    /// True for the files that this project writes.
    package var describesNetwork: Bool { StoredRecords.metadata(ofWeights: metadata)[Self.networkKey] != nil }
}
