import DMDConfiguration
import DMDFiles
import DMDForecasts
import DMDJobs
import DMDRuns
import DMDTestSupport
import DMDTraining
import DMDTrainingTestSupport
import DMDTuning
import Foundation
import Testing

struct LargeExampleTests {
    @Test("Two maps of 721 x 1440 are prepared with under 2 GB")
    func forecast() throws {
        let files = TemporaryRun()
        let path = files.folder + "/wind.npy"
        try DurableFolder.create(files.folder)
        // The numbers are a hole in the file, which takes no space.
        let header = "{'descr': '<f4', 'fortran_order': False, 'shape': (2000, 2, 721, 1440), }".padding(
            toLength: 117, withPad: " ", startingAt: 0)
        try AtomicFile.write([0x93] + Array("NUMPY\u{1}\0\u{76}\0\(header)\n".utf8), to: path)
        try #require(truncate(path, 128 + 2000 * 2 * 721 * 1440 * 4) == 0)
        var run = try RunConfiguration.draft(yaml: "run: {name: wind}", overrides: ["data.source=\(path)"])
        try run.readNamedFiles(continuesRun: false)
        let bytes = TinyRun().configuration.rankBytes(dataBytes: run.kind.dataBytes(of: try run.kind.open()))
        #expect((1_000_000_000..<2_000_000_000).contains(bytes), "\(bytes)")
    }
}
