import ArgumentParser
import DMDRuns
import Foundation

struct EventsCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "events", abstract: "List the events of a run, oldest first.")

    @OptionGroup var argument: RunArgument
    @OptionGroup var format: OutputFormat

    @Flag(help: "Keep printing new events until the run ends.")
    var follow = false

    private struct Event: Encodable {
        let time: String
        let launchNumber: Int
        /// The same, by its name in the journal.
        let generation: Int
        let kind: String
        let detail: [String: String]

        init(_ record: EventRecord) {
            time = record.timeUTC
            (launchNumber, generation) = (record.launchNumber, record.launchNumber)
            kind = record.kind
            detail = record.particulars
        }

        var text: String {
            let particulars = EventRecord.readable(detail).sorted { $0.key < $1.key }.map { " \($0.key)=\($0.value)" }
                .joined()
            return "\(time) launch \(launchNumber) \(kind)\(particulars)"
        }
    }

    func run() async throws {
        let folder = try argument.folder()
        let journal = try folder.journal()
        var shown = 0
        while true {
            // This comes first, so that events just before the end are still shown.
            let isLive = follow ? try await folder.isStillLive() : false
            let events = try journal.events(skipping: shown)
            shown += events.count
            try format.show(events.map(Event.init), text: \.text)
            guard isLive else { return }
            try await Task.sleep(for: .milliseconds(500))
        }
    }
}
