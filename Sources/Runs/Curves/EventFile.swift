import DMDFiles
import Foundation

/// A file of TensorBoard's events, whose steps ascend.
///
/// A record is its length in 8 bytes, their checksum in 4, an `Event` of TensorFlow's `event.proto`, and its checksum.
final class EventFile {
    enum Content {
        case scalar(Double)
        case png(Data)
        case text(String)
    }

    private let file: FileHandle
    private static let prefix = "events.out.tfevents."

    /// Begins a file at `step`, and takes that step and later ones out of the other files in the folder.
    init(in folder: String, launchNumber: Int, step: Int) throws {
        try DurableFolder.create(folder)
        for name in try FileManager.default.contentsOfDirectory(atPath: folder) where name.hasPrefix(Self.prefix) {
            let earlier = URL(filePath: "\(folder)/\(name)")
            let length = Self.length(of: try Data(contentsOf: earlier, options: .alwaysMapped), before: step)
            try FileHandle(forWritingTo: earlier).truncate(atOffset: UInt64(length))
        }
        // TensorBoard reads the files in the order of their names.
        let url = URL(filePath: "\(folder)/\(Self.prefix)\(time(nil)).launch-\(String(format: "%06d", launchNumber))")
        // A TensorBoard that has seen the later steps drops them at a `SessionLog` with the status START.
        let version = Self.record(step: 0) { $0.add(3, "brain.Event:2") }
        try Data(version + Self.record(step: step) { $0.add(7, ProtobufMessage { $0.add(1, 1) }) }).write(to: url)
        file = try FileHandle(forWritingTo: url)
        try file.seekToEnd()
    }

    func append(_ events: [(step: Int, tag: String, content: Content)]) throws {
        let records = events.flatMap { step, tag, content in
            Self.record(step: step) { $0.add(5, ProtobufMessage { $0.add(1, Self.value(tag, content)) }) }
        }
        try file.write(contentsOf: records)
    }

    /// `Summary.Value` of `summary.proto`.
    private static func value(_ tag: String, _ content: Content) -> ProtobufMessage {
        ProtobufMessage { value in
            value.add(1, tag)
            switch content {
            case .scalar(let number): value.add(2, fixed: Float(number).bitPattern)
            case .png(let bytes): value.add(4, ProtobufMessage { $0.add(4, bytes) })
            case .text(let text):
                var tensor = ProtobufMessage { $0.add(1, 7) }
                // Indented, it is not read as Markdown.
                tensor.add(8, "    " + text.onOneLine)
                value.add(8, tensor)
                value.add(9, ProtobufMessage { $0.add(1, ProtobufMessage { $0.add(1, "text") }) })
            }
        }
    }

    private static func record(step: Int, _ content: (inout ProtobufMessage) -> Void) -> [UInt8] {
        var event = ProtobufMessage()
        event.add(1, fixed: Date().timeIntervalSince1970.bitPattern)
        event.add(2, step)
        content(&event)
        let bytes = event.bytes
        return [withUnsafeBytes(of: UInt64(bytes.count), Array.init), bytes].flatMap {
            $0 + withUnsafeBytes(of: checksum($0), Array.init)
        }
    }

    /// That of the whole records before the first with this step or a later one.
    private static func length(of file: Data, before step: Int) -> Int {
        // The step follows the header, the time and its own key.
        let (stepPlace, frameBytes) = (12 + 9 + 1, 16)
        var end = 0
        while end + stepPlace < file.count {
            let length = file.withUnsafeBytes { $0.loadUnaligned(fromByteOffset: end, as: Int.self) }
            var place = end + stepPlace
            guard length > 0, length <= file.count - end - frameBytes,
                let own = ProtobufMessage.integer(in: file, at: &place), own < step
            else { break }
            end += length + frameBytes
        }
        return end
    }

    /// CRC-32C, masked as in TensorFlow's records.
    private static func checksum(_ bytes: [UInt8]) -> UInt32 {
        let crc = ~bytes.reduce(~0) { remainders[Int(UInt8(truncatingIfNeeded: $0) ^ $1)] ^ $0 >> 8 }
        return (crc >> 15 | crc << 17) &+ 0xa282_ead8
    }

    private static let remainders = (0..<UInt32(256)).map { byte in
        (0..<8).reduce(byte) { crc, _ in crc >> 1 ^ (crc & 1) * 0x82f6_3b78 }
    }
}
