import ArgumentParser
import DMDCoordination
import DMDFiles
import DMDRuns
import Foundation

struct ExampleCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "example", abstract: "List the small data sets that come with dmd2, or copy one to this folder.",
        discussion: """
              dmd2 example diamonds
              dmd2 run diamonds.csv --minutes 1
            """)

    /// The files in `configs/examples`.
    private static let examples = [
        (name: "diamonds", ending: "csv", content: "a table with the size, cut and price of 10,000 diamonds"),
        (
            name: "digits", ending: "npz",
            content: "arrays with 1,797 handwritten digits of 8 x 8 pixels, and their labels"
        ),
        (name: "garments", ending: "zip", content: "2,000 pictures of 28 x 28 pixels, in four classes"),
    ]

    @Argument(help: "The name of a data set. Default: list them all.")
    var name: String?

    @Flag(help: "Print where the installed file is, instead of copying it.")
    var path = false

    func validate() throws {
        if path, name == nil { throw ValidationError("--path needs the name of a data set") }
    }

    func run() throws {
        guard let name else { return print(Rows.text(Self.examples.map { ($0.name, $0.content) })) }
        guard let example = Self.examples.first(where: { $0.name == name }) else {
            let known = Self.examples.map(\.name).joined(separator: ", ")
            throw CommandFailure(.usage, "\(name): no such example; choose one of \(known)")
        }
        let (file, files) = ("\(name).\(example.ending)", FileManager.default)
        let folder = Installation.configurations.first.map { URL(filePath: $0.path).deletingLastPathComponent() }
        guard let original = folder?.appending(path: "examples/\(file)").path,
            let bytes = files.contents(atPath: original)
        else {
            throw CommandFailure(
                .inputMissing, "configs/examples/\(file) is missing beside the programs; install dmd2 again")
        }
        if path { return print(original) }
        if !files.fileExists(atPath: file) {
            try AtomicFile.write(Array(bytes), to: file)
        } else if files.contents(atPath: file) != bytes {
            throw CommandFailure(
                .runFolderUnusable, "another \(file) is here already; rename it, or go to another folder")
        }
        print(file)
    }
}
