import ArgumentParser
import DMDConfiguration
import DMDCoordination
import DMDDatasets
import DMDExport
import DMDFiles
import DMDRuns
import DMDTraining
import Foundation

/// `dmd2 data check`: shows the content of a file or folder.
struct DataCheckCommand: ParsableCommand {
    static let configuration = ToolDescription.dataCheck.configuration(
        discussion: """
            It reads pictures with captions or classes, lists of prompts, tables, and files of arrays:

              dmd2 data check pictures --sheet sheet.png
              dmd2 data check events.csv
              dmd2 data check spectra.csv --set data.header=1
              dmd2 data check events.h5
              dmd2 data check events/*.npy
            """)

    @Argument(
        help: "The data: a folder, or one or more .zip, .tar, .txt, .csv, .h5, .nc or .npy files.")
    var paths: [String]

    @Option(help: "Write a contact sheet (.png) of some of the pictures.")
    var sheet: String?

    @Flag(help: "Also list each picture with its caption or class, as a run would read it.")
    var list = false

    @OptionGroup var overrides: ConfigurationOverrides

    private static let mostNamed = 20

    func validate() throws {
        for key in overrides.assignments.map({ String($0.prefix { $0 != "=" }) }) where !TableHints.keys.contains(key) {
            throw ValidationError("--set takes \(TableHints.keys.listed()) here, not \(key)")
        }
    }

    func run() throws {
        if let sheet {
            try OutputPath(sheet).check(inputs: paths.map { ("one of the files to check", $0) })
            Readers(of: paths, at: sheet).limitNewFiles()
        }
        let path = paths[0]
        for path in paths where !ArrayFile.isPattern(path) && !FileManager.default.fileExists(atPath: path) {
            throw CommandFailure(.inputMissing, "\(path): no such file or folder")
        }
        let hints = try RunConfiguration.draft(yaml: "run: {name: check}", overrides: overrides.assignments).data.table
        try hints.checkApply(to: path)
        var display = StepsDisplay()
        let survey =
            if paths.count == 1, hints.statedKeys.isEmpty {
                try DataSurvey(path: path) { display.show("pictures", step: $0, of: $1) }
            } else {
                try DataSurvey(arraysIn: paths.count == 1 ? ArrayFile.files(at: path) : paths, hints: hints)
            }
        display.finish()
        for line in survey.findings { print(line) }
        if list { for line in survey.meanings { print(line) } }
        if let sheet {
            guard let picture = survey.sheet else {
                throw CommandFailure(.usage, "\(path) has no pictures for --sheet; leave it out")
            }
            try AtomicFile.write(PNGFile.encode(picture), to: sheet)
            print("wrote \(sheet)")
        }
        guard !survey.broken.isEmpty else { return }
        for line in survey.broken.prefix(Self.mostNamed) { print("broken: \(line)") }
        throw CommandFailure(.badData, "\(path): \(survey.broken.count) of the pictures cannot be read")
    }
}
