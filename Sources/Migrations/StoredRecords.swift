package import Foundation

/// Records that name no version. Each function returns today's form of one, and leaves one in today's form as it is.
package enum StoredRecords {
    /// The JSON of a network's shape, from a run's folder or a file of weights.
    package static func network(_ json: Data) throws -> Data {
        var values = try JSONSerialization.jsonObject(with: json) as? [String: Any] ?? [:]
        // Up to f0eca60.
        let renamed = [
            "chosenWidth": "width", "clusterCount": "clusters", "waveGains": "spectrum", "shadeRanges": "shades",
            "hasMapInputs": "readsMaps", "frozenNames": "frozen", "unconditionalValues": "unconditional",
            "chosenGuidedTimes": "guidedTimes", "chosenPatch": "patch", "hasAngleWeights": "knowsAngles",
            "hasDirectStudent": "directStudent", "chosenStudentRange": "studentRange", "chosenBaseline": "baseline",
            "chosenStartWaves": "startWaves",
        ]
        for (old, new) in renamed { values[new] = values.removeValue(forKey: old) ?? values[new] }
        // Up to 07f00f7.
        let added: [String: Any] = [
            "numberCount": 0, "textChannels": 0, "textWords": 16, "savesMemory": false, "arraySizes": [Int](),
            "periodicAxis": 0,
        ]
        return try JSONSerialization.data(withJSONObject: values.merging(added) { stored, _ in stored })
    }

    /// The free text of a file of weights. a97ec6e wrote only its run's configuration, with a line `section.key: value` for each key.
    package static func metadata(ofWeights stored: [String: String]) -> [String: String] {
        guard stored["network"] == nil, let lines = stored["configuration"]?.split(separator: "\n") else {
            return stored
        }
        var (metadata, network) = (stored, [String: Any]())
        for line in lines {
            guard let (_, section, key, value) = line.wholeMatch(of: /(\w+)\.(\w+): (.*)/)?.output else { continue }
            if key == "studentSigmas", stored["role"] == "student" { metadata["student.sigmas"] = String(value) }
            guard section == "network" || section == "data" else { continue }
            // Numbers, lists and words such as `true` are JSON, and names are not.
            let json = try? JSONSerialization.jsonObject(with: Data(value.utf8), options: .fragmentsAllowed)
            network[key == "type" ? "backbone" : String(key)] = json ?? String(value)
        }
        if network["backbone"] != nil, let json = try? JSONSerialization.data(withJSONObject: network) {
            metadata["network"] = String(decoding: json, as: UTF8.self)
        }
        return metadata
    }

    /// The values of an event in a journal. Up to 07f00f7, only the message told that a stop had not saved.
    package static func detail(ofEvent kind: String, _ stored: [String: String]) -> [String: String] {
        guard kind == "run_ended", stored["message"]?.hasPrefix("stopped, but the last save failed: ") == true else {
            return stored
        }
        return stored.merging(["lost_state": "true"]) { stored, _ in stored }
    }
}
