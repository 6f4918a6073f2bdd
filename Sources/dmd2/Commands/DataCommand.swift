import ArgumentParser

struct DataCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "data", abstract: "Look at data before you train on them, or let a teacher generate some.",
        subcommands: [ForwardedCommand<CheckData>.self, ForwardedCommand<DrawData>.self])
}
