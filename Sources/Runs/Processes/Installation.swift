import DMDCoordination
import DMDFiles
import Foundation

/// What is installed together with the running program: the other programs beside it, and the configurations in the folder
/// `configs`.
package enum Installation {
    /// The path of the program of this name. Throws `CommandFailure` if it is not there.
    package static func program(_ name: String) throws -> String {
        let path = URL(fileURLWithPath: try ownPath()).deletingLastPathComponent().appendingPathComponent(name).path
        guard FileManager.default.isExecutableFile(atPath: path) else {
            throw CommandFailure(
                .unavailable, "\(path) is missing: install dmd2 again, or build it with swift build -c release")
        }
        return path
    }

    /// Replaces this process by the program of that name.
    package static func become(_ name: String, arguments: [String]) throws -> Never {
        let path = try program(name)
        var pointers = ([path] + arguments).map { strdup($0) } + [nil]
        execv(path, &pointers)
        throw CommandFailure(.unavailable, "\(path) cannot be started: \(systemErrorText())")
    }

    /// The configurations, in the order of their names. Empty if the folder is missing.
    package static var configurations: [NamedConfiguration] {
        guard let own = try? ownPath() else { return [] }
        return NamedConfiguration.all(forProgramAt: own)
    }

    /// The file of the running program.
    package static func ownPath() throws -> String {
        try FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/exe")
    }
}

/// A configuration that comes with the programs. Wherever a command takes the path of a configuration, it also takes this
/// name.
package struct NamedConfiguration: Sendable, Equatable {
    /// The name of the file without `.yaml`.
    package let name: String
    package let path: String

    /// Those in the nearest folder `configs` beside or above a program. In a checkout, this is the one beside `.build`.
    package static func all(forProgramAt path: String) -> [NamedConfiguration] {
        var folder = URL(fileURLWithPath: path).deletingLastPathComponent()
        while folder.path != "/" {
            let configurations = folder.appendingPathComponent("configs")
            let files = DurableFolder.sortedNames(in: configurations.path).filter { $0.hasSuffix(".yaml") }
            if !files.isEmpty {
                return files.map { Self(name: String($0.dropLast(5)), path: "\(configurations.path)/\($0)") }
            }
            folder.deleteLastPathComponent()
        }
        return []
    }

    /// The path of the configuration that a user typed: a file, or the name of one of these. A file wins, because the names
    /// are newer.
    package static func path(of typed: String, among configurations: @autoclosure () -> [Self]) -> String {
        DurableFolder.isFile(typed) ? typed : configurations().first { $0.name == typed }?.path ?? typed
    }

    package func text() throws -> String { try String(contentsOfFile: path, encoding: .utf8) }

    /// The first sentence of the comment at the top of the file.
    package var summary: String {
        let comment = ((try? text()) ?? "").split(separator: "\n", omittingEmptySubsequences: false)
            .prefix { $0.hasPrefix("#") && $0 != "#" }
            .map { $0.dropFirst().trimmingCharacters(in: .whitespaces) }.joined(separator: " ")
        return comment.firstRange(of: ". ").map { String(comment[..<$0.lowerBound]) + "." } ?? comment
    }
}
