import ArgumentParser
import DMDCoordination
import DMDRuns

struct ConfigCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "config",
        abstract: "List the bundled configurations, print one, or choose one for your data.",
        discussion: """
            Other commands take these names in place of a file. To change one, write it to a file of yours:

              dmd2 config digits > mine.yaml
              dmd2 run mine.yaml

            With --minutes, it prints what dmd2 run would choose for these data:

              dmd2 config events.csv --minutes 10 > mine.yaml
            """)

    @Argument(help: "The name of a configuration, or data. Default: list them all.")
    var name: String?

    @OptionGroup var budget: BudgetOptions
    @OptionGroup var overrides: ConfigurationOverrides

    @Flag(help: "Treat the argument as a run folder, and print the keys that it has recorded as JSON.")
    var json = false

    func validate() throws {
        if json, name == nil || budget.minutes != nil {
            throw ValidationError("--json needs a run folder, and no --minutes")
        }
        if budget.minutes != nil, name == nil { throw ValidationError("--minutes needs data, such as events.csv") }
        if budget.minutes == nil, !overrides.assignments.isEmpty { throw ValidationError("--set needs --minutes") }
    }

    func run() throws {
        if json { return print(try RunFolder(argument: name).recordedKeysAsJSON) }
        if let name, budget.minutes != nil {
            guard case .new(let choices) = try ChosenRun(asking: [name] + budget.arguments + overrides.arguments).start
            else { preconditionFailure("dmd2 config: the worker continues a run unasked") }
            return print(choices.configuration, terminator: "")
        }
        let known = Installation.configurations
        guard !known.isEmpty else {
            throw CommandFailure(.inputMissing, "the folder configs is missing beside the programs; install dmd2 again")
        }
        guard let name else {
            print(Rows.text(known.map { ($0.name, $0.summary) }))
            return
        }
        guard let chosen = known.first(where: { $0.name == name }) else {
            let cure = nearest(to: name, among: known.map(\.name)).map { "did you mean \($0)?" }
            throw CommandFailure(
                .usage,
                "\(name): no such configuration; \(cure ?? "dmd2 config lists them; for data, add --minutes 10")")
        }
        print(try chosen.text(), terminator: "")
    }
}
